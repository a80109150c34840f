// kafka-ts behind the command line of commandline.js.
'use strict'
const { Member, complain, library, records, run, say, version } = require('./commandline')

/** @typedef {import('./commandline').Options} Options */
/** @typedef {{topic: string, partition: number, offset: bigint, value: string}} Message */
/** @typedef {{assignment?: Record<string, number[]>, message?: string}} Details */

const NAME = 'kafka-ts'
const kafka = library(NAME)

/** @type {Record<string, (login: {username: string, password: string}) => unknown>} */
const MECHANISMS = { PLAIN: kafka.saslPlain, 'SCRAM-SHA-256': kafka.saslScramSha256, 'SCRAM-SHA-512': kafka.saslScramSha512 }
const NO_COMPRESSION = 'its producer does not compress'
const LACKS = {
  gzip: NO_COMPRESSION,
  snappy: NO_COMPRESSION,
  lz4: NO_COMPRESSION,
  zstd: NO_COMPRESSION,
  range: 'round robin only',
  sticky: 'round robin only',
  cooperative: 'classic groups have the eager protocol only',
  throttle: 'kafka-ts ignores the throttle time',
  transactions: 'no transactional producer'
}

/**
 * Returns a client that passes its debug log to onDebug, and its problems to stderr.
 * @param {Options} o
 * @param {(line: string, details?: Details) => void} onDebug
 */
function client(o, onDebug) {
  /** @type {typeof onDebug} */
  const report = (line, details) => complain(`${line} ${details?.message ?? ''}`)
  kafka.setLogger({ debug: onDebug, info: onDebug, warn: report, error: report })
  const { hostname: host, port } = new URL(`kafka://${o['bootstrap-server']}`)
  const sasl = o.user ? MECHANISMS[o.mechanism]({ username: o.user, password: o.password }) : null
  return kafka.createKafkaClient({ clientId: NAME, bootstrapServers: [{ host, port: Number(port) }], sasl })
}

/** @param {Options} o */
async function produce(o) {
  const producer = client(o, () => {}).createProducer({})
  for await (const messages of records(o)) {
    await producer.send(messages.map(message => ({ ...message, topic: o.topic })))
  }
  await producer.close()
  say('produced', o.records, 'throttled', 'unknown')
  return 0
}

/**
 * kafka-ts reports a change of its partitions only in its log.
 * @param {import('./commandline').Member} member
 * @param {string} line
 * @param {Details} [details]
 */
function followAssignment(member, line, details) {
  if (line.endsWith('Rejoining group...')) member.revoked()
  if (line === 'Updated member assignment' && details?.assignment) {
    member.now(Object.entries(details.assignment).flatMap(([topic, partitions]) => partitions.map(p => `${topic}-${p}`)))
  }
}

/** @param {Options} o */
async function consume(o) {
  const member = new Member(o)
  const consumer = await client(o, (line, details) => followAssignment(member, line, details)).startConsumer({
    topics: [o.topic],
    groupId: o.group,
    groupInstanceId: o.static,
    groupProtocol: o.protocol,
    sessionTimeoutMs: o.session * 1000,
    fromBeginning: true,
    retrier: kafka.createExponentialBackoffRetrier({ retries: 1 }),
    /** @type {(messages: Message[], context: {resolveOffset: (message: Message) => void}) => void} */
    onBatch(messages, { resolveOffset }) {
      for (const message of messages) {
        // Without an exception, kafka-ts would commit the whole batch.
        if (!member.record(message.partition, message.offset, message.value)) throw new Error('enough records')
        resolveOffset(message)
      }
    }
  })
  consumer.on('offsetCommit', () => member.committed())
  await member.done
  member.revoked()
  await consumer.close()
  return member.code()
}

run(NAME, version(NAME), LACKS, { produce, consume })
