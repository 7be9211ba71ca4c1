// A banner for each cause of a cluster's problems, and a short list of them for the page of all clusters.
import { groupButtons } from "../actions/groups.js";
import { nextStepButton, stepSubject } from "../actions/next-step.js";
import { editButton } from "../actions/resources.js";
import { isCurrent } from "../base/api.js";
import { causesOf, concernsGroup, isClusterWide } from "../base/causes.js";
import { h } from "../base/dom.js";
import { health, isStale, problemTone, silentNodes } from "../base/health.js";
import { formatTime, t, translate } from "../base/language.js";
import { menu } from "../base/menu.js";
import { link } from "../base/route.js";
import { stateName } from "../base/states.js";
import { acting, banner, button, card, naming, paged } from "../base/widgets.js";
import { zoneOf } from "../base/zones.js";
import { alarmDiagnosis, alarmSentence } from "./alarms.js";
import { failoverBanners, outlookLines } from "./failover.js";
import { doubleRunBanners } from "./incidents.js";
import { showLog } from "./problem-log.js";
import { remedyLine } from "./remedy.js";
import { keptDataButtons } from "./replicas.js";

const PAGE = 5;
const VIEWS = { monitor: "monitors", check: "monitors", alert: "operations", maintenance: "operations" };

const keyOf = (problem) => `${problem.code} ${problem.subject.name} ${problem.node}`;
const includesNode = ({ problems }, name) =>
  problems.some(({ code, subject }) => code === "node-down" && subject.name === name);

function stepButton(cluster, problem, props) {
  const step = problem.next_step;
  if (problem.code === "zone-edited") return naming(problem.subject.name, editButton(cluster, problem));
  return step && naming(stepSubject(cluster, step), nextStepButton(cluster, step, props));
}

function placeOf({ status }, { group, resource, subject }) {
  const zone = zoneOf(status.groups[group], resource)?.zone;
  if (zone) return ["zones", zone, group];
  return group ? ["groups", group] : [VIEWS[subject.kind] ?? "hosts"];
}

/** Returns the problem's sentence as a link to the view that has the details. `worst` gives the severity. */
function headline(cluster, problem, worst) {
  const props = { href: link(cluster, ...placeOf(cluster, problem)),
    class: problemTone(worst), title: stateName(worst.severity) };
  return h("a.state", props, alarmSentence(problem));
}

export function consequenceList({ consequences }) {
  const item = (problem) => h("li.state",
    { key: keyOf(problem), class: problemTone(problem), title: stateName(problem.severity) },
    translate(problem.message));
  return consequences.length > 0 && h("details.consequences",
    h("summary", t("Related problems: {n}", { n: consequences.length })), h("ul", consequences.map(item)));
}

/** A failed group's banner has all its actions, because the coordinator may know no step that is certain to help. */
function groupMenu(cluster, name) {
  // The accessible name must contain the visible text, or a user of voice control cannot name the button.
  const text = t("Group {name}", { name });
  return menu(t("More actions for {name}", { name: text }), groupButtons(cluster, name),
    [text, h("span.more", { "aria-hidden": true })]);
}

/** `alike` are further causes of the same kind, which open inside the banner. */
function causeBanner(cluster, [cause, ...alike], shownGroup) {
  const { root, problems: [worst] } = cause;
  const step = stepButton(cluster, root, { class: worst.severity === "critical" ? "primary" : "" });
  const needsOutlook = root.next_step?.action !== "site-takeover";
  const silences = silentNodes(cluster).filter(({ node }) => needsOutlook && includesNode(cause, node));
  const impact = !root.group && cause.consequences.find(({ group, severity }) => group && severity !== "unknown");
  const kept = root.code === "replica-kept-data" && keptDataButtons(cluster, root.group);
  const isOutage = root.severity === "critical" && root.group !== shownGroup && cluster.status.groups[root.group];
  const names = alike.map(({ root: { subject, node } }) =>
    [...new Set([subject.name, node ?? subject.name])].join("@"));
  return h("section.banner.alarm", { key: keyOf(root), class: problemTone(worst) },
    h("div",
      h("h2", headline(cluster, root, worst)),
      h("p.diagnosis", alarmDiagnosis(cluster.status, root)),
      needsOutlook && impact && h("p", translate(impact.message)),
      silences.map((silence) => outlookLines(cluster, silence)),
      !kept && remedyLine(cluster, root, step),
      h("div.folds",
        h("time.muted", t("Since {time}", { time: formatTime(root.since) })),
        h("span.muted", { lang: "en" }, root.code),
        consequenceList(cause),
        alike.length > 0 && h("details.alike",
          h("summary", t("{n} more of this kind: {names}", { n: alike.length, names: names.join(", ") })),
          alike.map((other) => causeBanner(cluster, [other], shownGroup))))),
    h("div.tools", step, acting(root.group, kept), isOutage && groupMenu(cluster, root.group),
      acting(alarmSentence(root), button(t("Show log"), () => showLog(cluster, root)))));
}

/** Puts causes of one kind together. An outage or a lost node always has a banner of its own. */
function foldAlike(causes) {
  const kindOf = (cause) => {
    const { root, problems: [worst] } = cause;
    return worst.severity === "critical" || root.code === "node-down" ? cause : `${root.code} ${problemTone(worst)}`;
  };
  return [...Map.groupBy(causes, kindOf).values()];
}

/** Returns the note that replaces an empty list of problems. */
function withoutProblems(cluster) {
  if (!cluster.reachable || !isCurrent() || cluster.health === "ok") return null;
  return t("The cluster has problems that do not concern your groups.");
}

/** The overview has every cause, a group's page those that concern it, and other views only the cluster-wide ones. */
export function problemBanners(cluster, { isOverview, group }) {
  const isShown = (cause) => isOverview || (group ? concernsGroup(cause, group) : isClusterWide(cause));
  // Maintenance has its own banner, with the operator's reason. On the overview, that lists its consequences too.
  const isOnlyMaintenance = ({ root, consequences }) => root.code === "maintenance"
    && (isOverview || !consequences.length)
    && cluster.status.maintenance?.some(({ what }) => what === root.subject.name);
  const causes = causesOf(cluster.status).filter((cause) => isShown(cause) && !isOnlyMaintenance(cause));
  const draw = (some) => some.map((alike) => causeBanner(cluster, alike, group));
  const note = isOverview && !cluster.status.problems?.length && withoutProblems(cluster);
  const hasBanner = (node) => causes.some((cause) => includesNode(cause, node));
  return [
    isOverview && doubleRunBanners(cluster),
    !isStale(cluster) && failoverBanners(cluster, hasBanner),
    causes.length > 0
      && h("div.alarms", { role: "group", "aria-label": t("Problems"), class: isStale(cluster) ? "stale" : "" },
        isOverview ? paged(foldAlike(causes), PAGE, draw) : draw(foldAlike(causes))),
    note && banner("idle", note),
  ];
}

export function problemList(cluster, most) {
  const causes = causesOf(cluster.status);
  if (!causes.length) {
    const isHealthy = health(cluster).stateLabel === "healthy";
    return h("p.muted", isHealthy ? t("Nothing needs attention.") : withoutProblems(cluster));
  }
  const item = ({ root, problems: [worst] }) => h("li", { key: keyOf(root) },
    h("div", headline(cluster, root, worst), h("p.muted", alarmDiagnosis(cluster.status, root))),
    stepButton(cluster, root));
  return h("ul.causes", causes.slice(0, most).map(item),
    causes.length > most && h("li.muted", t("and {n} more", { n: causes.length - most })));
}

/** Returns the card of risks that do not change the health, or nothing. */
export function noticeCard(cluster) {
  const notices = cluster.status?.notices ?? [];
  return notices.length > 0 && card(t("Notices"), null, notices.map(({ message, remedy }) =>
    h("div", h("p", translate(message)), h("p.muted", translate(remedy)))));
}
