// The drain of one node as a task: every group with its progress, and whether the node is safe to switch off.
import { moveGroup } from "../actions/groups.js";
import { drainButton } from "../actions/hosts.js";
import { resumeButton } from "../actions/maintenance.js";
import { hasRight, isCurrent } from "../base/api.js";
import { h } from "../base/dom.js";
import { drainOf, groupsOn, liveGroupState, nodesOf } from "../base/health.js";
import { formatTime, translate, t } from "../base/language.js";
import { isStale, query } from "../base/query.js";
import { link } from "../base/route.js";
import { journalLines, stepLog } from "../base/step-log.js";
import { banner, button, card, commandLine, empty, loading, marked, row, state, table } from "../base/widgets.js";

const STEPS = ["blocked", "moving", "waiting", "done"];

/** Without a drain, no group waits for anything. */
function stepLabel(step, drain) {
  if (step === "waiting" && !drain) return marked(t("stays here"), "idle");
  if (step === "blocked") return marked(t("cannot move"), "bad");
  if (step === "moving") return marked(t("moving"), "busy");
  return step === "waiting" ? marked(t("waiting"), "idle") : marked(t("moved"), "good");
}

/** Derives a group's step from the status alone, for groups that the coordinator does not list. */
function rowFromStatus(status, node, name) {
  const group = status.groups[name];
  const isSettled = group.state === "online" || (group.state === "offline" && group.wanted !== "online");
  const isHere = nodesOf(group).includes(node);
  const to = isHere ? null : nodesOf(group).join(", ") || null;
  if (!isSettled) return { group: name, to, step: "moving" };
  return { group: name, to, step: isHere ? "waiting" : "done" };
}

/**
 * Returns the coordinator's rows, and a row for each other group that this tab has seen in the drain.
 * The cluster does not record that a group was on the node if it has left for another cause, such as a forced move.
 */
function allRows(cluster, node, drain, reported) {
  const { status } = cluster;
  const key = `drain ${cluster.name} ${node}`;
  const stored = JSON.parse(sessionStorage.getItem(key) ?? "{}");
  const listed = new Map(reported.map((item) => [item.group, item]));
  const here = groupsOn(status, node);
  const earlier = drain && stored.since === drain.since ? stored.names : [];
  const names = [...new Set([...listed.keys(), ...here, ...earlier])];
  if (drain && names.length > earlier.length) {
    sessionStorage.setItem(key, JSON.stringify({ since: drain.since, names }));
  }
  return names.filter((name) => Object.hasOwn(status.groups, name))
    .map((name) => listed.get(name) ?? rowFromStatus(status, node, name))
    .sort((a, b) => STEPS.indexOf(a.step) - STEPS.indexOf(b.step) || a.group.localeCompare(b.group));
}

function groupTable(cluster, rows, drain) {
  const heads = [t("Group"), t("Progress"), t("State"), t("To"), t("Reason"), t("Actions")];
  return table(t("Groups"), heads, rows.map(({ group, step, to, code, reason }) => {
    const name = h("a", { href: link(cluster, "groups", group) }, group);
    const canMove = code === "in-use" && hasRight(cluster, "manage", group);
    const label = liveGroupState(cluster, group);
    const progress = step === "done" && label === "offline" ? state("stopped", "idle") : stepLabel(step, drain);
    return row(group, name, progress, state(label), to ?? "–", translate(reason),
      canMove && button(t("Move"), () => moveGroup(cluster, group)));
  }));
}

/** Only a current reply of the coordinator can say that the node is safe to switch off. */
function verdict(cluster, node, answer, rows) {
  const note = (tone, title, ...lines) =>
    banner(tone, h("div.verdict", h("strong.state", { class: tone }, title), lines));
  const unknown = t("It is not known whether {node} is safe to switch off.", { node });
  if (!cluster.reachable || !isCurrent()) return note("warn", unknown);
  if (!answer) return loading();
  if (!answer.ok) return note("warn", unknown, h("p", translate(answer.error)));
  const left = rows.filter(({ step }) => step !== "done");
  if (answer.safe_to_switch_off && !left.length) {
    // A node may have fallen silent since the reply.
    const isInDoubt = cluster.silent?.some((item) => item.node !== node) || !drainOf(cluster.status, node);
    if (isInDoubt || isStale(answer)) return note("warn", unknown);
    const grounds = cluster.status.manager
      ? t("It runs no group, and the cluster keeps quorum without it.")
      : t("It runs no group and is the source of no replica, and the cluster keeps quorum without it.");
    return note("good", t("{node} is safe to switch off", { node }), h("p", grounds));
  }
  const hazards = answer.hazards.filter(({ code }) => code !== "groups-left" || !left.length);
  const blocked = left.filter(({ step }) => step === "blocked").length;
  const isIdle = !drainOf(cluster.status, node);
  return note(hazards.length || blocked || isIdle ? "warn" : "busy", t("Do not switch {node} off yet", { node }),
    left.length > blocked && h("p", t("Groups still to move: {n}", { n: left.length - blocked })),
    blocked > 0
      && h("p", t("Groups that cannot move: {n}. Remove the obstacle, or take them offline.", { n: blocked })),
    hazards.map(({ message, remedy }) => h("p", translate(message), "; ", translate(remedy))));
}

function drainSteps(cluster, drain) {
  const since = new Date(drain.since * 1000).toISOString();
  return stepLog(journalLines(query(cluster, "journal", { since, lines: 200 })));
}

export function drainPage(cluster, node) {
  const { status } = cluster;
  if (!Object.hasOwn(status.nodes, node)) return empty(t("there is no node {node}", { node }));
  const drain = drainOf(status, node);
  const answer = query(cluster, "drain-status", { node });
  const rows = allRows(cluster, node, drain, answer?.groups ?? []);
  const count = { n: rows.filter(({ step }) => step === "done").length, all: rows.length };
  const summary = t("{n} of {all} groups have left", count);
  // The administrator of single groups does not see the other groups, so a count would promise too much.
  const progress = hasRight(cluster, "read")
    && h("div.drain-progress", h("progress", { max: count.all, value: count.n, "aria-label": summary }), summary);
  const until = drain?.until ? t("until {text}", { text: formatTime(drain.until) }) : t("until it is resumed");
  const tools = [commandLine("node", "drain", node, "--reason", drain?.reason ?? "TEXT"),
    drain ? resumeButton(cluster, drain) : drainButton(cluster, node)];
  const details = drain && [drain.reason, translate(drain.by), until].join(" · ");
  return card(`${t("Drain")}: ${node}`, tools,
    h("p.muted", details ?? t("{node} is not being drained.", { node })),
    verdict(cluster, node, answer, rows),
    rows.length > 0 && [drain && progress, groupTable(cluster, rows, drain)],
    drain?.since && drainSteps(cluster, drain));
}
