// Topics, largest first.

/** @import { Responses, Topic } from "../schema.js" */
/** @import { Column } from "../widgets.js" */
import { DIRECTIONS, get, ROWS } from "../api.js";
import { render, valueOf } from "../dom.js";
import { bytes, count, duration, rate } from "../format.js";
import { add, record, samples } from "../history.js";
import { card, dim, empty, ownedName, rowCount, small, sparkline, table } from "../widgets.js";

const COUNTERS = /** @type {const} */ ({ produce: "received_bytes", fetch: "sent_bytes" });
const RATE_WINDOW_MS = 11_000;
const RECENT_SAMPLES = 5;

/** @type {Responses["topics"][]} The responses within the rate window, oldest first. */
let recent = [];

/** @type {Column<Topic>[]} */
const columns = [
  { title: "Topic", cell: ownedName },
  { title: "Trend", cell: (t) => sparkline(add(samples(["topic", "produce", t.name]), samples(["topic", "fetch", t.name]))) },
  { title: "Produce", number: true, cell: (t) => latestRate(["topic", "produce", t.name]) },
  { title: "Fetch", number: true, cell: (t) => latestRate(["topic", "fetch", t.name]) },
  { title: "Size", number: true, cell: (t) => bytes(t.size_bytes) },
  { title: "Partitions", number: true, cell: (t) => count(t.partitions) },
  { title: "Retention", number: true, cell: retentionCell },
  { title: "Cleanup policy", number: true, cell: (t) => t.cleanup_policy },
];

/** @param {Topic} topic */
function retentionCell({ retention_ms, retention_bytes, total_retention_bytes }) {
  const size = retention_bytes >= 0 && `${bytes(retention_bytes)} per partition`;
  const total = total_retention_bytes ? [small("or less"), small(`total: ${bytes(total_retention_bytes)}`)] : [];
  if (retention_ms < 0) return [size || dim("unlimited"), ...total];
  return [duration(retention_ms), size && small(`or ${size}`), ...total];
}

/** @param {string[]} key */
function latestRate(key) {
  // A refresh that follows another at once measures no rate.
  const value = samples(key).slice(-RECENT_SAMPLES).findLast((sample) => sample !== null);
  return value ? rate(value) : dim("-");
}

/**
 * Derives rates from the byte counters.
 * @param {Responses["topics"]} response
 */
function recordRates(response) {
  const now = Date.parse(response.as_of);
  recent = [...recent.filter((r) => now - Date.parse(r.as_of) <= RATE_WINDOW_MS), response];
  const seconds = (now - Date.parse(recent[0].as_of)) / 1000;
  if (seconds < 1) return;
  for (const topic of response.topics) {
    const earlier = recent[0].topics.find((t) => t.name === topic.name);
    for (const direction of DIRECTIONS) {
      const counter = COUNTERS[direction];
      const [from, to] = [earlier?.[counter], topic[counter]];
      if (from !== undefined && to !== undefined && from <= to) record(["topic", direction, topic.name], (to - from) / seconds);
    }
  }
}

export async function showTopics() {
  const search = valueOf("topic-search");
  const response = await get("topics", { search, limit: ROWS });
  recordRates(response);
  const { topics, matched } = response;
  const placeholder = search ? empty("No topic matches", "Try fewer words.") : empty("No topics yet", 'Create one with "kaasd topic create".');
  render("topic-count", rowCount(topics.length, matched));
  render("topic-table", matched > 0 ? table(topics, columns, (t) => t.name) : placeholder);
}

/** @param {Responses["topics"]} response the topics of one tenant */
export function tenantTopics(response) {
  recordRates(response);
  const { topics, matched } = response;
  const rows = topics.map((t) => ({ ...t, tenant: undefined }));
  const list = matched > 0 ? table(rows, columns, (t) => t.name) : empty("No topics", "No topic counts against this tenant.");
  return card(`Topics (${rowCount(topics.length, matched)})`, list);
}
