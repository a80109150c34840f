// One entity's month against a limit. The broker evaluates each rate and burst that is typed.
/** @import { Child } from "../dom.js" */
/** @import { Direction, Entity, Reviewed, Snapshot, Status, Tried } from "../schema.js" */
import { BadRequest, get } from "../api.js";
import { fileCommand, quotaCommand, unsetCommand } from "../commands.js";
import { byId, h, render, valueOf } from "../dom.js";
import { exactBytes, exactRate, policyFile, quotaArgument } from "../format.js";
import { MonthChart } from "../month_chart.js";
import { describeOrigin, entityName, forecastBadge, forecastText } from "../quota_text.js";
import { command, dim, hint, name, small, strong, table } from "../widgets.js";

const chart = new MonthChart("quota-chart");

/**
 * @param {Snapshot} snapshot
 * @param {{entity: Entity, direction: Direction}} quota
 * @param {Reviewed} [row] if the table has it
 */
export async function showQuotaDetail({ status }, { entity, direction }, row) {
  const { enforced, observed } = row?.[direction] ?? {};
  const present = [enforced, observed].flatMap((l) => (l ? [`${exactRate(l.limit)}${l === observed ? " observed" : ""} (${describeOrigin(l)})`] : []));
  render("quota-title", ...entityName(entity), row && small(`Its ${direction} limit now: ${present.join(", and ") || "none"}`));

  const typed = { rate: valueOf("quota-rate").trim(), burst: valueOf("quota-burst").trim() };
  const isTyped = Boolean(typed.rate || typed.burst);
  const shown = enforced ?? observed;
  // Without input, the chart shows today's limit with its own burst.
  const query = isTyped || !shown ? typed : { rate: String(shown.limit), burst: shown.burst_seconds ? `${shown.burst_seconds}s` : "" };
  let tried;
  try {
    tried = await get("quotas/forecast", { entity: JSON.stringify(entity), quota: direction, ...query });
  } catch (error) {
    if (!(error instanceof BadRequest)) throw error;
    for (const field of ["rate", "burst"]) byId(`quota-${field}`).setAttribute("aria-invalid", String(error.message.startsWith(field)));
    render("quota-forecast", h("p", { class: "banner bad" }, error.message));
    return render("quota-command");
  }
  for (const field of ["rate", "burst"]) byId(`quota-${field}`).removeAttribute("aria-invalid");
  byId("quota-rate").setAttribute("placeholder", tried.rate ? exactBytes(tried.rate) : "such as 1MiB");
  byId("quota-burst").setAttribute("placeholder", `${tried.burst_seconds}s`);
  chart.draw(tried.chart, tried.rate);
  render("quota-forecast", ...describeForecast(tried));
  render("quota-command", ...(isTyped && tried.rate ? offer(entity, direction, tried, typed.burst !== "", status) : []));
}

/**
 * @param {Tried} tried
 * @returns {Child[]}
 */
function describeForecast({ rate, burst_seconds, per_broker, forecast }) {
  const burst = `${per_broker ? " per broker" : ""} with a burst of ${burst_seconds} s`;
  if (!rate) {
    const { fits_from, reason } = forecast;
    const lowest = fits_from > 0 ? [strong(exactRate(fits_from)), `${burst} would have fitted.`] : [`No rate is known to fit: ${reason}.`];
    return [h("p", {}, ...lowest), hint("Type a rate, with some headroom. A longer burst lets a client that sends in batches have a lower rate.")];
  }
  const names = forecast.worst?.filter((w) => w.verdict !== "fits") ?? [];
  const worst = table(names, [
    { title: "Worst", cell: (w) => name(w.name) },
    { title: "Forecast", cell: forecastBadge },
    { title: "Days", number: true, cell: (w) => (w.days ? String(w.days) : dim("-")) },
  ]);
  return [
    h("header", {}, strong(exactRate(rate), burst), forecastBadge(forecast)),
    h("p", {}, forecastText(forecast)),
    forecast.verdict === "close" && !forecast.reason && hint("The peaks cannot decide. Choose the rate that fits, or observe this one for a week."),
    names.length > 0 && worst,
  ];
}

/**
 * Returns the steps that set a tried quota.
 * @param {Entity} entity
 * @param {Direction} direction
 * @param {Tried} tried
 * @param {boolean} withBurst
 * @param {Status} status
 * @returns {Child[]}
 */
function offer(entity, direction, tried, withBurst, status) {
  const { rate = 0, burst_seconds } = tried;
  const uncover = tried.overridden ? [hint("An override hides the files, so remove it too:"), unsetCommand("--all", entity, status)] : [];
  if (tried.in_file) {
    const words = [quotaArgument(direction, rate), withBurst && `--burst ${burst_seconds}s`, tried.observed_in_file && "--mode enforce"];
    const both = words.slice(1).some(Boolean) && hint("Its flags concern both the produce and the fetch quota of this user.");
    return [hint("To enforce it:"), fileCommand(entity.user ?? "", words.filter(Boolean).join(" "), status), both, ...uncover];
  }
  if (!withBurst) return [hint("To enforce it:"), quotaCommand(direction, [{ entity, limit: rate }], status)];
  const entry = JSON.stringify({ ...entity, [direction]: exactBytes(rate), burst: `${burst_seconds}s` });
  return [hint(`Only a file can set a burst. Add this to "quotas" in ${policyFile(status)}:`), command(`- ${entry}`), ...uncover];
}
