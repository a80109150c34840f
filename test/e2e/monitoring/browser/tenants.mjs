// The steps of tenants_test.go.

import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { eventually, fitsWidth, openView, runOffered, screenshot, shows } from "./page.mjs";

/** @typedef {import("playwright-core").Page} Page */

const CHART_MS = 45_000; // of traffic for a picture

/** @param {Page} page */
export async function rejectedFirst(page) {
  const first = "#clients > :first-child";
  await shows(page, first, /^Rejected in the last minute log-shipper logs in tenant logs Rejected Produce fails with POLICY_VIOLATION: tenant "logs" .* max_storage is 1.0 MiB/);
  await shows(page, `${first} code`, /^kaasd tenant set logs --max-storage 2MiB /);
  await shows(page, "#client-table tr", /^log-shipper logs in tenant logs Rejected .* max_storage/);
  await shows(page, "#throttled", /tenant shop limits produce to 512 KiB\/s .* checkout-\* of shop uses \d+% of it/);
  if (process.env.SCREENSHOTS) await sleep(CHART_MS);
}

/**
 * Two applications are seldom throttled at the same moment, so this step edits the broker's response.
 * @param {Page} page
 */
export async function sharedAdviceOnce(page) {
  await page.route(/v1\/usage/, async (route) => {
    const json = await (await route.fetch()).json();
    const noisy = json.clients?.find((client) => client.application === "checkout-*");
    if (noisy) json.clients = ["a", "b", "c"].map((name) => ({ ...noisy, application: name, client_id: name }));
    await route.fulfill({ json });
  });
  await shows(page, "#throttled article", /^c .* See the advice for a\.$/);
  assert.equal(await page.locator('#throttled code:has-text("tenant set shop")').count(), 1);
  await page.unrouteAll({ behavior: "wait" });
}

/** @param {Page} page */
export async function pendingTotal(page) {
  await shows(page, "#banners", /^The tenant file has pending changes for 1 tenant\..* shop: .*would delete its oldest records/);
}

/** @param {Page} page */
export async function worstStateFirst(page) {
  await openView(page, "Tenants");
  await shows(page, "#tenant-table tbody", /^logs stored tenant Rejected storage .* shop stored tenant Throttled .* billing stored tenant OK /);
  await shows(page, "#banners", /1 client was rejected in the last minute/);
}

/** @param {Page} page */
export async function namesWithTheirTenant(page) {
  await openView(page, "Topics");
  await shows(page, "#topics tr", /^shop.events of tenant shop .* or less total: 1(.0+)? GiB/);
  await shows(page, "#topics tr", /^logs.events (?!of|.*or less)/);
  await openView(page, "Groups");
  await shows(page, "#groups tr", /^shop.audit of tenant shop classic /);
  await page.click('#groups a:has-text("shop")');
  await shows(page, "#tenant-tables h2", /^Applications/);
  await openView(page, "Tenants");
}

/** @param {Page} page */
export async function noisyApplication(page) {
  await page.click('#tenant-table a:has-text("shop")');
  await shows(page, "#tenant-summary code", /^kaasd quota set --user shop --client-id-prefix checkout- produce=\d+KiB /);
  await shows(page, "#tenant-summary code", /^kaasd tenant set shop --produce 1MiB /);
  await shows(page, "#tenant-summary .holding", /^total retention [\d.]+ [KM]iB of 1(.0+)? GiB$/);
  await shows(page, "#tenant-tables h2", /^Applications \(2\)$/);
  await shows(page, "#tenant-names", /^Topics \(1\) .* shop.events .* Groups \(1\) .* shop.audit classic Empty shop.events: [1-9]/);
  assert.doesNotMatch(await page.innerText("#tenant"), /log-shipper|invoices/);
  await page.setViewportSize({ width: 1360, height: 1600 });
  await screenshot(page, "tenant-light");
  await page.emulateMedia({ colorScheme: "dark" });
}

/** @param {Page} page */
export async function narrowTenant(page) {
  await page.setViewportSize({ width: 360, height: 1600 });
  await fitsWidth(page, "narrow-tenant");
  for (const [view, text] of Object.entries({ Tenants: /stored tenant/, Clients: /Rejected in the last minute/ })) {
    await openView(page, view);
    await shows(page, ".view", text);
    await fitsWidth(page, `narrow-stored-${view}`);
  }
  await page.setViewportSize({ width: 1360, height: 900 });
}

/** @param {Page} page */
export async function commandsWork(page) {
  await runOffered(page, /--client-id-prefix/);
  await page.click('#client-table tr:has-text("checkout") a');
  await shows(page, "dialog tr", /^produce \d+ KiB\/s .*prefix.* set by ANONYMOUS, until /);
}

/** @param {Page} page */
export async function namespace(page) {
  await page.goto(new URL("#/tenant?pool=logs", page.url()).href);
  await shows(page, "#tenant-names", /^Topics \(1\) .* logs.events .* No groups/); // owned by its creator
  await page.goto(new URL("#/tenant?pool=web", page.url()).href);
  await shows(page, "#tenant-title", /^web stored tenant with a namespace/);
  await shows(page, "#tenant-names", /^Topics \(1\) .* web.events /);
  await screenshot(page, "tenant-namespace");
  await openView(page, "Tenants");
  await shows(page, "#tenant-table tr", /^web stored tenant with a namespace/);
}

/** @param {Page} page */
export async function deletedTenant(page) {
  await eventually(async () => assert.doesNotMatch(await page.innerText("#tenant-table"), /\bweb\b/));
  await shows(page, "#tenant-table tr", /^shop stored tenant/);
}
