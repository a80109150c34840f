// What a tenant holds, and the budgets that all share.

/** @import { Holding, TotalRetention } from "../schema.js" */
import { h } from "../dom.js";
import { bytes, count, percent } from "../format.js";
import { badge, bar, dim, small } from "../widgets.js";

/** @param {Holding} holding */
export const resourceName = ({ resource }) => resource.replaceAll("_", " ");

/** @param {Holding} holding */
export const hasFairLimit = ({ limit, fair_limit }) => Boolean(fair_limit && (!limit || fair_limit < limit));

/** @param {Holding} holding */
export function holdingCell(holding) {
  const { unit, used, limit, fair_limit, utilisation, fullest_broker, rejections, rejected_by, observed } = holding;
  const amount = unit === "bytes" ? bytes : count;
  const fair = hasFairLimit(holding);
  const allowed = fair ? fair_limit : limit;
  const bound = allowed && `of ${amount(allowed)}${fair ? " fair" : ""}${fullest_broker === undefined ? "" : " per broker"}`;
  return h(
    "div",
    { class: "holding" },
    small(resourceName(holding)),
    amount(used),
    " ",
    bound ? dim(bound) : null,
    allowed ? bar(utilisation, utilisation) : null,
    fullest_broker !== undefined && utilisation >= 0.01 && small(`${percent(utilisation)} on node ${fullest_broker}`),
    rejections > 0 && badge(`${count(rejections)} ${observed ? "would be rejected" : "rejected"}`, rejected_by ? "bad" : ""),
  );
}

/**
 * Shows a total retention without a bar, because a full one is normal.
 * @param {TotalRetention} total
 */
export function retentionCell({ limit, used, exempt }) {
  const rest = exempt > 0 && small(`and ${bytes(exempt)} in exempt topics`);
  return h("div", { class: "holding" }, small("total retention"), bytes(used), " ", dim(`of ${bytes(limit)}`), rest);
}

/** @param {Holding[]} holdings */
export const holdingGrid = (holdings) => h("div", { class: "holdings" }, ...holdings.map(holdingCell));
