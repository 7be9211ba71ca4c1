// The table of groups.
import { groupButtons, manyGroupButtons } from "../actions/groups.js";
import { h } from "../base/dom.js";
import { groupState, ownerOf } from "../base/health.js";
import { translate, t } from "../base/language.js";
import { filter, link } from "../base/route.js";
import { card, filterBy, paged, row, search, filterBySearch, state, table, toneOf } from "../base/widgets.js";
import { groupPage } from "./group-page.js";
import { replicaSummary } from "./replicas.js";

const PAGE = 50;

function resources(group) {
  return h("div.words", Object.entries(group.resources).map(([name, smf]) => {
    const stateLabel = group.watch?.[name]?.state === "bad" ? "unhealthy" : smf;
    return h("span.state", { class: toneOf(stateLabel), title: translate(stateLabel) }, name,
      !["online", "disabled"].includes(stateLabel) && ` (${translate(stateLabel)})`);
  }));
}

function list(cluster) {
  const { status } = cluster;
  const all = Object.entries(status.groups).map(([name, group]) => ({ name, group, stateLabel: groupState(status, name) }));
  const found = filterBySearch(all, ({ name, stateLabel }) => `${name} ${translate(stateLabel)}`)
    .filter(({ group }) => !filter("host") || ownerOf(group) === filter("host"))
    .sort((a, b) => (toneOf(b.stateLabel) === "bad") - (toneOf(a.stateLabel) === "bad"));
  const narrowed = found.length > 1 && (filter("q") || filter("host"));
  const hasReplicas = all.some(({ group }) => group.replica);
  const ifReplicated = (cell) => hasReplicas ? [cell] : [];
  return card(t("Groups"),
    [search(t("Find a group")), filterBy("host", t("Node"), [["", t("All nodes")], ...Object.keys(status.nodes)]),
      narrowed && manyGroupButtons(cluster, found.map(({ name }) => name))],
    paged(found, PAGE, (page) => table(t("Groups"),
      [t("Group"), t("State"), t("Node"), t("Resources"), ...ifReplicated(t("Replication")), t("Reason"), t("Actions")],
      page.map(({ name, group, stateLabel }) => row(name, h("a", { href: link(cluster, "groups", name) }, name), state(stateLabel),
        ownerOf(group) ?? "–", resources(group), ...ifReplicated(replicaSummary(cluster, name)), translate(group.why),
        h("div.tools", groupButtons(cluster, name).slice(0, 2)))))));
}

export const groups = (cluster, name) => name ? groupPage(cluster, name) : list(cluster);
