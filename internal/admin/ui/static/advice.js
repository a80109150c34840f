// Explains which limit applies to a client and how to change it.

/** @import { Child } from "./dom.js" */
/** @import { Client, Direction, Entity, Limit, Status } from "./schema.js" */
import { get } from "./api.js";
import { h } from "./dom.js";
import { printable, quotaArgument, quotaValue, rate, shellQuote } from "./format.js";
import { command, strong } from "./widgets.js";

const DEFAULT_BOOTSTRAP_SERVER = "localhost:9092";
const MIN_THROTTLED_SHARE = 0.01; // a shorter throttle needs no change
const MAX_CLIENT_ID_BYTES = 256; // /v1/usage truncates longer IDs

/** @param {string} text */
const hint = (text) => h("p", { class: "dim" }, printable(text));

/** @param {Limit} limit */
export function limitName(limit) {
  const names = { quota: `${limit.level} quota`, pool: `pool ${limit.name}`, topic: `topic rule ${limit.name}`, broker: "fair share" };
  return printable(names[limit.scope]);
}

/**
 * Returns the quota that throttles a client, or else the direction with an observed excess
 * or with more traffic.
 * @param {Client} client
 */
export function mainQuota({ throttled_share, throttled_by, produce, fetch }) {
  if (throttled_share > 0 && throttled_by) return throttled_by.quota;
  return (fetch.observed_excess_rate - produce.observed_excess_rate || fetch.rate - produce.rate) > 0 ? "fetch" : "produce";
}

/**
 * Returns the flag that directs a kaasd command at this broker, unless it is the default.
 * @param {Status} status
 */
export function bootstrapFlag({ listeners }) {
  const address = (listeners.find((l) => l.protocol === "PLAINTEXT") ?? listeners[0])?.advertised;
  return !address || address === DEFAULT_BOOTSTRAP_SERVER ? "" : ` --bootstrap-server ${shellQuote(address)}`;
}

/**
 * @param {Entity} entity
 * @param {string} quota
 * @param {number} value
 * @param {Status} status
 */
function setCommand(entity, quota, value, status) {
  // An argument cannot contain NUL, and JSON has replaced invalid UTF-8 with U+FFFD.
  if (["\0", "\ufffd"].some((c) => [entity.user, entity.client_id, entity.client_id_prefix].some((name) => name?.includes(c)))) {
    return hint("This client's name cannot be written on a command line.");
  }
  const words = ["kaasd quota set"];
  if (entity.user_default) words.push("--user-default");
  if (entity.user !== undefined) words.push("--user", shellQuote(entity.user));
  if (entity.client_default) words.push("--client-default");
  if (entity.client_id !== undefined) words.push("--client-id", shellQuote(entity.client_id));
  if (entity.client_id_prefix !== undefined) words.push("--client-id-prefix", shellQuote(entity.client_id_prefix));
  words.push(quotaArgument(quota, value));
  return command(words.join(" ") + bootstrapFlag(status));
}

/**
 * Returns the most specific entity that the quota model has for a client.
 * @param {Client} client
 * @param {Status} status
 * @returns {Entity}
 */
function ownEntity({ user, client_id }, status) {
  const truncated = new TextEncoder().encode(client_id).length > MAX_CLIENT_ID_BYTES;
  return status.quota_model === "kafka" && client_id && !truncated ? { user, client_id } : { user };
}

/**
 * @param {Client} client
 * @param {Direction} direction
 * @param {Status} status
 */
function adviseUnlimited(client, direction, status) {
  const entity = ownEntity(client, status);
  const target = entity.client_id ? "this client" : `all clients of ${printable(client.user)}`;
  const value = 2 ** Math.max(20, Math.ceil(Math.log2(client[direction].rate)));
  return [h("p", {}, `No ${direction} limit applies. To set one for ${target}:`), setCommand(entity, direction, value, status)];
}

/**
 * For a default quota, offers the client's own quota first.
 * @param {Client} client
 * @param {Limit} limit
 * @param {Entity} entity where the limit is set
 * @param {Child[]} cause
 * @param {Status} status
 */
function adviseQuota(client, limit, entity, cause, status) {
  /** @param {Entity} target */
  const double = (target) => setCommand(target, limit.quota, 2 * limit.limit, status);
  if (!entity.user_default && !entity.client_default) return [h("p", {}, "The ", ...cause, ". To double it:"), double(entity)];
  const byClientID = entity.client_default || entity.client_id !== undefined;
  const own = byClientID ? ownEntity(client, status) : { user: client.user, client_id_prefix: entity.client_id_prefix };
  const clients = own.client_id_prefix ? `the clients ${own.client_id_prefix}*` : "all clients";
  const target = printable(own.client_id ?? `${clients} of ${client.user}`);
  const forEveryone = h("div", {}, hint("To double the default for everyone:"), double(entity));
  return [h("p", {}, "The ", ...cause, `. To double it for ${target}:`), double(own), forEveryone];
}

/**
 * @param {Client} client
 * @param {Limit} limit
 * @param {Status} status
 */
function adviseLimited(client, limit, status) {
  const cause = [strong(limitName(limit)), limit.mode === "observe" ? " would limit " : " limits ", `${limit.quota} to ${rate(limit.limit)}`];
  const { throttled_share, observed_excess_rate } = client[limit.quota];
  if (throttled_share < MIN_THROTTLED_SHARE && observed_excess_rate === 0) {
    return [h("p", {}, "The ", ...cause, ". It throttles this client less than 1% of the time.")];
  }
  if (limit.entity) return adviseQuota(client, limit, limit.entity, cause, status);
  const file = status.policy?.file?.split("/").at(-1);
  if (limit.scope === "broker") {
    const weight = client.pool ? `the weight of pool ${client.pool}` : `put ${client.user} in a pool with more weight`;
    return [h("p", {}, "Its ", ...cause, ` of the broker's ${rate(limit.total ?? 0)}.`), hint(`In ${file}, raise broker.${limit.quota} or ${weight}.`)];
  }
  return [h("p", {}, "The ", ...cause, " for all its clients together."), hint(`In ${file}, raise "${limit.quota}" of ${limitName(limit)}.`)];
}

/**
 * @param {Client} client
 * @param {string} quota produce, fetch, request or mutation
 * @param {Status} status
 * @returns {Promise<Child[]>}
 */
export async function advise(client, quota, status) {
  if (quota === "produce" || quota === "fetch") {
    const { limit } = client[quota];
    return limit ? adviseLimited(client, limit, status) : adviseUnlimited(client, quota, status);
  }
  const by = client.throttled_by;
  if (by?.scope === "pool") return [hint(`Pool ${by.name} has used its request time. In the policy file, raise its "request".`)];
  // Usage contains only the byte rate limits.
  const { quotas } = await get("quotas/resolve", { user: client.user, client_id: client.client_id });
  const limit = quotas.find((q) => q.quota === quota)?.limit;
  if (!limit) return [hint(`The ${quota} quota has been removed.`)];
  return [
    h("p", {}, "The ", strong(`${quota} quota`), ` is ${quotaValue(quota, limit)}. To double it for this client:`),
    setCommand(ownEntity(client, status), quota, 2 * limit, status),
  ];
}
