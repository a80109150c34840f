// The steps of incidents_test.go.

import { openView, shows } from "./page.mjs";

/** @typedef {import("playwright-core").Page} Page */

/** @param {Page} page */
export async function waitForMemory(page) {
  await openView(page, "Tenants");
  await shows(page, "#tenant-table tr", /^shop stored tenant .*Waiting \d+% for memory/);
  await openView(page, "Clients");
  await shows(page, "#client-table tr", /^device .* Waiting \d+% for memory/);
  await shows(page, "#throttled", /^device .* Waiting \d+% for memory It waits/);
  await shows(page, "#client-stats", /Throttled 0 ?and 1 application waiting/);
  await page.click('#client-table tr:has-text("device") .sparkline');
  await shows(page, "dialog .advice", /^It waits \d+% of the time for the broker's memory for requests\. If other clients wait .* raise queued\.max\.request\.bytes/);
}

/** @param {Page} page */
export async function offlinePartition(page) {
  await shows(page, "#banners", /^1 partition has been offline for \w+: the broker's log has the cause\. Clients get KAFKA_STORAGE_ERROR/);
  await shows(page, "#banners", /Quotas count each retry of a rejected write/);
}
