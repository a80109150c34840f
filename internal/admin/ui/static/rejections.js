// Explains why the broker rejects a client, and what helps.

/** @import { Child } from "./dom.js" */
/** @import { Client, Rejection, Snapshot } from "./schema.js" */
import { hint, policyFile, tenantCommand } from "./advice.js";
import { h } from "./dom.js";
import { exactBytes, printable } from "./format.js";

/** @type {Record<string, string | undefined>} What helps against an error that no limit of a tenant causes. */
const REMEDIES = {
  MESSAGE_TOO_LARGE: "Send smaller batches, or raise the topic's max.message.bytes.",
  RECORD_LIST_TOO_LARGE: "Send smaller batches, or raise the topic's segment.bytes.",
  INVALID_TIMESTAMP: "Check the client's clock, and the topic's message.timestamp settings.",
  KAFKA_STORAGE_ERROR: "Check the free disk space and the broker's log.",
  TOPIC_AUTHORIZATION_FAILED: 'The user needs Write on the topic. See "kaasd acl list".',
  TRANSACTIONAL_ID_AUTHORIZATION_FAILED: 'The user needs Write on the transactional ID. See "kaasd acl list".',
};

/** @type {Record<string, string | undefined>} How a tenant gets below a limit by itself. */
const WAYS_TO_FREE = {
  storage: 'Lower the retention of its topics, or delete records with "kaasd topic trim".',
  partitions: "Delete its unused topics.",
  groups: "Delete its unused groups.",
  transactional_ids: "Reuse transactional IDs.",
  connections: "Close its unused clients.",
};

/**
 * @param {Rejection} rejection
 * @param {Snapshot} snapshot
 * @returns {Child[]}
 */
function remedy({ error = "", resource = "", pool = "", key, limit = 0 }, { policy, status }) {
  if (!key) {
    const text = REMEDIES[error]; // the message of a budget has its own remedy
    return [text && hint(text)];
  }
  const free = WAYS_TO_FREE[resource] ?? "";
  if (!policy.pools.some((p) => p.name === pool && p.stored)) {
    return [hint(`${free} Or raise "${key}" of pool ${pool} in ${policyFile(status)}.`)];
  }
  const doubled = resource === "storage" ? exactBytes(2 * limit) : String(2 * limit);
  return [hint(`${free} Or double the limit:`), tenantCommand(pool, key, doubled, status)];
}

/**
 * @param {Client} client
 * @param {Snapshot} snapshot
 * @returns {Child[]}
 */
export function explainRejection({ rejected }, snapshot) {
  if (!rejected) return [];
  const what = rejected.api ? `${rejected.api} fails with ${rejected.error}` : "Connections are closed";
  return [h("p", {}, what, rejected.message && `: ${printable(rejected.message)}`), ...remedy(rejected, snapshot)];
}
