// The downtime and failovers of each group over 30 days, and the readiness of its standbys.
import { h } from "../base/dom.js";
import { formatExactDuration, formatTime, t, translate } from "../base/language.js";
import { query } from "../base/query.js";
import { link } from "../base/route.js";
import { sortableTable } from "../base/sortable.js";
import { stateName } from "../base/states.js";
import { banner, card, commandLine, empty, filterBySearch, renderReply, search, state } from "../base/widgets.js";

const DAY_S = 86400;
const PERIOD_DAYS = 30;
const PAGE = 50;
const LISTED_NODES = 4;

/** Rounds down, so that a group that had an outage never shows 100 %. */
const roundDown = (percent) => `${(Math.floor(percent * 1000) / 1000).toFixed(3)} %`;

export function formatPercent({ percent, percent_at_most: bound }) {
  if (percent != null) return roundDown(percent);
  return bound == null ? stateName("unknown") : t("at most {percent}", { percent: roundDown(bound) });
}

const formatDowntime = (seconds) => seconds ? formatExactDuration(seconds) : t("{n} s", { n: 0 });
const formatUnplanned = (figures) => (figures.unmeasured
  ? t("at least {age}", { age: formatDowntime(figures.unplanned_s) }) : formatDowntime(figures.unplanned_s));

function kindOfDay(figures, isRecorded) {
  if (figures?.unplanned_s || figures?.unmeasured || figures?.failovers) return "unplanned";
  if (figures?.planned_s) return "planned";
  return isRecorded ? "clear" : "unrecorded";
}

const dayLabels = () => ({
  clear: t("No downtime"),
  planned: t("Planned downtime"),
  unplanned: t("Unplanned downtime"),
  unrecorded: t("No records"),
});

function describeDay(date, figures, kind) {
  if (!figures) return `${date}: ${dayLabels()[kind]}`;
  const parts = [
    `${t("Unplanned downtime")} ${formatUnplanned(figures)}`,
    `${t("Planned downtime")} ${formatDowntime(figures.planned_s)}`,
    `${t("Failovers")} ${figures.failovers}`,
  ];
  return `${date}: ${parts.join(", ")}`;
}

/** Returns one mark for each day in UTC. Marks differ in height as well as in colour. */
function dayStrip(group, until) {
  const byDate = new Map(group.days.map((figures) => [figures.day, figures]));
  const today = Math.floor(until / DAY_S);
  const marks = [];
  for (let day = today - PERIOD_DAYS; day <= today; day++) {
    const date = new Date(day * DAY_S * 1000).toISOString().slice(0, 10);
    const kind = kindOfDay(byDate.get(date), (day + 1) * DAY_S > group.since && group.since < until - 1);
    marks.push(h("span.day", { class: kind, title: describeDay(date, byDate.get(date), kind) }));
  }
  const label = t("Days with downtime: {n}", { n: group.days.length });
  return h("div.days", { role: "img", "aria-label": label }, marks);
}

function legend() {
  const entries = Object.entries(dayLabels());
  return h("div.words.muted", entries.map(([kind, label]) => h("span.days", h("span.day", { class: kind }), label)));
}

function standbyList({ standbys }) {
  if (!standbys) return state("unknown", "warn");
  const notReady = Object.entries(standbys.not_ready);
  const count = standbys.ready.length + notReady.length;
  if (!count) return h("span.muted", t("No other node"));
  const summary = t("{n} of {count} ready", { n: standbys.ready.length, count });
  const partly = standbys.ready.length ? "warn" : "bad";
  const reasons = notReady.map(([node, reason]) => h("p.muted", `${node}: `, translate(reason)));
  return h("div",
    h("span.state", { class: notReady.length ? partly : "good", title: standbys.ready.join(", ") }, summary),
    reasons.length > LISTED_NODES ? h("details", h("summary", t("Reason")), reasons) : reasons);
}

function notes(groups, skipped, application) {
  return [
    h("p.note", application ? t("The time during which it is off on request is not counted as downtime.")
      : t("The time during which a group is offline on request is not counted as downtime.")),
    groups.some((group) => group.unmeasured > 0)
      && h("p.note", t("No node saw how long some outages lasted, so the real downtime is longer.")),
    skipped.length > 0 && banner("warn", h("div", skipped.map((text) => h("p", translate(text))))),
  ];
}

function groupTable(cluster, { groups, until, skipped }) {
  if (!groups.length) return empty(t("Nothing matches."));
  const figure = (name, label, cell, sort) => ({ name, label, cell: (group) => h("span.figure", cell(group)), sort });
  const columns = [
    {
      name: "group",
      label: t("Group"),
      cell: ({ group }) => h("a", { href: link(cluster, "groups", group) }, group),
      sort: ({ group }) => group,
    },
    figure("percent", t("Availability"), formatPercent, (group) => group.percent ?? group.percent_at_most ?? -1),
    { name: "days", label: t("Last 30 days"), cell: (group) => dayStrip(group, until) },
    figure("unplanned", t("Unplanned downtime"), formatUnplanned, (group) => group.unplanned_s),
    figure("planned", t("Planned downtime"), (group) => formatDowntime(group.planned_s), (group) => group.planned_s),
    figure("failovers", t("Failovers"), (group) => group.failovers, (group) => group.failovers),
    { name: "standbys", label: t("Standbys"), cell: standbyList, sort: (group) => group.standbys?.ready.length ?? -1 },
  ];
  const items = filterBySearch(groups, ({ group }) => group);
  const keyOf = ({ group }) => group;
  return [
    sortableTable({ id: "availability", label: t("Availability"), columns, items, keyOf, pageSize: PAGE }),
    legend(),
    notes(groups, skipped),
  ];
}

function groupFigures({ groups, until, skipped }, name, application) {
  const whole = groups.find((entry) => entry.group === name);
  const group = application ? whole?.applications?.[application] : whole;
  if (!group) return empty(t("No records"));
  const fact = (label, value) => h("div", h("dt", label), h("dd", value));
  return [
    h("dl.facts",
      fact(t("Availability"), formatPercent(group)),
      fact(t("Unplanned downtime"), formatUnplanned(group)),
      fact(t("Planned downtime"), formatDowntime(group.planned_s)),
      fact(t("Failovers"), group.failovers),
      fact(t("Recorded since"), formatTime(group.since)),
      !application && fact(t("Standbys"), standbyList(group))),
    h("div.wide-days", dayStrip(group, until)),
    legend(),
    notes([group], skipped, application),
  ];
}

function withFigures(cluster, show, options) {
  return renderReply(query(cluster, "availability", {}, options), show);
}

export function availability(cluster) {
  const tools = [search(t("Find a group")), commandLine("incident", "availability")];
  return card(t("Availability"), tools, withFigures(cluster, (answer) => groupTable(cluster, answer)));
}

/** Shows the figures of a group, or of one of its applications. `subject` is its name in a command. */
export function availabilityCard(cluster, name, application, subject = name) {
  const tools = commandLine("incident", "availability", subject);
  const show = (answer) => groupFigures(answer, name, application);
  const revision = application && cluster.status.groups[name].applications[application].label;
  return card(t("Last 30 days"), tools, withFigures(cluster, show, { revision }));
}
