// Offers the consoles on other nodes when this one stops responding. Their addresses are fetched while it still does.
import { call, isCurrent, live, session } from "../base/api.js";
import { h } from "../base/dom.js";
import { t } from "../base/language.js";

const REFRESH_MS = 60000;
const MAX_SHOWN = 4;
let consoles = [];
let fetchedAt = -Infinity;

async function refresh() {
  fetchedAt = performance.now();
  const answer = await call("GET", "consoles");
  if (answer.ok) consoles = answer.consoles;
}

function sharedPrefixLength(url) {
  const { hostname } = new URL(url);
  const differs = [...hostname].findIndex((character, index) => character !== location.hostname[index]);
  return differs < 0 ? hostname.length : differs;
}

/** Returns the URL that the browser most likely reaches: the node's name in our domain, or else its nearest address. */
function bestUrl(entries) {
  const [{ cluster, node }] = entries;
  const [label, ...domain] = location.hostname.split(".");
  const [nearest] = entries.map(({ url }) => url).sort((a, b) => sharedPrefixLength(b) - sharedPrefixLength(a));
  const url = new URL(nearest);
  if (node && label === live.clusters.get(cluster)?.status?.node.toLowerCase()) {
    url.hostname = [node, ...domain].join(".");
  }
  url.hash = location.hash;
  return url;
}

/** Returns links to the same view on the other consoles, or nothing while this console responds. */
export function otherConsoles() {
  if (isCurrent() && live.loaded && session.user && performance.now() > fetchedAt + REFRESH_MS) refresh();
  if (live.connected) return null;
  const urls = [...Map.groupBy(consoles, ({ node, url }) => node ?? new URL(url).host)]
    .map(([name, entries]) => [name, bestUrl(entries)])
    .filter(([, url]) => url.origin !== location.origin);
  return urls.length > 0 && h("div.tools.other-consoles", urls.slice(0, MAX_SHOWN).map(([node, url]) =>
    h("a.button", { key: node, href: url.href }, t("Open the console on {node}", { node }))));
}
