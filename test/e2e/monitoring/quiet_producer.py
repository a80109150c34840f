"""Produces at most 160 KiB/s with librdkafka and prints each throttle that it is sent.

It does not catch up after a delay, so a slow machine cannot cause a burst.
"""

import sys
import time

from confluent_kafka import Producer

producer = Producer(
    {
        "bootstrap.servers": sys.argv[1],
        "client.id": "quiet",
        "throttle_cb": lambda event: print("throttled", event, flush=True),
    }
)
while True:
    next_send = time.monotonic() + 0.2
    producer.produce("orders", bytes(32 * 1024))
    producer.flush()
    time.sleep(max(0, next_send - time.monotonic()))
