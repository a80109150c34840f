"""Produces up to 500 kB/s to orders with a client file for librdkafka, and reports what the broker does."""

import sys
import time
from pathlib import Path

from confluent_kafka import KafkaError, Message, Producer, ThrottleEvent


def on_throttle(event: ThrottleEvent) -> None:
    if event.throttle_time > 0:
        print("throttled", flush=True)


def on_delivery(error: KafkaError | None, _: Message) -> None:
    print(f"failed: {error}" if error else "delivered", flush=True)


lines = Path(sys.argv[1]).read_text().splitlines()
config = dict(line.split("=", 1) for line in lines if not line.startswith("#"))
producer = Producer({**config, "client.id": "checkout-1", "throttle_cb": on_throttle})
while True:
    producer.produce("orders", bytes(50_000), on_delivery=on_delivery)
    producer.flush()
    time.sleep(0.1)
