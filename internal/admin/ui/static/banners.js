// The problems that every view reports at the top of the page.

/** @import { Snapshot, Status, WatchedFile } from "./schema.js" */
/** @import { Tone } from "./widgets.js" */
import { h } from "./dom.js";
import { bytes, count, plural, printable } from "./format.js";
import { tenantLink } from "./links.js";
import { holdingsOf, isFull } from "./views/tenant_row.js";
import { name, strong } from "./widgets.js";

/** The part of the disk that must remain writable to avoid a warning. */
const MIN_WRITABLE = 0.1;
const MAX_PENDING_SHOWN = 3;
const MAX_FULL_SHOWN = 10;

/** @type {Record<string, string>} */
const UNAPPLIED_REASONS = {
  override: 'An override hides the quota (remove it with "kaasd quota unset --user NAME --all")',
  other_password: "The Kafka API or the broker's settings have another password",
  cannot_log_in: 'Cannot log in ("kaasd credentials validate FILE" or the log says why)',
  ignored_denial: "A DENY rule has no effect",
};

/**
 * @param {Tone} tone
 * @param {string} title
 * @param {string} text
 */
export const banner = (tone, title, text) => h("p", { class: `banner ${tone}` }, strong(title), " ", text);

/**
 * Returns the configured files that the broker reloads when they change.
 * @param {Status} status
 * @returns {(WatchedFile & {kind: string})[]}
 */
export function watchedFiles({ credentials, policy, tenants_file, certificates, http_config }) {
  const files = {
    Credentials: credentials.file && { ...credentials, in_force_since: credentials.last_good },
    "Quota policy": policy,
    Tenant: tenants_file,
    Certificate: certificates,
    "HTTP config": http_config,
  };
  return Object.entries(files).flatMap(([kind, file]) => (file ? [{ kind, ...file }] : []));
}

/** @param {NonNullable<Status["data"]["disk"]>} disk */
const freeSpace = (disk) => `${bytes(disk.free_bytes)} is free. Writes are rejected below ${bytes(disk.reserve_bytes)} (log.disk.reserve).`;

/** @param {Snapshot} snapshot */
function verdictBanner({ health: { text, faults }, status: { data } }) {
  const remedies = faults.flatMap(({ kind }) => {
    if (kind === "disk_full" && data.disk) return [freeSpace(data.disk)];
    return kind === "offline" ? ["Clients get KAFKA_STORAGE_ERROR. Repair the disk, and restart the broker."] : [];
  });
  // A broker that is down counts nothing.
  if (faults.some(({ kind }) => kind !== "down")) {
    remedies.push("Quotas count each retry of a rejected write, so producers may show as throttled until that ends.");
  }
  return faults.length > 0 && banner("bad", `${text[0].toUpperCase()}${text.slice(1)}.`, remedies.join(" "));
}

/** @param {Status} status */
function diskBanner({ data: { disk } }) {
  if (!disk) return null;
  const writable = disk.free_bytes - disk.reserve_bytes;
  return writable > 0 && writable < MIN_WRITABLE * disk.total_bytes && banner("warn", "The disk is almost full.", freeSpace(disk));
}

/** @param {Status} status */
function pendingBanner({ tenants_file }) {
  const pending = tenants_file?.pending ?? [];
  if (pending.length === 0) return null;
  const reasons = pending.slice(0, MAX_PENDING_SHOWN).map((p) => printable(`${p.tenant}: ${p.reason}`));
  const title = `The tenant file has pending changes for ${plural(pending.length, "tenant")}.`;
  return banner("warn", title, ['"kaasd tenant list" shows how to finish them.', ...reasons].join("\n"));
}

/** @param {Status} status */
function unappliedBanner({ credentials: { unapplied = [] } }) {
  const lines = unapplied.map(({ reason, count: total, users }) => {
    const rest = total > users.length ? ` and ${count(total - users.length)} more` : "";
    return `${UNAPPLIED_REASONS[reason] ?? reason}: ${printable(users.join(", "))}${rest}`;
  });
  return lines.length > 0 && banner("warn", "The credentials file does not apply to all users.", lines.join("\n"));
}

/** @param {number} clients */
function rejectionBanner(clients) {
  const title = `${plural(clients, "client")} ${clients === 1 ? "was" : "were"} rejected in the last minute.`;
  return h("p", { class: "banner bad" }, strong(title), " ", h("a", { href: "#/clients" }, "See why"));
}

/**
 * Names the tenants that cannot write, also after their producers have given up.
 * @param {Snapshot} snapshot
 */
function fullBanner({ holders }) {
  const full = holders.filter((t) => holdingsOf(t).some((holding) => holding.resource === "storage" && isFull(holding)));
  const links = full.slice(0, MAX_FULL_SHOWN).flatMap((t) => [" ", h("a", { href: tenantLink(t) }, name(t.pool ?? t.user ?? ""))]);
  const rest = full.length > MAX_FULL_SHOWN ? [" and ", h("a", { href: "#/tenants" }, "more")] : [];
  return full.length > 0 && h("p", { class: "banner bad" }, strong("Cannot write, because the storage limit is reached:"), ...links, ...rest);
}

/**
 * @param {Snapshot} snapshot
 * @param {string} view
 */
export function banners(snapshot, view) {
  const { status, notReady, usage } = snapshot;
  const rejected = usage.summary.rejected_clients;
  const listsRejections = view === "clients" || view === "tenant";
  const inactive = status.counts.inactive_quotas ?? 0;
  return [
    verdictBanner(snapshot),
    notReady && banner("bad", "The broker is not ready.", notReady),
    ...(usage.brokers?.missing ?? []).map(({ id, reason }) => banner("warn", `Node ${id} is missing from these figures:`, reason)),
    diskBanner(status),
    fullBanner(snapshot),
    rejected > 0 && !listsRejections && rejectionBanner(rejected),
    ...watchedFiles(status).map((f) => f.error && banner("warn", `${f.kind} file is stale.`, `The last valid version remains active.\n${f.error}`)),
    unappliedBanner(status),
    pendingBanner(status),
    inactive > 0 && banner("warn", `Inactive stored quotas: ${count(inactive)}.`, "To enforce them, start the broker with --quota-model kafka."),
  ];
}
