"""Sends each line of standard input with one idempotent producer, and prints the result.

Usage: produce.py librdkafka|aiokafka ADDRESS TOPIC
"""

import asyncio
import sys

from aiokafka import AIOKafkaProducer
from aiokafka.errors import KafkaError as AIOKafkaError
from confluent_kafka import KafkaError, Message, Producer


def report(error: KafkaError | None, message: Message) -> None:
    print("result:", error.name() if error else f"offset {message.offset()}", flush=True)


def with_librdkafka(address: str, topic: str) -> None:
    producer = Producer({"bootstrap.servers": address, "enable.idempotence": True, "reconnect.backoff.max.ms": 200})
    for line in sys.stdin:
        producer.produce(topic, line.strip(), on_delivery=report)
        producer.flush()


async def with_aiokafka(address: str, topic: str) -> None:
    async with AIOKafkaProducer(bootstrap_servers=address, enable_idempotence=True) as producer:
        while line := await asyncio.to_thread(sys.stdin.readline):
            try:
                stored = await producer.send_and_wait(topic, line.strip().encode())
                print("result: offset", stored.offset, flush=True)
            except AIOKafkaError as error:
                print("result:", type(error).__name__, flush=True)


if sys.argv[1] == "aiokafka":
    asyncio.run(with_aiokafka(sys.argv[2], sys.argv[3]))
else:
    with_librdkafka(sys.argv[2], sys.argv[3])
