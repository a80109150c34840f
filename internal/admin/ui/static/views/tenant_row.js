// A tenant as the views show it: its traffic, its limits and what it holds, and its worst state.

/** @import { Tone } from "../widgets.js" */
/** @import { Client, Direction, Holder, Holding, Policy, Pool, Share, TenantName, TotalRetention } from "../schema.js" */
import { limitName, mainQuota } from "../advice.js";
import { limitRate, percent, rate } from "../format.js";
import { tenantKey } from "../history.js";
import { isResolved, NEAR_LIMIT, plainRate, sharedBar, usageBar, waitCause } from "../widgets.js";
import { hasFairLimit, resourceName } from "./holdings.js";

/** @typedef {TenantName & {usage?: Client, held: Holding[], config?: Pool, share?: Share, retention?: TotalRetention}} TenantRow */
/** @typedef {{rank: number, text: string, tone: Tone, cause?: string}} State a higher rank is worse */

/** From this part of a limit on bytes, the next batch may not fit, and both numbers can look the same. */
const FULL_BYTES = 0.97;

/** The resources whose idle entries are evicted at the limit, so that a full one does no harm. */
const EVICTED = new Set(["fetch_sessions", "fetch_session_bytes", "transactional_ids", "transactional_id_bytes", "producers"]);
const TRANSIENT = new Set([...EVICTED, "transactions"]);

/**
 * Marks the holdings whose limit rejects nothing. A fair limit also applies in observe mode.
 * @param {Holder} holder
 * @returns {Holding[]}
 */
export function holdingsOf({ mode, resources }) {
  /** @param {Holding} h */
  const onlyOwnLimit = (h) => Boolean(h.limit) && !hasFairLimit(h) && !h.rejected_by && !h.unfit_batch;
  return resources.map((h) => ({ ...h, observed: mode === "observe" && onlyOwnLimit(h) }));
}

/**
 * Joins the three responses that describe tenants.
 * @param {Client[]} usage grouped by tenant
 * @param {Holder[]} holders
 * @param {Policy} policy
 */
export function tenantRows(usage, holders, policy) {
  /** @type {Map<string, TenantRow>} */
  const rows = new Map();
  /** @param {TenantName} tenant */
  const rowOf = ({ pool, user }) => {
    const key = tenantKey({ pool, user });
    const row = rows.get(key) ?? { ...(pool ? { pool } : { user }), held: [] };
    rows.set(key, row);
    return row;
  };
  for (const pool of policy.pools) rowOf({ pool: pool.name }).config = pool;
  for (const share of policy.tenants) rowOf(share).share = share;
  for (const row of usage) rowOf(row).usage = row;
  for (const holder of holders) if (holder.resources.length > 0) rowOf(holder).held = holdingsOf(holder);
  for (const holder of holders) if (holder.total_retention) rowOf(holder).retention = holder.total_retention;
  // Sessions and producer IDs outlast their clients, also those of a deleted tenant.
  return [...rows.values()].filter((t) => t.pool || t.usage || t.held.some((h) => !TRANSIENT.has(h.resource)));
}

/** @param {TenantRow} tenant */
export function tenantKind({ pool, user, usage, config }) {
  if (user === "_unowned") return "what no tenant owns";
  if (user === "_unknown") return "logins without a known user";
  if (!pool) return usage ? "user in no pool" : "data of a user without clients";
  const stored = config?.namespace ? "stored tenant with a namespace" : "stored tenant";
  return `${config?.stored ? stored : "pool of the policy file"}${config?.mode === "observe" ? ", observe mode" : ""}`;
}

/**
 * Returns the holding that is rejected or closest to its limit.
 * @param {TenantRow} tenant
 */
export function fullest({ held }) {
  /** @param {Holding} holding */
  const rank = ({ resource, utilisation, rejected_by, unfit_batch }) =>
    rejected_by || unfit_batch ? Number.MAX_VALUE : EVICTED.has(resource) ? -1 : utilisation;
  // A tenant's own limit says more than a sliver of a budget.
  const relevant = held.filter((h) => h.limit || h.rejected_by || h.utilisation >= 0.01 || h.resource === "storage");
  return relevant.toSorted((a, b) => rank(b) - rank(a)).at(0);
}

/** @param {Holding} holding */
export const isNearLimit = ({ resource, utilisation, unfit_batch }) => Boolean(unfit_batch) || (utilisation >= NEAR_LIMIT && !EVICTED.has(resource));

/** @param {Holding} holding */
export function isFull(holding) {
  if (holding.observed || !isNearLimit(holding)) return false;
  return Boolean(holding.unfit_batch) || holding.utilisation >= (holding.unit === "bytes" ? FULL_BYTES : 1);
}

/**
 * Returns the highest used part of a limit on its rates or on what it holds.
 * @param {TenantRow} tenant
 */
export function highestUse({ usage, held }) {
  const rates = [usage?.produce, usage?.fetch].map((traffic) => (traffic?.rate ? (traffic.limit?.utilisation ?? 0) : 0));
  return Math.max(...rates, ...held.filter((h) => !EVICTED.has(h.resource)).map((h) => h.utilisation));
}

/** @param {Client} usage */
function throttleCause(usage) {
  const quota = mainQuota(usage);
  const limit = quota === "produce" || quota === "fetch" ? usage[quota].limit : null;
  if (!limit) return `${quota} ${usage.throttled_by?.scope === "pool" ? "limit" : "quota"}`;
  return `${quota}, ${limit.scope === "pool" ? "own limit" : limitName(limit)}`;
}

/**
 * @param {TenantRow} tenant
 * @returns {State}
 */
export function worstState(tenant) {
  const { usage } = tenant;
  const holding = fullest(tenant);
  if (holding?.rejected_by) return { rank: 6, text: "Rejected", tone: "bad", cause: resourceName(holding) };
  if (usage?.rejected && !isResolved(usage.rejected)) {
    return { rank: 6, text: "Rejected", tone: "bad", cause: usage.rejected.resource ?? usage.rejected.error };
  }
  if (holding && isFull(holding)) {
    return { rank: 5, text: "Full", tone: "bad", cause: resourceName(holding) };
  }
  if (usage?.waiting && usage.waiting.share > usage.throttled_share) {
    return { rank: 4, text: `Waiting ${percent(usage.waiting.share)}`, tone: "warn", cause: `for ${waitCause(usage.waiting)}` };
  }
  if (usage && usage.throttled_share > 0) {
    return { rank: 4, text: `Throttled ${percent(usage.throttled_share)}`, tone: "warn", cause: throttleCause(usage) };
  }
  if (holding && isNearLimit(holding)) {
    return { rank: 3, text: holding.utilisation > 1 ? "Over the limit" : "Near limit", tone: "warn", cause: resourceName(holding) };
  }
  const excess = usage ? usage.produce.observed_excess_rate + usage.fetch.observed_excess_rate : 0;
  if (excess > 0) return { rank: 2, text: `Observed ${rate(excess)} over`, tone: "info" };
  return totalRate(tenant) > 0 ? { rank: 1, text: "OK", tone: "good" } : { rank: 0, text: "Idle", tone: "" };
}

/** @param {TenantRow} tenant */
export const totalRate = ({ usage }) => (usage ? usage.produce.rate + usage.fetch.rate : 0);

/**
 * Shows a rate against the tightest limit that covers the whole tenant.
 * @param {TenantRow} tenant
 * @param {Direction} direction
 */
export function rateBar({ pool, usage, config, share }, direction) {
  const traffic = usage?.[direction];
  const shared = [config?.[direction], share?.[direction]].flatMap((s) => (s?.limit ? [{ ...s, limit: s.limit }] : []));
  const tightest = shared.toSorted((a, b) => a.limit - b.limit).at(0);
  const quota = traffic?.limit;
  const coversUser = !pool && quota?.scope === "quota" && !quota.level?.includes("client") && !quota.per_client;
  if (traffic && coversUser && quota.limit < (tightest?.limit ?? Infinity)) {
    return usageBar(traffic.rate, quota.limit, quota.utilisation, quota.per_broker ? "broker" : "");
  }
  if (tightest) return sharedBar(tightest);
  // A limit on a part of the tenant, or on its request time, can throttle it too.
  if (traffic && quota) return plainRate(traffic.rate, `${quota.scope === "topic" ? "topic rule" : "a quota"} of ${limitRate(quota.limit)}`);
  return plainRate(traffic?.rate ?? 0, usage?.throttled_share ? "" : "no limit");
}
