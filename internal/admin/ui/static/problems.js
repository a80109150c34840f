// The entries that say who is rejected, throttled or waiting, by which limit, and what would fix it.

/** @import { Child } from "./dom.js" */
/** @import { Client, Snapshot, Usage } from "./schema.js" */
import { advise, explainWait, mainQuota } from "./advice.js";
import { get, getBottlenecks, ROWS } from "./api.js";
import { h } from "./dom.js";
import { count } from "./format.js";
import { clientKey } from "./history.js";
import { clientLink } from "./links.js";
import { explainRejection } from "./rejections.js";
import { clientLabel, hint, isResolved, name, owner, stateBadge, strong } from "./widgets.js";

const MAX_ENTRIES = 3; // of each kind

/**
 * @param {Client} client
 * @param {Child[]} content
 */
function entry(client, content) {
  const link = h("a", { href: clientLink(client) }, strong(name(clientLabel(client))));
  const key = JSON.stringify([client.user, client.application, Boolean(client.waiting)]);
  return h("article", { class: "advice", "data-key": key }, h("header", {}, link, owner(client), stateBadge(client)), ...content);
}

/**
 * Returns the first applications that match, and a line for the others. It orders them by name, because their
 * ranks change with every refresh.
 * @param {Record<string, string>} filter
 */
async function applications(filter) {
  const { clients, summary } = await get("usage", { ...filter, group: "application", limit: ROWS });
  // An application that has recovered must not take the entry of one that is still rejected.
  /** @param {Client} client */
  const recovered = ({ rejected }) => Number(Boolean(filter.rejected && rejected && isResolved(rejected)));
  const first = clients.toSorted((a, b) => recovered(a) - recovered(b)).slice(0, MAX_ENTRIES);
  const rows = first.toSorted((a, b) => a.user.localeCompare(b.user) || a.application.localeCompare(b.application));
  const omitted = summary.matched - rows.length;
  const where = summary.matched > Number(ROWS) ? `The table below has ${ROWS}, and the search of Clients finds the others.` : "See the table below.";
  const more = omitted > 0 ? [h("p", { class: "advice dim" }, `${count(omitted)} more. ${where}`)] : [];
  return { rows, more, matched: summary.matched };
}

/**
 * Returns the rows of a table, and after them those that the entries point to. A rejected client has no
 * traffic, so it would be the first to be cut off.
 * @param {Usage} usage
 * @param {Record<string, string>} query that usage answers
 */
export async function withProblems({ clients, summary }, query) {
  if (clients.length === summary.matched) return clients;
  const kinds = ["rejected", "throttled", "waiting"];
  const problems = await Promise.all(kinds.map((kind) => get("usage", { ...query, [kind]: "true" })));
  const rows = [...clients, ...problems.flatMap((usage) => usage.clients)];
  return [...Map.groupBy(rows, (c) => JSON.stringify(clientKey(c, query.group))).values()].map(([first]) => first);
}

/**
 * @param {Record<string, string>} members the parameters that select the clients
 * @param {Snapshot} snapshot
 */
export async function rejectedEntries(members, snapshot) {
  if (snapshot.usage.summary.rejected_clients === 0) return [];
  const { rows, more } = await applications({ ...members, rejected: "true" });
  return [...(await Promise.all(rows.map(async (c) => entry(c, await explainRejection(c, snapshot))))), ...more];
}

/**
 * @param {Record<string, string>} members the parameters that select the clients
 * @param {Snapshot} snapshot
 */
export async function throttledEntries(members, snapshot) {
  if (snapshot.usage.summary.throttled_clients === 0) return [];
  const [{ rows, more }, bottlenecks] = await Promise.all([
    applications({ ...members, throttled: "true", sort: "throttle" }),
    getBottlenecks(snapshot),
  ]);
  // The heading is about the throttle, even if the application is also rejected.
  const throttled = rows.map((c) => ({ ...c, rejected: undefined, waiting: undefined }));
  const advice = await Promise.all(throttled.map((c) => advise(c, mainQuota(c), snapshot, bottlenecks)));
  const texts = advice.map((content) => h("div", {}, ...content).textContent);
  const entries = throttled.map((c, i) => {
    const first = texts.indexOf(texts[i]);
    return entry(c, first === i ? advice[i] : [hint(`See the advice for ${clientLabel(throttled[first])}.`)]);
  });
  return [...entries, ...more];
}

/**
 * @param {Record<string, string>} members the parameters that select the clients
 * @param {Snapshot} snapshot
 */
export async function waitingEntries(members, snapshot) {
  const { rows, more, matched } = await applications({ ...members, waiting: "true" });
  const entries = rows.map((c) => c.waiting && entry({ ...c, rejected: undefined, throttled_share: 0 }, [explainWait(c.waiting, c.throttled_share, snapshot)]));
  return { entries: [...entries, ...more], matched };
}
