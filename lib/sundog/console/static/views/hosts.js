// The nodes with their actions, the state of the heartbeat links, and the voters.
import { fenceDevices, nodeActions } from "../actions/hosts.js";
import { addDisk, addNode, addWitness, removeMember } from "../actions/members.js";
import { actionButton } from "../actions/unsupported.js";
import { hasRight } from "../base/api.js";
import { isSupported } from "../base/capabilities.js";
import { h } from "../base/dom.js";
import { byTone, groupsOn, liveNodeState } from "../base/health.js";
import { formatDuration, translate, t } from "../base/language.js";
import { query } from "../base/query.js";
import { link } from "../base/route.js";
import { hasSites, nodesBySite, siteOf } from "../base/sites.js";
import { stateName } from "../base/states.js";
import { renderReply, banner, button, card, commandLine, risky, row, state, table, toneOf } from "../base/widgets.js";
import { drainPage } from "./drain.js";
import { usageColumns } from "./node-usage.js";
import { maintenanceBanners } from "./overview.js";
import { nodeTag } from "./picture.js";
import { votersOf } from "./votes.js";

const DENSE_FROM = 7;

const inSiteOrder = (status) => [...nodesBySite(status).values()].flat();

function describeLink(item) {
  const silence = item.for_s ? ` (${formatDuration(item.for_s)})` : "";
  return `${item.link} · ${stateName(item.state)}${silence}`;
}

function linkMatrix(names, links) {
  const pairs = Map.groupBy(links, (item) => `${item.to} ${item.from}`);
  const dense = names.length >= DENSE_FROM;
  const cell = (ways) => {
    if (!ways) return "–";
    if (!dense) return ways.map((item) => h("div", h("span.state", { class: toneOf(item.state) }, describeLink(item))));
    const label = ways.map(describeLink).join(", ");
    const [worst] = ways.map((item) => toneOf(item.state)).sort(byTone);
    return h("span.state", { class: worst, role: "img", "aria-label": label, title: label });
  };
  return h("div", { class: dense ? "matrix" : "" }, table(t("Heartbeats between nodes"),
    [t("Node"), ...names.map((node) => t("Received from {node}", { node }))],
    names.map((to) => row(to, to, ...names.map((from) => cell(pairs.get(`${to} ${from}`)))))));
}

function votes(cluster, { quorum }) {
  const removable = (item) => hasRight(cluster, "configure") && ["disk", "witness"].includes(item.kind);
  const line = (item) => row(item.name, item.name, stateName(item.kind), state(item.label, item.tone),
    removable(item) && risky(button(t("Remove"), () => removeMember(cluster, "quorum", item.name))));
  return [
    quorum.waits && !cluster.status.problems?.some(({ code }) => code === "no-quorum")
      && banner("warn", translate(quorum.waits)),
    table(t("Votes"), [t("Name"), t("Type"), t("State"), t("Actions")], votersOf(cluster, quorum).map(line)),
  ];
}

/** Returns "unknown" where `sundog node list` does. */
function countGroups(status, node) {
  const count = groupsOn(status, node).length;
  const isSilent = status.nodes[node].state !== "up";
  const isUnknown = status.leader || status.lease_s ? isSilent && count > 0 : isSilent || count > 0;
  return isUnknown ? stateName("unknown") : count;
}

/** Sundog knows the versions and the fence devices only of its own nodes. */
function nodeTable(cluster) {
  const { status } = cluster;
  const groupCount = (name) =>
    h("a", { href: `${link(cluster, "groups")}?host=${encodeURIComponent(name)}` }, countGroups(status, name));
  const columns = [
    [t("Node"), (name) => [name, " ", nodeTag(status, name)]],
    hasSites(status) && [t("Site"), (name) => siteOf(status, name)],
    [t("State"), (name) => state(liveNodeState(cluster, name))],
    [t("Groups"), groupCount],
    ...usageColumns(cluster),
    !status.manager && [t("Version"), (name) => status.nodes[name].version || "–"],
    !status.manager && [t("Fence devices"), (name) => fenceDevices(status.fence?.[name])],
    [t("Actions"), (name) => nodeActions(cluster, name)],
  ].filter(Boolean);
  return table(t("Nodes"), columns.map(([head]) => head),
    inSiteOrder(status).map((name) => row(name, ...columns.map(([, cell]) => cell(name)))));
}

/** With `node`, shows that node's drain. */
export function hosts(cluster, node) {
  if (node) return drainPage(cluster, node);
  const { status } = cluster;
  const names = inSiteOrder(status);
  const single = status.mode === "single";
  const adding = (label, add) =>
    !single && hasRight(cluster, "configure") && actionButton(cluster, "apply", label, () => add(cluster));
  const voteTools = [
    commandLine("quorum", "status"),
    adding(t("Add a quorum disk"), addDisk),
    adding(t("Add a witness"), addWitness),
  ];
  const hasLinks = names.length > 1 && isSupported(cluster, "links");
  return [
    h("div.stack", maintenanceBanners(cluster, ({ scope }) => scope.node)),
    card(t("Nodes"), [commandLine("node", "list"), adding(t("Add a node"), addNode)], nodeTable(cluster)),
    hasLinks && card(t("Heartbeats between nodes"), commandLine("link", "list"),
      renderReply(query(cluster, "links"), (answer) => linkMatrix(names, answer.links.links))),
    !single && isSupported(cluster, "quorum") && card(t("Votes"), voteTools,
      renderReply(query(cluster, "quorum"), (answer) => votes(cluster, answer))),
    !single && !status.manager && status.timeouts && card(t("Timeouts"), commandLine("timeouts", "show"),
      h("p", t("The groups of an unresponsive node fail over after {age}.",
        { age: formatDuration(status.timeouts.wait_s) }))),
  ];
}
