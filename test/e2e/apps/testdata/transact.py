"""Writes each value in a transaction, and aborts "aborted". Arguments: library, address, topic, values."""
import sys

import confluent_kafka
import kafka

library, address, topic, *values = sys.argv[1:]
if library == "librdkafka":
    producer = confluent_kafka.Producer({"bootstrap.servers": address, "transactional.id": topic, "enable.metrics.push": False})
    send = producer.produce
else:
    producer = kafka.KafkaProducer(bootstrap_servers=address, transactional_id=topic)
    send = producer.send

producer.init_transactions()
for value in values:
    producer.begin_transaction()
    send(topic, value.encode())
    producer.flush()
    if value == "aborted":
        producer.abort_transaction()
    else:
        producer.commit_transaction()
