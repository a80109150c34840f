// The samples of the last 15 minutes. The broker supplies those that the page has not taken itself.

/** @import { Client, Direction, History, Rates, TenantName } from "./schema.js" */
import { DIRECTIONS } from "./api.js";

/** @typedef {(number | null)[]} Samples one value for each element of times; null if unknown */

const RETENTION_SECONDS = 900;
const MIN_SPAN_SECONDS = 30;
const SAMPLE_VALID_SECONDS = 7.5; // the broker takes a sample every 5 s

/** @type {number[]} Unix time of each refresh, ascending. */
export const times = [];

/** @type {Map<string, Map<number, number>>} Values by key and time. */
const series = new Map();

/** Starts a new sample and evicts the expired ones. */
export function advance() {
  const now = Date.now() / 1000;
  // If the clock was set back, this loop evicts everything.
  while (times[0] < now - RETENTION_SECONDS || times[times.length - 1] > now) {
    for (const [key, values] of series) {
      values.delete(times[0]);
      if (values.size === 0) series.delete(key);
    }
    times.shift();
  }
  times.push(now);
}

/** Returns the time range that charts show. It grows until it reaches the retention. */
export function span() {
  const end = times[times.length - 1];
  return [Math.min(times[0], end - MIN_SPAN_SECONDS), end];
}

/**
 * @param {string[]} key
 * @param {number | null | undefined} value
 */
export function record(key, value) {
  if (typeof value === "number") valuesOf(key).set(times[times.length - 1], value);
}

/**
 * Sets the values that are still missing at some times.
 * @param {number[]} when
 * @param {string[]} key
 * @param {number | undefined} value
 */
function fill(when, key, value) {
  if (value === undefined || when.length === 0) return;
  const values = valuesOf(key);
  for (const time of when) if (!values.has(time)) values.set(time, value);
}

/** @param {string[]} key */
function valuesOf(key) {
  const id = JSON.stringify(key);
  const values = series.get(id) ?? new Map();
  series.set(id, values);
  return values;
}

/**
 * @param {string[]} key
 * @returns {Samples}
 */
export function samples(key) {
  const values = series.get(JSON.stringify(key));
  return times.map((time) => values?.get(time) ?? null);
}

/**
 * Returns the key of a row of /v1/usage.
 * @param {Pick<Client, "user" | "application" | "client_id">} client
 * @param {string} group the parameter of the request
 */
export function clientKey({ user, application, client_id }, group) {
  if (group === "user") return [group, user];
  return [group, user, group === "application" ? application : client_id];
}

/**
 * Identifies a tenant. A pool and a user can have the same name.
 * @param {TenantName} tenant
 */
export const tenantKey = ({ pool, user = "" }) => (pool ? `pool ${pool}` : `user ${user}`);

/**
 * @param {Client} client
 * @param {string} group
 */
export function recordClient(client, group) {
  for (const direction of DIRECTIONS) {
    const { rate, limit } = client[direction];
    record(["rate", direction, ...clientKey(client, group)], rate);
    record(["limit", direction, ...clientKey(client, group)], limit?.per_client || limit?.per_broker ? null : limit?.limit);
  }
}

/**
 * @param {string[]} key a result of clientKey
 * @param {Direction} direction
 * @param {"rate" | "limit"} measure
 */
export const clientSamples = (key, direction, measure) => samples([measure, direction, ...key]);

/**
 * Adds the broker's history where the page has no values. Call it after advance.
 * @param {History} history
 */
export function backfill({ as_of, samples }) {
  const skew = Date.now() - Date.parse(as_of);
  const starts = samples.map(({ at }) => (Date.parse(at) + skew) / 1000);
  times.unshift(...starts.filter((start) => start < times[0] - 1));
  samples.forEach((sample, i) => {
    const end = Math.min(starts[i + 1] ?? Infinity, starts[i] + SAMPLE_VALID_SECONDS);
    fillSample(times.filter((time) => time >= starts[i] && time < end), sample);
  });
}

/**
 * @param {number[]} when
 * @param {History["samples"][number]} sample
 */
function fillSample(when, { total, applications, clients, users, tenants, topics, groups }) {
  /** @type {[string, Rates[]][]} */
  const clientLists = [["application", applications], ["client_id", clients], ["user", users]];
  for (const direction of DIRECTIONS) {
    fill(when, ["clients", direction], total[direction]);
    fill(when, ["broker limit", direction], total[`${direction}_limit`]);
    for (const rates of topics) fill(when, ["topic", direction, rates.topic ?? ""], rates[direction]);
    for (const rates of tenants) {
      fill(when, ["tenant", direction, tenantKey(rates)], rates[direction]);
      fill(when, ["tenant limit", direction, tenantKey(rates)], rates[`${direction}_limit`]);
    }
    for (const [group, list] of clientLists) {
      for (const rates of list) {
        const key = clientKey({ user: "", application: "", client_id: "", ...rates }, group);
        fill(when, ["rate", direction, ...key], rates[direction]);
        fill(when, ["limit", direction, ...key], rates[`${direction}_limit`]);
      }
    }
  }
  for (const { group, lag } of groups) fill(when, ["lag", group], lag);
}

/**
 * @param {Samples} a
 * @param {Samples} b
 * @returns {Samples}
 */
export function add(a, b) {
  return a.map((value, i) => (value === null ? b[i] : value + (b[i] ?? 0)));
}
