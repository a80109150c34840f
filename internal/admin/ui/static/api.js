// Requests to the broker. URLs are relative, so the UI works under a proxy's path prefix.

/** @import { Bottleneck, Direction, Responses, Snapshot } from "./schema.js" */

const TIMEOUT_MS = 10_000;

/** The number of rows that a table requests. */
export const ROWS = "100";

/** The number of tenants that rows are chosen from. A search also finds the names that contain a tenant's. */
export const MAX_TENANTS = "2000";

/** @type {Direction[]} */
export const DIRECTIONS = ["produce", "fetch"];

/** The endpoints that combine the brokers of a cluster. */
const COMBINED = new Set(["health", "usage", "bottlenecks", "policy", "tenants", "history", "topics", "groups", "connections", "quotas/review"]);

/** The broker has rejected a parameter. The message names it. */
export class BadRequest extends Error {}

/** @param {string} path */
function request(path) {
  // The document's own URL may contain credentials, which fetch rejects.
  const url = new URL(`../${path}`, location.origin + location.pathname);
  return fetch(url, { signal: AbortSignal.timeout(TIMEOUT_MS) });
}

/**
 * @template {keyof Responses} Path
 * @param {Path} path
 * @param {Record<string, string>} [query]
 * @returns {Promise<Responses[Path]>}
 */
export async function get(path, query) {
  const response = await request(`v1/${path}?${new URLSearchParams(COMBINED.has(path) ? { ...query, brokers: "all" } : query)}`);
  if (response.status === 400) throw new BadRequest((await response.text()).trim());
  if (!response.ok) throw new Error(`/v1/${path}: HTTP ${response.status}`);
  return response.json();
}

/**
 * @param {Snapshot} snapshot
 * @returns {Promise<Bottleneck[]>}
 */
export async function getBottlenecks({ usage }) {
  return usage.summary.throttled_clients > 0 ? (await get("bottlenecks")).bottlenecks : [];
}

/** @returns {Promise<Snapshot>} */
export async function loadSnapshot() {
  const [status, health, usage, byTenant, policy, { tenants }, ready] = await Promise.all([
    get("status"),
    get("health"),
    get("usage", { group: "application", limit: ROWS }),
    get("usage", { group: "tenant", limit: ROWS }),
    get("policy"),
    get("tenants", { limit: ROWS }),
    request("readyz"),
  ]);
  const checks = await ready.text();
  return { status, health, usage, byTenant, policy, holders: tenants, notReady: ready.ok ? "" : checks.replace("not ready:", "Failed checks:").trim() };
}
