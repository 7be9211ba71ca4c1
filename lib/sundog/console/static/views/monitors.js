// The table of monitors, and a plot of one monitor's recent check results.
import { freezeButton } from "../actions/maintenance.js";
import { monitorButtons, monitorName } from "../actions/monitors.js";
import { h } from "../base/dom.js";
import { formatDuration, translate, t } from "../base/language.js";
import { query } from "../base/query.js";
import { filter, link } from "../base/route.js";
import { renderReply, card, commandLine, empty, filterBy, paged, row, search, filterBySearch, state, table, toneOf }
  from "../base/widgets.js";
import { byTone } from "../base/health.js";
import { checkPlot } from "./check-plot.js";

function labelOf(item) {
  if (item.frozen) return "frozen";
  if (item.unavailable) return "unhealthy";
  return item.warning && item.state === "good" ? "warning" : item.state;
}

function history(cluster, item) {
  const hours = Number(filter("hours")) || 6;
  const ranges = [1, 6, 24, 168].map((n) => [n === 6 ? "" : String(n), formatDuration(n * 3600)]);
  return card(monitorName(item), [filterBy("hours", t("Period"), ranges), monitorButtons(cluster, item)],
    renderReply(query(cluster, "monitor-answers", { group: item.group, monitor: item.monitor, since_s: hours * 3600 }),
      (answer) => checkPlot(`${cluster.name} ${monitorName(item)}`, answer)),
    commandLine("monitor", "answers", monitorName(item), "--since", `${hours}h`));
}

export function monitorTable(cluster, rows) {
  return table(t("Monitors"),
    [t("Monitor"), t("State"), t("Type"), t("Node"), t("Response time"), t("Message"), t("Actions")],
    rows.map((item) => row(`${monitorName(item)} ${item.node}`,
      h("a", { href: link(cluster, "monitors", item.group, item.monitor) }, monitorName(item)),
      state(labelOf(item)), item.type, item.node ?? "–",
      formatDuration(item.took_s), translate(item.warning || item.said),
      freezeButton(cluster, "monitor", item.group, item.monitor))));
}

export function monitors(cluster, group, name) {
  return renderReply(query(cluster, "monitors"), (answer) => {
    const all = [...answer.monitors].sort((a, b) => byTone(toneOf(labelOf(a)), toneOf(labelOf(b))));
    if (!all.length) {
      return card(t("Monitors"), null, empty(t("No monitors yet. Add one to a group under Configuration.")));
    }
    return [
      history(cluster, all.find((item) => item.group === group && item.monitor === name) ?? all[0]),
      card(t("Monitors"), [search(t("Find a monitor")), commandLine("monitor", "list")],
        paged(filterBySearch(all, (item) => `${monitorName(item)} ${item.type} ${item.node}`), 50,
          (page) => monitorTable(cluster, page))),
    ];
  });
}
