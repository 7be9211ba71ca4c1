// Trying a monitor now, and replaying its stored answers with other settings.
import { ask, may } from "../base/api.js";
import { h } from "../base/dom.js";
import { clock, duration, said, t } from "../base/language.js";
import { button, row, state, table } from "../base/widgets.js";
import { act, durationField, seconds } from "./dialog.js";

export const monitorName = ({ group, monitor }) => group ? `${group}.${monitor}` : monitor;

function test(cluster, one) {
  act(cluster, {
    title: `${t("Test")}: ${monitorName(one)}`, text: t("The monitor asks once. Its answer moves nothing."), confirm: t("Test"),
    fields: [{ name: "node", label: t("Host"), value: one.node ?? cluster.status.node, options: Object.keys(cluster.status.nodes) }],
    command: ({ node }) => ["monitor", "test", monitorName(one), "--node", node],
    run: ({ node }) => ask(cluster.name, "monitor-test", { group: one.group, monitor: one.monitor, node }),
    result: (answer) => h("p", state(answer.state), ` ${duration(answer.took_s)} `, said(answer.warning || answer.said)),
  });
}

function failures(label, found) {
  return [h("h3", label, ": ", found.length), found.length > 0 && table(label, [t("Time"), t("Host"), t("Effect"), t("Reason")],
    found.map((one) => row(one.time, clock(one.time), one.node, said(one.action), said(one.why))))];
}

function replay(cluster, one) {
  act(cluster, {
    title: `${t("Replay")}: ${monitorName(one)}`, text: t("Shows what the stored answers would have caused with other settings."),
    confirm: t("Replay"),
    fields: [durationField("within", t("Time limit"), `${Math.ceil(one.within_s)}s`),
      { name: "tries", label: t("Tries"), type: "number", min: 1, value: "2", required: true }],
    command: ({ within, tries }) => ["monitor", "replay", monitorName(one), "--within", within, "--tries", tries],
    run: ({ within, tries }) => ask(cluster.name, "monitor-replay",
      { group: one.group, monitor: one.monitor, within_s: seconds(within), tries: Number(tries) }),
    result: ({ present, proposed }) => [failures(t("Failures with the present settings"), present.failures),
      failures(t("Failures with these settings"), proposed.failures)],
  });
}

export function monitorButtons(cluster, one) {
  return [may(cluster, "manage", one.group) && button(t("Test"), () => test(cluster, one)), button(t("Replay"), () => replay(cluster, one))];
}
