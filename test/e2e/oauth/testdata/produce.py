"""Produces one record with librdkafka, or prints why it cannot log in."""

import sys
import time

from confluent_kafka import KafkaError, Producer

address, token = sys.argv[1:]
rejected: list[KafkaError] = []


def on_error(error: KafkaError) -> None:
    if error.name() == "_AUTHENTICATION":
        rejected.append(error)


producer = Producer(
    {
        "bootstrap.servers": address,
        "security.protocol": "SASL_PLAINTEXT",
        "sasl.mechanism": "OAUTHBEARER",
        "oauth_cb": lambda _: (token, time.time() + 3600),
        "error_cb": on_error,
        "enable.metrics.push": False,
    }
)
producer.produce("events", bytes(20_000))
while len(producer) and not rejected:
    producer.poll(0.1)
print(rejected)
