// The merged journals of all nodes, the newest entry first, with filters and remedies.
import { writeNote } from "../actions/cluster.js";
import { actionButton } from "../actions/unsupported.js";
import { hasRight } from "../base/api.js";
import { h } from "../base/dom.js";
import { eventText, formatDuration, formatTime, language, t } from "../base/language.js";
import { query } from "../base/query.js";
import { filter, setFilter } from "../base/route.js";
import { stateName } from "../base/states.js";
import { renderReply, button, card, commandLine, filterBy, paged, prose, row, state, table } from "../base/widgets.js";

const [PAGE, FEW, MAX_ENTRIES] = [100, 300, 10000];

export function eventTable(entries) {
  return h("div.events", table(t("Events"), [t("Time"), t("Severity"), t("Code"), t("Group"), t("Node"), t("Message")],
    entries.map((item) => row(`${item.time} ${item.host} ${item.code}`,
      h("time", formatTime(item.time)), state(item.severity),
      h("code", item.code), item.group, item.host || item.node,
      [eventText(item),
        item.remedy && h("details", h("summary", t("What to do")), h("p", prose(item.remedy)))]))));
}

function filters({ status }) {
  return h("div.tools",
    h("input", { type: "search", "aria-label": t("Find text"), placeholder: t("Find text"), value: filter("text"),
      onchange: (event) => setFilter("text", event.target.value.trim()) }),
    filterBy("severity", t("Severity"),
      [["", t("All severities")], ["warning", t("Warnings and errors")], ["error", t("Errors")]]),
    filterBy("groups", t("Group"), [["", t("All groups")], ...Object.keys(status.groups)]),
    filterBy("hosts", t("Node"), [["", t("All nodes")], ...Object.keys(status.nodes)]),
    filterBy("since", t("Period"),
      [["", t("Any time")], ...[1, 24, 168].map((n) => [`${n}h`, formatDuration(n * 3600)])]));
}

/** Returns whether the entry's row shows the text. The English message counts too, because the manual quotes it. */
function shows(item, text) {
  const cells = [stateName(item.severity), item.code, item.group, item.host || item.node, eventText(item), item.text];
  const fold = (words) => words.normalize("NFKC").toLowerCase();
  return fold(cells.join("\n")).includes(fold(text));
}

export function events(cluster) {
  const options = { text: "--grep", severity: "--severity", groups: "--group", hosts: "--host", since: "--since" };
  // The nodes know only the English text, so a translated list is searched here.
  const searched = language === "en" ? "" : filter("text");
  const chosen = Object.keys(options).filter((name) => filter(name) && !(searched && name === "text"))
    .map((name) => [name, filter(name)]);
  const isLong = Boolean(filter("all") || searched);
  const lines = isLong ? MAX_ENTRIES : FEW;
  // The long list is fetched only once: polling it every few seconds would load every node.
  const answer = query(cluster, "journal", { ...Object.fromEntries(chosen), lines, advice: true }, { once: isLong });
  const follow = !searched && button(t("Follow new events"), () => setFilter("all", ""));
  const older = answer?.entries?.length >= FEW && button(t("Load older events"), () => setFilter("all", "1"));
  const more = isLong ? [t("This list is not updated."), " ", follow] : older;
  const limit = searched
    ? t("Only the last {n} events were searched. Other filters also find older ones.", { n: lines })
    : t("These are the last {n} events. Filters also find older ones.", { n: lines });
  const matching = (entries) => entries.filter((item) => !searched || shows(item, searched));
  return card(t("Events"), [commandLine("log", chosen.map(([name, value]) => [options[name], value])),
    hasRight(cluster, "manage") && actionButton(cluster, "note", t("Write a note"), () => writeNote(cluster))],
  filters(cluster),
  more && h("p.note", answer?.entries?.length >= lines && limit, " ", more),
  renderReply(answer, ({ entries }) => paged(matching(entries).reverse(), PAGE, eventTable)));
}
