// The steps of cluster_test.go.

import assert from "node:assert/strict";
import { eventually, openView, run, runOffered, shows } from "./page.mjs";

export async function twoBrokers(page) {
  await shows(page, "#cluster-scope", /Sum of nodes 1, 2/);
  await openView(page, "Cluster");
  await shows(page, "#cluster-stats", /Serving Brokers 2 Partitions 4 ?and 4 coordinator shards Without a leader 0/);
  await shows(page, "#cluster-brokers tr", /^Node 2 .*live PLAINTEXT:.* 2 2$/);
  await shows(page, "#log-table tr", /^orders \d online Node 2/);
}

/** The view itself offers only the brokers' addresses. The commands of a cluster's page are in the other views. */
export async function commandsInCluster(page) {
  assert.equal(await page.locator("#cluster .command").count(), 0);
  const addresses = await page.locator('#cluster-brokers [data-label="Listeners"] small').allInnerTexts();
  assert.equal(addresses.length, 2);
  for (const address of addresses) assert.match(run(`kaasd topic list --bootstrap-server ${address}`), /\borders\b/);

  await page.goto(new URL("#/cluster?user=ANONYMOUS&client_id=reports", page.url()).href);
  await runOffered(page, /^kaasd quota set --client-id reports produce=8KiB /);
  await shows(page, "dialog tr", /^produce 8 KiB\/s client-id quota/);
  for (const address of addresses) assert.match(run(`kaasd quota describe --bootstrap-server ${address}`), /reports .*8 KiB/);
  await page.click("#detail-close");
  await page.waitForURL(/#\/cluster$/);
}

export async function narrowCluster(page) {
  const wide = page.viewportSize();
  const overflowing = (elements) => elements.filter((e) => e.scrollWidth > e.clientWidth).map((e) => e.innerText);
  await page.setViewportSize({ width: 360, height: 1600 });
  await eventually(async () => assert.deepEqual(await page.$$eval("html, .card, .scroll", overflowing), []));
  await page.setViewportSize(wide);
}

export async function afterHandover(page) {
  await shows(page, "#banners", /Node 2 is missing from these figures/);
  await page.fill("#log-search", "groups");
  await shows(page, "#log-count", /^2$/);
  await shows(page, "#cluster-brokers tr", /^Node 1 controller live .* 4 4$/);
}

export async function afterCrash(page) {
  await shows(page, "#banners", /^Broker 2 has been down for /);
  await shows(page, "#cluster-brokers tr", /^Node 2 down /);
}

export async function withoutEtcd(page) {
  await shows(page, "#cluster-stats", /No lease ?this view may be outdated/);
  await shows(page, "#banners", /not ready/);
}
