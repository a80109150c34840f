// The first screen: who is rejected or throttled, by which limit, and what would fix it.

/** @import { Direction, Snapshot, Usage } from "../schema.js" */
import { bootstrapFlag } from "../advice.js";
import { DIRECTIONS, get, getBottlenecks, ROWS } from "../api.js";
import { Chart } from "../chart.js";
import { byId, render, valueOf } from "../dom.js";
import { count, plural, rate } from "../format.js";
import { record, recordClient, samples } from "../history.js";
import { moreEntries, rejectedEntries, throttledEntries } from "../problems.js";
import { command, empty, rowCount, stat } from "../widgets.js";
import { applicationSeries, clientTable } from "./client_table.js";

const MAX_ENTRIES = "3";
const chart = new Chart("client-chart");

/** @param {Usage} usage */
export function recordUsage({ clients, summary }) {
  for (const client of clients) recordClient(client, "application");
  for (const direction of DIRECTIONS) record(["clients", direction], summary[`${direction}_rate`]);
}

/** @param {Snapshot} snapshot */
export async function showClients(snapshot) {
  await Promise.all([showTable(snapshot), showRejected(snapshot), showThrottled(snapshot)]);
  showStats(snapshot);
  const direction = /** @type {Direction} */ (valueOf("direction"));
  const limit = { label: "Broker total", values: samples(["broker limit", direction]) };
  chart.draw(applicationSeries(snapshot.usage.clients, direction), samples(["clients", direction]), limit);
}

/** @param {Snapshot} snapshot */
function showStats({ usage: { summary, window_seconds, brokers }, policy: { broker } }) {
  /** @param {number | null | undefined} limit */
  const outOf = (limit) => (limit ? `of ${rate(limit)}${brokers ? " per broker" : ""}` : "");
  render(
    "client-stats",
    stat("Produce", rate(summary.produce_rate), outOf(broker?.produce.limit)),
    stat("Fetch", rate(summary.fetch_rate), outOf(broker?.fetch.limit)),
    stat("Clients", count(summary.clients), plural(summary.connections, "connection")),
    stat("Throttled", count(summary.throttled_clients), `in the last ${window_seconds} s`, summary.throttled_clients > 0 ? "warn" : ""),
  );
}

/** @param {Snapshot} snapshot */
async function showTable({ usage, status }) {
  const [search, sort, group] = [valueOf("client-search"), valueOf("client-sort"), valueOf("client-group")];
  const isDefault = !search && sort === "rate" && group === "application";
  const { clients, summary } = isDefault ? usage : await get("usage", { search, sort, group, limit: ROWS });
  // A search can select a part of a group.
  if (!search || group === "client_id") for (const client of clients) recordClient(client, group);
  render("client-count", rowCount(clients.length, summary.matched));
  if (clients.length > 0) {
    render("client-table", clientTable(clients, group));
  } else if (search) {
    render("client-table", empty("No client matches", "Try fewer words."));
  } else {
    const example = command(`kaasd perf produce --topic test --rate 1MiB --duration 1m${bootstrapFlag(status)}`);
    render("client-table", empty("No clients yet", "Every client appears here, with or without a quota. To send some traffic:", example));
  }
}

/** @param {Snapshot} snapshot */
async function showRejected(snapshot) {
  const usage = snapshot.usage.summary.rejected_clients > 0 && (await get("usage", { rejected: "true", group: "application", limit: MAX_ENTRIES }));
  byId("rejected-card").hidden = !usage;
  if (!usage) return;
  const more = moreEntries(usage.summary.matched - usage.clients.length, "The Tenants view shows whose they are.");
  render("rejected", ...rejectedEntries(usage.clients, snapshot), more);
}

/** @param {Snapshot} snapshot */
async function showThrottled(snapshot) {
  if (snapshot.usage.summary.throttled_clients === 0) {
    render("throttled", empty("No client is throttled", "A throttled client appears here with its limit and how to change it."));
    return;
  }
  const [{ clients, summary }, bottlenecks] = await Promise.all([
    get("usage", { throttled: "true", sort: "throttle", group: "application", limit: MAX_ENTRIES }),
    getBottlenecks(snapshot),
  ]);
  const more = moreEntries(summary.matched - clients.length, 'Sort the table by "Most throttled" to see them.');
  render("throttled", ...(await throttledEntries(clients, snapshot, bottlenecks)), more);
}
