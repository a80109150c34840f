// The steps of finding_test.go.

import assert from "node:assert/strict";
import { atEachWidth, eventually, openView, shows } from "./page.mjs";

/** @typedef {import("playwright-core").Page} Page */

const NAMES = "#tenant-table td:first-child a";

/** @param {Page} page */
export async function sorted(page) {
  await openView(page, "Tenants");
  const orders = { rate: /^busy\npayments/, throttle: /^payments.*\nbusy/, name: /^busy\npayments.*\nteam-00/, state: /^payments.*\ntight\nbusy/ };
  for (const [sort, order] of Object.entries({ ...orders, use: /^(payments.*\ntight|tight\npayments.*)\nbusy/ })) {
    await page.selectOption("#tenant-sort", sort);
    await eventually(async () => assert.match((await page.locator(NAMES).allInnerTexts()).join("\n"), order));
  }
  await page.waitForURL(/#\/tenants\?sort=use$/);
}

/** @param {Page} page */
export async function controlsInAddress(page) {
  await openView(page, "Clients");
  await page.fill("#client-search", "bus");
  await page.selectOption("#client-group", "client_id");
  await page.selectOption("#client-sort", "use");
  await page.waitForURL(/#\/clients\?search=bus&group=client_id&sort=use$/);
  await page.reload();
  await shows(page, "#client-count", /^1$/);
  assert.deepEqual([await page.inputValue("#client-group"), await page.inputValue("#client-sort")], ["client_id", "use"]);

  await page.goto(new URL("#/tenants?sort=constructor&search=tight", page.url()).href);
  await shows(page, "#tenant-count", /^1$/);
  assert.equal(await page.inputValue("#tenant-sort"), "state");
}

/** @param {Page} page */
export async function longNames(page) {
  for (const view of ["Clients", "Topics", "Tenants"]) {
    await openView(page, view);
    await shows(page, ".view td", /^(payments-reconciliation-and-settlement-europe-west-production|long-.*\u2026.*-topic)/);
    await atEachWidth(page, `long-${view}`);
  }
}

/** @param {Page} page */
export async function backToTheSamePlace(page) {
  await page.fill("#tenant-search", "team");
  await page.selectOption("#tenant-sort", "name");
  await shows(page, "#tenant-count", /^60$/);
  const link = page.locator(`${NAMES}:has-text("team-45")`);
  await link.scrollIntoViewIfNeeded();
  const { y } = await link.boundingBox();
  await link.click();
  await shows(page, "#tenant-title", /^team-45 pool of the policy file/);
  assert.equal(await page.evaluate(() => scrollY), 0);

  await page.goBack();
  await page.waitForURL(/#\/tenants\?search=team&sort=name$/);
  for (let i = 0; i < 2; i++) await page.waitForResponse(/v1\/tenants\?search=team&/);
  assert.equal((await link.boundingBox()).y, y);
}

/** @param {Page} page */
export async function anotherTenantWhileOffline(page) {
  await shows(page, "#connection", /Offline/);
  await page.click(`${NAMES}:has-text("team-44")`);
  await shows(page, "#tenant", /^team-44$/);
}
