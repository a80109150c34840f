"""A librdkafka member of the share group "g" that rejects every record. Argument: the address."""
import sys

from confluent_kafka import AcknowledgeType, ShareConsumer

consumer: ShareConsumer = ShareConsumer({
    "bootstrap.servers": sys.argv[1],
    "group.id": "g",
    "share.acknowledgement.mode": "explicit",
    "enable.metrics.push": False,
})
consumer.subscribe(["input"])
while True:
    for message in consumer.poll(0.5):
        consumer.acknowledge(message, AcknowledgeType.REJECT)
