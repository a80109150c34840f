// One row per tenant, and the limits and budgets that all tenants share.

/** @import { Holding, Policy, Rule, Snapshot, Status } from "../schema.js" */
/** @import { Column } from "../widgets.js" */
/** @import { TenantRow } from "./tenant_row.js" */
import { DIRECTIONS, get, MAX_TENANTS, ROWS } from "../api.js";
import { Chart } from "../chart.js";
import { httpCommand } from "../commands.js";
import { h, render, valueOf } from "../dom.js";
import { count } from "../format.js";
import { add, record, samples, tenantKey } from "../history.js";
import { tenantLink } from "../links.js";
import { badge, card, dim, empty, name, rowCount, sharedBar, small, sparkline, stateBadge, strong, table } from "../widgets.js";
import { holdingCell, holdingGrid, retentionCell } from "./holdings.js";
import { fullest, highestUse, rateBar, tenantKind, tenantRows, totalRate, worstState } from "./tenant_row.js";

const charts = { produce: new Chart("tenants-produce"), fetch: new Chart("tenants-fetch") };

/** @param {TenantRow} tenant */
const nameOf = ({ pool, user = "" }) => pool ?? user;

/** @type {Record<string, (tenant: TenantRow) => number>} The sort keys. Higher values come first. */
const RANKS = {
  state: (t) => worstState(t).rank,
  rate: totalRate,
  throttle: (t) => t.usage?.throttled_share ?? 0,
  use: highestUse,
  name: () => 0,
};

/** @type {Column<TenantRow>[]} */
const tenantColumns = [
  { title: "Tenant", cell: (t) => [h("a", { href: tenantLink(t) }, strong(name(nameOf(t)))), small(tenantKind(t))] },
  { title: "State", cell: stateCell },
  { title: "Trend", cell: (t) => sparkline(add(samples(["tenant", "produce", tenantKey(t)]), samples(["tenant", "fetch", tenantKey(t)]))) },
  { title: "Produce", cell: (t) => rateBar(t, "produce") },
  { title: "Fetch", cell: (t) => rateBar(t, "fetch") },
  { title: "Closest to its limit", cell: fullestCell },
  { title: "Connections", number: true, cell: (t) => count(t.usage?.connections ?? 0) },
];

/** @type {Column<Rule>[]} */
const ruleColumns = [
  { title: "Applies to", cell: (rule) => strong(name(rule.name)) },
  { title: "Effect of this limit", cell: stateBadge },
  { title: "Produce", cell: ({ produce }) => sharedBar(produce) },
  { title: "Fetch", cell: ({ fetch }) => sharedBar(fetch) },
  { title: "Mode", number: true, cell: ({ mode }) => (mode === "observe" ? badge(mode, "info") : mode) },
];

/** @param {TenantRow} tenant */
function stateCell(tenant) {
  const { text, tone, cause } = worstState(tenant);
  // The name of an error breaks only after an underscore.
  const parts = cause?.split(/(?<=_)/).flatMap((part) => [part, h("wbr", {})]);
  return [badge(text, tone), parts && h("small", { class: "cause" }, ...parts)];
}

/** @param {TenantRow} tenant */
function fullestCell(tenant) {
  const holding = fullest(tenant);
  return holding ? holdingCell({ ...holding, rejections: 0 }) : dim("-");
}

/** @param {Snapshot} snapshot */
export function recordTenants({ policy, byTenant }) {
  const brokers = byTenant.brokers?.included.length ?? 1;
  for (const direction of DIRECTIONS) {
    const total = policy.broker?.[direction].limit;
    record(["broker limit", direction], total && total * brokers);
    for (const row of byTenant.clients) record(["tenant", direction, tenantKey(row)], row[direction].rate);
    for (const pool of policy.pools) {
      const { limit, per_broker } = pool[direction];
      if (!per_broker) record(["tenant limit", direction, tenantKey({ pool: pool.name })], limit);
    }
  }
}

/** @param {Snapshot} snapshot */
export async function showTenants({ policy, byTenant, status }) {
  const search = valueOf("tenant-search");
  const [usage, { tenants, budgets, total_retention }] = await Promise.all([
    get("usage", { group: "tenant", sort: "throttle", limit: MAX_TENANTS }),
    get("tenants", { search, limit: MAX_TENANTS }),
  ]);
  const words = search.toLowerCase().split(/\s+/);
  const rows = tenantRows(usage.clients, tenants, policy).filter((t) => words.every((word) => nameOf(t).toLowerCase().includes(word)));
  const shown = firstRows(rows, valueOf("tenant-sort"));
  const placeholder = search
    ? empty("No tenant matches", "Try fewer words.")
    : empty("No tenants yet", "A tenant appears when it is created or a user connects.");
  render("tenant-count", rowCount(shown.length, rows.length));
  render("tenant-table", shown.length > 0 ? table(shown, tenantColumns, tenantKey) : placeholder);
  const retention = total_retention && card("Kept by the broker", h("div", { class: "holdings" }, retentionCell(total_retention)));
  render("shared-limits", ...sharedCards(policy, budgets, status), retention);

  for (const direction of DIRECTIONS) {
    const series = byTenant.clients.map((t) => ({ label: t.pool ?? `user ${t.user}`, values: samples(["tenant", direction, tenantKey(t)]) }));
    charts[direction].draw(series, samples(["clients", direction]), { label: "Broker total", values: samples(["broker limit", direction]) });
  }
}

/**
 * Returns the highest-ranking and busiest tenants. Those of one rank are ordered by name, so that rows stay in place.
 * @param {TenantRow[]} rows
 * @param {string} sort
 */
function firstRows(rows, sort) {
  const ranked = rows.map((row) => ({ row, rank: RANKS[sort](row) }));
  const chosen = sort === "name" ? ranked : ranked.sort((a, b) => b.rank - a.rank || totalRate(b.row) - totalRate(a.row)).slice(0, Number(ROWS));
  chosen.sort((a, b) => b.rank - a.rank || nameOf(a.row).localeCompare(nameOf(b.row)));
  return chosen.slice(0, Number(ROWS)).map(({ row }) => row);
}

/**
 * @param {Policy} policy
 * @param {Holding[]} budgets
 * @param {Status} status
 */
function sharedCards({ broker, pools, topics }, budgets, status) {
  const rules = topics.toSorted((a, b) => b.produce.rate + b.fetch.rate - a.produce.rate - a.fetch.rate).slice(0, Number(ROWS));
  const unlimited = !broker && pools.length === 0 && topics.length === 0;
  const advice = 'Give a team its limits with "kaasd tenant create", or draft a policy file from the measured usage:';
  return [
    broker && card("Broker total", table([{ ...broker, name: "All tenants" }], ruleColumns)),
    rules.length > 0 && card(`Topic rules (${rowCount(rules.length, topics.length)})`, table(rules, ruleColumns)),
    unlimited && card("Shared limits", empty("No shared limits", advice, httpCommand("kaasd quota suggest", status))),
    budgets.length > 0 && card("Held by all tenants", holdingGrid(budgets)),
  ];
}
