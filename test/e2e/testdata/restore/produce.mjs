// Sends each line of standard input with one idempotent KafkaJS producer, and prints the result.
//
// Usage: produce.mjs MODULES_DIRECTORY ADDRESS TOPIC
import { createRequire } from "node:module";
import { createInterface } from "node:readline";

const [modules, address, topic] = process.argv.slice(2);
/** @type {typeof import("kafkajs")} */
const { Kafka, logLevel } = createRequire(`${modules}/`)("kafkajs");

const kafka = new Kafka({ brokers: [address], logLevel: logLevel.NOTHING });
const producer = kafka.producer({ idempotent: true, maxInFlightRequests: 1 });
await producer.connect();
for await (const value of createInterface({ input: process.stdin })) {
  try {
    const [stored] = await producer.send({ topic, messages: [{ value }] });
    console.log(`result: offset ${stored.baseOffset}`);
  } catch (error) {
    console.log(`result: ${error}`);
  }
}
await producer.disconnect();
