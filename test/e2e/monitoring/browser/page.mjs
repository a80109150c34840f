// Helpers for the steps.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { setTimeout as sleep } from "node:timers/promises";

export const TIMEOUT_MS = 120_000;

/** Retries check until it does not throw. */
export async function eventually(check) {
  for (const deadline = Date.now() + TIMEOUT_MS; ; await sleep(200)) {
    try {
      return await check();
    } catch (error) {
      if (Date.now() > deadline) throw error;
    }
  }
}

/** Waits until a visible element's text matches pattern. Each run of white space counts as one space. */
export function shows(page, selector, pattern) {
  return eventually(async () => {
    const texts = await page.locator(selector).filter({ visible: true }).allInnerTexts();
    assert.match(texts.map((text) => text.replace(/\s+/g, " ").trim()).join("\n"), new RegExp(pattern, "m"));
  });
}

export async function openView(page, name) {
  await page.click(`nav a:text("${name}")`);
  await shows(page, "nav [aria-current=page]", name);
}

export async function closeDetail(page) {
  await page.keyboard.press("Escape");
  await page.waitForURL(/\/ui\/($|#\/clients(?!.*client_id=))/);
}

export async function screenshot(page, name) {
  if (process.env.SCREENSHOTS) await page.screenshot({ path: `${process.env.SCREENSHOTS}/${name}.png`, caret: "initial" });
}

/**
 * Waits until nothing scrolls sideways, and takes a picture.
 * @param {import("playwright-core").Page} page
 * @param {string} name
 */
export async function fitsWidth(page, name) {
  const overflowing = (elements) => elements.filter((e) => e.scrollWidth > e.clientWidth).map((e) => e.innerText);
  await eventually(async () => assert.deepEqual(await page.$$eval("html, dialog, .card, .scroll, .name", overflowing), []));
  await screenshot(page, name);
}

/**
 * Checks that the page fits a desktop, a small laptop and a phone, and that it cuts no name.
 * @param {import("playwright-core").Page} page
 * @param {string} name
 */
export async function atEachWidth(page, name) {
  const before = page.viewportSize();
  for (const width of [1360, 1250, 1024, 360]) {
    await page.setViewportSize({ width, height: 1300 });
    await fitsWidth(page, `${name}-${width}`);
  }
  await page.setViewportSize(before);
}

/**
 * Waits until the page offers a command, copies it with its button, and runs it.
 * @param {import("playwright-core").Page} page
 * @param {RegExp} pattern
 * @param {string} flags to append
 * @returns {Promise<string>} its output
 */
export async function runOffered(page, pattern, flags = "") {
  await page.context().grantPermissions(["clipboard-read"]);
  const command = await eventually(async () => {
    const offers = page.locator(".command").filter({ visible: true });
    const texts = await offers.locator("code").allTextContents();
    const index = texts.findLastIndex((text) => pattern.test(text)); // a dialog comes last
    assert.ok(index >= 0, `none matches ${pattern}:\n${texts.join("\n")}`);
    await offers.nth(index).locator("button").click({ timeout: 5000 });
    const copied = await page.evaluate(() => navigator.clipboard.readText());
    assert.match(copied, pattern);
    return copied;
  });
  await page.evaluate(() => getSelection().empty());
  return run(`${command} ${flags}`);
}

/**
 * Runs a command as the operator would, and returns its output.
 * @param {string} command
 */
export function run(command) {
  return execFileSync("bash", ["-c", `kaasd() { "$BINARY" "$@"; }; ${command}`], { cwd: process.env.COMMAND_DIR, encoding: "utf8" });
}
