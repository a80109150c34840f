// One tenant: what is wrong, its applications, its limits, what it holds, and its topics and groups.

/** @import { Client, Snapshot, TenantName } from "../schema.js" */
/** @import { TenantRow } from "./tenant_row.js" */
import { DIRECTIONS, get, getBottlenecks, ROWS } from "../api.js";
import { Chart } from "../chart.js";
import { byId, h, render } from "../dom.js";
import { printable } from "../format.js";
import { record, recordClient, samples, tenantKey } from "../history.js";
import { route } from "../links.js";
import { moreEntries, rejectedEntries, throttledEntries } from "../problems.js";
import { badge, card, dim, empty, name, rowCount, small } from "../widgets.js";
import { applicationSeries, clientTable } from "./client_table.js";
import { tenantGroups } from "./groups.js";
import { holdingCell, retentionCell } from "./holdings.js";
import { rateBar, tenantKind, tenantRows, worstState } from "./tenant_row.js";
import { tenantTopics } from "./topics.js";

const MAX_PROBLEMS = "3";
const MAX_HOLDERS = "2000"; // a search also finds the names that contain the tenant's
const charts = { produce: new Chart("tenant-produce"), fetch: new Chart("tenant-fetch") };

/** @param {Snapshot} snapshot */
export async function showTenant(snapshot) {
  const { tenant } = route();
  /** @type {Record<string, string>} */
  const members = tenant.pool === undefined ? { pool: "", user: tenant.user ?? "" } : { pool: tenant.pool };
  const owned = { owner: tenant.pool ? `pool:${tenant.pool}` : `user:${tenant.user || "_unowned"}`, limit: ROWS };
  const [total, applications, { tenants }, problems, topics, groups] = await Promise.all([
    get("usage", { ...members, group: "tenant" }),
    get("usage", { ...members, group: "application", limit: ROWS }),
    get("tenants", { search: tenant.pool ?? tenant.user ?? "", limit: MAX_HOLDERS }),
    problemCards(members, snapshot),
    get("topics", owned),
    get("groups", owned),
  ]);
  const row = tenantRows(total.clients, tenants, snapshot.policy).find((r) => tenantKey(r) === tenantKey(tenant));
  showTitle(tenant, row);
  byId("tenant-charts").hidden = !row;
  if (!row) {
    render("tenant-summary", h("div", { class: "card" }, empty("No such tenant", "It may have been deleted, or have had no traffic.")));
    render("tenant-tables");
    render("tenant-names");
    return;
  }
  const { clients, summary } = applications;
  render("tenant-summary", ...problems, card("Limits and use", limitGrid(row)));
  const list = clients.length > 0 ? clientTable(clients, "application") : empty("No applications", "No client of this tenant has connected recently.");
  render("tenant-tables", card(`Applications (${rowCount(clients.length, summary.matched)})`, list));
  render("tenant-names", tenantTopics(topics), tenantGroups(groups));
  drawCharts(row, clients);
}

/**
 * @param {TenantName} tenant
 * @param {TenantRow} [row]
 */
function showTitle({ pool, user = "" }, row) {
  const state = row && worstState(row);
  const config = row?.config;
  /** @type {(label: string, patterns?: string[]) => string} */
  const list = (label, patterns = []) => (patterns.length > 0 ? `. ${label}: ${printable(patterns.join(", "))}` : "");
  const lists = [list("Users", config?.users), list("Client IDs", config?.client_ids), list("Topics", config?.topics)];
  const names = config?.namespace ? " (members see names without the prefix)" : "";
  const facts = row && small(tenantKind(row), ...lists, names, list("Imports", config?.imports));
  render("tenant-title", h("h2", {}, name(pool ?? user), facts), state && badge(state.text, state.tone));
}

/**
 * @param {Record<string, string>} members the parameters that select the tenant's clients
 * @param {Snapshot} snapshot
 */
async function problemCards(members, snapshot) {
  const query = { ...members, group: "application", limit: MAX_PROBLEMS };
  const [rejected, throttled, bottlenecks] = await Promise.all([
    get("usage", { ...query, rejected: "true" }),
    get("usage", { ...query, throttled: "true", sort: "throttle" }),
    getBottlenecks(snapshot),
  ]);
  /** @type {(title: string, matched: number, entries: Element[]) => Element | false} */
  const section = (title, matched, entries) =>
    entries.length > 0 && card(title, h("div", { class: "entries" }, ...entries, moreEntries(matched - entries.length, "See the applications below.")));
  return [
    section("Rejected now", rejected.summary.matched, rejectedEntries(rejected.clients, snapshot)),
    section("Throttled now", throttled.summary.matched, await throttledEntries(throttled.clients, snapshot, bottlenecks)),
  ];
}

/** @param {TenantRow} row */
function limitGrid(row) {
  const { config, share, held, retention } = row;
  /** @type {(label: string, ...content: (Element | string | false)[]) => Element} */
  const cell = (label, ...content) => h("div", { class: "holding" }, small(label), ...content);
  const request = config?.request;
  return h(
    "div",
    { class: "holdings" },
    ...DIRECTIONS.map((direction) => cell(direction, rateBar(row, direction))),
    request && cell("request time", `${Math.round(request.percent)}% `, dim(`of ${request.limit}% of a thread`)),
    share && cell("weight in the broker total", String(share.weight)),
    ...held.map(holdingCell),
    retention && retentionCell(retention),
  );
}

/**
 * @param {TenantRow} tenant
 * @param {Client[]} applications
 */
function drawCharts(tenant, applications) {
  for (const application of applications) recordClient(application, "application");
  for (const direction of DIRECTIONS) {
    record(["tenant", direction, tenantKey(tenant)], tenant.usage?.[direction].rate);
    const limit = { label: "Limit", values: samples(["tenant limit", direction, tenantKey(tenant)]) };
    charts[direction].draw(applicationSeries(applications, direction), samples(["tenant", direction, tenantKey(tenant)]), limit);
  }
}
