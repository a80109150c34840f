// The steps of credentials_test.go.

import { shows } from "./page.mjs";

/** @typedef {import("playwright-core").Page} Page */

/** @param {Page} page */
export async function unappliedUsers(page) {
  await shows(page, ".banner", /^The credentials file does not apply to all users\. An override hides .*: alice\sCannot log in .*: <b>bob<\/b>$/);
}

/** @param {Page} page */
export async function allApplied(page) {
  await page.locator(".banner", { hasText: "The credentials file" }).waitFor({ state: "detached" });
  await shows(page, "#connection", /Live/);
}
