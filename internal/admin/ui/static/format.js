// Formats numbers and names for display and for the shell.

/** @import { Status } from "./schema.js" */

const UNITS = ["B", "KiB", "MiB", "GiB", "TiB"];
const DECIMAL_UNITS = ["TB", "GB", "MB", "kB"].map((unit, i) => ({ unit, size: 1000 ** (4 - i) }));
/** Includes all spaces but the plain one, because a browser copies a no-break space as that. */
const NON_PRINTING = /(?! )[\p{Cc}\p{Cf}\p{Z}]/gu;

/**
 * Rounds a size for display.
 * @param {number} n
 */
export function bytes(n) {
  let unit = 0;
  for (; n >= 999.5 && unit < UNITS.length - 1; unit++) n /= 1024;
  return `${unit === 0 || n >= 100 ? Math.round(n) : Number(n.toFixed(1))} ${UNITS[unit]}`;
}

/** @param {number} n bytes per second */
export const rate = (n) => `${bytes(n)}/s`;

/**
 * Formats a limit as the commands do: in the largest unit that needs at most two decimals. Rounding would show another limit.
 * @param {number} n bytes per second
 */
export function exactRate(n) {
  const units = [...UNITS.map((unit, i) => ({ unit, size: 1024 ** i })).slice(1).reverse(), ...DECIMAL_UNITS];
  const { unit, size } = units.find(({ size }) => n >= size && n < 1024 * size && (n * 100) % size === 0) ?? { unit: "B", size: 1 };
  return `${n / size} ${unit}/s`;
}

/**
 * Formats a limit that may be a share of the broker total, which is not a round number.
 * @param {number} n bytes per second
 */
export const limitRate = (n) => (Number.isInteger(n) ? exactRate(n) : rate(n));

/** @param {number} n */
export const count = (n) => n.toLocaleString("en-US");

/**
 * @param {number} n
 * @param {string} noun
 */
export const plural = (n, noun) => `${count(n)} ${noun}${n === 1 ? "" : "s"}`;

/** @param {number} ratio */
export const percent = (ratio) => (ratio > 0 && ratio < 0.01 ? "<1%" : `${Math.round(ratio * 100)}%`);

/** @param {number} ms */
export function duration(ms) {
  const seconds = Math.max(0, ms / 1000);
  if (seconds < 120) return `${Math.floor(seconds)} s`;
  if (seconds < 2 * 3600) return `${Math.floor(seconds / 60)} min`;
  if (seconds < 2 * 86400) return `${Math.floor(seconds / 3600)} h`;
  return `${Math.floor(seconds / 86400)} days`;
}

/**
 * Formats the time between two of the broker's timestamps. The browser's clock may differ.
 * @param {string} from
 * @param {string} to
 */
export const elapsed = (from, to) => duration(Date.parse(to) - Date.parse(from));

/** @param {number} seconds Unix time */
export const clock = (seconds) => new Date(seconds * 1000).toTimeString().slice(0, 8);

/**
 * Formats one of the broker's timestamps in the browser's time zone, and names that.
 * @param {string} at
 */
export function localTime(at) {
  const date = new Date(at);
  const zone = date.toLocaleTimeString("en-US", { timeZoneName: "short" }).split(" ").at(-1);
  return `${date.toLocaleString("sv-SE")} ${zone}`;
}

/**
 * Formats a limit in the unit of its quota.
 * @param {string} quota
 * @param {number} limit
 */
export function quotaValue(quota, limit) {
  if (quota === "request") return `${limit}%`;
  return quota === "mutation" ? `${limit}/s` : limitRate(limit);
}

/**
 * Formats a size or a byte rate for a command, without rounding it.
 * @param {number} n
 */
export function exactBytes(n) {
  const unit = UNITS.findLastIndex((_, i) => n % 1024 ** i === 0);
  return unit > 0 ? `${n / 1024 ** unit}${UNITS[unit]}` : String(n);
}

/**
 * Formats a limit for "kaasd quota set".
 * @param {string} quota
 * @param {number} limit
 */
export const quotaArgument = (quota, limit) => `${quota}=${quota === "produce" || quota === "fetch" ? exactBytes(limit) : limit}`;

/** @param {Status} status */
export const policyFile = ({ policy }) => policy?.file?.split("/").at(-1) ?? "the policy file";

/**
 * Makes control characters, unusual spaces and bidirectional overrides visible.
 * @param {string} text
 */
export function printable(text) {
  return text.replace(NON_PRINTING, (c) => `\\u${c.codePointAt(0)?.toString(16).padStart(4, "0")}`);
}

/**
 * Quotes one shell argument. Non-printing characters use the $'...' form, because a
 * terminal would interpret them when the command is pasted.
 * @param {string} text
 */
export function shellQuote(text) {
  if (/^\w[\w.,:=@/-]*$/.test(text)) return text;
  const quoted = `'${text.replaceAll("'", "'\\''")}'`;
  return quoted.replace(NON_PRINTING, (c) => `'$'${encodeURIComponent(c).replaceAll("%", "\\x")}''`);
}
