// Plots how long a monitor's checks took: one line for each node, over a band of the results.
import { h } from "../base/dom.js";
import { formatDuration, formatTime, language, t, timeZone } from "../base/language.js";
import { stateName } from "../base/states.js";
import { empty, state } from "../base/widgets.js";
import uPlot from "../vendor/uplot/uPlot.esm.js";

const HEIGHT = 240;
const LINE_COLOURS = ["--accent", "--text", "--held", "--edge"];
const LINE_DASHES = [[], [8, 4], [2, 3]];
/** The results, best first. A worse one has a higher bar, so that colour is not the only sign. */
const RESULTS = [["good", "--good"], ["unknown", "--warn"], ["bad", "--bad"]];
/** The band takes this fraction of the plot's height. */
const BAND = 0.12;
const MIN_STEPS = 12;

/** The page has one plot at a time. */
let shown = null;

/** Returns the columns that uPlot draws: the times, the durations on each node, and one column for each result. */
function toColumns({ points, step_s: step }, nodes) {
  const recorded = [...new Set(points.map((point) => point.time))].sort((a, b) => a - b);
  // An empty row interrupts the lines where no node has a result.
  const times = recorded.flatMap((time, index) => recorded[index + 1] - time > 3 * step ? [time, time + step] : [time]);
  const rows = new Map(times.map((time, index) => [time, index]));
  const durations = nodes.map(() => times.map(() => null));
  const worst = times.map(() => -1);
  for (const point of points) {
    const row = rows.get(point.time);
    durations[nodes.indexOf(point.node)][row] = point.took_s;
    const drawn = point.unavailable ? "bad" : point.state;
    worst[row] = Math.max(worst[row], RESULTS.findIndex(([result]) => result === drawn));
  }
  const bands = RESULTS.map((_, rank) => worst.map((found) => found === rank ? rank + 1 : null));
  return [times, ...durations, ...bands];
}

/** A canvas does not understand the style sheet's variables, so the browser resolves them on an element. */
function resolveColour(element, variable) {
  element.style.color = `var(${variable})`;
  const colour = getComputedStyle(element).color;
  element.style.color = "";
  return colour;
}

function formatTicks(chart, times) {
  const span = chart.scales.x.max - chart.scales.x.min;
  const part = span > 2 * 86400 ? [5, 10] : [11, span > 600 ? 16 : 19];
  return times.map((time) => formatTime(time).slice(...part));
}

function drawTimeout(chart, limit, colour) {
  if (limit > chart.scales.y.max) return;
  const { ctx, bbox } = chart;
  const y = chart.valToPos(limit, "y", true);
  ctx.save();
  ctx.strokeStyle = colour;
  ctx.lineWidth = devicePixelRatio;
  ctx.setLineDash([6, 5]);
  ctx.beginPath();
  ctx.moveTo(bbox.left, y);
  ctx.lineTo(bbox.left + bbox.width, y);
  ctx.stroke();
  ctx.restore();
}

function plotOptions(element, nodes, { within_s: limit, step_s: step }) {
  const colour = (variable) => resolveColour(element, variable);
  const axis = { stroke: colour("--muted"), grid: { stroke: colour("--line"), width: 1 }, ticks: { show: false } };
  const timeoutColour = colour("--bad");
  const line = (node, index) => ({
    label: node,
    stroke: colour(LINE_COLOURS[index % LINE_COLOURS.length]),
    dash: LINE_DASHES[Math.floor(index / LINE_COLOURS.length) % LINE_DASHES.length],
    width: 2,
    value: (_, seconds) => formatDuration(seconds),
  });
  const band = ([result, variable]) => ({
    label: stateName(result),
    class: "band",
    scale: "band",
    fill: colour(variable),
    width: 0,
    paths: uPlot.paths.bars({ size: [1, 40, 2] }),
    points: { show: false },
  });
  const durationRange = (_, least, most) => {
    const top = 1.1 * (most > limit / 2 ? Math.max(most, limit) : Math.max(most, 0.001));
    return [-top * BAND / (1 - BAND), top];
  };
  // The bounds come from the data, because uPlot widens those of a single point to years.
  const timeRange = ({ data: [times] }) => {
    const last = times.at(-1);
    return [Math.min(times[0], last - MIN_STEPS * step) - step / 2, last + step / 2];
  };
  return {
    width: element.clientWidth,
    height: HEIGHT,
    tzDate: (time) => uPlot.tzDate(new Date(time * 1000), timeZone()),
    cursor: { drag: { x: false }, y: false, points: { show: false } },
    scales: {
      x: { range: timeRange },
      y: { range: durationRange },
      band: { range: [0, (RESULTS.length + 0.5) / BAND] },
    },
    axes: [
      { ...axis, space: 80, values: formatTicks },
      { ...axis, size: 70, values: (_, ticks) => ticks.map((tick) => tick < 0 ? null : formatDuration(tick)) },
    ],
    series: [{ label: t("Time"), value: (_, time) => formatTime(time) }, ...nodes.map(line), ...RESULTS.map(band)],
    hooks: { draw: [(chart) => drawTimeout(chart, limit, timeoutColour)] },
  };
}

function createChart(element, nodes, answer) {
  shown?.observer.disconnect();
  shown?.chart.destroy();
  const chart = new uPlot(plotOptions(element, nodes, answer), toColumns(answer, nodes), element);
  const observer = new ResizeObserver(() => chart.setSize({ width: element.clientWidth, height: HEIGHT }));
  observer.observe(element);
  return { chart, observer, answer };
}

/** Returns the plot of a reply to `monitor-answers`. `name` identifies the monitor. */
export function checkPlot(name, answer) {
  const { points, within_s: limit, step_s: step } = answer;
  if (!points.length) return empty(t("No check results are stored for this period."));
  const nodes = [...new Set(points.map((point) => point.node))].sort();
  const theme = [document.documentElement.dataset.theme, matchMedia("(prefers-color-scheme: dark)").matches];
  // A new key makes a new element, and with it a chart with other options.
  const key = JSON.stringify([name, nodes, limit, step, language, timeZone(), theme]);
  if (shown?.key === key && shown.answer !== answer) {
    shown.answer = answer;
    shown.chart.setData(toColumns(answer, nodes));
  }
  const created = (element) => { shown = { ...createChart(element, nodes, answer), key }; };
  const slowest = formatDuration(points.reduce((most, point) => Math.max(most, point.took_s), 0));
  const summary = t("Slowest check {slowest}, timeout {limit}", { slowest, limit: formatDuration(limit) });
  return h("figure.check-plot",
    h("div", { key, created, role: "img", "aria-label": summary }),
    h("figcaption.words.muted", summary, state("good", "good"), state("unknown", "warn"), state("bad", "bad")));
}
