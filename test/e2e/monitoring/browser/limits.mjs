// The steps of limits_test.go.

import assert from "node:assert/strict";
import { atEachWidth, eventually, openView, runOffered, screenshot, shows } from "./page.mjs";

/** @typedef {import("playwright-core").Page} Page */

/** @param {Page} page */
export async function observedLimits(page) {
  for (const pool of ["shop", "etl"]) {
    await openView(page, "Tenants");
    await shows(page, "#tenant-table tr", new RegExp(`^${pool} .*observe mode Over the limit storage`));
    await page.click(`#tenant-table a:has-text("${pool}")`);
    await shows(page, "#tenant-summary .holding", /^storage 3[.\d]* MiB of 1 MiB \d+ would be rejected$/);
    await shows(page, "#tenant-summary", /It holds 3\d\d% of its limit on storage\. The limit is in observe mode/);
  }
}

/**
 * Waits out the minute for which a client counts as rejected.
 * @param {Page} page
 */
export async function fullAfterItsProducerHasLeft(page) {
  await openView(page, "Tenants");
  await shows(page, "#tenant-table tr", /^logs stored tenant .* Full storage .* 3\.\d MiB of 4 MiB/);
  await page.goto(new URL(".", page.url()).href);
  await shows(page, "#banners", /^Cannot write, because the storage limit is reached: logs$/);
  assert.ok(await page.isHidden("#rejected-card"));
  await atEachWidth(page, "cannot-write");
}

/**
 * Returns the contrast of a banner of each tone, as WCAG defines it. It runs in the page.
 * @param {Element} banner
 */
function contrasts(banner) {
  const canvas = new OffscreenCanvas(1, 1).getContext("2d");
  const luminance = (...layers) => {
    for (const color of layers) {
      canvas.fillStyle = color;
      canvas.fillRect(0, 0, 1, 1);
    }
    const [r, g, b] = Array.from(canvas.getImageData(0, 0, 1, 1).data, (n) => ((n / 255 + 0.055) / 1.055) ** 2.4);
    return 0.2126 * r + 0.7152 * g + 0.0722 * b + 0.05;
  };
  return ["good", "info", "warn", "bad"].map((tone) => {
    banner.className = `banner ${tone}`;
    const { color, backgroundColor } = getComputedStyle(banner);
    const ratio = luminance(color) / luminance(getComputedStyle(document.body).backgroundColor, backgroundColor);
    return { tone, ratio: Math.max(ratio, 1 / ratio) };
  });
}

/** @param {Page} page */
export async function readableColors(page) {
  for (const colorScheme of ["dark", "light"]) {
    await page.emulateMedia({ colorScheme });
    const tooLow = (await page.$eval(".banner", contrasts)).filter(({ ratio }) => !(ratio >= 4.5));
    assert.deepEqual(tooLow, [], colorScheme);
  }
}

/** @param {Page} page */
export async function remedyAfterItsProducerHasLeft(page) {
  await page.click("#banners a");
  await shows(page, "#tenant-summary", /It holds 8\d% of its limit on storage\. Its last rejected batch, of 900 KiB, would still not fit\./);
  await screenshot(page, "unfit-batch");
  await runOffered(page, /^kaasd tenant set logs --max-storage 8MiB /);
  await eventually(async () => assert.equal(await page.innerText("#banners"), ""));
  await shows(page, "#tenant-title", /(OK|Idle)$/);
}

/** @param {Page} page */
export async function limitsFromFile(page) {
  await shows(page, "#rejected", /tenant "shop" holds 3 partitions and needs 1 more.* In \S+tenants.yaml, set "max_partitions" of tenant shop to 6\./);
  await page.click('#client-table tr:has-text("deployer") a');
  await shows(page, "dialog tr", /^produce 8 KiB\/s tenant shop tenants.yaml /);
  await shows(page, "dialog tr", /^fetch 2 MiB\/s tenant shop Kafka API /);
}

/** @param {Page} page */
export async function backAfterDetail(page) {
  const isAt = (fragment) => eventually(async () => assert.deepEqual([new URL(page.url()).hash, await page.isVisible("dialog")], [fragment, false]));
  await page.goBack();
  await isAt("");
  const why = () => page.click('#client-table tr:has-text("deployer") a');
  const link = () => page.goto(new URL("#/clients?user=shop&client_id=deployer", page.url()).href);
  for (const open of [() => openView(page, "Clients").then(why), link]) {
    await openView(page, "Topics");
    await open();
    await page.click("#detail-close");
    await isAt("#/clients");
    await page.goBack();
    await isAt("#/topics");
  }
}
