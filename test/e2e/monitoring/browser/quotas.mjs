// The steps of quotas_test.go.

import assert from "node:assert/strict";
import { atEachWidth, eventually, openView, runOffered, screenshot, shows } from "./page.mjs";

/** @typedef {import("playwright-core").Page} Page */

const ROW = "#quota-table tr";

/** @param {Page} page */
export async function month(page) {
  await openView(page, "Quotas");
  assert.deepEqual((await page.locator("nav a").allInnerTexts()).slice(0, 2), ["Clients", "Quotas"]);
  await shows(page, ROW, /^billing produce 1 MiB\/s observed credentials file .* Throttles would have throttled on 3\d of 32 days, for 2\d s or more; .* Untried -$/);
  await shows(page, ROW, /^checkout produce 1000 KiB\/s credentials file .* Close call .* the other days fit 1\d days ago$/);
  await shows(page, ROW, /^search fetch 8 MiB\/s credentials file .* Fits would have fitted, measured for 3\dd/);
  await shows(page, ROW, /^offline - none - No traffic -$/);
  assert.deepEqual((await page.locator(`${ROW} a`).allInnerTexts()).slice(0, 3), ["billing", "checkout", "search"]);
  assert.ok((await page.locator(`${ROW}:has-text("checkout") .month .throttled`).count()) > 0);
  await atEachWidth(page, "quotas");
}

/**
 * Returns the highest row of the chart that has the color of the limit.
 * @param {HTMLCanvasElement} canvas
 */
function heightOfLine(canvas) {
  const { data } = canvas.getContext("2d").getImageData(0, 0, canvas.width, canvas.height);
  const first = data.findIndex((value, i) => i % 4 === 0 && value === 0xa3 && data[i + 1] === 0x4d);
  return first < 0 ? -1 : canvas.height - Math.floor(first / 4 / canvas.width);
}

/** @param {Page} page */
export async function tryWithTheKeyboard(page) {
  const press = async (...keys) => {
    for (const key of keys) await page.keyboard.press(key);
  };
  const line = () => page.$eval("#quota-chart canvas", heightOfLine);
  await press("/");
  await page.keyboard.type("BILL");
  await shows(page, "#quota-count", /^1$/);
  await press("Tab", "Tab", "Enter");
  await shows(page, "#quota-forecast", /^1 MiB\/s with a burst of 1 s Throttles/);
  const before = await line();

  await page.keyboard.type("20MiB");
  await shows(page, "#quota-forecast", /^20 MiB\/s with a burst of 1 s Close call .*; 2\d[.\d]* MiB\/s would have fitted/);
  assert.ok(before > 0 && (await line()) > before + 50, "the line has not moved up");

  await press("ControlOrMeta+a");
  await page.keyboard.type("1MiB");
  await press("Tab");
  await page.keyboard.type("60s");
  await shows(page, "#quota-forecast", /^1 MiB\/s with a burst of 60 s Fits would have fitted/);
  await atEachWidth(page, "quota-detail");
  await screenshot(page, "quota-fits");
  await runOffered(page, /^kaasd user set billing produce=1MiB --burst 60s --mode enforce --file /);
  await press("Escape");
  await shows(page, ROW, /^billing produce 1 MiB\/s credentials file, burst 60 s .* Fits /);
  assert.equal(new URL(page.url()).hash, "#/quotas?search=BILL");
}

/** @param {Page} page */
export async function badInput(page) {
  await page.click(`${ROW} a`);
  await page.fill("#quota-rate", "<b>fast</b>");
  await shows(page, "#quota-forecast", /^rate "<b>fast<\/b>": expected bytes per second/);
  assert.equal(await page.getAttribute("#quota-rate", "aria-invalid"), "true");
  await page.fill("#quota-rate", "1MiB");
  await page.fill("#quota-burst", "2h");
  await shows(page, "#quota-forecast", /^burst "2h": /);
  assert.equal(await page.locator(".command").filter({ visible: true }).count(), 0);
  await page.click("#quota-close");
}

/** @param {Page} page */
export async function namesStayText(page) {
  await page.fill("#quota-search", "onerror");
  await page.click(`${ROW} a:has-text("<img")`);
  await shows(page, "#quota-forecast", /^1\d KiB\/s with a burst of 1 s would have fitted/);
  await page.fill("#quota-rate", "20KiB");
  await runOffered(page, /^kaasd user set '<img .* produce=20KiB /);
  await page.keyboard.press("Escape");
  await shows(page, ROW, /^<img src=x onerror=alert\(1\)> it's \$\(id\) produce 20 KiB\/s credentials file /);
  assert.equal(await page.locator("main img").count(), 0);
}

/** @param {Page} page */
export async function overrideThatEnds(page) {
  await page.fill("#quota-search", "api");
  await page.click(`${ROW} a:has-text("api")`);
  await page.fill("#quota-rate", "3MiB");
  await runOffered(page, /^kaasd quota set --user api produce=3MiB /);
  await page.fill("#quota-rate", "1MiB");
  await runOffered(page, /^kaasd quota set --user api produce=1MiB /, "--for 1h");
  await page.keyboard.press("Escape");
  await shows(page, ROW, /^api produce 1 MiB\/s Kafka API until \d{4}-\d\d-\d\d [\d:]+ [A-Z]\S+; then 3 MiB\/s, from the Kafka API /);
}

/** @param {Page} page */
export async function lastThrottleAfterRestart(page) {
  await page.goto(new URL("#/clients?user=checkout&client_id=checkout", page.url()).href);
  await eventually(async () => assert.ok(await page.isVisible("#detail")));
  await shows(page, "#detail-advice", /Its user was last throttled 1\d days ago/);
}
