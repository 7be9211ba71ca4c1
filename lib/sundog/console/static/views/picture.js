// The cluster diagram: nodes with their groups, a line for each heartbeat link, the WAN and the voters.
import { moveGroup } from "../actions/groups.js";
import { hasRight } from "../base/api.js";
import { isSupported } from "../base/capabilities.js";
import { h } from "../base/dom.js";
import { isSilent, lastKnownState, liveGroupState, liveNodeState, nodesOf, ownerOf } from "../base/health.js";
import { t } from "../base/language.js";
import { query } from "../base/query.js";
import { link } from "../base/route.js";
import { hasSites, nodesBySite, siteOf } from "../base/sites.js";
import { stateName } from "../base/states.js";
import { marked, state, toneOf } from "../base/widgets.js";
import { resourceState, stopOf } from "../base/zones.js";
import { standbyChips } from "./standbys.js";
import { queryVotes, voteTally, voterList } from "./votes.js";

const NODE_ICON = "M3 4h18v7H3zM3 13h18v7H3zM6.5 7.5h1M6.5 16.5h1";
const RAIL_GAP = 26;
const DENSE_FROM = 25;
const MAX_NAMED = 12;
const GLIDE_MS = 600;
let dragged = null;
let shown = { cluster: null };

const nodeIcon = () => h("svg.icon", { viewBox: "0 0 24 24", "aria-hidden": true }, h("path", { d: NODE_ICON }));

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

/** Lists a group's resources. Those that have failed or are kept off come first, with their state. */
function resourceNames(cluster, group) {
  const all = Object.keys(group.resources).map((name) => ({ name, label: resourceState(cluster, group, name) }));
  const rank = ({ name, label }) => toneOf(label) === "bad" ? 2 : Number(Boolean(stopOf(group, name)));
  const draw = (item) => rank(item) ? marked(`${item.name} (${stateName(item.label)})`, toneOf(item.label)) : item.name;
  const named = all.sort((a, b) => rank(b) - rank(a)).slice(0, MAX_NAMED).map(draw);
  if (all.length > MAX_NAMED) named.push(t("and {n} more", { n: all.length - MAX_NAMED }));
  return named.map((part, index) => [index > 0 && " · ", part]);
}

function chip(cluster, name, node, dense, from) {
  const group = cluster.status.groups[name];
  const stateLabel = liveGroupState(cluster, name);
  const lastKnown = lastKnownState(cluster, name, { isBrief: true });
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
      lastKnown ?? resourceNames(cluster, group)));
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

/** Draws the heartbeats between two sites. Without them, nobody knows whether the WAN or the other site has failed. */
function wan(cluster, ...sites) {
  const { status } = cluster;
  const links = hasRight(cluster, "read") && query(cluster, "links")?.links?.links;
  const crosses = ({ from, to }) => sites.every((site) => [siteOf(status, from), siteOf(status, to)].includes(site));
  const known = (links || []).filter((item) => crosses(item) && item.state !== "unknown");
  const working = known.filter((item) => item.state === "up" && !isSilent(cluster, item.from));
  let label = known.length ? "no contact" : "unknown";
  if (working.length) label = known.some((item) => item.state === "lost") ? "degraded" : "up";
  return h("div.wan", { class: toneOf(label) }, h("strong", t("WAN")), h("i"), state(label));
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
  const votes = queryVotes(cluster);
  for (const name of Object.keys(status.nodes)) chips.get(name).push(...standbyChips(cluster, name));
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
  const host = (name, rails) => h("div.slot", { key: name },
    h("div.host", { class: `${toneOf(liveNodeState(cluster, name))} ${takes(name) ? "target" : ""}`,
      "data-host": name,
      ondragover: (event) => takes(name) && event.preventDefault(),
      ondrop: (event) => { event.preventDefault(); moveGroup(cluster, dragged, name); } },
    h("div.host-head", nodeIcon(), h("h3", name), nodeTag(status, name), state(liveNodeState(cluster, name))),
    h("div.chips", chips.get(name).length ? chips.get(name) : noGroups(name))),
    wiring(rails, states.get(name), status.nodes[name].state === "up"));
  const hosts = (names) => {
    const rails = linkNames(states).filter((rail) => names.some((name) => states.get(name).has(rail)));
    return h("div.hosts", names.map((name) => host(name, rails)));
  };
  const sites = hasSites(status) ? [...nodesBySite(status)] : [];
  const site = ([name, names], index) => [
    index > 0 && wan(cluster, sites[index - 1][0], name),
    h("fieldset.site", { key: name, class: names.length > 1 ? "several" : "" },
      h("legend", h("span.muted", t("Site")), " ", h("strong", name)), hosts(names),
      votes && voterList(votes.voters.filter((voter) => voter.site === name))),
  ];
  const otherVoters = votes?.voters.filter((voter) => !sites.some(([name]) => name === voter.site));
  const props = {
    class: dense ? "dense" : "",
    ondragstart: (event) => { dragged = event.target.dataset?.group; },
    ondragend: () => { dragged = null; },
  };
  return h("div.picture", props,
    sites.length ? h("div.sites", sites.map(site)) : hosts(Object.keys(status.nodes)),
    chips.get(null).length > 0 && h("div.homeless", h("h3", elsewhere), h("div.chips", chips.get(null))),
    votes && h("div.card-head", voteTally(status, votes), otherVoters.length > 0 && voterList(otherVoters)));
}
