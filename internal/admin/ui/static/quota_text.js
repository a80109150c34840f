// Words for entities, the origins of limits, and forecasts.
/** @import { Child } from "./dom.js" */
/** @import { Entity, ReviewedLimit, Verdict } from "./schema.js" */
/** @import { Tone } from "./widgets.js" */
import { badge, dim, name } from "./widgets.js";

export const SOURCES = { override: "Kafka API", base: "credentials file", policy: "policy file" };

/** @type {Record<Verdict, [string, Tone]>} */
const VERDICTS = { fits: ["Fits", "good"], close: ["Close call", "warn"], throttles: ["Throttles", "bad"], unknown: ["Unknown", ""] };

/** @param {{verdict: Verdict}} forecast */
export const forecastBadge = ({ verdict }) => badge(...VERDICTS[verdict]);

/**
 * Returns the words that follow the badge, which has said the verdict.
 * @param {{verdict: Verdict, text?: string}} forecast
 */
export const forecastText = ({ verdict, text = "" }) => text.replace(`${verdict}: `, (lead, at) => (at === 0 ? "" : lead));

/**
 * @param {Entity} entity
 * @returns {Child[]}
 */
export function entityName({ user, user_default, client_id, client_id_prefix, client_default }) {
  const parts = [
    user !== undefined && [name(user)],
    user_default && ["Default for users"],
    client_id !== undefined && [dim("client ID "), name(client_id)],
    client_id_prefix !== undefined && [dim("client IDs from "), name(client_id_prefix)],
    client_default && ["Default for client IDs"],
  ];
  return parts.flatMap((part) => (part ? [", ", ...part] : [])).slice(1);
}

/** @param {ReviewedLimit} limit */
export function describeOrigin({ level, source, burst_seconds }) {
  return [level && `${level} quota`, SOURCES[source], burst_seconds && `burst ${burst_seconds} s`].filter(Boolean).join(", ");
}
