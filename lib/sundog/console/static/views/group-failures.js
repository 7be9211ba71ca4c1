// Why a group has failed: the last log lines of its failed methods, and its own incidents and events.
import { hasRight } from "../base/api.js";
import { isSupported } from "../base/capabilities.js";
import { h } from "../base/dom.js";
import { groupState, ownerOf } from "../base/health.js";
import { t, translate } from "../base/language.js";
import { logExcerpt } from "../base/log-excerpt.js";
import { query } from "../base/query.js";
import { link } from "../base/route.js";
import { banner, card, commandLine, empty, renderReply } from "../base/widgets.js";
import { eventTable } from "./events.js";
import { incidentTable } from "./incidents.js";

const MAX_EVENTS = 8;
const MAX_INCIDENTS = 3;

/** Returns {logs, missing}, which are empty while the group is well, and if the request is refused. */
export function methodLogs(cluster, name) {
  const group = cluster.status.groups[name];
  const isTroubled = group.failures.length > 0 || (ownerOf(group) && groupState(cluster.status, name) !== "online");
  const answer = isTroubled && query(cluster, "method-logs", { group: name });
  return answer?.ok ? answer : { logs: [], missing: {} };
}

export function failureCard(cluster, name, { logs, missing }) {
  const { groups, problems = [] } = cluster.status;
  const { service } = groups[name];
  const hasAlarm = (failure) =>
    problems.some(({ code, group, node }) => code === "failure-recorded" && group === name && node === failure.node);
  const failures = groups[name].failures.filter((failure) => !hasAlarm(failure));
  if (!failures.length && !logs.length && !Object.keys(missing).length) return null;
  const isShownByLog = ({ node, cause }) => logs.some((log) => log.node === node && log.resource === cause?.resource);
  const title = service?.state === "unknown" ? t("Earlier failures") : t("Why it failed");
  return card(title, isSupported(cluster, "explain") && commandLine("explain", name),
    logs.map(logExcerpt),
    failures.filter((failure) => !isShownByLog(failure)).map(({ node, reason }) =>
      banner("warn", t("failed on {node}: {why}", { node, why: translate(reason) }))),
    Object.entries(missing).map(([node, error]) =>
      h("p.note", t("The log on {node} is not available: {why}", { node, why: translate(error) }))));
}

/** These replies cost the nodes a process each, so they are fetched at once only when the group changes. */
export function historyCards(cluster, name) {
  const group = cluster.status.groups[name];
  const options = { revision: `${group.epoch} ${group.state} ${group.why} ${group.ill}` };
  const incidents = query(cluster, "incidents", { group: name, lines: MAX_INCIDENTS }, options);
  const events = query(cluster, "journal", { groups: name, lines: MAX_EVENTS, advice: true }, options);
  const allEvents = h("a", { href: `${link(cluster, "events")}?groups=${encodeURIComponent(name)}` }, t("All events"));
  // A coordinator of 0.7.0 shows no incidents to the administrator of a zone.
  const showsIncidents = isSupported(cluster, "incidents") && (hasRight(cluster, "read") || incidents?.ok);
  return [
    showsIncidents && card(t("Latest incidents"), null,
      renderReply(incidents, (answer) => incidentTable(cluster, answer.incidents))),
    card(t("Latest events"), allEvents, renderReply(events, ({ entries }) =>
      entries.length ? eventTable([...entries].reverse()) : empty(t("Nothing matches.")))),
  ];
}
