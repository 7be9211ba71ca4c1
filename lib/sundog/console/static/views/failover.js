// Banners for a failover while it happens: a silent node with its countdown, and then the groups that start elsewhere.
import { h, redraw } from "../base/dom.js";
import { nodeState, silentNodes } from "../base/health.js";
import { t } from "../base/language.js";
import { link } from "../base/route.js";
import { banner } from "../base/widgets.js";

const TICK_MS = 500;
const MAX_NAMES = 6;
/** The causes of a group that has been taken from a lost node. */
const OWNER_LOST = ["node-silent", "node-off", "node-barred", "node-reset"];
let tick = null;

function describeOutlook(outlook, node) {
  const texts = {
    "failover": t("Fails over:"),
    "fencing": t("Fails over only after {node} is fenced:", { node }),
    "election": t("Waits for a new leader:"),
    "no-quorum": t("No failover without quorum:"),
    "suspended": t("No failover while suspended:"),
    "no-standby": t("No failover, because no standby is ready:"),
    "needs-consent": t("No failover unless an operator accepts a loss of data:"),
    "detached": t("No failover, because {node} is detached:", { node }),
    "stopping": t("Stays offline, as requested:"),
  };
  return texts[outlook] ?? `${outlook}:`;
}

function groupLinks(cluster, names) {
  const links = names.slice(0, MAX_NAMES).map((name, index) =>
    [index ? ", " : " ", h("a", { href: link(cluster, "groups", name) }, name)]);
  return [links, names.length > MAX_NAMES && ` ${t("and {n} more", { n: names.length - MAX_NAMES })}`];
}

function headline({ status }, { node, silent_s, expires_in_s, groups }) {
  const values = { node, n: Math.floor(silent_s), left: Math.ceil(expires_in_s) };
  const failsOver = Object.values(groups).includes("failover");
  if (failsOver && values.left <= 0) return t("{node} is down, failover begins", values);
  if (!failsOver && status.nodes[node] && nodeState(status, node) === "down") {
    return t("Node {name} is down.", { name: node });
  }
  if (silent_s === null) {
    return failsOver ? t("{node} is silent, failover in {left} s", values) : t("{node} is silent", values);
  }
  return failsOver ? t("{node} silent for {n} s, failover in {left} s", values) : t("{node} silent for {n} s", values);
}

/** Says what becomes of the groups of a silent node. */
export function outlookLines(cluster, silence) {
  const names = Object.keys(silence.groups);
  const line = (outlook) => h("p", describeOutlook(outlook, silence.node),
    groupLinks(cluster, names.filter((name) => silence.groups[name] === outlook)));
  return [...new Set(Object.values(silence.groups))].map(line);
}

function silenceBanner(cluster, silence) {
  // A screen reader announces the banner once, and not each second of the countdown.
  return banner("warn", h("div.failover",
    h("strong.state.warn", { role: "timer" }, headline(cluster, silence)),
    outlookLines(cluster, silence)));
}

function takeoverBanners(cluster) {
  const starting = Object.entries(cluster.status.groups)
    .filter(([, group]) => group.state === "starting" && OWNER_LOST.includes(group.cause?.code));
  return [...Map.groupBy(starting, ([, group]) => group.cause.node)].map(([node, taken]) =>
    banner("busy", h("div.failover",
      h("strong.state.busy", t("Failover from {node} in progress", { node })),
      [...Map.groupBy(taken, ([, group]) => group.owner)].map(([owner, groups]) =>
        h("p", t("Starts on {node}", { node: owner }), ":", groupLinks(cluster, groups.map(([name]) => name)))))));
}

/** `hasBanner` tells whether the banner of a problem already covers a node. */
export function failoverBanners(cluster, hasBanner) {
  const silent = silentNodes(cluster).filter(({ node }) => !hasBanner(node));
  if (silent.length) {
    tick ??= setTimeout(() => {
      tick = null;
      redraw();
    }, TICK_MS);
  }
  return h("div.stack", silent.map((silence) => silenceBanner(cluster, silence)), takeoverBanners(cluster));
}
