// Monitors, and one monitor's answers of the last hours as a plot.
import { freezeButton } from "../actions/maintenance.js";
import { monitorButtons, monitorName } from "../actions/monitors.js";
import { h } from "../base/dom.js";
import { clock, duration, said, t } from "../base/language.js";
import { query } from "../base/query.js";
import { filter, link } from "../base/route.js";
import { answered, card, commandLine, empty, filterBy, paged, row, search, searched, state, table, toneOf }
  from "../base/widgets.js";
import { byTone } from "../base/health.js";

const [TOP, BOTTOM] = [24, 190];
const TICKS = [0, 0.25, 0.5, 0.75, 1];
const wordOf = (one) => one.frozen ? "frozen" : one.warning && one.state === "good" ? "warning" : one.state;

/** The next of 1, 2, 4, 10, 20, … above `value`: each has round quarters. */
function roundUp(value) {
  const power = 10 ** Math.floor(Math.log10(value));
  return power * [1, 2, 4, 10].find((factor) => factor * power >= value);
}

function plot({ points, within_s: limit, step_s: step }) {
  if (!points.length) return empty(t("No answers are stored for this time."));
  const slowest = Math.max(...points.map((one) => one.took_s), 0.001);
  const top = roundUp(slowest > limit / 2 ? Math.max(slowest, limit) : slowest);
  const end = points.at(-1).time + step;
  const begin = Math.min(points[0].time, end - 12 * step);
  const x = (time) => `${100 * (time - begin) / (end - begin)}%`;
  const y = (seconds) => BOTTOM - (BOTTOM - TOP) * seconds / top;
  const summary = t("Slowest answer {slowest}, time limit {limit}", { slowest: duration(slowest), limit: duration(limit) });
  const across = (selector, seconds) => h(selector, { x1: 0, x2: "100%", y1: y(seconds), y2: y(seconds) });
  const bar = (one) => h("g", { class: one.state === "unknown" ? "warn" : toneOf(one.state) },
    h("title", `${clock(one.time)} ${one.node}: ${said(one.state)}, ${duration(one.took_s)}`),
    h("rect", { x: x(one.time), width: x(begin + 0.8 * step), y: y(one.took_s) - 1, height: BOTTOM - y(one.took_s) + 1 }),
    one.state !== "good" && h("text.mark", { x: x(one.time + 0.4 * step), y: TOP - 8 }, one.state === "bad" ? "×" : "?"));
  return h("figure.plot", h("svg", { role: "img", "aria-label": summary, height: BOTTOM + 24 },
    TICKS.map((part) => [across("line.grid", part * top), h("text.y", { x: -8, y: y(part * top) + 4 }, duration(part * top)),
      h("text.x", { x: `${100 * part}%`, y: BOTTOM + 18 },
        clock(begin + part * (end - begin)).slice(...end - begin > 86400 ? [5, 10] : [11, end - begin > 600 ? 16 : 19]))]),
    points.map(bar), limit <= top && across("line.limit", limit)),
  h("figcaption.muted", summary, " · × ", said("bad"), " · ? ", said("unknown")));
}

function history(cluster, one) {
  const hours = Number(filter("hours")) || 6;
  const ranges = [1, 6, 24, 168].map((n) => [n === 6 ? "" : String(n), duration(n * 3600)]);
  return card(monitorName(one), [filterBy("hours", t("Period"), ranges), monitorButtons(cluster, one)],
    answered(query(cluster, "monitor-answers", { group: one.group, monitor: one.monitor, since_s: hours * 3600 }), plot),
    commandLine("monitor", "answers", monitorName(one), "--since", `${hours}h`));
}

export function monitorTable(cluster, rows) {
  return table(t("Monitors"), [t("Monitor"), t("State"), t("Type"), t("Host"), t("Last answer"), t("Message"), t("Actions")],
    rows.map((one) => row(`${monitorName(one)} ${one.node}`,
      h("a", { href: link(cluster, "monitors", one.group, one.monitor) }, monitorName(one)), state(wordOf(one)), one.type,
      one.node ?? "–", duration(one.took_s), said(one.warning || one.said), freezeButton(cluster, "monitor", one.group, one.monitor))));
}

export function monitors(cluster, group, name) {
  return answered(query(cluster, "monitors"), (answer) => {
    const all = [...answer.monitors].sort((a, b) => byTone(toneOf(wordOf(a)), toneOf(wordOf(b))));
    if (!all.length) return card(t("Monitors"), null, empty(t("No monitors yet. Add one to a group under Configuration.")));
    return [
      history(cluster, all.find((one) => one.group === group && one.monitor === name) ?? all[0]),
      card(t("Monitors"), [search(t("Find a monitor")), commandLine("monitor", "list")],
        paged(searched(all, (one) => `${monitorName(one)} ${one.type} ${one.node}`), 50, (page) => monitorTable(cluster, page))),
    ];
  });
}
