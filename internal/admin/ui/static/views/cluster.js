// The brokers of a cluster and the owner of each partition.

/** @import { Cluster, ClusterBroker, Health, Log, Snapshot } from "../schema.js" */
/** @import { Column, Tone } from "../widgets.js" */
import { get, ROWS } from "../api.js";
import { byId, render, valueOf } from "../dom.js";
import { count, elapsed, plural } from "../format.js";
import { badge, dim, empty, name, rowCount, small, stat, strong, table } from "../widgets.js";

/** @type {Record<Log["state"], Tone>} */
const STATE_TONES = { online: "good", moving: "info", loading: "warn", offline: "bad" };

/** @type {Column<Log>[]} */
const logColumns = [
  { title: "Topic", cell: (l) => (l.shard ? dim(l.topic) : strong(name(l.topic))) },
  { title: "Partition", cell: (l) => String(l.partition) },
  { title: "State", cell: (l) => badge(l.moving_to === undefined ? l.state : `moving to ${l.moving_to}`, STATE_TONES[l.state]) },
  { title: "Owner", cell: (l) => [l.owner === null ? dim("-") : `Node ${l.owner}`, l.pinned_to !== undefined && small(`pinned to ${l.pinned_to}`)] },
  { title: "Leader epoch", number: true, cell: (l) => count(l.epoch) },
];

/**
 * Shows or hides the parts of the page that apply only to a cluster.
 * @param {Snapshot} snapshot
 * @param {string} view
 */
export function showClusterScope({ status, usage }, view) {
  byId("cluster-link").hidden = !status.clustered;
  byId("cluster-scope").hidden = !status.clustered || view === "cluster";
  const nodes = (usage.brokers?.included ?? [status.node_id]).join(", ");
  const lag = view === "groups" ? " Lag covers only the partitions that a group's coordinator leads." : "";
  render("cluster-scope", view === "broker" ? `This view is of node ${status.node_id} only.` : `Sum of nodes ${nodes}.${lag}`);
}

/** @param {Snapshot} snapshot */
export async function showCluster({ status, health }) {
  if (!status.clustered) return location.replace("#/broker");
  const cluster = await get("cluster", { search: valueOf("log-search"), limit: ROWS });
  const { logs, matched } = cluster;
  render("cluster-stats", ...stats(cluster));
  render("cluster-brokers", brokerTable(cluster, health));
  render("log-count", rowCount(logs.length, matched));
  render("log-table", matched > 0 ? table(logs, logColumns, (l) => `${l.topic}/${l.partition}`) : empty("No topic matches", "Try fewer words."));
}

/** @param {Cluster} cluster */
function stats({ brokers, counts, serving, node_id }) {
  return [
    stat(`Node ${node_id}`, serving ? "Serving" : "No lease", serving ? "" : "this view may be outdated", serving ? "good" : "bad"),
    stat("Brokers", count(brokers.length), ""),
    stat("Partitions", count(counts.partitions), `and ${plural(counts.shards, "coordinator shard")}`),
    stat("Without a leader", count(counts.leaderless), counts.moving > 0 ? `and ${count(counts.moving)} moving` : "", counts.leaderless > 0 ? "bad" : ""),
  ];
}

/**
 * @param {Cluster} cluster
 * @param {Health} health
 */
function brokerTable({ brokers, as_of }, { faults }) {
  const down = faults.flatMap((f) => (f.kind === "down" ? (f.brokers ?? []) : []));
  /** @type {{id: number, live?: ClusterBroker}[]} */
  const rows = [...brokers.map((live) => ({ id: live.id, live })), ...down.map((id) => ({ id }))];
  /** @param {ClusterBroker} b */
  const state = (b) => (b.leaving ? badge("leaving", "warn") : badge("live", "good"));
  return table(rows, [
    { title: "Node", cell: ({ id, live }) => [strong(`Node ${id}`), live?.controller && small("controller")] },
    { title: "State", cell: ({ live }) => (live ? state(live) : badge("down", "bad")) },
    { title: "Listeners", cell: ({ live }) => live?.listeners.map((l) => small(l)) ?? dim("-") },
    { title: "Version", cell: ({ live }) => live?.version ?? dim("-") },
    { title: "Uptime", cell: ({ live }) => (live ? elapsed(live.started, as_of) : dim("-")) },
    { title: "Partitions", number: true, cell: ({ live }) => count(live?.partitions ?? 0) },
    { title: "Shards", number: true, cell: ({ live }) => count(live?.shards ?? 0) },
  ]);
}
