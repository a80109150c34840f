"""The program of aiokafka. ../doc.go describes its arguments and output."""

import asyncio
import sys
import time

from aiokafka import AIOKafkaConsumer, AIOKafkaProducer
from aiokafka.errors import KafkaError


def report(line: str) -> None:
    print(line, flush=True)


async def consume(servers: str, topic: str) -> None:
    group = f"aiokafka-{topic}"
    try:
        async with AIOKafkaConsumer(
            topic, bootstrap_servers=servers, group_id=group, auto_offset_reset="earliest"
        ) as consumer:
            async for record in consumer:
                report(f"read {record.partition} {record.offset} {record.value.decode()}")
    except KafkaError as error:
        report(f"error consume: {error!r}")


async def send(producer: AIOKafkaProducer, topic: str, partition: int, value: str) -> None:
    sent_at = time.time()
    start = time.monotonic()
    try:
        result = await producer.send_and_wait(topic, value.encode(), partition=partition)
    except KafkaError as error:
        report(f"error {value}: {error!r}")
        return
    report(f"acked {result.partition} {result.offset} {value} {sent_at * 1e3:.0f} {(time.monotonic() - start) * 1e6:.0f}")


async def produce(servers: str, topic: str, partitions: int, rate: int) -> None:
    stop = asyncio.create_task(asyncio.to_thread(sys.stdin.read))
    number = 0
    async with AIOKafkaProducer(bootstrap_servers=servers) as producer, asyncio.TaskGroup() as sends:
        while rate > 0 and not stop.done():
            sends.create_task(send(producer, topic, number % partitions, f"aiokafka-{number}"))
            number += 1
            await asyncio.sleep(1 / rate)
    report(f"sent {number}")


async def main() -> None:
    servers, topic, partitions, rate = sys.argv[1:]
    await asyncio.gather(consume(servers, topic), produce(servers, topic, int(partitions), int(rate)))


asyncio.run(main())
