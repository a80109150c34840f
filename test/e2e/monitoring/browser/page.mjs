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
  await page.waitForURL(/#\/clients$/);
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
  await eventually(async () => assert.deepEqual(await page.$$eval("html, dialog, .card, .scroll", overflowing), []));
  await screenshot(page, name);
}

/** @param {string} command a kaasd command that the UI offers */
export function runCommand(command) {
  execFileSync("bash", ["-c", `kaasd() { "$BINARY" "$@"; }; ${command}`]);
}
