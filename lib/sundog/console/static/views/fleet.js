// All clusters and single hosts on one page, the least healthy first.
import { isCurrent, live, session } from "../base/api.js";
import { describeKind } from "../base/capabilities.js";
import { h } from "../base/dom.js";
import { health, nodeState, worstFirst } from "../base/health.js";
import { translate, t } from "../base/language.js";
import { link } from "../base/route.js";
import { stateName } from "../base/states.js";
import { empty, loading, state, toneOf } from "../base/widgets.js";
import { addClusterButton } from "./connections.js";
import { problemList } from "./problems.js";

const nodesUp = (status) => Object.values(status.nodes ?? {}).map((node) => node.state === "up");
const groupsOnline = (status) => Object.values(status.groups)
  .map((group) => group.serving === undefined ? group.state === "online" : group.serving);

function figure(label, flags) {
  const good = isCurrent() ? flags.filter(Boolean).length : 0;
  return h("div.figure", h("span.muted", label),
    h("strong", isCurrent() ? good : "?", h("small", ` / ${flags.length}`)),
    h("div.meter", h("i", { style: { width: `${100 * good / (flags.length || 1)}%` } })));
}

function summary(cluster) {
  const { stateLabel, tone } = health(cluster);
  const { status } = cluster;
  return h("article.card.cluster", { key: cluster.name, class: tone },
    h("div", h("h2", h("a", { href: link(cluster, "overview") }, cluster.name)), state(stateLabel, tone),
      status && h("p.muted", describeKind(status))),
    cluster.reachable && status ? [
      figure(t("Nodes up"), nodesUp(status)), figure(t("Groups online"), groupsOnline(status)),
      h("div.rest", h("div.dots", Object.keys(status.nodes ?? {}).map((name) => {
        const label = `${name}: ${stateName(nodeState(status, name))}`;
        const nodeTone = toneOf(nodeState(status, name));
        return h("span.state", { class: nodeTone, role: "img", "aria-label": label, title: label });
      })), problemList(cluster, 3)),
    ] : h("p.whole", h("strong", t("This cluster is unreachable.")), h("br"), translate(cluster.error)));
}

export function fleet() {
  const clusters = worstFirst();
  const tools = session.administrator && h("div.tools.end", addClusterButton());
  if (!clusters.length && !live.loaded) return loading();
  if (!clusters.length) return [empty(t("There is no cluster that you may see.")), tools];
  // An unreachable cluster counts with its last known size, and none of it counts as working.
  const total = (flagsOf) => clusters.flatMap(({ status, reachable }) =>
    status ? flagsOf(status).map((flag) => reachable && flag) : []);
  const uncounted = clusters.filter(({ status }) => !status).map(({ name }) => name).join(", ");
  return [
    clusters.length > 1 && h("div.figures",
      h("div.card", figure(t("Clusters healthy"), clusters.map((item) => health(item).stateLabel === "healthy"))),
      h("div.card", figure(t("Nodes up"), total(nodesUp))),
      h("div.card", figure(t("Groups online"), total(groupsOnline)))),
    clusters.length > 1 && uncounted
      && h("p.note", t("The totals lack the nodes and groups of {names}, which are unknown.", { names: uncounted })),
    clusters.map(summary),
    tools,
  ];
}
