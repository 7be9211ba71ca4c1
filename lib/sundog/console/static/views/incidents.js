// Incidents, and one of them: its cause, what to do, how each group fared, its timeline and its events.
import { h } from "../base/dom.js";
import { clock, duration, said, t } from "../base/language.js";
import { query } from "../base/query.js";
import { filter, link } from "../base/route.js";
import { answered, banner, card, commandLine, empty, paged, row, state, table } from "../base/widgets.js";
import { eventTable } from "./events.js";
import { timeline } from "./timeline.js";

const MOST = 100;
const seconds = (instant) => Date.parse(instant) / 1000;
// A host that was away knows only when it learned of an incident.
const began = (one) => h("time", one.late ? t("Before {text}", { text: clock(one.began) }) : clock(one.began));
const stateOf = (one) => state(!one.ended ? "open" : one.asked ? "planned" : "over");

export function incidentTable(cluster, oldestFirst) {
  if (!oldestFirst.length) return empty(t("There has been no incident."));
  const away = (one) => duration(Math.max(0, ...one.groups.map((group) => group.away_s)) || null);
  return table(t("Incidents"), [t("Incident"), t("State"), t("Began"), t("Time away"), t("Cause")],
    [...oldestFirst].reverse().map((one) => row(one.id, h("a.long", { href: link(cluster, "incidents", one.id) }, said(one.headline)),
      stateOf(one), began(one), away(one), said(one.cause))));
}

function detail(cluster, one) {
  const group = filter("group") || one.groups[0]?.group;
  return [
    card(said(one.headline), [stateOf(one), commandLine("incident", "show", one.id)],
      h("p", began(one), " · ", said(one.cause)),
      one.todo.length > 0 && banner("warn", h("div", h("strong", t("What to do")), one.todo.map((text) => h("p", said(text))))),
      one.groups.length > 0 && table(t("Groups"), [t("Group"), t("State"), t("From"), t("To"), t("Time away")], one.groups.map((fared) =>
        row(fared.group, h("a", { href: `${link(cluster, "incidents", one.id)}?group=${encodeURIComponent(fared.group)}` }, fared.group),
          state(fared.state), fared.was || "–", fared.node || "–", duration(fared.away_s))))),
    group && timeline(cluster, group, one.late ? 0 : seconds(one.began), one.ended ? seconds(one.ended) : Infinity),
    card(t("Events"), null, paged(one.entries, 100, eventTable)),
  ];
}

export function incidents(cluster, id) {
  if (id) return answered(query(cluster, "incidents", { id }), (answer) => answer.incidents.map((one) => detail(cluster, one)));
  return card(t("Incidents"), commandLine("incident", "list", "-n", MOST),
    answered(query(cluster, "incidents", { lines: MOST }), (answer) => incidentTable(cluster, answer.incidents)));
}
