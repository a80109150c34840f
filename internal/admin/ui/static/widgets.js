// The components that views share.

/** @import { Child } from "./dom.js" */
/** @import { Samples } from "./history.js" */
/** @import { Client, Direction, Rejection, Shared, Traffic, Waiting } from "./schema.js" */
import { h } from "./dom.js";
import { count, limitRate, percent, plural, printable, rate } from "./format.js";
import { span, times } from "./history.js";
import { tenantLink } from "./links.js";

/** @typedef {"good" | "info" | "warn" | "bad" | ""} Tone */
/**
 * @template Row
 * @typedef {{title: string, cell: (row: Row) => Child | Child[], number?: boolean}} Column
 */

export const NEAR_LIMIT = 0.9;
const MAX_NAME = 80; // characters
const NAME_TAIL = 30;

/** @param {...Child} content */
export const dim = (...content) => h("span", { class: "dim" }, ...content);

/** @param {...Child} content */
export const small = (...content) => h("small", {}, ...content);

/** @param {...Child} content */
export const strong = (...content) => h("strong", {}, ...content);

/** @param {string} text */
export const hint = (text) => h("p", { class: "dim" }, printable(text));

/**
 * @param {Child} text
 * @param {Tone} tone
 */
export const badge = (text, tone = "") => h("span", { class: `badge ${tone}` }, text);

/**
 * Shows a name that a client chose. It may be empty, very long or not printable.
 * @param {string} text
 */
export function name(text) {
  if (!text) return dim("(empty)");
  const characters = [...printable(text)];
  // Long names often differ only at the end, so the middle gives way.
  if (characters.length > MAX_NAME) characters.splice(MAX_NAME - NAME_TAIL, characters.length - MAX_NAME, "\u2026");
  return h("bdi", { class: "name", title: printable(text) }, characters.join(""));
}

/**
 * Shows the full name of a topic or group, and links to the stored tenant that owns it.
 * @param {{name: string, tenant?: string}} item
 */
export function ownedName({ name: text, tenant }) {
  const owner = tenant ? [small("of tenant ", h("a", { href: tenantLink({ pool: tenant }) }, name(tenant)))] : [];
  return [strong(name(text)), ...owner];
}

/**
 * Returns what a row of /v1/usage is called.
 * @param {Client} client
 * @param {string} group the parameter of the request
 */
export function clientLabel({ clients, client_id, application, user }, group = "application") {
  if (clients === 1) return client_id;
  return group === "user" ? user : application;
}

/** @param {Pick<Client, "pool" | "stored">} client */
export const inPool = ({ pool, stored }) => pool && ` in ${stored ? "tenant" : "pool"} ${printable(pool)}`;

/** @param {Client} client */
export const owner = (client) => small(name(client.user), inPool(client), client.clients > 1 && `, ${plural(client.clients, "client ID")}`);

/**
 * @param {number} shown
 * @param {number} matched
 */
export const rowCount = (shown, matched) => (shown < matched ? `${count(shown)} of ${count(matched)}` : count(matched));

/**
 * @param {string} title
 * @param {Child} content
 */
export const card = (title, content) => h("section", { class: "card" }, h("header", {}, h("h2", {}, title)), content);

/**
 * @param {string} title
 * @param {string} text
 * @param {Child} [action]
 */
export const empty = (title, text, action) => h("div", { class: "empty" }, strong(title), hint(text), action);

/**
 * @param {string} label
 * @param {string} value
 * @param {string} note
 * @param {Tone} tone
 */
export function stat(label, value, note, tone = "") {
  return h("div", { class: tone }, h("dt", {}, label), h("dd", {}, strong(value), small(note)));
}

/** @param {string} text a shell command */
export function command(text) {
  const button = h("button", { type: "button", "aria-label": "Copy command" }, "Copy");
  // A line must not break at the hyphens of a flag.
  const code = h("code", {}, ...text.split(/( )/).map((word) => (word === " " ? word : h("span", {}, word))));
  button.addEventListener("click", () => {
    getSelection()?.selectAllChildren(code);
    // navigator.clipboard does not exist on plain HTTP, except on localhost.
    if (document.execCommand("copy")) button.textContent = "Copied";
  });
  return h("div", { class: "command", "data-key": "command" }, code, button);
}

/**
 * @template Row
 * @param {Row[]} rows
 * @param {Column<Row>[]} columns
 * @param {(row: Row) => string} [key] identifies a row when the order changes
 */
export function table(rows, columns, key) {
  const head = columns.map((c) => h("th", { scope: "col", "data-label": c.title, class: c.number ? "number" : "" }, c.title));
  const body = rows.map((row) => {
    const cells = columns.map((c) => h("td", { "data-label": c.title, class: c.number ? "number" : "" }, ...[c.cell(row)].flat()));
    return h("tr", key ? { "data-key": key(row) } : {}, ...cells);
  });
  return h("div", { class: "scroll" }, h("table", {}, h("thead", {}, h("tr", {}, ...head)), h("tbody", {}, ...body)));
}

/**
 * Shows a byte rate without a bar.
 * @param {number} value
 * @param {string} note
 */
export const plainRate = (value, note) => h("div", { class: "usage" }, value > 0 ? rate(value) : dim("-"), " ", value > 0 && dim(note));

/**
 * Shows a byte rate, and a bar if it has a limit.
 * @param {number} value
 * @param {number | null | undefined} limit
 * @param {number} sharedUse the part of the limit that all its clients use together
 * @param {string} each what has the limit for itself, if the rate is a sum of several
 */
export function usageBar(value, limit, sharedUse = 0, each = "") {
  if (!limit) return plainRate(value, "no limit");
  const own = each ? sharedUse : value / limit;
  const bound = each ? `${limitRate(limit)} per ${each}` : `of ${limitRate(limit)}`;
  return h("div", { class: "usage" }, rate(value), " ", dim(bound), bar(Math.max(own, sharedUse), own));
}

/** @param {Shared["produce"]} traffic of a pool, a topic rule, the broker total or a share of it */
export function sharedBar({ rate, limit, per_broker, busiest_rate = 0 }) {
  return per_broker && limit ? usageBar(rate, limit, busiest_rate / limit, "broker") : usageBar(rate, limit);
}

/**
 * @param {number} use the part of a limit that is used
 * @param {number} own the part that the row uses
 */
export function bar(use, own) {
  const attributes = { class: use >= NEAR_LIMIT ? "bar warn" : "bar", role: "img", "aria-label": `${percent(use)} of the limit` };
  return h("svg", attributes, ...[use, own].map((part) => h("rect", { width: `${Math.min(100, part * 100)}%`, height: "100%", rx: 2.5 })));
}

/** @param {Waiting} waiting */
export const waitCause = (waiting) => (waiting.cpu_limit_cores ? "cpu limit" : waiting.for);

/**
 * Reports whether the cause of a rejection is gone. After a rejected write, the next batch may fail again.
 * @param {Rejection} rejection
 */
export const isResolved = ({ denied, succeeded_since }) => Boolean(denied && succeeded_since);

/**
 * Shows a rejection, or else the shares of time throttled and waiting, and the excess over a limit in observe mode.
 * @param {Record<Direction, Traffic> & {throttled_share?: number, waiting?: Waiting, rejected?: Rejection}} usage
 */
export function stateBadge({ produce, fetch, throttled_share, waiting, rejected }) {
  if (rejected && !isResolved(rejected)) return badge("Rejected", "bad");
  const share = throttled_share ?? Math.max(produce.throttled_share, fetch.throttled_share);
  const excess = produce.observed_excess_rate + fetch.observed_excess_rate;
  const states = [
    share > 0 && badge(`Throttled ${percent(share)}`, "warn"),
    waiting && waiting.share > share && badge(`Waiting ${percent(waiting.share)} for ${waitCause(waiting)}`, "warn"),
    excess > 0 && badge(`Observed ${rate(excess)} over`, "info"),
  ].flatMap((state) => state || []);
  if (states.length > 0) return states.length === 1 ? states[0] : h("span", { class: "badges" }, ...states);
  return produce.rate + fetch.rate > 0 ? badge("OK", "good") : badge("Idle");
}

/** @param {Samples} values */
export function sparkline(values) {
  const [width, height] = [120, 26];
  const end = span()[1];
  const start = Math.min(times[values.findIndex((value) => value !== null)], end - 30);
  const max = Math.max(1, ...values.map(Number));
  const points = values.flatMap((value, i) => {
    if (value === null) return [];
    return [[((times[i] - start) / (end - start)) * width, (1 - value / max) * height].map((n) => n.toFixed(1))];
  });
  if (points.length === 0) return null;
  const area = [[points[0][0], height], ...points, [points[points.length - 1][0], height]];
  const shapes = [h("polygon", { points: area.join(" ") }), h("polyline", { points: points.join(" ") })];
  return h("svg", { class: "sparkline", viewBox: `0 0 ${width} ${height}`, "aria-hidden": "true" }, ...shapes);
}
