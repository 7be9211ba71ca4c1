// The progress of `sundog upgrade --os`, which patches the operating system of one node after another.
import { h } from "../base/dom.js";
import { formatTime, translate, t } from "../base/language.js";
import { stateName } from "../base/states.js";
import { banner, card, commandLine, marked, row, table } from "../base/widgets.js";

/** A run that has ended is shown for this long. */
const SHOWN_S = { done: 3600, failed: 86400 };
const TONES = { running: "busy", done: "good", failed: "bad" };

function stepLabel(run, step) {
  if (step === "done") return marked(t("patched"), "good");
  if (step === "waiting") return marked(t("waiting"), "idle");
  if (run.state === "failed") return marked(t("failed"), "bad");
  if (run.node_lost) return marked(stateName("down"), "bad");
  const labels = {
    check: t("checking"), drain: t("draining"), update: t("updating"), reboot: t("rebooting"), verify: t("verifying"),
  };
  return marked(labels[step] ?? step, "busy");
}

export function patchCard({ status }) {
  const run = status.patch;
  if (!run || Date.now() / 1000 > run.changed_at + (SHOWN_S[run.state] ?? Infinity)) return null;
  const heads = [t("Node"), t("Progress"), t("Previous boot environment")];
  return card(t("Patching"), commandLine("upgrade", "--os"),
    h("p.muted", translate(run.by), " · ", formatTime(run.since)),
    banner(run.node_lost ? "bad" : TONES[run.state], h("div", h("strong", translate(run.text)),
      [run.problem, run.remedy].filter(Boolean).map((text) => h("p", translate(text))))),
    run.nodes.length > 0 && table(t("Nodes"), heads,
      run.nodes.map(({ node, step, boot_environment: name }) => row(node, node, stepLabel(run, step), name))));
}
