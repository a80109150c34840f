// The entries that say who is rejected or throttled, by which limit, and what would fix it.

/** @import { Child } from "./dom.js" */
/** @import { Bottleneck, Client, Snapshot } from "./schema.js" */
import { advise, hint, mainQuota } from "./advice.js";
import { h } from "./dom.js";
import { count } from "./format.js";
import { clientLink } from "./links.js";
import { explainRejection } from "./rejections.js";
import { clientLabel, name, owner, stateBadge, strong } from "./widgets.js";

/**
 * @param {Client} client
 * @param {Child[]} content
 */
function entry(client, content) {
  const link = h("a", { href: clientLink(client) }, strong(name(clientLabel(client))));
  return h("article", { class: "advice", "data-key": clientLink(client) }, h("header", {}, link, owner(client), stateBadge(client)), ...content);
}

/**
 * Orders applications by name, because their ranks change with every refresh.
 * @param {Client[]} applications
 */
const byName = (applications) => applications.toSorted((a, b) => a.user.localeCompare(b.user) || a.application.localeCompare(b.application));

/**
 * @param {number} more
 * @param {string} text
 */
export const moreEntries = (more, text) => more > 0 && h("p", { class: "advice dim" }, `${count(more)} more. ${text}`);

/**
 * @param {Client[]} applications
 * @param {Snapshot} snapshot
 */
export const rejectedEntries = (applications, snapshot) => byName(applications).map((c) => entry(c, explainRejection(c, snapshot)));

/**
 * @param {Client[]} applications
 * @param {Snapshot} snapshot
 * @param {Bottleneck[]} bottlenecks
 */
export async function throttledEntries(applications, { status }, bottlenecks) {
  // The heading is about the throttle, even if the application is also rejected.
  const throttled = byName(applications).map((c) => ({ ...c, rejected: undefined, waiting: undefined }));
  const advice = await Promise.all(throttled.map((c) => advise(c, mainQuota(c), status, bottlenecks)));
  const texts = advice.map((content) => h("div", {}, ...content).textContent);
  return throttled.map((c, i) => {
    const first = texts.indexOf(texts[i]);
    return entry(c, first === i ? advice[i] : [hint(`See the advice for ${clientLabel(throttled[first])}.`)]);
  });
}
