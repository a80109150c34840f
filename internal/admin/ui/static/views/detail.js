// One client: its charts, every limit that applies to it, and its connections.

/** @import { Client, ClientName, Connection, Resolution, Snapshot, Source } from "../schema.js" */
import { advise, explainWait, limitName, mainQuota } from "../advice.js";
import { DIRECTIONS, get, getBottlenecks, ROWS } from "../api.js";
import { Chart } from "../chart.js";
import { fileOfKey } from "../commands.js";
import { h, render } from "../dom.js";
import { bytes, elapsed, plural, printable, quotaValue } from "../format.js";
import { clientKey, clientSamples, recordClient } from "../history.js";
import { tenantLink } from "../links.js";
import { SOURCES } from "../quota_text.js";
import { describeExpiry } from "../raise_quota.js";
import { explainRejection } from "../rejections.js";
import { badge, card, dim, empty, inPool, name, rowCount, small, stateBadge, table } from "../widgets.js";

const charts = { produce: new Chart("detail-produce"), fetch: new Chart("detail-fetch") };

/**
 * @param {Snapshot} snapshot
 * @param {ClientName} id
 */
export async function showDetail(snapshot, id) {
  const [usage, resolution, { connections, matched }] = await Promise.all([
    get("usage", id),
    get("quotas/resolve", id),
    get("connections", { ...id, limit: ROWS }),
  ]);
  const client = usage.clients.at(0);
  // The only client of an application has the application's history.
  const isAlone = snapshot.usage.clients.some((c) => c.clients === 1 && c.user === id.user && c.client_id === id.client_id);
  const group = client && isAlone ? "application" : "client_id";
  const key = clientKey(client ?? { ...id, application: "" }, group);
  if (client) {
    recordClient(client, group);
    render("detail-advice", ...(await adviceList(client, snapshot)));
  } else {
    render("detail-advice", empty("No recent usage", `The limits below apply when this client connects. ${await lastThrottleOfMonth(id.user)}.`));
  }
  const tenant = h("a", { href: tenantLink(client ?? id) }, name(id.user), client && inPool(client));
  render("detail-title", name(id.client_id), small("User ", tenant));
  render(
    "detail-tables",
    card("Limits", limitTable(resolution, snapshot)),
    card(`Connections (${rowCount(connections.length, matched)})`, matched > 0 && connectionTable(connections, usage.as_of)),
  );
  for (const direction of DIRECTIONS) {
    const values = clientSamples(key, direction, "rate");
    charts[direction].draw([{ label: "Rate", values }], values, { label: "Limit", values: clientSamples(key, direction, "limit") });
  }
}

/**
 * @param {Client} client
 * @param {Snapshot} snapshot
 */
async function adviceList(client, snapshot) {
  const { usage } = snapshot;
  const bottlenecks = await getBottlenecks(snapshot);
  const last = client.last_throttled_at;
  const requests = plural(client.throttled_requests, "throttled request");
  const summary = last ? `${requests}, the last ${elapsed(last, usage.as_of)} ago` : await lastThrottleOfMonth(client.user);
  const quotas = new Set([mainQuota(client), ...DIRECTIONS.filter((direction) => client[direction].rate > 0)]);
  if (client.rejected && client.throttled_share + client.produce.rate + client.fetch.rate === 0) quotas.clear();
  const advice = await Promise.all([...quotas].map((quota) => advise(client, quota, snapshot, bottlenecks)));
  if (client.waiting) {
    const position = client.throttled_share > 0 ? advice.length : 0;
    advice.splice(position, 0, [explainWait(client.waiting, client.throttled_share, snapshot)]);
  }
  if (client.rejected) advice.unshift(await explainRejection(client, snapshot));
  return [[h("header", {}, summary, stateBadge(client))], ...advice].map((content) => h("div", { class: "advice" }, ...content));
}

/**
 * A client's counters begin anew at a restart, but the peaks of its user do not.
 * @param {string} user
 */
async function lastThrottleOfMonth(user) {
  const { entities, as_of, since } = await get("quotas/review", { user });
  const times = DIRECTIONS.flatMap((direction) => entities.at(0)?.[direction]?.last_throttled_at ?? []);
  const last = times.sort().at(-1);
  return last ? `Its user was last throttled ${elapsed(last, as_of)} ago` : `Not throttled in ${elapsed(since, as_of)}`;
}

/**
 * @param {Resolution} resolution
 * @param {Snapshot} snapshot
 */
function limitTable({ quotas, shared = [] }, snapshot) {
  /** @param {{quota: string, source?: Source, scope?: string, name?: string}} limit */
  const sourceOf = ({ quota, source, scope, name: pool }) => {
    const file = scope === "pool" ? fileOfKey(pool, quota, snapshot) : undefined;
    return file?.split("/").at(-1) ?? (source && SOURCES[source]);
  };
  const rows = quotas.flatMap((q) => [
    ...(q.limit === null ? [] : [{ ...q, limit: q.limit, origin: `${q.level} quota`, state: q.enforced ? "enforced" : "not enforced" }]),
    ...q.hidden.map((hidden) => ({ ...hidden, quota: q.quota, shared_by: "", origin: `${hidden.level} quota`, state: "overridden" })),
    ...shared.filter((s) => s.quota === q.quota).map((s) => ({ ...s, origin: limitName(s), state: s.mode === "observe" ? "observed" : "enforced" })),
  ]);
  if (rows.length === 0) return empty("No limits", "No quota, pool, topic rule or broker total applies.");
  return table(rows, [
    { title: "Quota", cell: (r) => r.quota },
    { title: "Limit", number: true, cell: (r) => quotaValue(r.quota, r.limit) },
    { title: "Set by", cell: (r) => [r.origin, small("expiry" in r && r.expiry ? describeExpiry(r.quota, r.expiry) : sourceOf(r))] },
    { title: "Shared by", cell: (r) => h("p", {}, printable(r.shared_by ?? "")) },
    { title: "State", cell: (r) => badge(r.state, r.state === "enforced" ? "good" : "") },
  ]);
}

/**
 * @param {Connection[]} connections
 * @param {string} now
 */
function connectionTable(connections, now) {
  return table(connections, [
    { title: "Peer", cell: (c) => [c.peer, small(c.listener)] },
    { title: "Software", cell: (c) => (c.software_name ? name(`${c.software_name} ${c.software_version}`) : dim("unknown")) },
    { title: "Age", number: true, cell: (c) => elapsed(c.since, now) },
    { title: "In", number: true, cell: (c) => bytes(c.bytes_in) },
    { title: "Out", number: true, cell: (c) => bytes(c.bytes_out) },
    { title: "State", cell: (c) => (c.muted_until ? badge("muted", "warn") : badge("open")) },
  ]);
}
