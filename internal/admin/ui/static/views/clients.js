// The first screen: who is rejected or throttled, by which limit, and what would fix it.

/** @import { Direction, Snapshot, Usage } from "../schema.js" */
import { DIRECTIONS, get, ROWS } from "../api.js";
import { Chart } from "../chart.js";
import { kafkaCommand } from "../commands.js";
import { byId, render, valueOf } from "../dom.js";
import { count, limitRate, plural, rate } from "../format.js";
import { record, recordClient, samples } from "../history.js";
import { rejectedEntries, throttledEntries, waitingEntries, withProblems } from "../problems.js";
import { empty, rowCount, stat } from "../widgets.js";
import { applicationSeries, clientTable } from "./client_table.js";

const chart = new Chart("client-chart");

/** @param {Usage} usage */
export function recordUsage({ clients, summary }) {
  for (const client of clients) recordClient(client, "application");
  for (const direction of DIRECTIONS) record(["clients", direction], summary[`${direction}_rate`]);
}

/** @param {Snapshot} snapshot */
export async function showClients(snapshot) {
  const [rejected, throttled, waiting] = await Promise.all([
    rejectedEntries({}, snapshot),
    throttledEntries({}, snapshot),
    waitingEntries({}, snapshot),
    showTable(snapshot),
  ]);
  byId("rejected-card").hidden = rejected.length === 0;
  render("rejected", ...rejected);
  const slowed = [...throttled, ...waiting.entries];
  const placeholder = empty("No client is throttled", "A throttled client appears here with its limit and how to change it.");
  render("throttled", ...(slowed.length > 0 ? slowed : [placeholder]));
  showStats(snapshot, waiting.matched);
  const direction = /** @type {Direction} */ (valueOf("direction"));
  const limit = { label: "Broker total", values: samples(["broker limit", direction]) };
  chart.draw(applicationSeries(snapshot.usage.clients, direction), samples(["clients", direction]), limit);
}

/**
 * @param {Snapshot} snapshot
 * @param {number} waiting applications
 */
function showStats({ usage: { summary, window_seconds, brokers }, policy: { broker } }, waiting) {
  const note = waiting > 0 ? `and ${plural(waiting, "application")} waiting` : `in the last ${window_seconds} s`;
  /** @param {number | null | undefined} limit */
  const outOf = (limit) => (limit ? `of ${limitRate(limit)}${brokers ? " per broker" : ""}` : "");
  render(
    "client-stats",
    stat("Produce", rate(summary.produce_rate), outOf(broker?.produce.limit)),
    stat("Fetch", rate(summary.fetch_rate), outOf(broker?.fetch.limit)),
    stat("Clients", count(summary.clients), plural(summary.connections, "connection")),
    stat("Throttled", count(summary.throttled_clients), note, summary.throttled_clients + waiting > 0 ? "warn" : ""),
  );
}

/** @param {Snapshot} snapshot */
async function showTable({ usage, status }) {
  const [search, sort, group] = [valueOf("client-search"), valueOf("client-sort"), valueOf("client-group")];
  const isDefault = !search && sort === "rate" && group === "application";
  const query = { search, sort, group, limit: ROWS };
  const found = isDefault ? usage : await get("usage", query);
  const clients = await withProblems(found, query);
  // A search can select a part of a group.
  if (!search || group === "client_id") for (const client of clients) recordClient(client, group);
  render("client-count", rowCount(clients.length, found.summary.matched));
  if (clients.length > 0) {
    render("client-table", clientTable(clients, group));
  } else if (search) {
    render("client-table", empty("No client matches", "Try fewer words."));
  } else {
    const example = kafkaCommand(["kaasd perf produce --topic test --rate 1MiB --duration 1m"], status);
    render("client-table", empty("No clients yet", "Every client appears here, with or without a quota. To send some traffic:", example));
  }
}
