// Usage: node driver.mjs CHROMIUM STEPS_MODULE URL
//
// Opens URL, runs the step that each line of standard input names, and prints "passed STEP".
// A failed step, a script error, a policy violation or a request to another origin is fatal.

import assert from "node:assert/strict";
import { createRequire } from "node:module";
import { createInterface } from "node:readline";
import { screenshot, TIMEOUT_MS } from "./page.mjs";

const { chromium } = createRequire(import.meta.url)("playwright-core"); // import ignores NODE_PATH
const [executablePath, stepsModule, url] = process.argv.slice(2);
const steps = await import(`./${stepsModule}`);
const problems = [];
const browser = await chromium.launch({
  executablePath,
  args: ["--disable-gpu", "--disable-quic", "--no-proxy-server", "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"],
});

async function open(options) {
  const page = await browser.newPage({ viewport: { width: 1360, height: 900 }, locale: "en-US", ignoreHTTPSErrors: true, ...options });
  page.setDefaultTimeout(TIMEOUT_MS);
  page.on("pageerror", (error) => problems.push(error.stack));
  page.on("console", (message) => {
    // Requests fail while the broker is stopped or not ready, and for a rate that was typed wrongly.
    const isMistyped = /status of 400/.test(message.text()) && message.location().url.includes("/v1/quotas/forecast?");
    if (message.type() === "error" && !isMistyped && !/net::ERR_|status of 503/.test(message.text())) problems.push(message.text());
  });
  page.on("request", (request) => {
    if (new URL(request.url()).origin !== new URL(url).origin) problems.push(`request to ${request.url()}`);
  });
  await page.goto(url);
  return page;
}

try {
  const page = await open();
  for await (const step of createInterface({ input: process.stdin })) {
    await steps[step](page, open).catch(async (error) => problems.push(error.stack, await page.innerText("#banners")));
    await screenshot(page, step);
    assert.ok(problems.length === 0, problems.join("\n"));
    console.log(`passed ${step}`);
  }
} finally {
  process.stdin.destroy();
  await browser.close();
}
