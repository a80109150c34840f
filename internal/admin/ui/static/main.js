// Navigation and the refresh loop.

/** @import { Snapshot } from "./schema.js" */
import { get, loadSnapshot } from "./api.js";
import { banner, banners } from "./banners.js";
import { byId, render } from "./dom.js";
import { clock } from "./format.js";
import { advance, backfill } from "./history.js";
import { clientLink, loadControls, quotaLink, route, saveControl } from "./links.js";
import { showBroker } from "./views/broker.js";
import { recordUsage, showClients } from "./views/clients.js";
import { showCluster, showClusterScope } from "./views/cluster.js";
import { showDetail } from "./views/detail.js";
import { showGroups } from "./views/groups.js";
import { showQuotas } from "./views/quotas.js";
import { openTenant, showTenant } from "./views/tenant.js";
import { recordTenants, showTenants } from "./views/tenants.js";
import { showTopics } from "./views/topics.js";
import { badge } from "./widgets.js";

const REFRESH_MS = 2000;

/** @type {Record<string, (snapshot: Snapshot) => void | Promise<void>>} */
const views = {
  clients: showClients,
  quotas: showQuotas,
  tenants: showTenants,
  tenant: showTenant,
  topics: showTopics,
  groups: showGroups,
  broker: showBroker,
  cluster: showCluster,
};
const dialog = /** @type {HTMLDialogElement} */ (byId("detail"));

const quotaDialog = /** @type {HTMLDialogElement} */ (byId("quota-detail"));
let lastUpdate = "never";
/** The fragment of a client whose dialog opens as soon as its data has loaded. */
let pendingDetail = "";
/** @type {(value?: unknown) => void} Ends the wait before the next refresh. */
let wake = () => {};
/** Whether the charts may need samples that the page has not taken. */
let needsHistory = true;
/** The address of the page that is shown, without the details of a client. */
let page = "";
/** @type {Map<string, number>} How far each page was scrolled when it was left. */
const positions = new Map();
/** @type {number | undefined} Where to scroll once the page has its rows. */
let pendingPosition;
/** Whether the previous entry of the browser's history is this page without the open details. */
let openedFromPage = false;

function currentView() {
  const { path } = route();
  return Object.hasOwn(views, path) ? path : "clients";
}

/** Returns the address of the page, without what is open above it. */
const pageLink = () => (route().quota ? quotaLink(null, null) : clientLink(null));

function navigate() {
  openedFromPage = page === clientLink(null) && !dialog.open && !pendingDetail;
  if (page !== pageLink()) {
    positions.set(page, scrollY);
    page = pageLink();
    pendingPosition = positions.get(page) ?? 0;
  }
  const view = currentView();
  const section = view === "tenant" ? "tenants" : view;
  for (const id of Object.keys(views)) {
    byId(id).hidden = id !== view;
    document.querySelector(`nav [href="#/${id}"]`)?.setAttribute("aria-current", id === section ? "page" : "false");
  }
  loadControls(byId(view));
  if (view === "tenant") openTenant();
  if (pendingPosition !== undefined) scrollTo(0, pendingPosition);
  const { client } = route();
  pendingDetail = client ? location.hash : "";
  if (!client) dialog.close();
  if (!route().quota) quotaDialog.close();
  needsHistory = true;
  wake();
}

async function refresh() {
  const { hash } = location;
  const { client } = route();
  const view = currentView();
  const [snapshot, history] = await Promise.all([loadSnapshot(), needsHistory && get("history")]);
  if (hash !== location.hash) return; // the next refresh follows at once
  advance();
  recordUsage(snapshot.usage);
  recordTenants(snapshot);
  if (history) {
    backfill(history);
    needsHistory = false;
  }

  showClusterScope(snapshot, view);
  await views[view](snapshot);
  if (client) await showDetail(snapshot, client);
  if (client && hash === pendingDetail) {
    pendingDetail = "";
    dialog.showModal();
  }

  lastUpdate = clock(Date.now() / 1000);
  document.body.classList.remove("offline");
  render("address", snapshot.status.listeners[0]?.advertised);
  render("connection", badge("Live", "good"));
  render("banners", ...banners(snapshot, view));
  render("detail-banners");
  if (hash !== location.hash) return;
  if (pendingPosition) scrollTo(0, pendingPosition);
  pendingPosition = undefined;
}

/** @param {Error} error */
function showFailure(error) {
  document.body.classList.add("offline");
  render("connection", badge("Offline", "bad"));
  for (const id of ["banners", "detail-banners"]) {
    render(id, banner("bad", "Cannot load data from the broker.", `${error.message}. Retrying; last update: ${lastUpdate}.`));
  }
}

/** @param {KeyboardEvent} event */
function focusSearch(event) {
  const search = byId(currentView()).querySelector("input");
  if (event.key !== "/" || !search || event.target instanceof HTMLInputElement) return;
  event.preventDefault();
  search.focus();
}

/** @param {MouseEvent} event */
function followRowLink({ target }) {
  if (!(target instanceof Element) || target.closest("a") || getSelection()?.toString()) return;
  target.closest("tr")?.querySelector("a")?.click();
}

/** @param {Event} event */
function changeControl({ target }) {
  if (!(target instanceof HTMLInputElement || target instanceof HTMLSelectElement)) return;
  saveControl(target);
  page = pageLink();
  needsHistory ||= target.name === "group";
  wake();
}

/** Takes the details out of the browser's history, so that Back does not reopen them. */
function leaveDetail() {
  if (!route().client) return; // Back has closed them
  if (openedFromPage) history.back();
  else location.replace(clientLink(null));
}

history.scrollRestoration = "manual"; // the browser would scroll before the view has changed
addEventListener("hashchange", navigate);
addEventListener("keydown", focusSearch);
addEventListener("click", followRowLink);
addEventListener("input", changeControl);
matchMedia("(prefers-color-scheme: dark)").addEventListener("change", () => wake());
byId("detail-close").addEventListener("click", () => dialog.close());
dialog.addEventListener("close", leaveDetail);
byId("quota-close").addEventListener("click", () => quotaDialog.close());
quotaDialog.addEventListener("close", () => route().quota && location.replace(quotaLink(null, null)));
navigate();

// Refreshes never overlap, so a slow response cannot replace a newer one.
for (;;) {
  const woken = new Promise((resolve) => (wake = resolve));
  await refresh().catch(showFailure);
  setTimeout(wake, REFRESH_MS);
  await woken;
}
