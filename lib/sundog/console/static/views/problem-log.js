// The dialog behind "Show log": a problem in full, the output of its group's failed methods, and the latest events.
import { openDialog } from "../actions/dialog.js";
import { h } from "../base/dom.js";
import { eventText, formatTime, t, translate } from "../base/language.js";
import { logExcerpt } from "../base/log-excerpt.js";
import { query } from "../base/query.js";
import { empty, renderReply, state } from "../base/widgets.js";
import { methodLogs } from "./group-failures.js";

const MAX_EVENTS = 15;

function eventList({ entries }) {
  const line = (item) => h("li", h("time.muted", formatTime(item.time)), state(item.severity), h("strong", item.host),
    h("p", eventText(item)));
  return entries.length ? h("ul.log", [...entries].reverse().map(line)) : empty(t("Nothing matches."));
}

/** A problem without a group has the warnings and errors of its node if that is up, or else of the cluster. */
export function showLog(cluster, problem) {
  const { group, node } = problem;
  const host = !cluster.status.manager && cluster.status.nodes[node]?.state === "up" && node;
  const filters = group ? { groups: group } : { severity: "warning", ...host && { hosts: host } };
  openDialog(cluster, {
    title: t("Log of {name}", { name: group || host || cluster.name }),
    text: [translate(problem.message), h("br"), h("span.muted", translate(problem.remedy))],
    preview: (_, now) => [
      group && now.status?.groups[group] && methodLogs(now, group).logs.map(logExcerpt),
      h("h3", t("Latest events")),
      renderReply(query(now, "journal", { ...filters, lines: MAX_EVENTS }), eventList),
    ],
    command: () => ["log", group ? ["--group", group] : ["--severity", "warning", host && ["--host", host]]],
  });
}
