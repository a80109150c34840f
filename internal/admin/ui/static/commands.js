// The kaasd commands that the UI offers. Each names this broker, whatever profile the shell has.

/** @import { Entity, Snapshot, Status } from "./schema.js" */
import { h } from "./dom.js";
import { quotaArgument, shellQuote } from "./format.js";
import { command, hint } from "./widgets.js";

const LOOPBACK = /^(localhost|127\.[\d.]+|\[::1\])$/;
const UNWRITABLE = "This client's name cannot be written on a command line.";

/**
 * Returns one listener of each protocol on which an administrator may succeed, the most likely first.
 * @param {Status} status
 */
function adminListeners({ listeners, anonymous_admin }) {
  // "kaasd init" writes a client file for its one SASL listener, and others are added after that.
  const sasl = listeners.map((l) => l.protocol).filter((protocol) => protocol.startsWith("SASL_"));
  const logins = [...new Set(sasl), "SSL"];
  // A client without a login may be an administrator only on the broker's machine.
  const protocols = anonymous_admin && LOOPBACK.test(location.hostname) ? ["PLAINTEXT", ...logins] : [...logins, "PLAINTEXT"];
  return protocols.flatMap((protocol) => {
    const candidates = listeners.filter((l) => l.protocol === protocol);
    // Of an internal and an external listener, the operator reaches the one with the host of this page.
    return candidates.find((l) => l.advertised.startsWith(`${location.hostname}:`)) ?? candidates.slice(0, 1);
  });
}

/**
 * Returns a command with the flags for a listener on which it is allowed. The page cannot see the
 * protocol of the operator's client file, so it also names the addresses for the other protocols.
 * @param {string[]} lines the commands, which run one after the other
 * @param {Status} status
 */
export function kafkaCommand(lines, status) {
  const [listener, ...others] = adminListeners(status);
  if (!listener) return command(lines.join(" && "));
  const login = listener.protocol === "PLAINTEXT" ? "" : ` --command-config ${shellQuote(status.client_file ?? "admin.properties")}`;
  const offer = command(lines.map((line) => `${line} --bootstrap-server ${shellQuote(listener.advertised)}${login}`).join(" && "));
  const alternatives = others.filter((l) => l.protocol !== "PLAINTEXT").map((l) => ` For ${l.protocol}, use ${l.advertised}.`);
  if (!login || alternatives.length === 0) return offer;
  return h("div", { class: "step" }, offer, hint(`That address takes a client file for ${listener.protocol}.${alternatives.join("")}`));
}

/**
 * Returns a command that reads the HTTP endpoint as this page does.
 * @param {string} line
 * @param {Status} status
 */
export function httpCommand(line, { http_user }) {
  const url = new URL("..", location.origin + location.pathname).href.slice(0, -1);
  const login = http_user ? ` --http-user ${shellQuote(http_user)} --http-password-file http-password` : "";
  return command(`${line} --http ${shellQuote(url)}${login}`);
}

/**
 * Returns the path of the tenant file, if a key of a stored tenant has its value from there.
 * @param {string | undefined} tenant
 * @param {string} key as in a pool
 * @param {Snapshot} snapshot
 */
export function fileOfKey(tenant, key, { policy, status }) {
  return policy.pools.find((p) => p.name === tenant)?.from_file?.includes(key) ? status.tenants_file?.file : undefined;
}

/**
 * Returns the command that sets a limit of a stored tenant.
 * @param {string} tenant
 * @param {string} key as in a pool
 * @param {string} value
 * @param {Snapshot} snapshot
 */
export function tenantCommand(tenant, key, value, snapshot) {
  const set = kafkaCommand([`kaasd tenant set ${shellQuote(tenant)} --${key.replaceAll("_", "-")} ${value}`], snapshot.status);
  const file = fileOfKey(tenant, key, snapshot);
  return file ? [hint(`In ${file}, set "${key}" of tenant ${tenant} to ${value}. This command departs from that file:`), set] : [set];
}

/**
 * Returns the command that sets one quota of some entities.
 * @param {string} quota
 * @param {{entity: Entity, limit: number}[]} settings
 * @param {Status} status
 */
export function quotaCommand(quota, settings, status) {
  if (!settings.every(({ entity }) => isWritable(entity))) return hint(UNWRITABLE);
  const lines = settings.map(({ entity, limit }) => ["kaasd quota set", ...entityFlags(entity), quotaArgument(quota, limit)].join(" "));
  return kafkaCommand([...new Set(lines)].sort(), status);
}

/**
 * Returns the command that changes a user's entry in the credentials file.
 * @param {string} user
 * @param {string} words its arguments, quoted
 * @param {Status} status
 */
export function fileCommand(user, words, { credentials }) {
  if (!isWritable({ user })) return hint(UNWRITABLE);
  const file = `--file ${shellQuote(credentials.file)}`;
  if (!user.startsWith("-")) return command(`kaasd user set ${shellQuote(user)} ${words} ${file}`);
  return command(`kaasd user set ${words.replace(/^(\w+)=/, "--$1=")} ${file} -- ${shellQuote(user)}`); // the name would read as a flag
}

/**
 * Returns the command that removes one quota of an entity.
 * @param {string} quota
 * @param {Entity} entity
 * @param {Status} status
 */
export function unsetCommand(quota, entity, status) {
  return isWritable(entity) ? kafkaCommand([["kaasd quota unset", ...entityFlags(entity), quota].join(" ")], status) : hint(UNWRITABLE);
}

/**
 * An argument cannot contain NUL, and JSON has replaced invalid UTF-8 with U+FFFD.
 * @param {Entity} entity
 */
function isWritable(entity) {
  const names = Object.values(entity).join();
  return !names.includes("\0") && !names.includes("\ufffd");
}

/** @param {Entity} entity */
function entityFlags(entity) {
  const words = [];
  if (entity.user_default) words.push("--user-default");
  if (entity.user !== undefined) words.push("--user", shellQuote(entity.user));
  if (entity.client_id_prefix !== undefined) words.push("--client-id-prefix", shellQuote(entity.client_id_prefix));
  if (entity.client_default) words.push("--client-default");
  if (entity.client_id !== undefined) words.push("--client-id", shellQuote(entity.client_id));
  return words;
}
