"""The program of librdkafka. ../doc.go describes its arguments and output."""

import os
import sys
import threading
import time
from functools import partial

from confluent_kafka import Consumer, KafkaError, Message, Producer


def report(line: str) -> None:
    os.write(sys.stdout.fileno(), (line + "\n").encode())


def describe(message: Message) -> str:
    return f"{message.partition()} {message.offset()} {(message.value() or b'').decode()}"


def consume(servers: str, topic: str) -> None:
    consumer = Consumer({"bootstrap.servers": servers, "group.id": f"librdkafka-{topic}", "auto.offset.reset": "earliest"})
    consumer.subscribe([topic])
    while True:
        message = consumer.poll(1)
        if message is not None:
            report(f"error {message.error()}" if message.error() else f"read {describe(message)}")


def on_delivery(sent_at: float, start: float, error: KafkaError | None, message: Message) -> None:
    latency = time.monotonic() - start
    report(f"error {error}" if error else f"acked {describe(message)} {sent_at * 1e3:.0f} {latency * 1e6:.0f}")


def produce(servers: str, topic: str, partitions: int, rate: int, settings: list[str], stop: threading.Event) -> None:
    producer = Producer({"bootstrap.servers": servers, **dict(setting.split("=", 1) for setting in settings)})
    number = 0
    start = time.monotonic()
    while rate > 0 and not stop.is_set():
        callback = partial(on_delivery, time.time(), time.monotonic())
        producer.produce(topic, f"librdkafka-{number}".encode(), partition=number % partitions, on_delivery=callback)
        number += 1
        while (remaining := start + number / rate - time.monotonic()) > 0:
            producer.poll(max(remaining, 0.001))
    producer.flush()
    report(f"sent {number}")


def main() -> None:
    servers, topic, partitions, rate, *settings = sys.argv[1:]
    stop = threading.Event()
    threading.Thread(target=consume, args=(servers, topic)).start()
    threading.Thread(target=produce, args=(servers, topic, int(partitions), int(rate), settings, stop)).start()
    sys.stdin.read()
    stop.set()


main()
