// The groups for which a node of the cluster diagram stands by, with the lag of its copies.
import { h } from "../base/dom.js";
import { isSilent } from "../base/health.js";
import { t } from "../base/language.js";
import { link } from "../base/route.js";
import { marked } from "../base/widgets.js";
import { copyAge, latestReplica } from "./replicas.js";

const MAX_CHIPS = 3;

function standbyChip(cluster, node, { group, manual, ready }) {
  const { groups } = cluster.status;
  const copy = groups[group]?.replica && latestReplica(cluster, group).copies[node];
  return h("a.chip.standby", { key: `standby ${group}`, href: link(cluster, "groups", group) },
    h("span", manual ? t("Manual standby for {group}", { group }) : t("Standby for {group}", { group })),
    !ready && marked(t("not ready"), "warn"),
    copy && h("small", copyAge(copy)));
}

export function standbyChips(cluster, node) {
  const { state, standby_for: role } = cluster.status.nodes[node];
  if (!role || state !== "up" || isSilent(cluster, node)) return [];
  if (role.count <= MAX_CHIPS) return role.groups.map((duty) => standbyChip(cluster, node, duty));
  return [h("a.chip.standby", { href: link(cluster, "groups") }, t("Standby for {count} groups", role))];
}
