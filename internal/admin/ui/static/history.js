// The samples of the last five minutes. They exist only in the page.

/** @import { Client, ClientName, Direction } from "./schema.js" */
import { DIRECTIONS } from "./api.js";

/** @typedef {(number | null)[]} Samples one value for each element of times; null if unknown */

const RETENTION_SECONDS = 300;
const MIN_SPAN_SECONDS = 30;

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
  if (typeof value !== "number") return;
  const id = JSON.stringify(key);
  series.set(id, (series.get(id) ?? new Map()).set(times.at(-1), value));
}

/**
 * @param {string[]} key
 * @returns {Samples}
 */
export function samples(key) {
  const values = series.get(JSON.stringify(key));
  return times.map((time) => values?.get(time) ?? null);
}

/** @param {Client} client */
export function recordClient(client) {
  for (const direction of DIRECTIONS) {
    record(["rate", direction, client.user, client.client_id], client[direction].rate);
    record(["limit", direction, client.user, client.client_id], client[direction].limit?.limit);
  }
}

/**
 * @param {ClientName} client
 * @param {Direction} direction
 * @param {"rate" | "limit"} measure
 */
export function clientSamples(client, direction, measure) {
  return samples([measure, direction, client.user, client.client_id]);
}

/**
 * @param {Samples} a
 * @param {Samples} b
 * @returns {Samples}
 */
export function add(a, b) {
  return a.map((value, i) => (value === null ? b[i] : value + (b[i] ?? 0)));
}
