// The journals of all hosts, merged, the newest first, with filters and what to do.
import { writeNote } from "../actions/cluster.js";
import { may } from "../base/api.js";
import { h } from "../base/dom.js";
import { clock, duration, said, t } from "../base/language.js";
import { query } from "../base/query.js";
import { filter, setFilter } from "../base/route.js";
import { answered, button, card, commandLine, filterBy, paged, prose, row, state, table } from "../base/widgets.js";

const [PAGE, FEW, MOST] = [100, 300, 10000];

export function eventTable(entries) {
  return h("div.events", table(t("Events"), [t("Time"), t("Severity"), t("Code"), t("Group"), t("Host"), t("Message")],
    entries.map((one) => row(`${one.time} ${one.host} ${one.code}`, h("time", clock(one.time)), state(one.severity),
      h("code", one.code), one.group, one.host || one.node,
      [one.code === "NOTE" ? one.text : said(one.text),
        one.remedy && h("details", h("summary", t("What to do")), h("p", prose(one.remedy)))]))));
}

function filters({ status }) {
  return h("div.tools",
    h("input", { type: "search", "aria-label": t("Find text"), placeholder: t("Find text"), value: filter("text"),
      onchange: (event) => setFilter("text", event.target.value.trim()) }),
    filterBy("severity", t("Severity"), [["", t("All severities")], ["warning", t("Warnings and errors")], ["error", t("Errors")]]),
    filterBy("groups", t("Group"), [["", t("All groups")], ...Object.keys(status.groups)]),
    filterBy("hosts", t("Host"), [["", t("All hosts")], ...Object.keys(status.nodes)]),
    filterBy("since", t("Period"), [["", t("Any time")], ...[1, 24, 168].map((n) => [`${n}h`, duration(n * 3600)])]));
}

export function events(cluster) {
  const options = { text: "--grep", severity: "--severity", groups: "--group", hosts: "--host", since: "--since" };
  const chosen = Object.keys(options).filter(filter).map((name) => [name, filter(name)]);
  const lines = filter("all") ? MOST : FEW;
  // The long list is fetched once: it would be too much to ask of every host every few seconds.
  const answer = query(cluster, "journal", { ...Object.fromEntries(chosen), lines, advice: true }, { once: lines === MOST });
  const more = lines === MOST ? [t("This list is not updated."), " ", button(t("Follow new events"), () => setFilter("all", ""))]
    : answer?.entries?.length >= FEW && button(t("Load older events"), () => setFilter("all", "1"));
  return card(t("Events"), [commandLine("log", chosen.map(([name, value]) => [options[name], value])),
    may(cluster, "manage") && button(t("Write a note"), () => writeNote(cluster))],
  filters(cluster),
  more && h("p.note", answer?.entries?.length >= lines && t("These are the last {n} events. Filters also find older ones.", { n: lines }), " ", more),
  answered(answer, ({ entries }) => paged([...entries].reverse(), PAGE, eventTable)));
}
