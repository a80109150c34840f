// The broker's identity, storage, listeners and watched files.

/** @import { Snapshot, Status } from "../schema.js" */
import { watchedFiles } from "../banners.js";
import { h, render } from "../dom.js";
import { bytes, count, elapsed, plural } from "../format.js";
import { badge, card, dim, small, stat, strong, table } from "../widgets.js";

/** @param {Snapshot} snapshot */
export function showBroker({ status, usage, notReady }) {
  const { counts, data } = status;
  const stats = [
    stat("State", notReady ? "Not ready" : "Ready", `up ${elapsed(status.started, usage.as_of)}`, notReady ? "bad" : "good"),
    stat("Topics", count(counts.topics), plural(counts.partitions, "partition")),
    stat("Log size", bytes(data.size_bytes), ""),
    data.disk ? stat("Free disk space", bytes(data.disk.free_bytes), `of ${bytes(data.disk.total_bytes)}`) : stat("Free disk space", "-", ""),
  ];
  render("broker", h("dl", { class: "stats card" }, ...stats), nodeCard(status), listenerCard(status), fileCard(status, usage.as_of));
}

/** @param {Status} status */
function nodeCard(status) {
  const content = table([status], [
    { title: "Node", cell: (s) => strong(`Node ${s.node_id}`) },
    { title: "Version", cell: (s) => s.version },
    { title: "Cluster ID", cell: (s) => s.cluster_id },
    { title: "Quota model", cell: (s) => s.quota_model },
    { title: "Data directory", cell: (s) => s.data.dir },
  ]);
  return card("Broker", content);
}

/** @param {Status} status */
function listenerCard({ listeners }) {
  const content = table(listeners, [
    { title: "Name", cell: (l) => strong(l.name) },
    { title: "Protocol", cell: (l) => l.protocol },
    { title: "Address", cell: (l) => l.address },
    { title: "Advertised", cell: (l) => l.advertised },
  ]);
  return card("Listeners", content);
}

/**
 * @param {Status} status
 * @param {string} now
 */
function fileCard(status, now) {
  const files = watchedFiles(status);
  const content = table(files, [
    { title: "File", cell: (f) => [strong(f.kind), small(f.file)] },
    { title: "State", cell: (f) => (f.error ? badge("stale", "warn") : badge("current", "good")) },
    { title: "Loaded", cell: (f) => (f.in_force_since ? `${elapsed(f.in_force_since, now)} ago` : dim("never")) },
    { title: "Expires", cell: (f) => f.not_after?.split("T")[0] ?? dim("-") },
  ]);
  return files.length > 0 && card("Watched files", content);
}
