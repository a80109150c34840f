// The steps of guide_test.go.

import { closeDetail, openView, shows } from "./page.mjs";

const ROWS = "#client-table tbody tr";

export async function found(page) {
  await shows(page, `${ROWS}:first-child`, /^noisy ANONYMOUS OK .*B\/s no limit/);
  for (const [client, software] of Object.entries({ noisy: /apache-kafka-java/, quiet: /rdkafka/ })) {
    await page.click(`${ROWS}:has-text("${client}") a`);
    await shows(page, "dialog tr", software);
    await closeDetail(page);
  }
}

export async function observed(page) {
  await shows(page, ROWS, /^noisy ANONYMOUS in pool noisy Observed .* over .* observe mode/);
  await shows(page, "#throttled", /No client is throttled/);
}

export async function enforced(page) {
  await shows(page, "#throttled article", /^noisy .* Throttled \d+% Its fair share limits produce to [234]\d\d KiB\/s of the broker's 500 KiB\/s/);
  await shows(page, ROWS, /^quiet ANONYMOUS in pool quiet OK /);
}

export async function reassigned(page) {
  await openView(page, "Tenants");
  await shows(page, "#tenant-table tr", /^noisy pool of the policy file Throttled \d+% produce, fair share (4[5-9]|5\d)\d KiB\/s of (49\d|500) KiB\/s/);
}
