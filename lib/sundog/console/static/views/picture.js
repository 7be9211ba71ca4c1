// The cluster diagram: nodes with their groups, a line for each heartbeat link, and the voters.
import { moveGroup } from "../actions/groups.js";
import { hasRight } from "../base/api.js";
import { isSupported } from "../base/capabilities.js";
import { h } from "../base/dom.js";
import { isSilent, lastKnownState, liveGroupState, liveNodeState, nodesOf, ownerOf } from "../base/health.js";
import { t } from "../base/language.js";
import { query } from "../base/query.js";
import { link } from "../base/route.js";
import { hasSites, nodesBySite } from "../base/sites.js";
import { stateName } from "../base/states.js";
import { state, toneOf } from "../base/widgets.js";

const ICONS = {
  node: "M3 4h18v7H3zM3 13h18v7H3zM6.5 7.5h1M6.5 16.5h1",
  disk: "M4 6c0-4 16-4 16 0s-16 4-16 0v12c0 4 16 4 16 0V6M4 12c0 4 16 4 16 0",
  other: "M2 12c5-9 15-9 20 0c-5 9-15 9-20 0zM9 12a3 3 0 1 0 6 0a3 3 0 1 0-6 0",
};
const RAIL_GAP = 26;
const DENSE_FROM = 25;
const GLIDE_MS = 600;
let dragged = null;
let shown = { cluster: null };

const icon = (kind) =>
  h("svg.icon", { viewBox: "0 0 24 24", "aria-hidden": true }, h("path", { d: ICONS[kind] ?? ICONS.other }));

/** Marks a remote node, or the leader. Pacemaker calls that the DC, and a single host has nobody to lead. */
export function nodeTag(status, name) {
  const { kind } = status.nodes[name];
  if (kind) return h("span.tag", kind === "guest" ? t("guest node") : t("remote node"));
  if (name !== status.leader || status.mode === "single") return null;
  return status.manager ? h("abbr.tag", { title: t("Designated controller") }, "DC") : h("span.tag", t("leader"));
}

/** Returns the current screen positions of the groups that have changed their node. */
function departures(cluster) {
  const before = shown.cluster?.name === cluster.name && shown.cluster !== cluster ? shown.cluster.status.groups : null;
  shown = { cluster };
  const places = new Map();
  if (!before || matchMedia("(prefers-reduced-motion)").matches) return places;
  for (const element of document.querySelectorAll(".picture [data-group]")) {
    const name = element.dataset.group;
    const [then, now] = [before[name], cluster.status.groups[name]];
    if (then && now && ownerOf(then) !== ownerOf(now)) places.set(name, element.getBoundingClientRect());
  }
  return places;
}

function glide(element, from) {
  const to = element.getBoundingClientRect();
  const frames = { transform: [`translate(${from.x - to.x}px, ${from.y - to.y}px)`, "none"] };
  // All positions are read before the first animation starts, so that the browser needs only one layout.
  queueMicrotask(() => element.animate(frames, { duration: GLIDE_MS, easing: "ease-in-out" }));
}

function chip(cluster, name, node, dense, from) {
  const group = cluster.status.groups[name];
  const stateLabel = liveGroupState(cluster, name);
  const lastKnown = lastKnownState(cluster, name);
  const role = stateLabel !== "unknown" && group.active_on?.[node];
  const props = {
    key: name,
    class: toneOf(stateLabel),
    href: link(cluster, "groups", name),
    "data-group": name,
    title: lastKnown ?? stateName(stateLabel),
    created: from && ((element) => glide(element, from)),
  };
  return h("a.chip", props,
    h("strong.state", { class: toneOf(stateLabel) }, name),
    (!dense || stateLabel !== "online") && h("span", stateName(stateLabel)),
    !dense && h("small", role && role !== "started" && [h("strong", stateName(role)), " · "],
      lastKnown ?? Object.keys(group.resources).join(" · ")));
}

/** Returns, by node and link, the link's states in both directions towards the other nodes that are up. */
export function linkStates(cluster) {
  const { nodes } = cluster.status;
  const found = new Map(Object.keys(nodes).map((name) => [name, new Map()]));
  const reply = hasRight(cluster, "read") ? query(cluster, "links") : null;
  for (const { from, to, link: name, state: stateLabel } of reply?.links?.links ?? []) {
    for (const [host, peer] of [[from, to], [to, from]]) {
      const links = found.get(host) ?? new Map();
      if (!links.has(name)) links.set(name, new Set());
      if (nodes[peer]?.state === "up" && !isSilent(cluster, host)) links.get(name).add(stateLabel);
    }
  }
  return found;
}

export const linkNames = (states) => [...new Set([...states.values()].flatMap((links) => [...links.keys()]))];

function wiring(names, links, up) {
  return names.length > 0 && h("svg.wiring", { height: RAIL_GAP * names.length + 10 }, names.map((name, index) => {
    const [x, y, states] = [24 + 10 * (names.length - 1 - index), RAIL_GAP * (index + 1), links.get(name)];
    const stateLabel = up ? ["up", "lost", "unheard"].find((item) => states?.has(item)) ?? "unknown" : "down";
    return h("g", { class: toneOf(stateLabel) }, h("line.rail", { x1: 0, x2: "100%", y1: y, y2: y }), states && [
      h("line.drop", { x1: x, x2: x, y1: 0, y2: y }),
      stateLabel === "up" ? h("circle", { cx: x, cy: y, r: 4 }) : h("path", { d: `M${x - 4} ${y - 4}l8 8m0-8l-8 8` }),
      h("text", { x: 24 + 10 * names.length, y: y - 6 }, `${name} · ${stateName(stateLabel)}`)]);
  }));
}

function votes(cluster) {
  const quorum = cluster.status.mode !== "single" && hasRight(cluster, "read") && query(cluster, "quorum")?.quorum;
  if (!quorum) return null;
  const asHeard = (name, item) => isSilent(cluster, name) ? { ...item, answers: false, state: "silent" } : item;
  const voters = Object.entries(quorum.holders).map(([name, item]) => [name, asHeard(name, item)]);
  const answers = ([, item]) => item.answers;
  const drawn = voters.length > 7 ? voters.filter((item) => item[1].kind !== "node" || !answers(item)) : voters;
  const counts = { n: voters.filter(answers).length, all: voters.length, needed: quorum.majority[0] ?? "–" };
  // A quorum device that answers a node without a leader may give its vote to another node.
  const isUnknown = (name, item) => quorum.leader === null && !item.answers && !["node", "ping"].includes(item.kind)
    && !cluster.status.missing_votes?.includes(name);
  const tally = voters.some(([name, item]) => isUnknown(name, item))
    ? t("At least {n} of {all} votes present, {needed} needed for quorum", counts)
    : t("{n} of {all} votes present, {needed} needed for quorum", counts);
  const vote = ([name, item]) => h("div.vote", { key: name }, icon(item.kind),
    h("div", h("strong", name), " ", h("span.muted", stateName(item.kind)),
      h("div", state(item.state, item.answers ? "good" : "bad"))));
  return h("div.votes",
    h("div", h("h3", t("Votes")), h("span.muted", tally)),
    drawn.map(vote));
}

export function picture(cluster) {
  const { status } = cluster;
  const dense = Object.keys(status.groups).length >= DENSE_FROM;
  const from = departures(cluster);
  const chips = new Map([null, ...Object.keys(status.nodes)].map((name) => [name, []]));
  for (const [name, group] of Object.entries(status.groups)) {
    const hosts = nodesOf(group).filter((node) => chips.has(node));
    for (const node of hosts.length ? hosts : [null]) {
      chips.get(node).push(chip(cluster, name, node, dense, from.get(name)));
    }
  }
  const states = linkStates(cluster);
  const rails = linkNames(states);
  const canMove = (group) => hasRight(cluster, "manage", group) && isSupported(cluster, "request:move", group);
  const takes = (name) => dragged && canMove(dragged) && ![null, name].includes(ownerOf(status.groups[dragged]));
  const noGroups = (name) => {
    const { state: liveness } = status.nodes[name];
    const isUnknown = status.manager ? liveness === "unknown" : liveness !== "up" && !status.leader;
    if (isUnknown) return h("p.muted", t("No known groups"));
    return h("p.muted", hasRight(cluster, "read") ? t("No groups") : t("None of your groups"));
  };
  const isInDoubt = status.manager && !status.leader;
  const elsewhere = isInDoubt ? t("Not known to run") : t("Not running");
  const host = (name) => h("div.slot", { key: name },
    h("div.host", { class: `${toneOf(liveNodeState(cluster, name))} ${takes(name) ? "target" : ""}`,
      "data-host": name,
      ondragover: (event) => takes(name) && event.preventDefault(),
      ondrop: (event) => { event.preventDefault(); moveGroup(cluster, dragged, name); } },
    h("div.host-head", icon("node"), h("h3", name), nodeTag(status, name), state(liveNodeState(cluster, name))),
    h("div.chips", chips.get(name).length ? chips.get(name) : noGroups(name))),
    wiring(rails, states.get(name), status.nodes[name].state === "up"));
  const hosts = (names) => h("div.hosts", names.map(host));
  const site = ([name, names]) => h("fieldset.site", { key: name, class: names.length > 1 ? "several" : "" },
    h("legend", h("span.muted", t("Site")), " ", h("strong", name)), hosts(names));
  const props = {
    class: dense ? "dense" : "",
    ondragstart: (event) => { dragged = event.target.dataset?.group; },
    ondragend: () => { dragged = null; },
  };
  return h("div.picture", props,
    hasSites(status) ? h("div.sites", [...nodesBySite(status)].map(site)) : hosts(Object.keys(status.nodes)),
    chips.get(null).length > 0 && h("div.homeless", h("h3", elsewhere), h("div.chips", chips.get(null))),
    votes(cluster));
}
