// Groups of every type, highest lag first.

/** @import { Group, Responses } from "../schema.js" */
/** @import { Column, Tone } from "../widgets.js" */
import { get, ROWS } from "../api.js";
import { render, valueOf } from "../dom.js";
import { count } from "../format.js";
import { record, samples } from "../history.js";
import { badge, card, empty, name, ownedName, rowCount, small, sparkline, strong, table } from "../widgets.js";

const MAX_TOPICS = 3;

/** @type {Record<string, Tone | undefined>} The states that are not part of a rebalance. */
const STATE_TONES = { Stable: "good", Empty: "", Dead: "" };

/** @type {Column<Group>[]} */
const columns = [
  { title: "Group", cell: ownedName },
  { title: "Type", cell: (g) => g.type },
  { title: "State", cell: stateCell },
  { title: "Lag trend", cell: (g) => sparkline(samples(["lag", g.name])) },
  { title: "Lag by topic", cell: topicsCell },
  { title: "Members", number: true, cell: (g) => count(g.members) },
  { title: "Lag (records)", number: true, cell: (g) => strong(count(g.lag)) },
];

/** @param {Group} group */
function stateCell({ state, topics }) {
  const deleted = topics.reduce((sum, t) => sum + t.deleted_unread, 0);
  return [badge(state, STATE_TONES[state] ?? "warn"), deleted > 0 && small(badge(`${count(deleted)} deleted unread`, "bad"))];
}

/** @param {Group} group */
function topicsCell({ topics }) {
  const highest = topics.toSorted((a, b) => b.deleted_unread - a.deleted_unread || b.lag - a.lag).slice(0, MAX_TOPICS);
  const lines = highest.map((t) => small(name(t.topic), `: ${count(t.lag)}`, t.deleted_unread > 0 && ` and ${count(t.deleted_unread)} deleted`));
  return [...lines, topics.length > MAX_TOPICS && small(`${count(topics.length - MAX_TOPICS)} more`)];
}

export async function showGroups() {
  const search = valueOf("group-search");
  const { groups, matched } = await get("groups", { search, limit: ROWS });
  for (const group of groups) record(["lag", group.name], group.lag);
  const placeholder = search ? empty("No group matches", "Try fewer words.") : empty("No groups yet", "A group appears when a consumer joins it.");
  render("group-count", rowCount(groups.length, matched));
  render("group-table", matched > 0 ? table(groups, columns, (g) => g.name) : placeholder);
}

/** @param {Responses["groups"]} response the groups of one tenant */
export function tenantGroups({ groups, matched }) {
  for (const group of groups) record(["lag", group.name], group.lag);
  const rows = groups.map((g) => ({ ...g, tenant: undefined }));
  const list = matched > 0 ? table(rows, columns, (g) => g.name) : empty("No groups", "No group counts against this tenant.");
  return card(`Groups (${rowCount(groups.length, matched)})`, list);
}
