// Explains why the broker rejects a client or a tenant, and what helps.

/** @import { Child } from "./dom.js" */
/** @import { Client, Holding, Permission, Rejection, Snapshot } from "./schema.js" */
import { get, MAX_TENANTS } from "./api.js";
import { kafkaCommand, tenantCommand } from "./commands.js";
import { h } from "./dom.js";
import { bytes, count, elapsed, exactBytes, policyFile, printable } from "./format.js";
import { hint, isResolved, NEAR_LIMIT } from "./widgets.js";

/** @type {Record<string, string | undefined>} What helps against an error that no limit of a tenant causes. */
const REMEDIES = {
  MESSAGE_TOO_LARGE: "Send smaller batches, or raise the topic's max.message.bytes.",
  RECORD_LIST_TOO_LARGE: "Send smaller batches, or raise the topic's segment.bytes.",
  INVALID_TIMESTAMP: "Check the client's clock, and the topic's message.timestamp settings.",
  KAFKA_STORAGE_ERROR: "Check the free disk space and the broker's log.",
  SASL_AUTHENTICATION_FAILED: "Check the client's user name, password and mechanism. Anyone can claim a name, so check the address too.",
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
 * Says how a tenant gets below its current limit.
 * @param {string} pool
 * @param {Holding} holding
 * @param {Snapshot} snapshot
 * @returns {Child[]}
 */
export function holdingRemedy(pool, { resource, unit, used, limit, unfit_batch = 0 }, snapshot) {
  const { policy, status } = snapshot;
  const free = WAYS_TO_FREE[resource] ?? "";
  const key = `max_${resource}`;
  if (!limit) return [hint(`${free} Or give the broker more capacity, of which this tenant has its fair share.`)];
  if (!policy.pools.some((p) => p.name === pool && p.stored)) {
    return [hint(`${free} Or raise "${key}" of pool ${pool} in ${policyFile(status)}.`)];
  }
  let raised = 2 * limit;
  while (used + unfit_batch >= NEAR_LIMIT * raised) raised *= 2; // the limit may have been set below what it holds
  return [hint(`${free} Or raise the limit:`), ...tenantCommand(pool, key, unit === "bytes" ? exactBytes(raised) : String(raised), snapshot)];
}

/**
 * A rejection is shown for a minute, so its limit may have changed.
 * @param {Rejection} rejection
 * @param {Snapshot} snapshot
 */
async function limitRemedy({ resource, pool = "", key, limit = 0 }, snapshot) {
  const { tenants } = await get("tenants", { search: pool, limit: MAX_TENANTS });
  const holding = tenants.find((t) => t.pool === pool)?.resources.find((r) => r.resource === resource);
  if (!holding?.limit) return [hint(`Since then, ${key} has been removed.`)];
  if (holding.limit > limit && holding.used < NEAR_LIMIT * holding.limit && !holding.unfit_batch) {
    return [hint(`Since then, ${key} has been raised to ${holding.unit === "bytes" ? bytes(holding.limit) : count(holding.limit)}.`)];
  }
  return holdingRemedy(pool, holding, snapshot);
}

/**
 * @param {Permission} permission
 * @param {Snapshot} snapshot
 */
function permissionRemedy({ operation, resource, by_deny_acl, advice, commands = [] }, { status }) {
  if (advice) return [hint(advice)];
  if (by_deny_acl) return [hint(`A DENY ACL forbids ${operation} on ${resource}. Find it with "kaasd acl list".`)];
  const leads = commands.length > 1 ? ["If it is a producer:", "If it is a consumer:"] : ["To allow it:"];
  const steps = commands.map((line, i) => h("div", { class: "step" }, hint(leads[i]), kafkaCommand([line], status)));
  return [operation === "IDEMPOTENT_WRITE" && hint("The user may not write to any topic. Allowing one also allows this."), ...steps];
}

/**
 * @param {Client} client
 * @param {Snapshot} snapshot
 * @returns {Promise<Child[]>}
 */
export async function explainRejection({ rejected }, snapshot) {
  if (!rejected) return [];
  const what = rejected.api ? `${rejected.api} ${isResolved(rejected) ? "failed" : "fails"} with ${rejected.error}` : "Connections are closed";
  const cause = h("p", {}, what, rejected.message && `: ${printable(rejected.message)}`);
  const since = rejected.succeeded_since ? ` A later ${rejected.api} request has succeeded.` : "";
  const age = hint(`That was ${elapsed(rejected.at, snapshot.usage.as_of)} ago.${since}`);
  if (isResolved(rejected)) return [cause, age];
  if (rejected.denied) return [cause, age, ...permissionRemedy(rejected.denied, snapshot)];
  if (rejected.key) return [cause, age, ...(await limitRemedy(rejected, snapshot))];
  const text = REMEDIES[rejected.error ?? ""]; // the message of a budget has its own remedy
  return [cause, age, text && hint(text)];
}
