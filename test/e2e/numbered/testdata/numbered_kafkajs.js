// The program of KafkaJS. ../doc.go describes its arguments and output.
"use strict";
const { setTimeout: sleep } = require("node:timers/promises");
const { Kafka } = require("kafkajs");

const [servers, topic, partitions, rate] = process.argv.slice(2);
const kafka = new Kafka({ brokers: servers.split(",") });

async function consume() {
  const consumer = kafka.consumer({ groupId: `kafkajs-${topic}` });
  consumer.on(consumer.events.CRASH, ({ payload }) => {
    if (!payload.restart) console.log(`error the consumer has stopped: ${payload.error}`);
  });
  await consumer.connect();
  await consumer.subscribe({ topic, fromBeginning: true });
  await consumer.run({
    eachMessage: async ({ partition, message }) => console.log(`read ${partition} ${message.offset} ${message.value}`),
  });
}

// Each send has one partition. With several, KafkaJS skips the records of a partition that moves to a
// broker which has already responded, and reports success.
async function send(producer, number) {
  const value = `kafkajs-${number}`;
  const sentAt = Date.now();
  try {
    const [result] = await producer.send({ topic, messages: [{ value, partition: number % Number(partitions) }] });
    console.log(`acked ${result.partition} ${result.baseOffset} ${value} ${sentAt} ${(Date.now() - sentAt) * 1000}`);
  } catch (error) {
    console.log(`error ${value}: ${error}`);
  }
}

async function produce() {
  let stop = false;
  process.stdin.on("end", () => (stop = true)).resume();
  const producer = kafka.producer();
  await producer.connect();
  const sends = [];
  while (!stop) {
    sends.push(send(producer, sends.length));
    await sleep(1000 / Number(rate));
  }
  await Promise.all(sends);
  console.log(`sent ${sends.length}`);
}

consume();
if (Number(rate) > 0) produce();
