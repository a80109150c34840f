"""Produces for some seconds with librdkafka's defaults.

Usage: produce.py ADDRESS PASSWORD SECONDS backfill PARTITION
       produce.py ADDRESS PASSWORD SECONDS light ACKS
       produce.py ADDRESS PASSWORD SECONDS steady ACKS

With an empty password it does not log in. A backfill offers 10 MB/s, and prints how many records were
acknowledged. A light producer sends 200 records per second, and prints the delay of each acknowledgement.
A steady one does the same with 400 records of 5 kB, each of which is a request.
"""

import sys
import time
from collections.abc import Iterator
from functools import partial

from confluent_kafka import KafkaError, Message, Producer

address, password, seconds, role, argument = sys.argv[1:]
config = {"bootstrap.servers": address}
if password:
    config |= {"security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "PLAIN"}
    config |= {"sasl.username": "shop", "sasl.password": password}


def paced(producer: Producer, topic: str, per_second: int) -> Iterator[int]:
    producer.list_topics(topic)
    start = time.time()
    for i in range(int(seconds) * per_second):
        while (left := start + i / per_second - time.time()) > 0:
            producer.poll(max(left, 0.001))
        yield i


def backfill(partition: int) -> None:
    producer = Producer(config)
    errors: list[KafkaError | None] = []
    value = bytes(100_000)
    for _ in paced(producer, "backfill", 100):
        producer.produce("backfill", value, partition=partition, on_delivery=lambda error, _: errors.append(error))
    producer.purge(in_queue=True, in_flight=False)
    producer.flush()
    print("acknowledged", sum(error is None for error in errors))


def report(key: str, sent: float, error: KafkaError | None, _: Message) -> None:
    if error:
        sys.exit(f"{key}: {error}")
    print("record", key, int(sent * 1000), int((time.time() - sent) * 1e6))


def send(acks: str, per_second: int, size: int) -> None:
    producer = Producer(config | {"acks": acks})
    for i in paced(producer, "events", per_second):
        key = f"acks={acks}/{i}"
        producer.produce("events", key.encode().ljust(size), key, on_delivery=partial(report, key, time.time()))
    producer.flush()


if role == "backfill":
    backfill(int(argument))
elif role == "light":
    send(argument, 200, 200)
else:
    send(argument, 400, 5000)
