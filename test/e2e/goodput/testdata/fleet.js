// A fleet of KafkaJS clients. ../doc.go describes the arguments and the output.
"use strict";
const { randomBytes } = require("node:crypto");
const { readFileSync } = require("node:fs");
const { createSecureContext } = require("node:tls");
const { Kafka, logLevel } = require("kafkajs");

const CALLS = 4;
const RECORDS_PER_CALL = 50;
const RECORD_BYTES = 10_000;
const NUMBER_BYTES = 8;

const [direction, server, topic, user, clients, caFile] = process.argv.slice(2);
const ssl = caFile ? { secureContext: createSecureContext({ ca: readFileSync(caFile) }) } : false;

/** @returns {Kafka} */
function newClient() {
  return new Kafka({
    brokers: [server],
    sasl: { mechanism: "plain", username: user, password: user },
    ssl,
    logLevel: logLevel.NOTHING,
  });
}

/**
 * @param {import("kafkajs").Producer} producer
 * @param {number} client
 */
async function produce(producer, client) {
  for (let call = 0; call < CALLS; call++) {
    const messages = Array.from({ length: RECORDS_PER_CALL }, (_, i) => {
      const value = randomBytes(RECORD_BYTES);
      value.write(String((client * CALLS + call) * RECORDS_PER_CALL + i).padStart(NUMBER_BYTES, "0"));
      return { value };
    });
    await producer.send({ topic, messages }).catch((error) => console.log(`error ${error}`));
  }
}

/** @param {import("kafkajs").Consumer} consumer */
async function consume(consumer) {
  consumer.on(consumer.events.CRASH, ({ payload }) => console.log(`error ${payload.error}`));
  await consumer.subscribe({ topic, fromBeginning: true });
  await consumer.run({
    eachMessage: async ({ message }) => console.log(`read ${message.value.toString("ascii", 0, NUMBER_BYTES)}`),
  });
}

async function main() {
  console.log("ready");
  readFileSync(0);
  const produces = direction === "produce";
  const running = [];
  for (let i = 0; i < Number(clients); i++) {
    const client = produces ? newClient().producer() : newClient().consumer({ groupId: user });
    // One thread cannot finish all TLS handshakes at once within the connection timeout of 1 s.
    await client.connect();
    running.push(produces ? produce(client, i) : consume(client));
  }
  await Promise.all(running);
  if (produces) {
    console.log("done");
  }
}

main();
