// The merged journals of all nodes, the newest entry first, with filters and remedies.
import { writeNote } from "../actions/cluster.js";
import { hasRight } from "../base/api.js";
import { h } from "../base/dom.js";
import { formatTime, formatDuration, translate, t } from "../base/language.js";
import { query } from "../base/query.js";
import { filter, setFilter } from "../base/route.js";
import { renderReply, button, card, commandLine, filterBy, paged, prose, row, state, table } from "../base/widgets.js";

const [PAGE, FEW, MAX_ENTRIES] = [100, 300, 10000];

export function eventTable(entries) {
  return h("div.events", table(t("Events"), [t("Time"), t("Severity"), t("Code"), t("Group"), t("Node"), t("Message")],
    entries.map((item) => row(`${item.time} ${item.host} ${item.code}`, h("time", formatTime(item.time)), state(item.severity),
      h("code", item.code), item.group, item.host || item.node,
      [item.code === "NOTE" ? item.text : translate(item.text),
        item.remedy && h("details", h("summary", t("What to do")), h("p", prose(item.remedy)))]))));
}

function filters({ status }) {
  return h("div.tools",
    h("input", { type: "search", "aria-label": t("Find text"), placeholder: t("Find text"), value: filter("text"),
      onchange: (event) => setFilter("text", event.target.value.trim()) }),
    filterBy("severity", t("Severity"), [["", t("All severities")], ["warning", t("Warnings and errors")], ["error", t("Errors")]]),
    filterBy("groups", t("Group"), [["", t("All groups")], ...Object.keys(status.groups)]),
    filterBy("hosts", t("Node"), [["", t("All nodes")], ...Object.keys(status.nodes)]),
    filterBy("since", t("Period"), [["", t("Any time")], ...[1, 24, 168].map((n) => [`${n}h`, formatDuration(n * 3600)])]));
}

export function events(cluster) {
  const options = { text: "--grep", severity: "--severity", groups: "--group", hosts: "--host", since: "--since" };
  const chosen = Object.keys(options).filter(filter).map((name) => [name, filter(name)]);
  const lines = filter("all") ? MAX_ENTRIES : FEW;
  // The long list is fetched only once: polling it every few seconds would load every node.
  const answer = query(cluster, "journal", { ...Object.fromEntries(chosen), lines, advice: true }, { once: lines === MAX_ENTRIES });
  const more = lines === MAX_ENTRIES ? [t("This list is not updated."), " ", button(t("Follow new events"), () => setFilter("all", ""))]
    : answer?.entries?.length >= FEW && button(t("Load older events"), () => setFilter("all", "1"));
  return card(t("Events"), [commandLine("log", chosen.map(([name, value]) => [options[name], value])),
    hasRight(cluster, "manage") && button(t("Write a note"), () => writeNote(cluster))],
  filters(cluster),
  more && h("p.note", answer?.entries?.length >= lines && t("These are the last {n} events. Filters also find older ones.", { n: lines }), " ", more),
  renderReply(answer, ({ entries }) => paged([...entries].reverse(), PAGE, eventTable)));
}
