// The steps of commands_test.go.

import assert from "node:assert/strict";
import { atEachWidth, eventually, openView, runOffered, shows } from "./page.mjs";

/** @typedef {import("playwright-core").Page} Page */

/**
 * @param {Page} page
 * @param {string} query selects a tenant
 */
const openTenant = (page, query) => page.goto(new URL(`#/tenant?${query}`, page.url()).href);

/**
 * Waits until the broker has a quota for a client.
 * @param {Page} page
 * @param {Record<string, string>} client
 * @param {string} quota
 * @param {number} limit
 */
function hasQuota(page, client, quota, limit) {
  const url = new URL(`../v1/quotas/resolve?${new URLSearchParams(client)}`, page.url()).href;
  return eventually(async () => {
    const { quotas } = await (await page.request.get(url)).json();
    assert.equal(quotas.find((q) => q.quota === quota).limit, limit);
  });
}

/** @param {Page} page */
export async function firstTraffic(page) {
  await runOffered(page, /^kaasd perf produce .* --command-config admin.properties$/, "--duration 2s");
  await shows(page, "#client-table tr", /^kaasd-cli operator/);
}

/** @param {Page} page */
export async function suggestedPolicy(page) {
  await openView(page, "Tenants");
  await eventually(async () => assert.match(await runOffered(page, /^kaasd quota suggest --http http:\S+\d$/), /operator/));
  await openView(page, "Clients");
}

/** @param {Page} page */
export async function allowProducer(page) {
  await shows(page, "#rejected", /^service billing Rejected Metadata fails with TOPIC_AUTHORIZATION_FAILED: .* DESCRIBE on TOPIC:orders/);
  await atEachWidth(page, "denied");
  await runOffered(page, /^kaasd acl add --user billing --producer --topic orders /);
}

/** @param {Page} page */
export const allowTransactions = (page) => runOffered(page, /^kaasd acl add --user billing --operation write --transactional-id /);

/** @param {Page} page */
export const allowConsumer = (page) => runOffered(page, /^kaasd acl add --user reader --operation read --topic orders /);

/** @param {Page} page */
export const allowGroup = (page) => runOffered(page, /^kaasd acl add --user reader --operation read --group /);

/** @param {Page} page */
export const allowIdempotence = (page) => runOffered(page, /^kaasd acl add --user reader --operation idempotent-write --cluster /);

/** @param {Page} page */
export const allowCreation = (page) => runOffered(page, /^kaasd acl add --user reader --operation create --topic absent /);

/** @param {Page} page */
export async function failedLogin(page) {
  await openTenant(page, "owner=jobs");
  await shows(page, "#tenant-summary", /^Rejected in the last minute nightly jobs Rejected Connections are closed: login from 127.0.0.1: SASL_AUTHENTICATION_FAILED/);
}

/** @param {Page} page */
export async function quotaFromFile(page) {
  await openTenant(page, "owner=etl");
  await shows(page, "#tenant-summary article", /4 KiB\/s\. To double it: kaasd user set etl produce=8KiB --file \S+credentials.json/);
  await atEachWidth(page, "file-quota");
  await runOffered(page, /^kaasd user set etl produce=8KiB /);
  await hasQuota(page, { user: "etl" }, "produce", 8192);
}

/** @param {Page} page */
export async function quotaFromOverride(page) {
  await openTenant(page, "owner=etl");
  await runOffered(page, /^kaasd quota set --user etl produce=6KiB /);
  await hasQuota(page, { user: "etl" }, "produce", 6144);
}

/** @param {Page} page */
export async function podsUnderDefault(page) {
  await openView(page, "Tenants");
  await shows(page, "#tenant-table tr", /^pods user in no pool Throttled .*B\/s a quota of 4 KiB\/s/);
  await openTenant(page, "owner=pods");
  await runOffered(page, /^kaasd quota set --user pods --client-id-prefix web- produce=24KiB /);
  for (const client_id of ["web-1", "web-2", "web-3"]) await hasQuota(page, { user: "pods", client_id }, "produce", 3 * 8192);
}

/** @param {Page} page */
export async function noBreakSpace(page) {
  await runOffered(page, /^kaasd quota set --user pods --client-default produce=8KiB /);
  await hasQuota(page, { user: "pods", client_id: "other" }, "produce", 8192);
  await runOffered(page, /^kaasd quota set --user pods --client-id 'a.* produce=16KiB /);
  await hasQuota(page, { user: "pods", client_id: "a\u00a0b  c" }, "produce", 16384);
}

/** @param {Page} page */
export async function podsWithOwnQuotas(page) {
  await runOffered(page, /^kaasd quota set --user pods --client-id job-1 .* && .* job-2 .* && .* job-3 /);
  for (const [client_id, kib] of Object.entries({ "job-1": 4, "job-2": 6, "job-3": 10 })) {
    await hasQuota(page, { user: "pods", client_id }, "produce", kib * 1024);
  }
}

/** @param {Page} page */
export async function requestQuota(page) {
  await openTenant(page, "owner=admin-job");
  await shows(page, "#tenant-tables tr", /^cron-\* .* Throttled \d+% (?!.*no limit).*B\/s .* request quota/);
  await runOffered(page, /^kaasd quota set --user admin-job request=0.002 /);
  for (const client_id of ["cron-1", "cron-2"]) await hasQuota(page, { user: "admin-job", client_id }, "request", 0.002);
}

/** @param {Page} page */
export async function firstQuota(page) {
  await openTenant(page, "owner=billing&user=billing&client_id=invoices");
  await runOffered(page, /^kaasd quota set --user billing --client-id invoices produce=1MiB /);
  await hasQuota(page, { user: "billing", client_id: "invoices" }, "produce", 1 << 20);
  await page.keyboard.press("Escape");
  await page.waitForURL(/owner=billing$/);
}

/** @param {Page} page */
export async function tenantRate(page) {
  await openTenant(page, "pool=shop");
  await runOffered(page, /^kaasd tenant set shop --produce 16KiB /);
  await shows(page, "#tenant-summary .holding", /^produce .* 16 KiB\/s/);
  await runOffered(page, /^kaasd quota set --user shop --client-id\S* \S+ produce=/);
  await shows(page, "#tenant-tables tr", /user\+client-id\S* quota/);
}

/** @param {Page} page */
export async function fullWithoutRejection(page) {
  await openView(page, "Tenants");
  await shows(page, "#tenant-table tr", /^logs stored tenant .* Full storage .* 3[.\d]* MiB of 1 MiB/);
  await openTenant(page, "pool=logs");
  await shows(page, "#tenant-summary", /At or near a limit It holds 3\d\d% of its limit on storage/);
  await atEachWidth(page, "full");
  await runOffered(page, /^kaasd tenant set logs --max-storage 4MiB /);
  await shows(page, "#tenant-title", /(OK|Idle)$/);
}

/** @param {Page} page */
export async function rejectedAtStorageLimit(page) {
  await shows(page, "#tenant-summary article", /^shipper .* Rejected .* --max-storage 8MiB /);
  await runOffered(page, /^kaasd tenant set logs --max-storage 8MiB /);
  await shows(page, "#tenant-summary article", /^shipper .* Rejected .* is 8.0 MiB.* --max-storage \d+MiB /);
}

/** @param {Page} page */
export async function limitAlreadyRaised(page) {
  await shows(page, "#tenant-summary article", /^shipper .* Since then, max_storage has been raised to 1 GiB\.$/);
  assert.equal(await page.locator("#tenant-summary code").count(), 0);
}
