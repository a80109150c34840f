// A fleet of KafkaJS clients. ../doc.go describes the arguments and the output.
"use strict";
const { randomBytes } = require("node:crypto");
const { readFileSync } = require("node:fs");
const { Kafka, logLevel } = require("kafkajs");

const CALLS = 4;
const RECORDS_PER_CALL = 50;
const RECORD_BYTES = 10_000;
const NUMBER_BYTES = 8;

const [direction, server, topic, user, clients, caFile] = process.argv.slice(2);

/** @returns {Kafka} */
function newClient() {
  return new Kafka({
    brokers: [server],
    sasl: { mechanism: "plain", username: user, password: user },
    ssl: caFile ? { ca: readFileSync(caFile) } : false,
    logLevel: logLevel.NOTHING,
  });
}

/** @param {number} client */
async function produce(client) {
  const producer = newClient().producer();
  await producer.connect();
  for (let call = 0; call < CALLS; call++) {
    const messages = Array.from({ length: RECORDS_PER_CALL }, (_, i) => {
      const value = randomBytes(RECORD_BYTES);
      value.write(String((client * CALLS + call) * RECORDS_PER_CALL + i).padStart(NUMBER_BYTES, "0"));
      return { value };
    });
    await producer.send({ topic, messages }).catch((error) => console.log(`error ${error}`));
  }
}

async function consume() {
  const consumer = newClient().consumer({ groupId: user });
  consumer.on(consumer.events.CRASH, ({ payload }) => console.log(`error ${payload.error}`));
  await consumer.connect();
  await consumer.subscribe({ topic, fromBeginning: true });
  await consumer.run({
    eachMessage: async ({ message }) => console.log(`read ${message.value.toString("ascii", 0, NUMBER_BYTES)}`),
  });
}

console.log("ready");
readFileSync(0);
const numbers = [...Array(Number(clients)).keys()];
if (direction === "produce") {
  Promise.all(numbers.map(produce)).then(() => console.log("done"));
} else {
  numbers.forEach(consume);
}
