// Labels and colour tones for the health, problems and states that a coordinator reports.
import { isCurrent, live } from "./api.js";
import { formatTime, t, translate } from "./language.js";
import { query } from "./query.js";
import { stateName } from "./states.js";
import { toneOf } from "./widgets.js";

const ORDER = ["critical", "unknown", "degraded", "stopped", "healthy"];
const TONES = ["bad", "warn", "busy", "held", "idle", "good"];
const SEVERITY_TONES = { critical: "bad", warning: "warn", unknown: "idle" };
/** The problems that replace the state of their group under Pacemaker. */
const GROUP_LABELS = {
  "group-owner-down": "down",
  "group-down": "down",
  "group-unhealthy": "unhealthy",
  "group-blocked": "blocked",
  "group-multiple-active": "active twice",
};
const groupLabels = new WeakMap();

export const toneRank = (tone) => TONES.indexOf(tone);
export const byTone = (a, b) => toneRank(a) - toneRank(b);
export const ownerOf = (group) => group.state === "offline" ? null : group.owner;
/** Returns the nodes on which a group is active. Only a clone of another cluster manager has several. */
export const nodesOf = (group) => group.active_on ? Object.keys(group.active_on) : [ownerOf(group)].filter(Boolean);
/** Returns whether a group's `why` tells how it came to its node, and not what is wrong with it now. */
const isReasonPast = (group) => group.state === "online" && !group.ill;
/** Returns how a group that serves came to its node. The obstacle of an aborted stop may be gone. */
export function pastReason(group) {
  if (!isReasonPast(group)) return null;
  return group.cause?.code === "stop-aborted" ? t("its last stop was aborted") : translate(group.why);
}
export const problemTone = ({ severity, planned }) =>
  planned && severity !== "critical" ? "held" : SEVERITY_TONES[severity] ?? "idle";

/** Returns the suspension or drain of exactly this node, group, resource or monitor. */
export function maintenanceOf(status, { node = "", group = "", name = "" }) {
  const isSame = (scope) => scope.node === node && scope.group === group && scope.name === name;
  return status.maintenance?.find(({ scope, factor }) => !factor && isSame(scope));
}

/** Returns the drain of a node. Another cluster manager may also suspend a node, whose groups then stay. */
export function drainOf(status, node) {
  const entry = maintenanceOf(status, { node });
  return entry?.done === "suspended" ? undefined : entry;
}

function labelsFromProblems(status) {
  if (!groupLabels.has(status)) {
    const known = (status.problems ?? []).filter((item) => Object.hasOwn(GROUP_LABELS, item.code));
    groupLabels.set(status, new Map(known.map((item) => [item.group, GROUP_LABELS[item.code]])));
  }
  return groupLabels.get(status);
}

/** Returns a group's label. An offline group is "down" if it should run, so that it stands out. */
export function groupState(status, name) {
  const { service, state } = status.groups[name];
  if (!service) return labelWithoutService(status, name);
  if (state !== "offline" || service.state === "unknown") return service.label;
  return service.state === "failed" ? "down" : "offline";
}

/** Returns the label of a group whose status has no `service`, as under Pacemaker. */
function labelWithoutService(status, name) {
  const group = status.groups[name];
  const stateLabel = labelsFromProblems(status).get(name);
  if (stateLabel) return stateLabel;
  // The agent of another cluster manager keeps the last state that it could read.
  if (status.manager && !status.leader) return "unknown";
  if (group.state !== "online") return group.state;
  if (group.doing) return group.doing;
  if (group.serving === undefined) return group.ill ? "unhealthy" : "online (unverified)";
  if (group.serving === null) return "unknown";
  if (group.serving) return "online";
  // Only Sundog is certain to restart a resource that has stopped.
  return status.manager ? "unhealthy" : "restarting";
}

export function nodeState(status, name) {
  const { state, detached, condition } = status.nodes[name];
  if (detached) return "detached";
  if (condition) return condition;
  if (state === "out") return "down";
  if (state !== "up" || !maintenanceOf(status, { node: name })) return state;
  const drain = drainOf(status, name);
  if (!drain) return "suspended";
  return isDrainComplete(status, drain) ? "drained" : "draining";
}

/** `groups_left` also counts the groups that this user cannot see. */
export function isDrainComplete(status, drain) {
  return !drain.groups_left && !groupsOn(status, drain.scope.node).length;
}

export const groupsOn = (status, node) =>
  Object.keys(status.groups).filter((name) => nodesOf(status.groups[name]).includes(node));

/** Returns the nodes whose heartbeats are missing, with their times as of now. */
export function silentNodes(cluster) {
  if (!cluster.reachable || !isCurrent()) return [];
  const age = (performance.now() - cluster.receivedAt) / 1000;
  return (cluster.silent ?? []).map((item) => ({
    ...item,
    silent_s: item.silent_s === null ? null : item.silent_s + age,
    expires_in_s: item.expires_in_s === null ? null : item.expires_in_s - age,
  }));
}

export const isSilent = (cluster, name) => Boolean(cluster.silent?.some(({ node }) => node === name));

/** Returns a node's label like `nodeState`, but "silent" from its first missing heartbeats until it is down. */
export function liveNodeState(cluster, name) {
  const label = nodeState(cluster.status, name);
  return isSilent(cluster, name) && ["up", "drained", "draining"].includes(label) ? "silent" : label;
}

export const isStale = (cluster) => !cluster.reachable || !isCurrent();

/** Returns a group's label like `groupState`, but "unknown" for an old status, and never "online" on a silent node. */
export function liveGroupState(cluster, name) {
  if (isStale(cluster)) return "unknown";
  const label = groupState(cluster.status, name);
  return label === "online" && isSilent(cluster, cluster.status.groups[name].owner) ? "unknown" : label;
}

/** Returns the present cause of a group's state, or nothing if the group serves or the status is old. */
export function presentCause(cluster, name) {
  const group = cluster.status.groups[name];
  if (isStale(cluster)) return null;
  if (group.service) return translate(group.service.reason);
  return isReasonPast(group) ? null : translate(group.why);
}

/** Returns the last known state with its time, for a group whose present state is unknown. */
export function lastKnownState(cluster, name, { isBrief = false } = {}) {
  const group = cluster.status.groups[name];
  const time = cluster.status_time ?? live.lastContactAt;
  const known = group.service?.last_known
    ?? (isStale(cluster) && { label: groupState(cluster.status, name), node: ownerOf(group), time });
  if (!known) return null;
  const fields = { state: stateName(known.label), node: known.node, time: formatTime(known.time) };
  if (isBrief) return t("Was {state} at {time}", fields);
  return known.node
    ? t("Last known state: {state} on {node} ({time})", fields)
    : t("Last known state: {state} ({time})", fields);
}

/** Returns the last incident of each group that ran twice, while kept data shows that nobody has chosen a copy yet. */
export function openDoubleRuns(cluster) {
  const kept = (cluster.status?.problems ?? []).filter(({ code }) => code === "replica-kept-data");
  if (!kept.length || isStale(cluster)) return [];
  const incidents = query(cluster, "incidents", { lines: 10 }, { revision: kept.length })?.incidents ?? [];
  const open = incidents.filter(({ double_run: run }) => run && kept.some(({ group }) => group === run.group));
  return [...new Map(open.map((item) => [item.double_run.group, item])).values()];
}

/** Returns {stateLabel, tone}. Stale data or a silent node is never "healthy". */
export function health(cluster) {
  if (openDoubleRuns(cluster).length) return { stateLabel: "critical", tone: "bad" };
  const isInDoubt = !isCurrent() || (cluster.health === "ok" && cluster.silent?.length > 0);
  const reported = isInDoubt ? "unknown" : cluster.health;
  const stateLabel = reported === "ok" ? "healthy" : reported;
  const tone = cluster.reachable || !isCurrent() ? toneOf(stateLabel) : "bad";
  return { stateLabel, tone };
}

/** Returns the clusters, the least healthy first. Unreachable clusters come before all others. */
export function worstFirst() {
  const rank = (cluster) => cluster.reachable ? ORDER.indexOf(health(cluster).stateLabel) : -1;
  return [...live.clusters.values()].sort((a, b) => rank(a) - rank(b) || a.name.localeCompare(b.name));
}
