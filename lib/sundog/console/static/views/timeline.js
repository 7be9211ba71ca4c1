// A bar chart of the phases of a group's failover or switchover, above earlier moves on the same scale.
import { isSupported } from "../base/capabilities.js";
import { h } from "../base/dom.js";
import { formatTime, formatExactDuration, translate, t } from "../base/language.js";
import { query } from "../base/query.js";
import { renderReply, card, commandLine, empty } from "../base/widgets.js";

const EARLIER = 5;
const length = (move) => Math.max(...move.phases.map((phase) => phase.at_s + phase.took_s), 0.001);
const way = (move) => `${move.from ?? "–"} → ${move.to ?? "–"}`;
const formatDowntime = (move) => (move.at_least
  ? t("at least {age}", { age: formatExactDuration(move.away_s) }) : formatExactDuration(move.away_s));

function bars(move, earlier) {
  const scale = 100 / Math.max(...[move, ...earlier].map(length));
  const bar = (span, kind = span.kind) => h("i", {
    "data-phase": kind,
    title: `${translate(span.text)}: ${formatExactDuration(span.took_s)}`,
    style: { left: `${Math.max(span.at_s, 0) * scale}%`, width: `${span.took_s * scale}%` },
  });
  const line = (selector, label, drawn, seconds) =>
    h(selector, h("span", label), h("div.track", drawn), h("span", formatExactDuration(seconds)));
  return [
    h("p", h("strong", way(move)), ` · ${formatTime(move.begin)} · ${translate(move.why)}`),
    h("ul.bars", move.phases.map((phase) => [line("li", translate(phase.text), bar(phase), phase.took_s),
      phase.steps.map((step) => line("li.step", translate(step.text), bar(step, phase.kind), step.took_s))]),
    line("li.total", t("All phases"), move.phases.map((phase) => bar(phase)), length(move))),
    move.away_s > 0 && h("p", h("strong", t("Downtime")), " ", formatDowntime(move)),
    move.to && move.phases.at(-1).kind !== "first answer" && h("p.note",
      t("The time of the first successful health check is not recorded. The group's monitors measure it.")),
    earlier.length > 0 && [h("h3", t("Earlier moves")), h("ul.bars", earlier.map((item) =>
      line("li", `${formatTime(item.begin)} ${way(item)}`, item.phases.map((phase) => bar(phase)), length(item))))],
  ];
}

/** Shows the last move that overlaps the period from `since` to `until`, in seconds since 1970. */
export function timeline(cluster, group, since = 0, until = Infinity) {
  if (!isSupported(cluster, "timeline")) return null;
  return card(t("Timeline of {group}", { group }), commandLine("timeline", group),
    renderReply(query(cluster, "timeline", { group, moves: 100 }), ({ moves }) => {
      const at = moves.findLastIndex((move) => move.begin <= until && move.begin + length(move) >= since);
      return at < 0
        ? empty(t("No failover or switchover is recorded."))
        : bars(moves[at], moves.slice(0, at).reverse().slice(0, EARLIER));
    }));
}
