// Tests a monitor now, or replays its stored check results with other settings.
import { callOperation, hasRight } from "../base/api.js";
import { h } from "../base/dom.js";
import { formatTime, formatDuration, translate, t } from "../base/language.js";
import { stateName } from "../base/states.js";
import { button, row, state, table } from "../base/widgets.js";
import { openDialog, durationField, seconds } from "./dialog.js";

export const monitorName = ({ group, monitor }) => group ? `${group}.${monitor}` : monitor;

function test(cluster, item) {
  openDialog(cluster, {
    title: `${t("Test")}: ${monitorName(item)}`,
    text: t("Runs the health check once. The result causes no recovery action."),
    confirm: t("Test"),
    fields: [{ name: "node", label: t("Node"), value: item.node ?? cluster.status.node,
      options: Object.keys(cluster.status.nodes) }],
    command: ({ node }) => ["monitor", "test", monitorName(item), "--node", node],
    run: ({ node }) => callOperation(cluster.name, "monitor-test", { group: item.group, monitor: item.monitor, node }),
    result: (answer) => h("p", state(answer.unavailable ? "unhealthy" : answer.state),
      ` ${formatDuration(answer.took_s)} `, translate(answer.warning || answer.said)),
  });
}

function failures(label, found) {
  const heads = [t("Time"), t("Node"), t("Effect"), t("Reason")];
  const line = (item) => row(item.time, formatTime(item.time), item.node, stateName(item.action), translate(item.why));
  return [h("h3", label, ": ", found.length), found.length > 0 && table(label, heads, found.map(line))];
}

function replay(cluster, item) {
  openDialog(cluster, {
    title: `${t("Replay")}: ${monitorName(item)}`,
    text: t("Shows which failures the stored check results would have caused with other settings."),
    confirm: t("Replay"),
    fields: [durationField("within", t("Timeout"), `${Math.ceil(item.within_s)}s`),
      { name: "tries", label: t("Tries"), type: "number", min: 1, value: "2", required: true }],
    command: ({ within, tries }) => ["monitor", "replay", monitorName(item), "--within", within, "--tries", tries],
    run: ({ within, tries }) => callOperation(cluster.name, "monitor-replay",
      { group: item.group, monitor: item.monitor, within_s: seconds(within), tries: Number(tries) }),
    result: ({ present, proposed }) => [failures(t("Failures with the current settings"), present.failures),
      failures(t("Failures with these settings"), proposed.failures)],
  });
}

export function monitorButtons(cluster, item) {
  return [hasRight(cluster, "manage", item.group) && button(t("Test"), () => test(cluster, item)),
    button(t("Replay"), () => replay(cluster, item))];
}
