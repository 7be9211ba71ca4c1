// The drills of a replicated group: the last result on each node, and the buttons that begin and abort one.
import { openDialog } from "../actions/dialog.js";
import { callOperation, hasRight } from "../base/api.js";
import { h } from "../base/dom.js";
import { formatDuration, formatTime, translate, t } from "../base/language.js";
import { button, state } from "../base/widgets.js";

export function drillResult({ running, last }) {
  if (running) return state("running", "busy");
  if (!last) return "–";
  return [last.outcome === "passed" ? state("passed", "good") : state("failed", "bad"),
    h("p.muted", `${formatTime(last.ended)} (${formatDuration(last.seconds)})`),
    last.text && h("p", translate(last.text)),
    last.skipped > 0 && h("p.muted", t("steps not tried: {count}", { count: last.skipped }))];
}

export function drillButton(cluster, group, node, isRunning) {
  const label = isRunning ? t("Abort drill") : t("Run drill");
  return button(label, () => openDialog(cluster, {
    title: `${label}: ${group}`,
    text: t("A drill starts the group on an isolated clone of the copy on {node}. Production continues.", { node }),
    confirm: label,
    command: () => ["drill", group, "--node", node, ...isRunning ? ["--abort"] : []],
    run: () => callOperation(cluster.name, isRunning ? "drill-abort" : "drill", { group, node }),
    follow: () => h("p", t("The operation continues in the cluster.")),
  }));
}

/** Returns the button of one node in the table of copies, or nothing. */
export function copyDrillButton(cluster, { group, copies }, node) {
  const { groups, nodes } = cluster.status;
  const mayRun = copies[node].role === "standby" && nodes[node]?.state === "up" && hasRight(cluster, "manage", group);
  return mayRun && drillButton(cluster, group, node, groups[group].drills?.[node]?.running);
}
