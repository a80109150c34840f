"""Sends numbered records with librdkafka until SIGTERM, and reports like Kafka's VerifiableProducer.

Usage: produce.py TOPIC RECORDS_PER_SECOND [PROPERTY=VALUE]...
"""

import itertools
import json
import signal
import sys
import threading

from confluent_kafka import KafkaError, Message, Producer


def report(error: KafkaError | None, message: Message) -> None:
    name = "producer_send_error" if error else "producer_send_success"
    print(json.dumps({"name": name, "value": (message.value() or b"").decode()}), flush=True)


def main() -> None:
    topic, rate, *properties = sys.argv[1:]
    stop = threading.Event()
    signal.signal(signal.SIGTERM, lambda *_: stop.set())
    producer = Producer(dict(p.split("=", 1) for p in properties))
    for number in itertools.count():
        producer.produce(topic, str(number).encode(), on_delivery=report)
        producer.poll(0)
        if stop.wait(1 / int(rate)):
            break
    producer.flush()


main()
