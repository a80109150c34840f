// One tenant: what is wrong, its applications, its limits, what it holds, and its topics and groups.

/** @import { Child } from "../dom.js" */
/** @import { Client, Snapshot, TenantName } from "../schema.js" */
/** @import { TenantRow } from "./tenant_row.js" */
import { DIRECTIONS, get, MAX_TENANTS, ROWS } from "../api.js";
import { Chart } from "../chart.js";
import { byId, h, render } from "../dom.js";
import { bytes, percent, printable } from "../format.js";
import { record, recordClient, samples, tenantKey } from "../history.js";
import { route } from "../links.js";
import { rejectedEntries, throttledEntries, waitingEntries, withProblems } from "../problems.js";
import { holdingRemedy } from "../rejections.js";
import { badge, card, dim, empty, hint, name, rowCount, small } from "../widgets.js";
import { applicationSeries, clientTable } from "./client_table.js";
import { tenantGroups } from "./groups.js";
import { hasFairLimit, holdingCell, resourceName, retentionCell } from "./holdings.js";
import { isNearLimit, rateBar, tenantKind, tenantRows, worstState } from "./tenant_row.js";
import { tenantTopics } from "./topics.js";

const charts = { produce: new Chart("tenant-produce"), fetch: new Chart("tenant-fetch") };

/** The key of the tenant that the page describes. */
let shown = "";

/** Removes what describes another tenant than the address. The data of this one may be late, or never come. */
export function openTenant() {
  const { tenant } = route();
  if (shown === tenantKey(tenant)) return;
  shown = tenantKey(tenant);
  showTitle(tenant);
  showOnly();
}

/** @param {Child} [content] */
function showOnly(content) {
  byId("tenant-charts").hidden = true;
  render("tenant-summary", content);
  render("tenant-tables");
  render("tenant-names");
}

/** @param {Snapshot} snapshot */
export async function showTenant(snapshot) {
  const { tenant } = route();
  /** @type {Record<string, string>} */
  const members = tenant.pool === undefined ? { pool: "", user: tenant.user ?? "" } : { pool: tenant.pool };
  const owned = { owner: tenant.pool ? `pool:${tenant.pool}` : `user:${tenant.user || "_unowned"}`, limit: ROWS };
  const query = { ...members, group: "application", limit: ROWS };
  const [total, applications, { tenants }, problems, topics, groups] = await Promise.all([
    get("usage", { ...members, group: "tenant" }),
    get("usage", query),
    get("tenants", { search: tenant.pool ?? tenant.user ?? "", limit: MAX_TENANTS }),
    problemCards(members, snapshot),
    get("topics", owned),
    get("groups", owned),
  ]);
  const clients = await withProblems(applications, query);
  if (shown !== tenantKey(tenant)) return;
  const row = tenantRows(total.clients, tenants, snapshot.policy).find((r) => tenantKey(r) === tenantKey(tenant));
  showTitle(tenant, row);
  if (!row) {
    showOnly(h("div", { class: "card" }, empty("No such tenant", "It may have been deleted, or have had no traffic.")));
    return;
  }
  byId("tenant-charts").hidden = false;
  render("tenant-summary", ...problems, holdingCard(row, snapshot), card("Limits and use", limitGrid(row)));
  const list = clients.length > 0 ? clientTable(clients, "application") : empty("No applications", "No client of this tenant has connected recently.");
  render("tenant-tables", card(`Applications (${rowCount(clients.length, applications.summary.matched)})`, list));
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
  const [rejected, throttled, waiting] = await Promise.all([
    rejectedEntries(members, snapshot),
    throttledEntries(members, snapshot),
    waitingEntries(members, snapshot),
  ]);
  return [entryCard("Rejected in the last minute", rejected), entryCard("Throttled or waiting now", [...throttled, ...waiting.entries])];
}

/**
 * @param {string} title
 * @param {Child[]} entries
 */
const entryCard = (title, entries) => entries.length > 0 && card(title, h("div", { class: "entries" }, ...entries));

/**
 * Gives the remedy for what a tenant holds, also if its clients have given up and none is rejected.
 * @param {TenantRow} row
 * @param {Snapshot} snapshot
 */
function holdingCard({ pool = "", held, usage }, snapshot) {
  const explained = usage?.rejected?.key && usage.rejected.resource;
  const entries = held.filter((holding) => isNearLimit(holding) && holding.resource !== explained).map((holding) => {
    const limit = hasFairLimit(holding) ? undefined : holding.limit;
    const cause = h("p", {}, `It holds ${percent(holding.utilisation)} of its ${limit ? "" : "fair "}limit on ${resourceName(holding)}.`);
    const unfit = holding.unfit_batch ? hint(`Its last rejected batch, of ${bytes(holding.unfit_batch)}, would still not fit.`) : null;
    const observed = holding.observed && hint("The limit is in observe mode, so it rejects nothing yet.");
    return h("div", { class: "advice" }, cause, unfit, observed, ...holdingRemedy(pool, { ...holding, limit }, snapshot));
  });
  return entryCard("At or near a limit", entries);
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
