// The steps of listeners_test.go.

import assert from "node:assert/strict";
import { atEachWidth, run, runOffered, shows } from "./page.mjs";

/** @typedef {import("playwright-core").Page} Page */

const FIRST_TRAFFIC = /^kaasd perf produce .* --command-config admin.properties$/;
const BRIEFLY = "--duration 100ms";

/** @param {Page} page */
export async function oneLogin(page) {
  await page.reload();
  await shows(page, "#client-table", /admin.properties Copy$/);
  await runOffered(page, FIRST_TRAFFIC, BRIEFLY);
  await shows(page, "#client-table tr", /^kaasd-cli (admin|CN=operator)/);
}

/** @param {Page} page */
export async function twoLogins(page) {
  await page.reload();
  const note = /That address takes a client file for \w+\. For (\w+), use (\S+)\./;
  await shows(page, "#client-table", note);
  await atEachWidth(page, "two-logins");
  const [, protocol, address] = note.exec(await page.innerText("#client-table"));
  await runOffered(page, FIRST_TRAFFIC, BRIEFLY);
  assert.match(run(`kaasd topic list --bootstrap-server ${address} --command-config ${protocol}.properties`), /\btest\b/);
}

/** @param {Page} page */
export async function demo(page) {
  await page.goto(new URL("#/clients?user=bob&client_id=log-shipper", page.url()).href);
  await shows(page, "dialog code", /^kaasd quota set --user bob produce=4MiB /);
  await runOffered(page, /^kaasd quota set --user bob produce=4MiB /);
  await shows(page, "dialog tr", /^produce 4 MiB\/s user quota/);
}
