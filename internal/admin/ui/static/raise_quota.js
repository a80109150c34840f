// How to double the quota of a client, or of all clients of an application.

/** @import { Child } from "./dom.js" */
/** @import { Client, ClientName, Entity, Expiry, Limit, Source, Status, Value } from "./schema.js" */
import { get } from "./api.js";
import { fileCommand, quotaCommand, unsetCommand } from "./commands.js";
import { h } from "./dom.js";
import { count, localTime, policyFile, printable, quotaArgument, quotaValue } from "./format.js";
import { SOURCES } from "./quota_text.js";
import { hint } from "./widgets.js";

/** @typedef {{entity: Entity, limit: number, source?: Source, expiry?: Expiry}} Setting a quota, and where it is set */

const MAX_CLIENT_ID_BYTES = 256; // /v1/usage truncates longer IDs
const MAX_CLIENTS = 20; // that get a command each

/** @param {ClientName} client */
export const hasUsableID = ({ client_id }) => client_id !== "" && new TextEncoder().encode(client_id).length <= MAX_CLIENT_ID_BYTES;

/**
 * Returns the quota that applies to a client, if any.
 * @param {Client} client
 * @param {string} quota
 * @returns {Promise<Setting | undefined>}
 */
export async function settingOf(client, quota) {
  if (quota === "produce" || quota === "fetch") {
    const { limit } = client[quota];
    return limit?.entity && { ...limit, entity: limit.entity };
  }
  // Usage contains only the byte rate limits.
  const { user, client_id } = client;
  const resolved = (await get("quotas/resolve", { user, client_id })).quotas.find((q) => q.quota === quota);
  if (!resolved?.limit) return undefined;
  /** @type {Record<string, Entity>} */
  const parts = {
    user: { user },
    "user-default": { user_default: true },
    "client-id": { client_id },
    "client-id-prefix": { client_id_prefix: resolved.client_id_prefix },
    "client-default": { client_default: true },
  };
  const entity = Object.assign({}, ...resolved.level.split("+").map((part) => parts[part]));
  return { entity, limit: resolved.limit, source: resolved.source, expiry: resolved.expiry };
}

/**
 * Returns twice a client's quota, for the same token bucket and without changing a default.
 * @param {Client} client
 * @param {Setting} [setting]
 * @returns {Setting[]} empty if no entity names that token bucket
 */
function doubledForClient(client, setting) {
  if (!setting) return [];
  const { user, client_id } = client;
  const { entity } = setting;
  const limit = 2 * setting.limit;
  if (entity.client_default) return hasUsableID(client) ? [{ entity: { user, client_id }, limit }] : [];
  return [{ entity: entity.user_default ? { ...entity, user_default: false, user } : entity, limit }];
}

/**
 * Returns the quotas that double the rate of each client in a row, and whom they are for.
 * @param {Client} row
 * @param {string} quota
 * @param {Setting} setting of the client that the row is named after
 * @returns {Promise<{target: string, settings: Setting[]}>}
 */
async function doubledForRow(row, quota, setting) {
  const { user, application, clients } = row;
  const { entity } = setting;
  const isPerClient = entity.client_default || entity.client_id !== undefined;
  if (!isPerClient || clients === 1) {
    const shared = entity.client_id_prefix ? `the clients ${entity.client_id_prefix}*` : "all clients";
    const target = isPerClient ? row.client_id : `${shared} of ${user}`;
    return { target: entity.user_default || entity.client_default ? ` for ${target}` : "", settings: doubledForClient(row, setting) };
  }
  const prefix = application.slice(0, -1);
  if (entity.client_default && application.endsWith("*") && row.client_id.startsWith(prefix)) {
    // A prefix also covers the next pods. Its clients share one token bucket, so it needs their sum.
    const sum = { entity: { user, client_id_prefix: prefix }, limit: 2 * setting.limit * clients };
    return { target: ` for the ${count(clients)} clients ${application}, as one quota that they share`, settings: [sum] };
  }
  const members = (await get("usage", { user, application, sort: "throttle", limit: String(MAX_CLIENTS) })).clients;
  const settings = await Promise.all(members.map(async (member) => doubledForClient(member, await settingOf(member, quota))));
  const target = clients > MAX_CLIENTS ? ` for the ${MAX_CLIENTS} most throttled clients` : ` for all ${clients} clients`;
  return { target, settings: settings.flat() };
}

/**
 * Changes the file of a quota, or names it first, because an override would hide it.
 * For a default, offers the row's own quota first.
 * @param {Client} row
 * @param {string} quota
 * @param {Setting} setting
 * @param {Status} status
 * @returns {Promise<Child[]>}
 */
export async function raiseQuota(row, quota, setting, status) {
  const { entity, limit, source } = setting;
  if (source === "base") return [hint("To double it:"), fileCommand(entity.user ?? "", quotaArgument(quota, 2 * limit), status)];
  const { target, settings } = await doubledForRow(row, quota, setting);
  /** @type {[string, Child][]} */
  const ways = [];
  if (settings.length > 0) ways.push([`To double it${printable(target)}:`, quotaCommand(quota, settings, status)]);
  if (entity.user_default || entity.client_default) {
    ways.push(["To double the default:", quotaCommand(quota, [{ entity, limit: 2 * limit }], status)]);
  }
  const steps = ways.map(([lead, command]) => h("div", { class: "step" }, hint(lead), command));
  if (source === "override") return steps;
  const edit = `In ${policyFile(status)}, raise "${quota}" of its entry under "quotas".`;
  const lasts = status.quota_model === "user" ? "until a restart" : 'until "kaasd quota unset"';
  return [h("p", {}, printable(edit)), hint(`A command sets an override, which hides the file ${lasts}.`), ...steps];
}

/**
 * Says how to enforce an observed quota, and what would hide it then. A command that sets an override would throttle at once.
 * @param {Client} client
 * @param {Limit} observed
 * @param {Status} status
 * @returns {Promise<Child[]>}
 */
export async function enforceQuota({ user, client_id }, { quota, entity = {}, level, source }, status) {
  const lead = "It is only observed. When it fits the client's needs, ";
  const steps =
    source === "base"
      ? [hint(`${lead}enforce it:`), fileCommand(user, "--mode enforce", status)]
      : [hint(`${lead}remove "mode" from its entry under "quotas" in ${policyFile(status)}.`)];
  const { quotas } = await get("quotas/resolve", { user, client_id });
  // In the user model, an override of any key hides the files.
  const keys = quotas.filter((q) => q.quota === quota || status.quota_model === "user");
  const values = keys.flatMap((q) => [...(q.expiry && q.quota !== quota ? [] : [q]), ...q.hidden]).filter((v) => v.level === level);
  if (values.some((v) => v.source === "override")) {
    const all = status.quota_model === "user" ? "--all" : quota;
    steps.push(hint("An override would still hide it. To remove that:"), unsetCommand(all, entity, status));
  }
  if (source === "policy" && quotas.some((q) => q.quota === quota && q.level === level && q.source === "base")) {
    steps.push(hint("The credentials file would still hide it. To remove that quota:"), fileCommand(user, `${quota}=0`, status));
  }
  return steps;
}

/**
 * Says when a limit ends, and what follows it.
 * @param {string} quota
 * @param {string} at
 * @param {Value} [then]
 */
export function describeEnd(quota, at, then) {
  const next = then ? `${quotaValue(quota, then.limit)}, from the ${then.level.includes("default") ? then.level : SOURCES[then.source]}` : "none";
  return `until ${localTime(at)}; then ${next}`;
}

/**
 * @param {string} quota
 * @param {Expiry} expiry
 */
export const describeExpiry = (quota, { at, set_by, then }) => printable(`set by ${set_by}, ${describeEnd(quota, at, then)}`);

/**
 * Says who has set an expiring quota, and how to end it. A command that doubles it would make it last.
 * @param {string} quota
 * @param {Entity} entity
 * @param {Expiry} expiry
 * @param {Status} status
 * @returns {Child[]}
 */
export function endEarly(quota, entity, expiry, status) {
  return [hint(`It was ${describeExpiry(quota, expiry)}. To end it now:`), unsetCommand(quota, entity, status)];
}
