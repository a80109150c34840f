"""Consumes the topic "input" with librdkafka, and commits its offsets.

Usage: commit.py ADDRESS GROUP PROTOCOL MODE

async        commits after each record, and does not wait
poll         commits after each poll, and waits
record       commits after each record, and waits
transaction  commits each record's offset together with a record in the topic "output"

It prints "assigned", each value, and "error TEXT" for a failed commit or a revoked partition.
"""

import sys

from confluent_kafka import Consumer, KafkaError, Producer, TopicPartition

address, group, protocol, mode = sys.argv[1:]


def report(error: KafkaError | str | None) -> None:
    if error:
        print("error", error, flush=True)


common = {"bootstrap.servers": address, "enable.metrics.push": False}
consumer = Consumer({
    **common,
    "group.id": group,
    "group.protocol": protocol,
    "auto.offset.reset": "earliest",
    "enable.auto.commit": False,
    "on_commit": lambda error, _: report(error),
})
if mode == "transaction":
    producer = Producer({**common, "transactional.id": "copy"})
    producer.list_topics("output")
    producer.init_transactions()
consumer.subscribe(
    ["input"],
    on_assign=lambda _, partitions: partitions and print("assigned", flush=True),
    on_revoke=lambda _, partitions: report(f"revoked {partitions}"),
)
while True:
    messages = consumer.consume(500, 0.01)
    for message in messages:
        report(message.error())
        print(message.value(), flush=True)
        offsets = [TopicPartition("input", message.partition(), message.offset() + 1)]
        if mode == "transaction":
            producer.begin_transaction()
            producer.produce("output", b"copy")
            producer.send_offsets_to_transaction(offsets, consumer.consumer_group_metadata())
            producer.commit_transaction()
        elif mode != "poll":
            consumer.commit(offsets=offsets, asynchronous=mode == "async")
    if mode == "poll" and messages:
        consumer.commit(asynchronous=False)
