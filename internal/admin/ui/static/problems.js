// The entries that say who is rejected, throttled or waiting, by which limit, and what would fix it.

/** @import { Child } from "./dom.js" */
/** @import { Client, Snapshot } from "./schema.js" */
import { advise, explainWait, mainQuota } from "./advice.js";
import { get, getBottlenecks } from "./api.js";
import { h } from "./dom.js";
import { count } from "./format.js";
import { clientLink } from "./links.js";
import { explainRejection } from "./rejections.js";
import { clientLabel, hint, name, owner, stateBadge, strong } from "./widgets.js";

const MAX_ENTRIES = "3"; // of each kind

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
  const { clients, summary } = await get("usage", { ...filter, group: "application", limit: MAX_ENTRIES });
  const rows = clients.toSorted((a, b) => a.user.localeCompare(b.user) || a.application.localeCompare(b.application));
  const omitted = summary.matched - rows.length;
  const more = omitted > 0 ? [h("p", { class: "advice dim" }, `${count(omitted)} more. See the table below.`)] : [];
  return { rows, more, matched: summary.matched };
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
  const advice = await Promise.all(throttled.map((c) => advise(c, mainQuota(c), snapshot.status, bottlenecks)));
  const texts = advice.map((content) => h("div", {}, ...content).textContent);
  const entries = throttled.map((c, i) => {
    const first = texts.indexOf(texts[i]);
    return entry(c, first === i ? advice[i] : [hint(`See the advice for ${clientLabel(throttled[first])}.`)]);
  });
  return [...entries, ...more];
}

/** @param {Record<string, string>} members the parameters that select the clients */
export async function waitingEntries(members) {
  const { rows, more, matched } = await applications({ ...members, waiting: "true" });
  const entries = rows.map((c) => c.waiting && entry({ ...c, rejected: undefined, throttled_share: 0 }, [explainWait(c.waiting)]));
  return { entries: [...entries, ...more], matched };
}
