"""A fleet of librdkafka or aiokafka clients.

The first argument is the library. ../doc.go describes the others and the output.
"""

import asyncio
import os
import ssl
import sys
import threading
from collections.abc import Iterator

import aiokafka
import confluent_kafka

CALLS = 4
RECORDS_PER_CALL = 50
RECORD_BYTES = 10_000
NUMBER_BYTES = 8

library, direction, server, topic, user, clients, ca_file = sys.argv[1:]
protocol = "SASL_SSL" if ca_file else "SASL_PLAINTEXT"


def say(line: str) -> None:
    """Print with one system call, so that the lines of threads do not mix."""
    os.write(1, f"{line}\n".encode())


def report_read(value: bytes) -> None:
    say(f"read {value[:NUMBER_BYTES].decode()}")


def report_error(error: object) -> None:
    if error is not None:
        say(f"error {error!r}")


def numbered(first: int, count: int) -> list[bytes]:
    return [b"%08d" % (first + i) + os.urandom(RECORD_BYTES - NUMBER_BYTES) for i in range(count)]


def calls_of(client: int) -> Iterator[list[bytes]]:
    for call in range(CALLS):
        yield numbered((client * CALLS + call) * RECORDS_PER_CALL, RECORDS_PER_CALL)


def librdkafka_settings() -> dict[str, str]:
    settings = {
        "bootstrap.servers": server,
        "security.protocol": protocol,
        "sasl.mechanism": "PLAIN",
        "sasl.username": user,
        "sasl.password": user,
    }
    if ca_file:
        settings["ssl.ca.location"] = ca_file
    return settings


def send(producer: confluent_kafka.Producer, values: list[bytes]) -> None:
    for value in values:
        producer.produce(topic, value, on_delivery=lambda error, _: report_error(error))
    producer.flush()


def send_backlogs() -> None:
    producers = [confluent_kafka.Producer(librdkafka_settings()) for _ in range(int(clients))]
    say("ready")
    calls = []
    first = 0
    for count in map(int, sys.stdin):
        for producer in producers:
            calls.append(threading.Thread(target=send, args=(producer, numbered(first, count))))
            calls[-1].start()
            first += count
    for call in calls:
        call.join()


def run_librdkafka(client: int) -> None:
    settings = librdkafka_settings()
    if direction == "produce":
        producer = confluent_kafka.Producer(settings)
        for values in calls_of(client):
            send(producer, values)
        return
    consumer = confluent_kafka.Consumer({**settings, "group.id": user, "auto.offset.reset": "earliest"})
    consumer.subscribe([topic])
    while True:
        message = consumer.poll()
        if message.error():
            report_error(message.error())
        else:
            report_read(message.value())


async def run_aiokafka(client: int) -> None:
    settings = {
        "bootstrap_servers": server,
        "security_protocol": protocol,
        "sasl_plain_username": user,
        "sasl_plain_password": user,
        "ssl_context": ssl.create_default_context(cafile=ca_file) if ca_file else None,
    }
    if direction == "produce":
        async with aiokafka.AIOKafkaProducer(**settings) as producer:
            for values in calls_of(client):
                try:
                    await asyncio.gather(*[await producer.send(topic, value) for value in values])
                except aiokafka.errors.KafkaError as error:
                    report_error(error)
        return
    async with aiokafka.AIOKafkaConsumer(topic, group_id=user, auto_offset_reset="earliest", **settings) as consumer:
        async for message in consumer:
            report_read(message.value)


async def run_aiokafka_fleet() -> None:
    await asyncio.gather(*map(run_aiokafka, range(int(clients))))


def run_fleet() -> None:
    say("ready")
    sys.stdin.read()
    if library == "aiokafka":
        asyncio.run(run_aiokafka_fleet())
        return
    threads = [threading.Thread(target=run_librdkafka, args=(client,)) for client in range(int(clients))]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()


if direction == "backlog":
    send_backlogs()
else:
    run_fleet()
say("done")
