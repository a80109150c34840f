// Each day's peak against a limit: small for a table, and drawn by uPlot for one entity.
/** @import { Plot } from "./chart.js" */
/** @import { MonthPeaks } from "./schema.js" */
import { axes, color, MAX_HEADROOM, UPlot } from "./chart.js";
import { byId, h, render } from "./dom.js";
import { exactRate, plural, rate } from "./format.js";
import { dim } from "./widgets.js";

const DAY = 86_400;

/** @param {number} seconds Unix time */
const dayName = (seconds) => new Date(seconds * 1000).toLocaleDateString("en-US", { month: "short", day: "numeric", timeZone: "UTC" });

/**
 * Says in words what a chart shows.
 * @param {MonthPeaks} month
 * @param {number} [limit]
 */
function describe({ peaks, throttled, span_seconds }, limit) {
  const above = limit ? `, above the limit on ${plural(peaks.filter((peak) => peak > limit).length, "day")}` : "";
  return `Highest ${span_seconds} s peak ${rate(Math.max(...peaks))}${above}, throttled on ${plural(throttled.filter(Boolean).length, "day")}`;
}

/**
 * @param {MonthPeaks} month
 * @param {number} [limit]
 */
export function monthBars(month, limit) {
  const [step, height] = [4, 28];
  const top = Math.max(1, limit ?? 0, ...month.peaks);
  const bars = month.peaks.map((peak, i) => {
    const size = peak > 0 ? Math.max(1, (peak / top) * height) : 0;
    return h("rect", { class: month.throttled[i] ? "throttled" : "", x: i * step, y: height - size, width: step - 1, height: size });
  });
  const width = month.peaks.length * step;
  const line = limit ? h("path", { d: `M0 ${height * (1 - limit / top)}H${width}` }) : null;
  return h("svg", { class: "month", viewBox: `0 0 ${width} ${height}`, role: "img", "aria-label": describe(month, limit) }, ...bars, line);
}

export class MonthChart {
  #container = h("div", { class: "plot", role: "img" });
  #legend = h("figcaption", {});
  /** @type {Plot | undefined} */
  #plot;
  #palette = "";
  /** @type {{month: MonthPeaks, limit?: number, days: number[]} | undefined} */
  #shown;

  /** @param {string} id the figure element that holds the chart */
  constructor(id) {
    byId(id).append(this.#container, this.#legend);
    new ResizeObserver(() => this.#plot?.setSize(this.#size())).observe(this.#container);
  }

  /**
   * @param {MonthPeaks} month
   * @param {number} [limit]
   */
  draw(month, limit) {
    const days = month.peaks.map((_, i) => Date.parse(month.first_day) / 1000 + i * DAY);
    this.#shown = { month, limit, days };
    const isVisible = limit !== undefined && limit <= (MAX_HEADROOM * Math.max(...month.peaks) || Infinity);
    const data = [
      days,
      ...[false, true].map((throttled) => month.peaks.map((peak, i) => (peak > 0 && month.throttled[i] === throttled ? peak : null))),
      days.map(() => (isVisible ? limit : null)),
    ];
    this.#container.setAttribute("aria-label", describe(month, limit));
    this.#drawLegend();
    if (this.#palette === color("line")) return this.#plot?.setData(data);
    this.#palette = color("line");
    this.#plot?.destroy();
    this.#plot = new UPlot({ ...this.#options(), ...this.#size() }, data, this.#container);
  }

  #options() {
    /** @param {string} fill */
    const bars = (fill) => ({ fill, width: 0, paths: UPlot.paths.bars({ size: [0.75] }), points: { show: false } });
    const line = { stroke: color("warn"), width: 2, dash: [5 * devicePixelRatio, 4 * devicePixelRatio], points: { show: false } };
    /** @type {(plot: Plot, min: number, max: number) => number[]} */
    const wholeDays = (_, min, max) => [min - DAY / 2, max + DAY / 2];
    const common = axes(dayName);
    return {
      ...common,
      scales: { ...common.scales, x: { time: false, range: wholeDays } },
      axes: [{ ...common.axes[0], space: 60, incrs: [1, 2, 4, 7, 14].map((n) => n * DAY) }, common.axes[1]],
      series: [{}, bars(color("series-0")), bars(color("bad")), line],
      hooks: { setCursor: [() => this.#drawLegend()] },
    };
  }

  #size() {
    return { width: this.#container.clientWidth, height: this.#container.clientHeight };
  }

  /** Shows the day under the pointer, or else the highest. */
  #drawLegend() {
    if (!this.#shown) return;
    const { month, limit, days } = this.#shown;
    const i = this.#plot?.cursor.idx ?? month.peaks.lastIndexOf(Math.max(...month.peaks));
    /** @param {string} fill */
    const square = (fill) => h("svg", { fill: color(fill) }, h("rect", { width: 10, height: 10, rx: 3 }));
    const dashes = h("svg", { fill: color("warn") }, h("path", { d: "M0 4h4v2H0zM6 4h4v2H6z" }));
    render(
      this.#legend,
      h("span", {}, square("series-0"), `Peak of ${month.span_seconds} s `, dim(`${rate(month.peaks[i])} on ${dayName(days[i])} (UTC)`)),
      month.throttled.some(Boolean) && h("span", {}, square("bad"), "Throttled that day"),
      limit ? h("span", {}, dashes, "Limit ", dim(exactRate(limit))) : null,
    );
  }
}
