"""A librdkafka member of a consumer group. Arguments: address, group, protocol, topic."""
import sys

from confluent_kafka import Consumer

address, group, protocol, topic = sys.argv[1:]
consumer = Consumer({
    "bootstrap.servers": address,
    "group.id": group,
    "group.protocol": protocol,
    "auto.offset.reset": "earliest",
    "auto.commit.interval.ms": 200,
    "reconnect.backoff.max.ms": 500,
    "enable.metrics.push": False,
})
consumer.subscribe([topic])
while True:
    message = consumer.poll(0.5)
    if message is not None:
        print(message.error() or message.value(), flush=True)
