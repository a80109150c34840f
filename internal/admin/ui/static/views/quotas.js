// Every login and every other entity with a quota: its limits, its month, and what those limits would have done.
/** @import { Child } from "../dom.js" */
/** @import { Direction, Responses, Reviewed, ReviewedLimit, ReviewedRate, Snapshot } from "../schema.js" */
/** @import { Column } from "../widgets.js" */
import { DIRECTIONS, get, ROWS } from "../api.js";
import { byId, h, render, valueOf } from "../dom.js";
import { bytes, elapsed, exactRate, rate } from "../format.js";
import { entityKey, quotaLink, route } from "../links.js";
import { monthBars } from "../month_chart.js";
import { describeOrigin, entityName, forecastBadge, forecastText } from "../quota_text.js";
import { describeEnd } from "../raise_quota.js";
import { dim, empty, rowCount, small, strong, table } from "../widgets.js";
import { showQuotaDetail } from "./quota_detail.js";

/** @typedef {{of: Reviewed, direction?: Direction, rate?: ReviewedRate, review: Responses["quotas/review"]}} Row */

/** A month changes slowly, and the broker goes through all its users for it. */
const MAX_AGE_MS = 10_000;

/** @type {{query: string, at: number, review: Responses["quotas/review"]} | undefined} */
let last;

/** @type {Column<Row>[]} */
const columns = [
  { title: "Entity", cell: entityCell },
  { title: "Quota", cell: (row) => row.direction ?? dim("-") },
  { title: "Limit", cell: limitCell },
  { title: "Month", cell: ({ rate }) => rate?.chart && monthBars(rate.chart, (rate.enforced ?? rate.observed)?.limit) },
  { title: "Peak of 60 s", number: true, cell: (row) => (row.rate?.peak ? rate(row.rate.peak) : dim("-")) },
  { title: "Forecast", cell: forecastCell },
  {
    title: "Last throttle",
    number: true,
    cell: ({ rate, review }) => (rate?.last_throttled_at ? `${elapsed(rate.last_throttled_at, review.as_of)} ago` : dim("-")),
  },
];

/** @param {Row} row */
function entityCell({ of, direction = "produce" }) {
  return [h("a", { href: quotaLink(of.entity, direction) }, strong(...entityName(of.entity))), of.pool && small(`in ${of.pool}`)];
}

/** @param {Row} row */
function limitCell({ rate, review }) {
  /** @type {(limit: ReviewedLimit, mode: string) => Child[]} */
  const describe = (limit, mode) => [
    h("p", {}, exactRate(limit.limit), review.per_broker && dim(" per broker"), mode && dim(` ${mode}`)),
    small(describeOrigin(limit)),
    limit.ends_at && small(describeEnd("produce", limit.ends_at, limit.then)),
  ];
  if (!rate?.enforced && !rate?.observed) return dim("none");
  return [...(rate.enforced ? describe(rate.enforced, "") : []), ...(rate.observed ? describe(rate.observed, "observed") : [])];
}

/** @param {Row} row */
function forecastCell({ rate, review }) {
  const limits = [rate?.enforced, rate?.observed].flatMap((limit) => limit ?? []);
  const cells = limits.map(({ forecast }) => h("div", { class: "forecast" }, forecastBadge(forecast), small(forecastText(forecast))));
  if (rate?.observed) {
    const { tried_since: since } = rate.observed;
    const excess = rate.observed_excess_bytes ? `Excess of ${bytes(rate.observed_excess_bytes)}` : "No excess";
    cells.push(small(since ? `${excess} in ${elapsed(since, review.as_of)} of observing` : "Untried"));
  }
  return cells.length > 0 ? cells : dim(rate ? "Open the row to try a limit" : "No traffic");
}

/** @param {Record<string, string>} query */
async function load(query) {
  if (last?.query !== JSON.stringify(query) || Date.now() - last.at > MAX_AGE_MS) {
    last = { query: JSON.stringify(query), review: await get("quotas/review", query), at: Date.now() };
  }
  return last.review;
}

/** @param {Snapshot} snapshot */
export async function showQuotas(snapshot) {
  const search = valueOf("quota-search");
  const review = await load({ search, sort: valueOf("quota-sort"), limit: ROWS });
  const rows = review.entities.flatMap((of) => {
    const found = DIRECTIONS.flatMap((direction) => (of[direction] ? [{ of, direction, rate: of[direction], review }] : []));
    return /** @type {Row[]} */ (found.length > 0 ? found : [{ of, review }]);
  });
  const placeholder = search ? empty("Nothing matches", "Try fewer words.") : empty("No logins, quotas or traffic yet", "Each user appears here.");
  render("quota-count", rowCount(review.entities.length, review.matched));
  render("quota-table", rows.length > 0 ? table(rows, columns, (row) => `${entityKey(row.of.entity)} ${row.direction}`) : placeholder);

  const dropped = review.incomplete_tables?.join(" and ").replaceAll("_", " ");
  const warnings = [dropped && `The broker has dropped some of its ${dropped} to save memory.`, review.brokers?.problem];
  render("quota-coverage", [`Measured for ${elapsed(review.since, review.as_of)}.`, ...warnings].filter(Boolean).join(" "));

  const { quota } = route();
  const dialog = /** @type {HTMLDialogElement} */ (byId("quota-detail"));
  if (!quota) return dialog.close();
  const key = entityKey(quota.entity);
  await showQuotaDetail(snapshot, quota, review.entities.find(({ entity }) => entityKey(entity) === key));
  if (!dialog.open && route().quota) dialog.showModal();
}
