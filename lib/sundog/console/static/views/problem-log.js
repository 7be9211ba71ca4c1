// The dialog behind "Show log": a problem in full, the output of its group's failed methods, and the latest events.
import { openDialog } from "../actions/dialog.js";
import { h } from "../base/dom.js";
import { eventText, formatTime, t, translate } from "../base/language.js";
import { logExcerpt } from "../base/log-excerpt.js";
import { query } from "../base/query.js";
import { empty, renderReply } from "../base/widgets.js";
import { methodLogs } from "./group-failures.js";

const MAX_EVENTS = 15;

function eventList({ entries }) {
  const line = (item) => h("p", h("time.muted", formatTime(item.time)), " ", h("strong", item.host), " ",
    eventText(item));
  return entries.length ? [...entries].reverse().map(line) : empty(t("Nothing matches."));
}

/** A problem without a group has the warnings and errors of `host`, or else those of the whole cluster. */
export function showLog(cluster, problem, host) {
  const { group } = problem;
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
