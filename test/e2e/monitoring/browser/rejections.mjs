// The steps of rejections_test.go.

import assert from "node:assert/strict";
import { atEachWidth, openView, runOffered, screenshot, shows } from "./page.mjs";

/** @typedef {import("playwright-core").Page} Page */

/**
 * Returns the lines into which the browser has broken an element's text. It runs in the page.
 * @param {Element} element
 */
function linesOf(element) {
  const lines = new Map();
  const range = document.createRange();
  for (const node of element.childNodes) {
    for (let i = 0; i < node.textContent.length; i++) {
      range.setStart(node, i);
      range.setEnd(node, i + 1);
      const { top } = range.getBoundingClientRect();
      lines.set(top, (lines.get(top) ?? "") + node.textContent[i]);
    }
  }
  return [...lines.values()];
}

/** @param {Page} page */
export async function errorNameBreaksAtUnderscores(page) {
  const before = page.viewportSize();
  await openView(page, "Tenants");
  await shows(page, "#tenant-table tr", /^billing .* Rejected TOPIC_AUTHORIZATION_FAILED/);
  for (const width of [1280, 1024, 360]) {
    await page.setViewportSize({ width, height: 900 });
    const lines = await page.locator('#tenant-table small:has-text("FAILED")').evaluate(linesOf);
    assert.match(lines.join("\n"), /^TOPIC_\n?AUTHORIZATION_\n?FAILED$/);
    await screenshot(page, `error-name-${width}`);
  }
  await page.setViewportSize(before);
  await openView(page, "Clients");
}

/** @param {Page} page */
export async function allowWriter(page) {
  await shows(page, "#rejected", /^writer billing Rejected .* That was \d+ s ago\. (If it is a producer|To allow it):/);
  await runOffered(page, /^kaasd acl add --user billing --producer --topic orders /);
}

/** @param {Page} page */
export async function succeededSince(page) {
  await shows(page, "#rejected", /^writer billing (OK|Idle) .* That was \d+ s ago\. A later \w+ request has succeeded\.$/);
  await shows(page, "#client-table tr", /^writer billing (OK|Idle) /);
}

/** @param {Page} page */
export async function rejectedBeyondTheRows(page) {
  const places = { "#/clients": "#client-table", "#/clients?group=client_id": "#client-table", "#/tenant?owner=shop": "#tenant-tables" };
  for (const [fragment, table] of Object.entries(places)) {
    await page.goto(new URL(fragment, page.url()).href);
    await shows(page, ".entries", /[23] more\. See the table below\./);
    await shows(page, "h2", /\b10\d of 1[23]\d\b/);
    for (const id of ["ant", "bee", "cat", "dog", "elk"]) await shows(page, `${table} tr`, new RegExp(`^${id} shop Rejected `));
  }
}

/** @param {Page} page */
export async function twoOldPasswords(page) {
  await page.goto(new URL("#/tenant?owner=jobs", page.url()).href);
  await shows(page, "#tenant-summary", /<b>hourly<\/b> jobs Rejected Connections are closed: .* nightly jobs Rejected Connections are closed: /);
  await atEachWidth(page, "old-passwords");
}

/** @param {Page} page */
export async function deniedByRule(page) {
  await shows(page, "#rejected", /^writer billing Rejected .* A DENY ACL forbids DESCRIBE on TOPIC:orders/);
  assert.equal(await page.locator("#rejected code").count(), 0);
}
