"""Consumes a topic with librdkafka's defaults. The Go package describes the arguments and the output."""

import sys

from confluent_kafka import Consumer, KafkaError, TopicPartition


def on_commit(error: KafkaError | None, partitions: list[TopicPartition]) -> None:
    for p in partitions:
        if not error and not p.error and p.offset >= 0:
            print("committed", p.partition, p.offset, flush=True)


def main() -> None:
    servers, topic, group = sys.argv[1:]
    consumer = Consumer({"bootstrap.servers": servers, "group.id": group, "on_commit": on_commit})
    consumer.subscribe([topic])
    while True:
        message = consumer.poll(1)
        if message is None:
            continue
        if message.error():
            print(message.error(), file=sys.stderr)
        else:
            print("read", message.partition(), message.offset(), flush=True)


main()
