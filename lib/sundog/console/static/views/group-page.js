// The page of one group.
import { groupActions, moveGroup } from "../actions/groups.js";
import { freezeButton } from "../actions/maintenance.js";
import { hasRight } from "../base/api.js";
import { isSupported, serviceManagerOf } from "../base/capabilities.js";
import { h } from "../base/dom.js";
import {
  isReasonPast, isStale, lastKnownState, liveGroupState, nodesOf, ownerOf, presentCause,
} from "../base/health.js";
import { formatTime, t, translate } from "../base/language.js";
import { query } from "../base/query.js";
import { stateName } from "../base/states.js";
import { renderReply, button, card, commandLine, empty, row, state, table, toneOf } from "../base/widgets.js";
import { availabilityCard } from "./availability.js";
import { failureCard, historyCards, methodLogs } from "./group-failures.js";
import { resourceCard } from "./group-resources.js";
import { monitorTable } from "./monitors.js";
import { maintenanceBanners } from "./overview.js";
import { problemCard } from "./problems.js";
import { replicaCard } from "./replicas.js";
import { timeline } from "./timeline.js";

function resourcesByNode(cluster, name, { instances }) {
  const group = cluster.status.groups[name];
  const hosts = Object.keys(instances).sort((a, b) => (b === ownerOf(group)) - (a === ownerOf(group)));
  const parts = Object.keys(group.resources);
  const troubled = (host) => Object.values(instances[host].resources).some((label) => toneOf(label) === "bad");
  const manager = serviceManagerOf(cluster.status);
  return [
    table(t("Resources by node"), [t("Resource"), ...hosts, t("Actions")], parts.map((part) =>
      row(part, part, ...hosts.map((host) => [state(instances[host].resources[part] ?? "unknown"),
        instances[host].ill[part] && h("p", state("unhealthy"), " ", translate(instances[host].ill[part]))]),
      freezeButton(cluster, "resource", name, part)))),
    hosts.map((host) => instances[host].explanation && h("details", { key: host, open: troubled(host) },
      h("summary", t("{manager} status on {node}", { manager, node: host })),
      h("pre", { lang: "en" }, instances[host].explanation))),
  ];
}

/** Shows the states that the status has, for a cluster that does not list them by node. */
function resourceStates({ resources, watch }) {
  return table(t("Resource states"), [t("Resource"), t("State"), t("Message")],
    Object.entries(resources).map(([part, reported]) => {
      const check = watch?.[part];
      return row(part, part, state(check?.state === "bad" ? "unhealthy" : reported), translate(check?.said));
    }));
}

function placement(cluster, name, { explain }) {
  const tone = (verdict, fits) => verdict === "chosen" ? "good" : fits ? "idle" : "warn";
  const mayMove = hasRight(cluster, "manage", name) && isSupported(cluster, "request:move", name);
  const movable = mayMove && explain.state === "online";
  const objections = new Map(Object.entries(explain.standbys?.not_ready ?? {}));
  const line = ({ node, verdict, fits }) => row(node, node,
    fits && objections.has(node) ? state(objections.get(node), "warn") : state(verdict, tone(verdict, fits)),
    movable && fits && button(t("Move here"), () => moveGroup(cluster, name, node)));
  return table(t("Placement"), [t("Node"), t("Reason"), t("Actions")], explain.candidates.map(line));
}

function stateSince(group) {
  if (group.service && ![group.state, "off"].includes(group.service.label)) return formatTime(group.service.since);
  if (group.service?.resumed > group.since) return formatTime(group.service.resumed);
  return `${group.earlier ? "< " : ""}${formatTime(group.since)}`;
}

export function groupPage(cluster, name) {
  if (!Object.hasOwn(cluster.status.groups, name)) {
    if (!hasRight(cluster, "read")) return empty(t("You have no rights to group {group}.", { group: name }));
    return empty(t("there is no group {group}", { group: name }));
  }
  const group = cluster.status.groups[name];
  const fact = (label, value) => value?.length !== 0 && value != null && h("div", h("dt", label), h("dd", value));
  const lastKnown = lastKnownState(cluster, name);
  const failed = methodLogs(cluster, name);
  const show = (op, draw) => renderReply(query(cluster, op, { group: name }), draw);
  const has = (op) => isSupported(cluster, op, name);
  const concernsGroup = ({ scope }) => scope.group === name || !(scope.group || scope.node || scope.name);
  return [
    card(name, groupActions(cluster, name),
      h("dl.facts",
        fact(t("State"), state(liveGroupState(cluster, name))),
        fact(t("Node"), nodesOf(group).map((node) => nodeWithRole(group, node)).join(", ") || "–"),
        !isStale(cluster) && fact(t("Since"), stateSince(group)),
        fact(t("Reason"), presentCause(cluster, name)),
        isReasonPast(group) && fact(t("Last move"), translate(group.why)),
        fact(t("Waits for"), translate(group.waits_for)),
        fact(t("Placement"), translate(group.misplaced))),
      lastKnown && h("p.note", lastKnown)),
    failureCard(cluster, name, failed),
    problemCard(cluster, name),
    h("div.stack", maintenanceBanners(cluster, concernsGroup)),
    resourceCard(cluster, name, failed.logs.map((log) => log.resource)),
    replicaCard(cluster, name),
    h("div.pair",
      has("instances")
        ? card(t("Resources by node"), null, show("instances", (answer) => resourcesByNode(cluster, name, answer)))
        : card(t("Resource states"), null, resourceStates(group)),
      has("explain") && card(t("Placement"), commandLine("explain", name),
        show("explain", (answer) => placement(cluster, name, answer)))),
    Object.keys(group.monitors ?? {}).length > 0
      && card(t("Monitors"), null, show("monitors", (answer) => monitorTable(cluster, answer.monitors))),
    has("availability") && availabilityCard(cluster, name),
    timeline(cluster, name),
    historyCards(cluster, name),
  ];
}

function nodeWithRole(group, node) {
  return group.active_on?.[node] === "promoted" ? `${node} (${stateName("promoted")})` : node;
}
