// The kaasd commands that the UI offers. Each names this broker, whatever profile the shell has.

/** @import { Entity, Status } from "./schema.js" */
import { quotaArgument, shellQuote } from "./format.js";
import { command, hint } from "./widgets.js";

/** The protocols on which an administrator can log in, those that need the least first. */
const LOGIN_PROTOCOLS = ["SASL_PLAINTEXT", "SASL_SSL", "SSL"];

/**
 * Returns a command with the flags for a listener on which it is allowed.
 * @param {string[]} lines the commands, which run one after the other
 * @param {Status} status
 */
export function kafkaCommand(lines, { listeners, anonymous_admin }) {
  const protocols = anonymous_admin ? ["PLAINTEXT", ...LOGIN_PROTOCOLS] : [...LOGIN_PROTOCOLS, "PLAINTEXT"];
  const usable = protocols.flatMap((protocol) => listeners.filter((l) => l.protocol === protocol));
  // Of an internal and an external listener, the operator reaches the one with the host of this page.
  const nearby = usable.find((l) => l.protocol === usable[0].protocol && l.advertised.startsWith(`${location.hostname}:`));
  const listener = nearby ?? usable.at(0);
  if (!listener) return command(lines.join(" && "));
  const login = listener.protocol === "PLAINTEXT" ? "" : " --command-config admin.properties";
  return command(lines.map((line) => `${line} --bootstrap-server ${shellQuote(listener.advertised)}${login}`).join(" && "));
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
 * Returns the command that sets a limit of a stored tenant.
 * @param {string} tenant
 * @param {string} key as in a pool
 * @param {string} value
 * @param {Status} status
 */
export function tenantCommand(tenant, key, value, status) {
  const set = kafkaCommand([`kaasd tenant set ${shellQuote(tenant)} --${key.replaceAll("_", "-")} ${value}`], status);
  const file = status.tenants_file?.file;
  return file ? [hint(`If ${file} declares this tenant, set "${key}" there instead, because a command departs from the file.`), set] : [set];
}

/**
 * Returns the command that sets one quota of some entities.
 * @param {string} quota
 * @param {{entity: Entity, limit: number}[]} settings
 * @param {Status} status
 */
export function quotaCommand(quota, settings, status) {
  // An argument cannot contain NUL, and JSON has replaced invalid UTF-8 with U+FFFD.
  const names = settings.flatMap(({ entity }) => Object.values(entity)).join();
  if (names.includes("\0") || names.includes("\ufffd")) return hint("This client's name cannot be written on a command line.");
  const lines = settings.map(({ entity, limit }) => ["kaasd quota set", ...entityFlags(entity), quotaArgument(quota, limit)].join(" "));
  return kafkaCommand([...new Set(lines)].sort(), status);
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
