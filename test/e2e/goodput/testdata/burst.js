// One KafkaJS producer sends numbered records of 500 kB at once: burst.js SERVER TOPIC USER RECORDS
"use strict";
const { Kafka, logLevel } = require("kafkajs");

const [server, topic, user, records] = process.argv.slice(2);

async function main() {
  const sasl = { mechanism: "plain", username: user, password: user };
  const producer = new Kafka({ brokers: [server], sasl, logLevel: logLevel.NOTHING }).producer();
  await producer.connect();
  const sends = Array.from({ length: Number(records) }, (_, i) => {
    const value = Buffer.alloc(500_000, String(i).padStart(8, "0"));
    return producer.send({ topic, messages: [{ value }] });
  });
  await Promise.all(sends);
  process.exit(0);
}

main();
