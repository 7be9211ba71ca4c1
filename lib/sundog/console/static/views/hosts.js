// The nodes with their actions, the state of the heartbeat links, and the voters.
import { fenceDevices, nodeActions } from "../actions/hosts.js";
import { addDisk, addNode, addWitness, removeMember } from "../actions/members.js";
import { hasRight } from "../base/api.js";
import { h } from "../base/dom.js";
import { byTone, liveNodeState, ownerOf } from "../base/health.js";
import { formatDuration, translate, t } from "../base/language.js";
import { query } from "../base/query.js";
import { link } from "../base/route.js";
import { renderReply, banner, button, card, commandLine, row, state, table, toneOf } from "../base/widgets.js";
import { drainPage } from "./drain.js";
import { maintenanceBanners } from "./overview.js";

const DENSE_FROM = 7;

function linkMatrix(names, links) {
  const pairs = new Map();
  for (const item of links) pairs.set(`${item.to} ${item.from}`, [...pairs.get(`${item.to} ${item.from}`) ?? [], item]);
  const text = (item) => `${item.link} · ${translate(item.state)}${item.for_s ? ` (${formatDuration(item.for_s)})` : ""}`;
  const dense = names.length >= DENSE_FROM;
  const cell = (ways) => {
    if (!ways) return "–";
    if (!dense) return ways.map((item) => h("div", h("span.state", { class: toneOf(item.state) }, text(item))));
    const label = ways.map(text).join(", ");
    return h("span.state", { class: ways.map((item) => toneOf(item.state)).sort(byTone)[0], role: "img", "aria-label": label, title: label });
  };
  return h("div", { class: dense ? "matrix" : "" }, table(t("Heartbeats between nodes"),
    [t("Node"), ...names.map((node) => t("Received from {node}", { node }))],
    names.map((to) => row(to, to, ...names.map((from) => cell(pairs.get(`${to} ${from}`)))))));
}

function votes(cluster, { quorum }) {
  const removable = (item) => hasRight(cluster, "configure") && ["disk", "witness"].includes(item.kind);
  return [quorum.waits && banner("warn", translate(quorum.waits)),
    table(t("Votes"), [t("Name"), t("Type"), t("State"), t("Actions")], Object.entries(quorum.holders).map(([name, item]) =>
      row(name, name, translate(item.kind), state(item.state, item.answers ? "good" : "bad"),
        removable(item) && button(t("Remove"), () => removeMember(cluster, "quorum", name)))))];
}

/** With `node`, shows that node's drain. */
export function hosts(cluster, node) {
  if (node) return drainPage(cluster, node);
  const { status } = cluster;
  const names = Object.keys(status.nodes);
  const owners = Object.values(status.groups).map(ownerOf);
  const single = status.mode === "single";
  const adding = (label, add) => !single && hasRight(cluster, "configure") && button(label, () => add(cluster));
  return [
    h("div.stack", maintenanceBanners(cluster, ({ scope }) => scope.node)),
    card(t("Nodes"), [commandLine("node", "list"), adding(t("Add a node"), addNode)],
      table(t("Nodes"), [t("Node"), t("State"), t("Groups"), t("Version"), t("Fence devices"), t("Actions")], names.map((name) =>
        row(name, [name, " ", name === status.leader && h("span.tag", t("leader"))], state(liveNodeState(cluster, name)),
          h("a", { href: `${link(cluster, "groups")}?host=${encodeURIComponent(name)}` }, owners.filter((item) => item === name).length),
          status.nodes[name].version || "–", fenceDevices(status.fence?.[name]), nodeActions(cluster, name))))),
    names.length > 1 && card(t("Heartbeats between nodes"), commandLine("link", "list"),
      renderReply(query(cluster, "links"), (answer) => linkMatrix(names, answer.links.links))),
    !single && card(t("Votes"), [commandLine("quorum", "status"), adding(t("Add a quorum disk"), addDisk), adding(t("Add a witness"), addWitness)],
      renderReply(query(cluster, "quorum"), (answer) => votes(cluster, answer))),
    !single && status.timeouts && card(t("Timeouts"), commandLine("timeouts", "show"),
      h("p", t("The groups of an unresponsive node fail over after {age}.", { age: formatDuration(status.timeouts.wait_s) }))),
  ];
}
