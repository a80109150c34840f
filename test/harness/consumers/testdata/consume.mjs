// Consumes a topic with the defaults of KafkaJS. The Go package describes the output.
//
// Usage: consume.mjs MODULES_DIRECTORY SERVERS TOPIC GROUP
import { createRequire } from "node:module";

const [modules, servers, topic, groupId] = process.argv.slice(2);
/** @type {typeof import("kafkajs")} */
const { Kafka } = createRequire(`${modules}/`)("kafkajs");

const consumer = new Kafka({ brokers: servers.split(",") }).consumer({ groupId });
consumer.on(consumer.events.COMMIT_OFFSETS, ({ payload }) => {
  for (const { partition, offset } of payload.topics.flatMap((t) => t.partitions)) {
    console.log(`committed ${partition} ${offset}`);
  }
});
await consumer.connect();
await consumer.subscribe({ topics: [topic] });
await consumer.run({
  eachMessage: async ({ partition, message }) => console.log(`read ${partition} ${message.offset}`),
});
