// A cluster's first page: its maintenance, zones, diagram and latest incidents.
import { resumeButton } from "../actions/maintenance.js";
import { hasRight } from "../base/api.js";
import { isSupported } from "../base/capabilities.js";
import { causesOf } from "../base/causes.js";
import { h } from "../base/dom.js";
import { drainOf, isDrainComplete } from "../base/health.js";
import { formatTime, translate, t } from "../base/language.js";
import { query } from "../base/query.js";
import { link } from "../base/route.js";
import { stateName } from "../base/states.js";
import { renderReply, banner, card, commandLine, naming } from "../base/widgets.js";
import { firstGroupCard } from "../wizards/wizards.js";
import { incidentTable } from "./incidents.js";
import { patchCard } from "./patching.js";
import { picture } from "./picture.js";
import { consequenceList, noticeCard } from "./problems.js";
import { remoteCopyCard } from "./replicas.js";
import { zoneSummary } from "./zones.js";

const isDrain = (status, { scope }) => Boolean(scope.node && drainOf(status, scope.node));

function drainLink(cluster, item) {
  if (!isDrain(cluster.status, item) || !hasRight(cluster, "read")) return null;
  return h("a.drain-link", { href: link(cluster, "hosts", item.scope.node) }, t("Show progress"));
}

function describeMaintenance(status, item) {
  if (isDrain(status, item) && !isDrainComplete(status, item)) return stateName("draining");
  return item.factor ? t("multiplied by {n}", { n: item.factor }) : stateName(item.done);
}

export function maintenanceBanners(cluster, wanted = () => true) {
  return (cluster.status.maintenance ?? []).filter(wanted).map((item) => banner("held",
    h("div", h("strong", `${translate(item.what)}: ${describeMaintenance(cluster.status, item)}`), " ", item.reason,
      h("p.muted", translate(item.by), " · ",
        item.until ? t("until {text}", { text: formatTime(item.until) }) : t("until it is resumed")),
      causesOf(cluster.status).filter(({ root }) => root.code === "maintenance" && root.subject.name === item.what)
        .map(consequenceList)),
    h("div.tools", drainLink(cluster, item), naming(translate(item.what), resumeButton(cluster, item)))));
}

export function overview(cluster) {
  const asks = hasRight(cluster, "read") && cluster.reachable && isSupported(cluster, "incidents");
  return [
    h("div.stack", maintenanceBanners(cluster)),
    patchCard(cluster),
    firstGroupCard(cluster),
    zoneSummary(cluster),
    card(t("Nodes and groups"), [commandLine("health"), commandLine("status")], picture(cluster)),
    noticeCard(cluster),
    remoteCopyCard(cluster),
    asks && card(t("Latest incidents"), null,
      renderReply(query(cluster, "incidents", { lines: 3 }), (answer) => incidentTable(cluster, answer.incidents))),
  ];
}
