// The table and the chart series of clients, which the first screen and a tenant's page share.

/** @import { Client, Direction } from "../schema.js" */
/** @import { Column } from "../widgets.js" */
import { limitName, mainQuota } from "../advice.js";
import { h } from "../dom.js";
import { count, limitRate, printable } from "../format.js";
import { add, clientKey, clientSamples } from "../history.js";
import { clientLink } from "../links.js";
import { clientLabel, dim, isResolved, name, owner, plainRate, small, sparkline, stateBadge, strong, table, usageBar } from "../widgets.js";

/**
 * @param {Client} client
 * @param {Direction} direction
 */
function trafficCell(client, direction) {
  const { rate, throttled_share, limit } = client[direction];
  if (!limit && client.throttled_share > 0) return plainRate(rate, ""); // "no limit" would contradict its status
  const idle = rate === 0 && throttled_share === 0;
  const each = (limit?.per_client && "client") || (limit?.per_broker && "broker") || "";
  return usageBar(rate, idle ? null : limit?.limit, limit?.utilisation, each);
}

/** @param {string[]} key a result of clientKey */
const trendCell = (key) => sparkline(add(clientSamples(key, "produce", "rate"), clientSamples(key, "fetch", "rate")));

/** @param {Client} client */
function limitCell(client) {
  if (client.rejected?.key) return client.rejected.key;
  if (client.rejected?.denied && !isResolved(client.rejected)) return "ACL";
  const quota = mainQuota(client);
  if (quota !== "produce" && quota !== "fetch") return `${quota} quota`;
  const { limit, observed } = client[quota];
  if (!limit) return dim(client.exempt ? "exempt" : "none");
  return [h("p", {}, limitName(limit)), observed && small(limit.mode === "observe" ? "observe mode" : `${limitRate(observed.limit)} observed`)];
}

/**
 * @param {Client[]} clients
 * @param {string} group the parameter of the request
 */
export function clientTable(clients, group) {
  /** @type {Column<Client>[]} */
  const columns = [
    { title: "Client", cell: (c) => [strong(name(clientLabel(c, group))), owner(c)] },
    { title: "Trend", cell: (c) => trendCell(clientKey(c, group)) },
    { title: "Status", cell: stateBadge },
    { title: "Produce", cell: (c) => trafficCell(c, "produce") },
    { title: "Fetch", cell: (c) => trafficCell(c, "fetch") },
    { title: "Limit", cell: limitCell },
    { title: "Connections", number: true, cell: (c) => count(c.connections) },
    { title: "Details", number: true, cell: (c) => h("a", { href: clientLink(c), "aria-label": `Why: ${printable(c.client_id)}` }, "Why?") },
  ];
  return table(clients, columns, (c) => JSON.stringify(clientKey(c, group)));
}

/**
 * @param {Client[]} applications
 * @param {Direction} direction
 */
export function applicationSeries(applications, direction) {
  return applications.map((c) => {
    const label = clientLabel(c);
    const ambiguous = !label || applications.some((other) => other !== c && clientLabel(other) === label);
    return { label: ambiguous ? `${c.user} ${label}` : label, values: clientSamples(clientKey(c, "application"), direction, "rate") };
  });
}
