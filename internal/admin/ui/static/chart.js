// Stacked area charts of byte rates, drawn by uPlot.

/** @import { Samples } from "./history.js" */
import { byId, h, render } from "./dom.js";
import { clock, limitRate, rate } from "./format.js";
import { add, span, times } from "./history.js";
import { dim, name } from "./widgets.js";

/** @typedef {{label: string, values: Samples}} Series */
/** @typedef {Series & {color: string, dashed?: boolean}} Layer */
/**
 * @typedef {object} Plot the part of uPlot's API that Chart uses
 * @property {(data: Samples[]) => void} setData
 * @property {(size: {width: number, height: number}) => void} setSize
 * @property {() => void} destroy
 * @property {{idx?: number | null}} cursor
 */

/** @type {(new (options: object, data: Samples[], parent: Element) => Plot) & {paths: {bars: (options: object) => unknown}}} */
export const UPlot = Reflect.get(window, "uPlot");

const MAX_AREAS = 6; // the number of --series-N colors
const MIN_VISIBLE = 0.005; // the part of the total below which an area would only be a line
export const MAX_HEADROOM = 8; // a limit this far above the peak would flatten the chart, so only the legend shows it
const RATE_STEPS = Array.from({ length: 50 }, (_, i) => 2 ** i);

/** @param {string} property */
export const color = (property) => getComputedStyle(document.documentElement).getPropertyValue(`--${property}`).trim();

/** @param {Samples} values */
const volume = (values) => values.map(Number).reduce((a, b) => a + b, 0);

/**
 * Returns the largest series and the remainder of the total. They are ordered by label, so
 * that colors do not change with rank.
 * @param {Series[]} series
 * @param {Samples} total
 * @returns {Layer[]}
 */
function largest(series, total) {
  const areas = series
    .filter((s) => volume(s.values) > MIN_VISIBLE * volume(total))
    .sort((a, b) => volume(b.values) - volume(a.values))
    .slice(0, MAX_AREAS)
    .sort((a, b) => a.label.localeCompare(b.label))
    .map((s, i) => ({ ...s, color: color(`series-${i}`) }));
  const rest = total.map((value, i) => value && Math.max(0, value - volume(areas.map((a) => a.values[i]))));
  if (volume(rest) > MIN_VISIBLE * volume(total)) areas.push({ label: "Others", values: rest, color: color("series-other") });
  return areas;
}

/**
 * Returns the options that all charts of byte rates share.
 * @param {(seconds: number) => string} formatTime
 */
export function axes(formatTime) {
  const axis = { stroke: color("dim"), font: `11px ${getComputedStyle(document.body).fontFamily}`, ticks: { show: false } };
  /** @type {(format: (value: number) => string) => (plot: Plot, ticks: number[]) => string[]} */
  const labels = (format) => (_, ticks) => ticks.map(format);
  /** @type {(plot: Plot, min: number, max: number) => number[]} */
  const fromZero = (_plot, _min, max) => [0, Math.max(1024, max * 1.1)];
  return {
    padding: [6, 20, 0, 0],
    legend: { show: false },
    cursor: { y: false, drag: { x: false }, points: { show: false } },
    scales: { x: { range: span }, y: { range: fromZero } },
    axes: [
      { ...axis, size: 28, space: 90, values: labels(formatTime), grid: { show: false } },
      { ...axis, size: 72, space: 28, values: labels(rate), incrs: RATE_STEPS, grid: { stroke: color("line"), width: 1 } },
    ],
  };
}

/** @param {Layer[]} layers */
function plotOptions(layers) {
  /** @param {Layer} layer */
  const style = (layer) => (layer.dashed ? { dash: [5 * devicePixelRatio, 4 * devicePixelRatio] } : { fill: `${layer.color}55` });
  return {
    ...axes(clock),
    series: [{}, ...layers.map((layer) => ({ stroke: layer.color, width: 1.5, points: { show: false }, ...style(layer) }))],
    // Series 0 is the time, so layer i is series i + 1. A band fills down to the layer below.
    bands: layers.flatMap((layer, i) => (i > 0 && !layer.dashed ? [{ series: [i + 1, i] }] : [])),
  };
}

export class Chart {
  #container = h("div", { class: "plot" });
  #legend = h("figcaption", {});
  /** @type {Layer[]} */
  #layers = [];
  /** @type {Plot | undefined} */
  #plot;
  #palette = "";

  /** @param {string} id the figure element that holds the chart */
  constructor(id) {
    byId(id).append(this.#container, this.#legend);
    new ResizeObserver(() => this.#plot?.setSize(this.#size())).observe(this.#container);
  }

  /**
   * @param {Series[]} series the rates to stack
   * @param {Samples} total their sum, including any rates that are not listed
   * @param {Series} limit drawn as a dashed line
   */
  draw(series, total, limit) {
    this.#layers = largest(series, total);
    /** @type {Samples} */
    let top = total.map((value) => value && 0);
    const data = [[...times], ...this.#layers.map((layer) => (top = add(top, layer.values)))];
    if (volume(limit.values) > 0) {
      this.#layers.push({ ...limit, color: color("warn"), dashed: true });
      const ceiling = MAX_HEADROOM * Math.max(...total.map(Number)) || Infinity;
      data.push(limit.values.map((value) => (Number(value) > ceiling ? null : value)));
    }

    // The legend takes its height from the plot, so it comes first.
    this.#drawLegend();
    const palette = [color("line"), ...this.#layers.map((layer) => layer.color)].join();
    if (palette === this.#palette) {
      this.#plot?.setData(data);
    } else {
      const hooks = { setCursor: [() => this.#drawLegend()] };
      this.#plot?.destroy();
      this.#plot = new UPlot({ ...plotOptions(this.#layers), ...this.#size(), hooks }, data, this.#container);
      this.#palette = palette;
    }
  }

  #size() {
    return { width: this.#container.clientWidth, height: this.#container.clientHeight };
  }

  /** Shows the values under the pointer, or else the latest ones. */
  #drawLegend() {
    const entries = this.#layers.map((layer) => {
      const value = layer.values.at(this.#plot?.cursor.idx ?? -1);
      const mark = layer.dashed ? h("path", { d: "M0 4h4v2H0zM6 4h4v2H6z" }) : h("rect", { width: 10, height: 10, rx: 3 });
      const format = layer.dashed ? limitRate : rate;
      return h("span", {}, h("svg", { fill: layer.color }, mark), name(layer.label), " ", dim(typeof value === "number" ? format(value) : "-"));
    });
    render(this.#legend, ...entries, entries.length === 0 && dim("No traffic"));
  }
}
