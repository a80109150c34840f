// The steps of ui_test.go.

import assert from "node:assert/strict";
import { closeDetail, eventually, fitsWidth, openView, runOffered, screenshot, shows } from "./page.mjs";

const ROWS = "#client-table tbody tr";

/** Waits until a chart contains a pixel of the color in a CSS property. */
function isDrawn(page, chart, property) {
  const hasColor = (canvas, property) => {
    const color = getComputedStyle(canvas).getPropertyValue(property).match(/\w\w/g).map((hex) => parseInt(hex, 16));
    const { data } = canvas.getContext("2d").getImageData(0, 0, canvas.width, canvas.height);
    return data.some((_, i) => i % 4 === 0 && color.every((channel, j) => Math.abs(data[i + j] - channel) < 4));
  };
  return eventually(async () => assert.ok(await page.$eval(`${chart} canvas`, hasColor, property), `${chart} lacks ${property}`));
}

const background = (page) => page.$eval("body", (body) => getComputedStyle(body).backgroundColor);

export async function empty(page) {
  const texts = { Tenants: /No shared limits/, Topics: /No topics yet/, Groups: /No groups yet/, Clients: /No client is throttled .* No clients yet/ };
  for (const [view, text] of Object.entries(texts)) {
    await openView(page, view);
    await shows(page, ".view", text);
  }
}

/** @param {import("playwright-core").Page} page */
export async function suggestionWithPassword(page) {
  await openView(page, "Tenants");
  const command = /^kaasd quota suggest --http https:\S+ --http-user operator --http-password-file http-password$/;
  await eventually(async () => assert.match(await runOffered(page, command, "--http-ca ca.crt"), /pools:/));
  await openView(page, "Clients");
}

export async function light(page) {
  await shows(page, "#throttled article", /^billing alice Throttled \d+% The user quota limits produce to 16 KiB\/s.* kaasd user set alice produce=32KiB --file /);
  await shows(page, "#throttled article", /^batch-1 .* pool batch limits produce to 32 KiB\/s.*policy.yaml, raise "produce" of pool batch/);
  await shows(page, `${ROWS}:has(.sparkline):has(.bar.warn)`, /^billing alice Throttled .* of 16 KiB\/s - user quota/);
  await isDrawn(page, "#client-chart", "--series-1");
  assert.equal(await background(page), "rgb(245, 246, 250)");
}

export async function dark(page) {
  await page.emulateMedia({ colorScheme: "dark" });
  await isDrawn(page, "#client-chart", "--series-0");
  assert.equal(await background(page), "rgb(13, 16, 24)");
}

export async function detail(page) {
  await page.click(`${ROWS}:has-text("billing") .sparkline`);
  await shows(page, "dialog tr", /^produce 16 KiB\/s user quota credentials file all clients of alice enforced/);
  await shows(page, "dialog tr", /^produce 8 KiB\/s user quota policy file overridden/);
  await shows(page, "dialog tr", /^127.0.0.1:\d+ SASL_SSL kgo .* muted/);
  await isDrawn(page, "#detail-produce", "--warn");
  await screenshot(page, "detail-open");
  await closeDetail(page);
}

export async function tenants(page) {
  await openView(page, "Tenants");
  await shows(page, "#tenant-table tr", /^batch pool of the policy file Throttled \d+% produce, own limit .* of 32 KiB\/s .* connections \d+ of 50/);
  await shows(page, "#tenant-table tr", /^alice user in no pool Throttled \d+% produce, user quota .* of 16 KiB\/s/);
  await shows(page, "#shared-limits tr", /^logs.\* Observed .* over .* observe/);
  await shows(page, "#tenants-produce", /batch .* user alice .* Broker total 512 KiB\/s/);
  await isDrawn(page, "#tenants-produce", "--series-1");
}

export async function tenantPage(page) {
  await page.click('#tenant-table tr:has-text("batch") .sparkline');
  await shows(page, "#tenant-title", /^batch pool of the policy file. Client IDs: batch-\* Throttled/);
  await shows(page, "#tenant-summary", /Throttled or waiting now batch-1 .* weight in the broker total 2 .* connections \d+ of 50/);
  await isDrawn(page, "#tenant-produce", "--warn");
  await page.click("#tenant-tables a");
  await shows(page, "dialog", /^batch-1 User ANONYMOUS in pool batch/);
  await page.keyboard.press("Escape");
  await page.waitForURL(/#\/tenant\?pool=batch$/);
}

export async function topics(page) {
  await openView(page, "Topics");
  await shows(page, "#topics tr", /^logs.app [\d.]+ KiB\/s - [\d.]+ .iB 1 7 days delete$/);
  await shows(page, "#topics tr", /^clicks .* 7 days or 1 MiB per partition delete$/);
  await page.fill("#topic-search", "logs");
  await shows(page, "#topic-count", /^1$/);
}

export async function groups(page) {
  await openView(page, "Groups");
  await shows(page, "#groups tr", /^shipping classic Stable invoices: 4 1 4$/);
  await shows(page, "#groups tr", /^stats classic Empty 3 deleted unread clicks: 2 and 3 deleted 0 2$/);
}

export async function narrow(page) {
  const wide = page.viewportSize();
  await page.setViewportSize({ width: 360, height: 1600 });
  for (const view of ["Tenants", "Topics", "Groups", "Broker", "Clients"]) {
    await openView(page, view);
    await shows(page, ".view td", /./);
    await fitsWidth(page, `narrow-${view}`);
  }
  await page.click("#throttled a");
  await shows(page, "dialog", /Limits/);
  await fitsWidth(page, "narrow-detail");
  await closeDetail(page);
  await page.setViewportSize(wide);
}

export async function keyboardOnly(page) {
  const press = async (...keys) => {
    for (const key of keys) await page.keyboard.press(key);
  };
  await page.reload();
  await shows(page, "#connection", /Live/);
  await press("Tab", "Tab", "Tab", "Enter");
  await shows(page, ".view", /Produce by tenant/);
  await press("Shift+Tab", "Shift+Tab", "Enter");
  await shows(page, ".view", /Throttled or waiting now/);
  await press("/", ..."bill");
  await shows(page, "#client-count", /^1$/);
  await press("Tab", "Tab");
  for (let i = 0; i < 2; i++) await page.waitForResponse(/search=bill/); // focus must survive a refresh
  await press("Enter");
  await shows(page, "dialog", /^billing User alice/);
  await press("Tab", "Enter");
  await closeDetail(page);
  await shows(page, "a:focus-visible", /Why/);
  await press("/", "ControlOrMeta+A", "ControlOrMeta+V");
  assert.match(await page.inputValue("#client-search"), /^kaasd user set alice produce=32KiB --file /);
  await shows(page, "#client-table", /No client matches/);
}

/** The command must set the quota of exactly the client with the unusual name. */
export async function markupStaysText(page) {
  await page.fill("#client-search", "<img");
  await shows(page, "#client-count", /^1$/);
  await page.click(`${ROWS} a`);
  await shows(page, "#detail-title", /^<img src=x onerror=alert\(1\)> it's "\$\(false\)" #\?&\\u000a\\u202e User/);
  assert.equal(await page.locator("main img, dialog img").count(), 0);

  await shows(page, "dialog", /No produce limit applies/);
  await runOffered(page, /^kaasd quota set .*<img/);
  await shows(page, "dialog tr", /^produce 1 MiB\/s .* Kafka API/);
  await closeDetail(page);
}

export async function withoutJavaScript(_, open) {
  const page = await open({ javaScriptEnabled: false });
  await shows(page, "tr", /^billing alice .* of 16(\.0+)? KiB\/s \(quota, enforce\)/);
  await shows(page, ".banner", /credentials check failed/);
  await page.waitForEvent("load"); // the page reloads itself
  await screenshot(page, "plain-table");
  await page.close();
}

export async function staleFiles(page) {
  await openView(page, "Broker");
  await shows(page, ".banner", /Credentials file is stale/);
  await shows(page, ".banner", /Quota policy file is stale.*poools/);
  await shows(page, "#broker tr", /^Quota policy .*policy.yaml stale/);
}

export async function mutationQuota(page) {
  await shows(page, "#throttled article", /^deployer .* mutation quota is 0.01\/s/);
  await runOffered(page, /^kaasd quota set --client-id deployer mutation=0.02 /);
}

export async function podsUnderDefaultQuota(page) {
  await page.fill("#client-search", "checkout-*");
  await shows(page, ROWS, /^checkout-\* ANONYMOUS, 2 client IDs Throttled .* 16 KiB\/s per client/);
  await shows(page, "#throttled article", /^checkout-\* .* --client-id-prefix checkout- produce=64KiB .* --client-default produce=32KiB /);
}

/** The first chart of a new page must contain the broker's samples. */
export async function opensWithHistory(page) {
  const history = new URL("../v1/history", page.url()).href;
  const samples = async () => (await (await page.request.get(history)).json()).samples;
  await eventually(async () => assert.ok((await samples()).length >= 2));
  const [oldest] = await samples();
  await page.reload();
  await shows(page, "#connection", /Live/);
  const start = await page.evaluate(async () => (await import("./history.js")).times[0]);
  assert.ok(start < Date.now() / 1000 - 4 && start > Date.parse(oldest.at) / 1000 - 1, `the charts start at ${start}`);

  const oldestValue = async (key) => {
    const { samples, times } = await import("./history.js");
    return Date.now() / 1000 - times[samples(key).findIndex((value) => value !== null)];
  };
  await eventually(async () => assert.ok((await samples()).at(-2).topics.some((t) => t.topic === "orders")));
  await page.reload();
  await shows(page, "#connection", /Live/);
  for (const key of [["topic", "produce", "orders"], ["lag", "shipping"], ["rate", "produce", "client_id", "alice", "billing"]]) {
    assert.ok((await page.evaluate(oldestValue, key)) > 4, `${key} has no history`);
  }
}

export async function manyClients(page) {
  await page.fill("#client-search", "device");
  await shows(page, ROWS, /^device-\* ANONYMOUS, 10,000 client IDs/);
  await screenshot(page, "grouped");
  await page.selectOption("#client-group", "client_id");
  await shows(page, "#client-count", /^100 of 10,000$/);
  assert.equal(await page.locator(ROWS).count(), 100);
  await page.fill("#client-search", "device-753");
  await page.selectOption("#client-sort", "user");
  await shows(page, "#client-table tbody", /^device-7530 .* device-7531 .* device-7539 /);
}

export async function brokerGone(page) {
  await shows(page, "#connection", /Offline/);
  await shows(page, ".banner", /Cannot load data from the broker.* last update: \d\d:/);
  await shows(page, ROWS, /^device-7531/);
}

export async function brokerBackWithFullDisk(page) {
  await shows(page, "#connection", /Live/);
  await shows(page, "#banners", /^Writes have been rejected for \w+: the disk is full.*\(log.disk.reserve\). Quotas count each retry .* until that ends.$/);
}

/** A test cannot fill the disk, so this step edits the broker's responses. */
export async function fillingDisk(page) {
  const json = await (await page.waitForResponse(/v1\/status/)).json();
  json.data.disk = { total_bytes: 100 << 20, free_bytes: 12 << 20, reserve_bytes: 4 << 20 };
  await page.route(/v1\/status/, (route) => route.fulfill({ json }));
  await page.route(/v1\/health/, (route) => route.fulfill({ json: { text: "healthy", faults: [] } }));
  await shows(page, "#banners", /^The disk is almost full. 12 MiB is free/);
}

/** @param {import("playwright-core").Page} page */
export async function waitingClient(page) {
  await showsWait(page, { for: "disk", share: 0.8 }, "disk", "broker's disk. A higher quota");
  await showsWait(page, { for: "sync", share: 0.8 }, "sync", "sync of its writes.* Send without waiting, or several");
  const limited = { for: "cpu", share: 0.8, cpu_limit_cores: 0.5 };
  await showsWait(page, limited, "cpu limit", "broker's CPU, because the container has reached its CPU limit of 0.5 cores");
}

/**
 * @param {import("playwright-core").Page} page
 * @param {object} waiting
 * @param {string} cause
 * @param {string} advice
 */
async function showsWait(page, waiting, cause, advice) {
  await page.route(/v1\/usage/, async (route) => {
    const json = await (await route.fetch()).json();
    for (const client of json.clients ?? []) {
      if (client.user === "alice") Object.assign(client, { throttled_share: 0, waiting });
    }
    await route.fulfill({ json });
  });
  await openView(page, "Tenants");
  await shows(page, "#tenant-table tr", new RegExp(`^alice user in no pool Waiting 80% for ${cause}`));
  await openView(page, "Clients");
  await shows(page, ROWS, new RegExp(`^billing alice Waiting 80% for ${cause}`));
  await page.click(`${ROWS}:has-text("billing") .sparkline`);
  await shows(page, "dialog .advice", new RegExp(`^It waits 80% of the time for the ${advice}`));
  await closeDetail(page);
  await page.unrouteAll({ behavior: "wait" });
}
