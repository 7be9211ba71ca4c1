// The log of a long operation, which grows while the operation runs.
import { isSupported } from "./capabilities.js";
import { h } from "./dom.js";
import { groupState, nodesOf } from "./health.js";
import { eventText, formatTime, t, translate } from "./language.js";
import { queryJournalSince } from "./query.js";
import { stateName } from "./states.js";
import { marked, toneOf } from "./widgets.js";

const SEVERITY_TONES = { warning: "warn", error: "bad" };
const MAX_CHANGING = 5;

/** Follows the end of the log, unless the reader has scrolled up. */
function followEnd(log) {
  let isAtEnd = true;
  const scroll = () => { if (isAtEnd) log.scrollTop = log.scrollHeight; };
  log.addEventListener("scroll", () => { isAtEnd = log.scrollHeight - log.scrollTop - log.clientHeight < 30; });
  new MutationObserver(scroll).observe(log, { childList: true });
  scroll();
}

/** A line has `text`, `tone` and, unless it describes the present, `time`. An event also has its `host`. */
export function stepLog(lines) {
  const props = { key: "steps", role: "log", tabindex: 0, "aria-label": t("Steps"), created: followEnd };
  return lines.length > 0 && h("div.step-log", props, lines.map(({ time, host, tone, text }) =>
    h("p", h("time", time && formatTime(time).slice(-8)), h("span.muted", host), marked(text, tone))));
}

export const journalLines = (answer) => (answer?.entries ?? []).map((entry) =>
  ({ time: entry.time, host: entry.host, tone: SEVERITY_TONES[entry.severity] ?? "idle", text: eventText(entry) }));

/** Returns a line for each group that is stopping, starting or being verified now. */
export function changingLines({ status }) {
  const names = Object.keys(status.groups).filter((name) => toneOf(groupState(status, name)) === "busy");
  return names.slice(0, MAX_CHANGING).map((name) => {
    const group = status.groups[name];
    const parts = [name, stateName(groupState(status, name)), nodesOf(group).join(", "), translate(group.waits_for)];
    return { tone: "busy", text: parts.filter(Boolean).join(" · ") };
  });
}

/**
 * Returns a function that gives the lines of an operation that begins now, and that the cluster carries out itself.
 * They come from the journals of all nodes. When the operation `isOver`, they are read for the last time.
 */
export function recordSteps(groups = []) {
  const began = Date.now();
  let last;
  return (cluster, isOver) => {
    const answer = isSupported(cluster, "journal") && queryJournalSince(cluster, began, groups, isOver);
    if (answer?.ok) last = answer;
    return journalLines(last);
  };
}
