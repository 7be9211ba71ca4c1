// The list of all zones, and its summary on the overview. The status has all that they show about a zone.
import { editButton, mayOperate, resourceButtons } from "../actions/resources.js";
import { h } from "../base/dom.js";
import { maintenanceOf, toneRank } from "../base/health.js";
import { formatBytes, formatTime, t, translate } from "../base/language.js";
import { query } from "../base/query.js";
import { filter, link } from "../base/route.js";
import { sortableTable } from "../base/sortable.js";
import { stateName } from "../base/states.js";
import { card, empty, filterBy, filterBySearch, marked, row, search, state, table, toneOf } from "../base/widgets.js";
import { listZones } from "../base/zones.js";
import { formatPercent } from "./availability.js";

const PAGE = 50;
const MAX_ON_OVERVIEW = 5;

const collator = new Intl.Collator(undefined, { numeric: true });
export const isFailed = ({ label }) => toneOf(label) === "bad";
const failedFirst = (a, b) => isFailed(b) - isFailed(a) || collator.compare(a.zone, b.zone);
export const zoneLink = (cluster, { zone, group }, text = zone) =>
  h("a", { href: link(cluster, "zones", zone, group) }, text);

/** Says who keeps a resource off, and why. The reason is a user's text, and is never translated. */
export function stopNote({ by, reason, since, halted }) {
  const author = halted ? t("Halted during its suspension") : t("Stopped by {user}", { user: translate(by) });
  return [reason && !halted && h("p.reason", reason), h("p.muted", author, " · ", h("time", formatTime(since)))];
}

export function explanation(cluster, zone) {
  const isSuspended = maintenanceOf(cluster.status, { group: zone.group, name: zone.resource });
  return [
    zone.cause && (!zone.stop || isFailed(zone)) && h("p.cause", zone.cause),
    zone.stop && stopNote(zone.stop),
    isSuspended && h("p", state("suspended")),
    zone.edits.map((problem) => h("div.tools.edit", { key: problem.node },
      marked(t("Changed on {node} only", problem), "warn"), editButton(cluster, problem))),
  ];
}

const actions = (cluster, { group, resource, zone }) => h("div.tools", resourceButtons(cluster, group, resource, zone));

/** One request serves all zones whose figures the status lacks. */
function withAvailability(cluster, all) {
  const isNeeded = all.some(({ application }) => !application?.availability);
  const reply = isNeeded && query(cluster, "availability", {}, { revision: "zones" });
  const ofGroups = new Map((reply?.groups ?? []).map((figures) => [figures.group, figures]));
  const find = ({ application, group, resource }) =>
    (application ? application.availability ?? ofGroups.get(group)?.applications?.[resource] : ofGroups.get(group));
  return all.map((zone) => ({ ...zone, figures: find(zone) }));
}

function columns(cluster, all) {
  const plain = (name, label) => ({ name, label, cell: (zone) => zone[name] || "–", sort: (zone) => zone[name] });
  return [
    { name: "zone", label: t("Zone"), cell: (zone) => zoneLink(cluster, zone), sort: ({ zone }) => zone },
    {
      name: "state",
      label: t("State"),
      cell: (zone) => [state(zone.label), explanation(cluster, zone)],
      sort: ({ label }) => `${toneRank(toneOf(label))} ${label}`,
    },
    plain("node", t("Node")),
    all.some(({ group }) => group !== all[0].group) && plain("group", t("Group")),
    plain("brand", t("Brand")),
    {
      name: "addresses",
      label: t("Addresses"),
      cell: ({ addresses }) => addresses.length ? addresses.map((address) => h("div.whole", address)) : "–",
      sort: ({ addresses }) => addresses[0],
    },
    {
      name: "memory",
      label: t("Memory"),
      cell: (zone) => h("span.whole", formatBytes(zone.memory_bytes)),
      sort: (zone) => zone.memory_bytes ?? -1,
    },
    {
      name: "availability",
      label: t("Availability"),
      cell: ({ figures }) => h("span.whole", { title: t("Last 30 days") }, figures ? formatPercent(figures) : "–"),
      sort: ({ figures }) => figures?.percent ?? figures?.percent_at_most ?? -1,
    },
    all.some(({ group, zone }) => mayOperate(cluster, group, zone))
      && { name: "actions", label: t("Actions"), cell: (zone) => actions(cluster, zone) },
  ];
}

export function zones(cluster) {
  const all = withAvailability(cluster, listZones(cluster));
  if (!all.length) return card(t("Zones"), null, empty(t("There is no zone that you may see.")));
  const textOf = ({ zone, label, node, group, brand, addresses }) =>
    [zone, stateName(label), node, group, brand, ...addresses].join(" ");
  const found = filterBySearch(all, textOf).filter(({ node }) => !filter("host") || node === filter("host"));
  const tools = [
    search(t("Find a zone")),
    filterBy("host", t("Node"), [["", t("All nodes")], ...Object.keys(cluster.status.nodes)]),
  ];
  return card(t("Zones"), tools, h("div.zones.stack", sortableTable({
    id: "zones",
    label: t("Zones"),
    columns: columns(cluster, all),
    items: found.sort(failedFirst),
    keyOf: ({ key }) => key,
    nameOf: ({ zone }) => zone,
    classOf: (zone) => isFailed(zone) && "failed",
    pageSize: PAGE,
  })));
}

/** Counts the zones in each state, and lists those that have failed or are kept off. */
export function zoneSummary(cluster) {
  const all = listZones(cluster).sort(failedFirst);
  if (!all.length) return null;
  const counts = [...Map.groupBy(all, ({ label }) => label)]
    .map(([label, some]) => marked(`${stateName(label)}: ${some.length}`, toneOf(label)));
  const notable = all.filter((zone) => isFailed(zone) || zone.stop);
  const line = (zone) => {
    const drawn = row(zone.key, zoneLink(cluster, zone), [state(zone.label), explanation(cluster, zone)],
      zone.node ?? "–", actions(cluster, zone));
    drawn.props.class = isFailed(zone) && "failed";
    return drawn;
  };
  const heads = [t("Zone"), t("State"), t("Node"), t("Actions")];
  return card(t("Zones"), h("div.words", counts, h("a", { href: link(cluster, "zones") }, t("All zones"))),
    notable.length > 0 && h("div.zones", table(t("Zones"), heads, notable.slice(0, MAX_ON_OVERVIEW).map(line))),
    notable.length > MAX_ON_OVERVIEW && h("p.muted", t("and {n} more", { n: notable.length - MAX_ON_OVERVIEW })));
}
