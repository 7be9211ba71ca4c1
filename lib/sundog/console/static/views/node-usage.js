// The load, memory, disk space and operating system of the nodes, as columns of a table.
import { h } from "../base/dom.js";
import { isStale } from "../base/health.js";
import { formatBytes, t } from "../base/language.js";
import { query } from "../base/query.js";
import { marked } from "../base/widgets.js";

const HIGH = 0.9;

function gauge(share, text, title) {
  const width = `${Math.round(100 * Math.min(share, 1))}%`;
  return h("div.gauge", { class: share >= HIGH ? "warn" : "good", title },
    share >= HIGH ? marked(text, "warn") : text, h("div.meter", h("i", { style: { width } })));
}

const loadGauge = ({ load, cpus }) =>
  gauge(load[0] / cpus, t("{load} on {n} CPUs", { load: load[0].toFixed(2), n: cpus }), load.join(" "));
const spaceGauge = (free, size) =>
  size && gauge(1 - free / size, t("{free} of {size} free", { free: formatBytes(free), size: formatBytes(size) }));

/** Returns [head, cell(node)] for each column, or none if the cluster does not measure its nodes. */
export function usageColumns(cluster) {
  const answer = query(cluster, "node-usage", {}, { revision: "periodic" });
  if (answer && !answer.ok) return [];
  const cell = (draw) => (node) => {
    const usage = !isStale(cluster) && cluster.status.nodes[node].state === "up" && answer?.usage[node];
    return (usage && draw(usage)) || "–";
  };
  return [
    [t("Load"), cell(loadGauge)],
    [t("Memory"), cell((usage) => spaceGauge(usage.memory_available_bytes, usage.memory_bytes))],
    [t("Root disk"), cell((usage) => spaceGauge(usage.disk_available_bytes, usage.disk_bytes))],
    [t("OS release"), cell((usage) => usage.os_release && h("code.release", usage.os_release))],
  ];
}
