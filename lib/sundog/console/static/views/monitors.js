// The table of monitors, and a plot of one monitor's recent check results.
import { freezeButton } from "../actions/maintenance.js";
import { monitorButtons, monitorName } from "../actions/monitors.js";
import { h } from "../base/dom.js";
import { formatTime, formatDuration, translate, t } from "../base/language.js";
import { query } from "../base/query.js";
import { filter, link } from "../base/route.js";
import { renderReply, card, commandLine, empty, filterBy, paged, row, search, filterBySearch, state, table, toneOf }
  from "../base/widgets.js";
import { byTone } from "../base/health.js";

const [TOP, BOTTOM] = [24, 190];
const TICKS = [0, 0.25, 0.5, 0.75, 1];
const labelOf = (item) => item.frozen ? "frozen" : item.warning && item.state === "good" ? "warning" : item.state;

/** Rounds `value` up to the next of 1, 2, 4, 10, 20, …, each of which has round quarters. */
function roundUp(value) {
  const power = 10 ** Math.floor(Math.log10(value));
  return power * [1, 2, 4, 10].find((factor) => factor * power >= value);
}

function plot({ points, within_s: limit, step_s: step }) {
  if (!points.length) return empty(t("No check results are stored for this period."));
  const slowest = Math.max(...points.map((item) => item.took_s), 0.001);
  const top = roundUp(slowest > limit / 2 ? Math.max(slowest, limit) : slowest);
  const end = points.at(-1).time + step;
  const begin = Math.min(points[0].time, end - 12 * step);
  const x = (time) => `${100 * (time - begin) / (end - begin)}%`;
  const y = (seconds) => BOTTOM - (BOTTOM - TOP) * seconds / top;
  const summary = t("Slowest check {slowest}, timeout {limit}", { slowest: formatDuration(slowest), limit: formatDuration(limit) });
  const across = (selector, seconds) => h(selector, { x1: 0, x2: "100%", y1: y(seconds), y2: y(seconds) });
  const bar = (item) => h("g", { class: item.state === "unknown" ? "warn" : toneOf(item.state) },
    h("title", `${formatTime(item.time)} ${item.node}: ${translate(item.state)}, ${formatDuration(item.took_s)}`),
    h("rect", { x: x(item.time), width: x(begin + 0.8 * step), y: y(item.took_s) - 1, height: BOTTOM - y(item.took_s) + 1 }),
    item.state !== "good" && h("text.mark", { x: x(item.time + 0.4 * step), y: TOP - 8 }, item.state === "bad" ? "×" : "?"));
  return h("figure.plot", h("svg", { role: "img", "aria-label": summary, height: BOTTOM + 24 },
    TICKS.map((part) => [across("line.grid", part * top), h("text.y", { x: -8, y: y(part * top) + 4 }, formatDuration(part * top)),
      h("text.x", { x: `${100 * part}%`, y: BOTTOM + 18 },
        formatTime(begin + part * (end - begin)).slice(...end - begin > 86400 ? [5, 10] : [11, end - begin > 600 ? 16 : 19]))]),
    points.map(bar), limit <= top && across("line.limit", limit)),
  h("figcaption.muted", summary, " · × ", translate("bad"), " · ? ", translate("unknown")));
}

function history(cluster, item) {
  const hours = Number(filter("hours")) || 6;
  const ranges = [1, 6, 24, 168].map((n) => [n === 6 ? "" : String(n), formatDuration(n * 3600)]);
  return card(monitorName(item), [filterBy("hours", t("Period"), ranges), monitorButtons(cluster, item)],
    renderReply(query(cluster, "monitor-answers", { group: item.group, monitor: item.monitor, since_s: hours * 3600 }), plot),
    commandLine("monitor", "answers", monitorName(item), "--since", `${hours}h`));
}

export function monitorTable(cluster, rows) {
  return table(t("Monitors"), [t("Monitor"), t("State"), t("Type"), t("Node"), t("Response time"), t("Message"), t("Actions")],
    rows.map((item) => row(`${monitorName(item)} ${item.node}`,
      h("a", { href: link(cluster, "monitors", item.group, item.monitor) }, monitorName(item)), state(labelOf(item)), item.type,
      item.node ?? "–", formatDuration(item.took_s), translate(item.warning || item.said), freezeButton(cluster, "monitor", item.group, item.monitor))));
}

export function monitors(cluster, group, name) {
  return renderReply(query(cluster, "monitors"), (answer) => {
    const all = [...answer.monitors].sort((a, b) => byTone(toneOf(labelOf(a)), toneOf(labelOf(b))));
    if (!all.length) return card(t("Monitors"), null, empty(t("No monitors yet. Add one to a group under Configuration.")));
    return [
      history(cluster, all.find((item) => item.group === group && item.monitor === name) ?? all[0]),
      card(t("Monitors"), [search(t("Find a monitor")), commandLine("monitor", "list")],
        paged(filterBySearch(all, (item) => `${monitorName(item)} ${item.type} ${item.node}`), 50, (page) => monitorTable(cluster, page))),
    ];
  });
}
