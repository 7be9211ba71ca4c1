// The resources and monitors of a group, each with its state and settings.
import { freezeButton } from "../actions/maintenance.js";
import { resourceButtons } from "../actions/resources.js";
import { serviceManagerOf } from "../base/capabilities.js";
import { h } from "../base/dom.js";
import { isStale, ownerOf } from "../base/health.js";
import { t, translate } from "../base/language.js";
import { query } from "../base/query.js";
import { card, commandLine, renderReply, row, state, table, toneOf } from "../base/widgets.js";
import { instanceState, resourceState, stopOf, zoneOf } from "../base/zones.js";
import { monitorTable } from "./monitors.js";
import { startOrder } from "./start-order.js";
import { stopNote, zoneLink } from "./zones.js";

function settings(item) {
  const pairs = Object.entries(item.settings ?? {});
  if (!pairs.length) return "–";
  return h("ul.settings", pairs.map(([key, value]) => h("li", h("span.muted", key), " ", h("code", value))));
}

/** The status has only the states. It serves until the list arrives, and for a cluster that has no such list. */
function listResources(cluster, name, failed) {
  const group = cluster.status.groups[name];
  const { resources, watch } = group;
  const listed = query(cluster, "resources", { group: name })?.resources
    ?? Object.entries(resources).map(([resource, reported]) =>
      ({ resource, needs: [], state: reported, health: watch?.[resource]?.state, said: watch?.[resource]?.said }));
  const labelOf = (item) => {
    const hasFailedMethod = failed.includes(item.resource) && !["online", "unknown"].includes(item.state);
    const isInStatus = isStale(cluster) || zoneOf(group, item.resource) || stopOf(group, item.resource);
    return hasFailedMethod && !isInStatus ? "failed" : resourceState(cluster, group, item.resource, item);
  };
  return listed.map((item) => ({ ...item, label: labelOf(item), stop: stopOf(group, item.resource) }));
}

/** Shows the state on the owner, and on any other node where the resource is not simply disabled. */
function stateCell({ resource, label, health, said, stop }, owner, instances) {
  const others = Object.entries(instances)
    .filter(([node, { resources }]) => node !== owner && (resources[resource] ?? "disabled") !== "disabled");
  const finding = health === "bad" ? said : instances[owner]?.ill[resource];
  return [state(label), finding && h("p.muted", translate(finding)), stop && stopNote(stop),
    others.map(([node, { resources }]) => h("p", `${node}: `, state(instanceState(resources[resource]))))];
}

function managerOutput({ status }, instances) {
  const manager = serviceManagerOf(status);
  const isBad = (reported) => toneOf(instanceState(reported)) === "bad";
  return Object.entries(instances).map(([node, { explanation, resources }]) => explanation
    && h("details", { key: node, open: Object.values(resources).some(isBad) },
      h("summary", t("{manager} status on {node}", { manager, node })), h("pre", { lang: "en" }, explanation)));
}

/** `failed` names the resources whose method has failed. */
export function resourceCard(cluster, name, failed) {
  const group = cluster.status.groups[name];
  const resources = listResources(cluster, name, failed);
  const instances = query(cluster, "instances", { group: name })?.instances ?? {};
  const heads = [t("Resource"), t("State"), t("Type"), t("Settings"), t("Starts after"), t("Actions")];
  // Until the list arrives, only a zone is known to be something that can stop alone. Pacemaker's agent does not say.
  const canStop = (item) => item.can_stop ?? Boolean(item.type || zoneOf(group, item.resource));
  const buttons = (item) => [
    resourceButtons(cluster, name, item.resource, item.settings?.zone, canStop(item)),
    freezeButton(cluster, "resource", name, item.resource, item.settings?.zone),
  ];
  const head = ({ resource }) =>
    zoneOf(group, resource) ? zoneLink(cluster, { ...zoneOf(group, resource), group: name }, resource) : resource;
  const line = (item) => row(item.resource, head(item), stateCell(item, ownerOf(group), instances),
    item.type ? h("code", item.type) : "–", settings(item), item.needs.join(", ") || "–",
    h("div.tools", buttons(item)));
  return card(t("Resources"), commandLine("resource", "list", name),
    table(t("Resources"), heads, resources.map(line)),
    Object.keys(group.monitors ?? {}).length > 0
      && renderReply(query(cluster, "monitors", { group: name }), ({ monitors }) => monitorTable(cluster, monitors)),
    h("div.folds",
      resources.some(({ needs }) => needs.length)
        && h("details", h("summary", t("Start order")), startOrder(resources)),
      managerOutput(cluster, instances)));
}
