"""A librdkafka member of the share group "g". Arguments: address, and "accept" or "hang"."""
import signal
import sys

from confluent_kafka import ShareConsumer

address, mode = sys.argv[1:]
consumer = ShareConsumer({
    "bootstrap.servers": address,
    "group.id": "g",
    "reconnect.backoff.max.ms": 500,
    "enable.metrics.push": False,
})
consumer.subscribe(["input"])
while True:
    for message in consumer.poll(0.5):
        if mode == "hang":
            print("holding records", flush=True)
            signal.pause()
        print(message.error() or message.value(), flush=True)
