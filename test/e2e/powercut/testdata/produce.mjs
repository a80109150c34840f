// Calls KafkaJS's send 100 times per second, and prints the delay of each acknowledgement.
// With an empty password it does not log in, and takes librdkafka's client ID.
//
// Usage: produce.mjs MODULES_DIRECTORY ADDRESS PASSWORD SECONDS
import { Buffer } from "node:buffer";
import { createRequire } from "node:module";
import { performance } from "node:perf_hooks";
import { setTimeout as sleep } from "node:timers/promises";

const [modules, address, password, seconds] = process.argv.slice(2);
/** @type {typeof import("kafkajs")} */
const { Kafka, logLevel } = createRequire(`${modules}/`)("kafkajs");

const identity = password ? { sasl: { mechanism: "plain", username: "shop", password } } : { clientId: "rdkafka" };
const producer = new Kafka({ brokers: [address], logLevel: logLevel.ERROR, ...identity }).producer();
await producer.connect();

/** @param {string} key */
async function send(key) {
  const sent = Date.now();
  const start = performance.now();
  await producer.send({ topic: "events", messages: [{ key, value: Buffer.alloc(200) }] });
  console.log("record", key, String(sent), String(Math.round((performance.now() - start) * 1000)));
}

const start = Date.now();
const sends = [];
for (let i = 0; i < Number(seconds) * 100; i++) {
  await sleep(Math.max(start + i * 10 - Date.now(), 0));
  sends.push(send(`kafkajs/${i}`));
}
await Promise.all(sends);
await producer.disconnect();
