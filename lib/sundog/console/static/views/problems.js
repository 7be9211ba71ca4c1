// The problems that a cluster reports: a short list for the page of all clusters, and a table.
import { isCurrent, hasRight } from "../base/api.js";
import { h } from "../base/dom.js";
import { health, problemTone } from "../base/health.js";
import { formatTime, t, translate } from "../base/language.js";
import { link } from "../base/route.js";
import { card, commandLine, paged, row, state, table } from "../base/widgets.js";
import { alarmButton, alarmSentence, subjectName } from "./alarms.js";

const PAGE = 10;
const VIEWS = { monitor: "monitors", check: "monitors", alert: "operations", maintenance: "operations" };

/** Returns a link to the view that has the details. */
function subject(cluster, problem, props = {}) {
  const { kind } = problem.subject;
  const href = problem.group ? link(cluster, "groups", problem.group) : link(cluster, VIEWS[kind] ?? "hosts");
  return h("a", { href, ...props }, subjectName(problem));
}

const keyOf = (problem) => `${problem.code} ${problem.subject.name} ${problem.node}`;

/** Returns the problem's sentence, which unfolds to the coordinator's message and remedy. */
function alarm(cluster, problem) {
  const service = problem.code === "group-unhealthy" && cluster.status.groups[problem.group]?.service;
  const sentence = service?.state === "failed"
    ? t("Group {name} is unhealthy: {why}", { name: problem.group, why: translate(service.reason) })
    : alarmSentence(problem);
  return h("details.alarm", h("summary", { title: t("Show details") }, sentence),
    h("p", translate(problem.message), " ", h("span.tag", { lang: "en" }, problem.code)),
    h("p.muted", translate(problem.remedy)));
}

/** Returns the note that replaces an empty list of problems. */
function withoutProblems(cluster) {
  if (!cluster.reachable || !isCurrent() || cluster.health === "ok") return null;
  if (!cluster.status.health) {
    return t("This coordinator runs an earlier version of Sundog, which does not report health.");
  }
  return t("The cluster has problems that do not concern your groups.");
}

export function problemList(cluster, most) {
  const { stateLabel, problems } = health(cluster);
  if (!problems.length) {
    return h("p.muted", stateLabel === "healthy" ? t("Nothing needs attention.") : withoutProblems(cluster));
  }
  return h("ul.problems", problems.slice(0, most).map((item) =>
    h("li.words", { key: keyOf(item) }, subject(cluster, item, { class: `state ${problemTone(item)}` }),
      alarm(cluster, item), alarmButton(cluster, item))),
  problems.length > most && h("li.muted", t("and {n} more", { n: problems.length - most })));
}

function problemTable(cluster, problems) {
  const heads = [t("Subject"), t("Severity"), t("Problem"), t("Since"), t("Actions")];
  return table(t("Problems"), heads, problems.map((item) =>
    row(keyOf(item), subject(cluster, item), state(item.severity, problemTone(item)), alarm(cluster, item),
      h("time", formatTime(item.since)), alarmButton(cluster, item))));
}

/** Returns the card of problems, or nothing for a healthy cluster. With `group`, it has only that group's. */
export function problemCard(cluster, group) {
  const problems = health(cluster).problems.filter((item) => !group || item.group === group);
  const note = !problems.length && !group && withoutProblems(cluster);
  return (problems.length > 0 || note) && card(t("Needs attention"), hasRight(cluster, "read") && commandLine("health"),
    note ? h("p.muted", note) : paged(problems, PAGE, (page) => problemTable(cluster, page)));
}

/** Returns the card of risks that do not change the health, or nothing. */
export function noticeCard(cluster) {
  const notices = (cluster.status?.notices ?? []).map((item) => ({ subject: { name: cluster.name }, ...item }));
  return notices.length > 0 && card(t("Notices"), null, notices.map((item) =>
    h("div.tools", alarm(cluster, item), alarmButton(cluster, item))));
}
