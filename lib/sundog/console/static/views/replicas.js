// The replicated dataset of a group: the copy on each node, and the data that is kept after a failover.
import { openDialog } from "../actions/dialog.js";
import { comparisonTable, discardButton, replicaButtons, restoreButton } from "../actions/replicas.js";
import { hasRight } from "../base/api.js";
import { h } from "../base/dom.js";
import { formatBytes, formatDuration, formatTime, translate, t, tIn } from "../base/language.js";
import { query } from "../base/query.js";
import { link } from "../base/route.js";
import { hasSites, siteOf } from "../base/sites.js";
import { stateName } from "../base/states.js";
import { button, card, commandLine, renderReply, risky, row, state, table } from "../base/widgets.js";
import { copyDrillButton, drillResult } from "./drills.js";

/** The label and tone of each condition that a coordinator reports. */
const CONDITIONS = {
  source: ["source", "good"],
  "in-step": ["in step", "good"],
  following: ["following", "good"],
  copying: ["full copy", "busy"],
  behind: ["behind", "warn"],
  "no-copy": ["no complete copy", "warn"],
  failing: ["failing", "bad"],
};

function condition(copy) {
  const isNew = copy.condition === "no-copy" && copy.role === "none" && copy.state === "foreign";
  if (isNew) return state("not replicated yet", "idle");
  if (copy.condition in CONDITIONS) return state(...CONDITIONS[copy.condition]);
  const [label] = CONDITIONS[copy.last_condition] ?? [];
  return [state("unknown", "idle"),
    label && h("span.muted", " ", t("(was {state})", { state: stateName(label) })),
    copy.last_round && h("span.muted", " ", t("last round {time}", { time: formatTime(copy.last_round) }))];
}

export const latestReplica = (cluster, name) =>
  query(cluster, "replicas")?.replicas?.find(({ group }) => group === name) ?? cluster.status.groups[name].replica;

/** Returns the state of each standby, for the table of groups. */
export function replicaSummary(cluster, name) {
  if (!cluster.status.groups[name].replica) return "–";
  const replica = latestReplica(cluster, name);
  return [replica.paused && h("p", state("paused", "held")),
    Object.entries(replica.copies).filter(([node]) => node !== replica.source).map(([node, copy]) =>
      h("p", { key: node }, node, " ", condition(copy),
        copy.lag_s != null && h("span.muted", " ", formatLag(copy.lag_s))))];
}

const formatLag = (seconds) => seconds != null && seconds < 1 ? t("{n} s", { n: seconds }) : formatDuration(seconds);

/** Says how old a standby's copy is, for the cluster diagram. */
export function copyAge(copy) {
  const isKnown = copy.condition in CONDITIONS;
  if (!isKnown && copy.last_round) return t("Copy from {time}", { time: formatTime(copy.last_round) });
  if (!isKnown || copy.lag_s == null) return condition(copy);
  const lag = t("{age} behind", { age: formatLag(copy.lag_s) });
  return CONDITIONS[copy.condition][1] === "good" ? lag : [condition(copy), " ", lag];
}

function fullCopy(node, { sent_bytes: sent, total_bytes: total }) {
  if (!total) return h("p.muted", formatBytes(sent));
  // The total is an estimate, so the bar is never full.
  const value = Math.min(Math.floor(100 * sent / total), 99);
  return [h("progress", { max: 100, value, "aria-label": t("Full copy to {node}", { node }) }),
    h("p.muted", `${formatBytes(sent)} / ${formatBytes(Math.max(total, sent))}`)];
}

const nodeWithSite = ({ status }, node) => [node, siteOf(status, node) && [" ", h("span.tag", siteOf(status, node))]];

function copyTable(cluster, replica, placement) {
  const { drills } = cluster.status.groups[replica.group];
  const heads = [t("Node"), t("Placement"), tIn("noun", "Copy"), t("Lag"), t("Tolerated lag"), t("Unsent"),
    t("Last drill"), t("Actions")];
  return table(t("Copies"), heads,
    Object.entries(replica.copies).map(([node, copy]) => row(node, nodeWithSite(cluster, node),
      placement.get(node)?.verdict ?? "–",
      [condition(copy), copy.full_copy && fullCopy(node, copy.full_copy),
        copy.cause
          && [h("p", translate(copy.cause.detail || copy.cause.code)), h("p.muted", translate(copy.cause.remedy))]],
      h("span.figure", formatLag(copy.lag_s)), h("span.figure", formatLag(copy.tolerated_lag_s || null)),
      h("span.figure", formatBytes(copy.lag_bytes)),
      drillResult(drills?.[node] ?? {}),
      h("div.tools", placement.get(node)?.move, copyDrillButton(cluster, replica, node)))));
}

/** Lists the kept data of all nodes, the newest first, with a button for each of `actions`. */
function keptTable(cluster, replica, actions = [restoreButton, discardButton]) {
  const kept = Object.entries(replica.copies).flatMap(([node, copy]) => copy.kept.map((item) => ({ ...item, node })));
  kept.sort((a, b) => formatTime(b.created).localeCompare(formatTime(a.created)));
  const heads = [t("Kept data"), t("Node"), t("Diverged"), t("Set aside"), t("Size"), t("Actions")];
  const line = (item) => row(`${item.node} ${item.name}`, h("span", { title: item.name }, item.name.split("/").at(-1)),
    nodeWithSite(cluster, item.node), formatTime(item.diverged), formatTime(item.created), formatBytes(item.used_bytes),
    h("div.tools", actions.map((action) => action(cluster, replica.group, item))));
  return kept.length > 0 && table(t("Kept data"), heads, kept.map(line));
}

/** Returns Restore and Discard. Both begin with the list, because only the operator knows which data counts. */
export function keptDataButtons(cluster, group) {
  const choose = (label, action) => risky(button(label, () => openDialog(cluster, {
    title: `${label}: ${group}`,
    text: t("Choose the kept data. Nothing happens until you confirm the next dialog."),
    preview: (_, now) =>
      renderReply(query(now, "replicas", { group }), ({ replicas }) => keptTable(now, replicas[0], [action])),
    command: () => ["replica", "list", group],
  })));
  return hasRight(cluster, "configure") && [choose(t("Restore"), restoreButton), choose(t("Discard"), discardButton)];
}

function details(cluster, replica, placement) {
  const fact = (label, value) => h("div", h("dt", label), h("dd", value));
  const bound = (seconds) => seconds ? formatDuration(seconds) : t("Only with an operator's consent");
  const exceptions = (key, format) => Object.entries(replica.copies)
    .filter(([, copy]) => (copy[key] ?? replica[key]) !== replica[key])
    .map(([node, copy]) => h("span.muted", ` · ${node}: ${format(copy[key])}`));
  const setting = (key, format) => [format(replica[key]), exceptions(key, format)];
  return [
    copyTable(cluster, replica, placement), comparisonTable(replica), keptTable(cluster, replica),
    h("dl.facts", fact(t("Dataset"), replica.dataset),
      fact(t("Interval"), replica.paused ? state("paused", "held") : setting("every_s", formatDuration)),
      fact(t("Largest loss at a failover"), setting("max_loss_s", bound))),
  ];
}

/** `placement` has {verdict, move} by node. The status changes only with events, so the lags are queried. */
export function replicaCard(cluster, name, placement) {
  return card(t("Nodes and copies"), [commandLine("replica", "list", name), replicaButtons(cluster, name)],
    details(cluster, latestReplica(cluster, name), placement));
}

/** Returns the copies that are not at their group's site, or nothing if there are none. */
export function remoteCopyCard(cluster) {
  const { status } = cluster;
  const linesOf = ([name, group]) => {
    const replica = latestReplica(cluster, name);
    const home = siteOf(status, replica.source ?? group.owner);
    return Object.entries(replica.copies).filter(([node]) => siteOf(status, node) !== home).map(([node, copy]) =>
      row(`${name} ${node}`, h("a", { href: link(cluster, "groups", name) }, name), siteOf(status, node), node,
        [replica.paused && h("p", state("paused", "held")), condition(copy)],
        formatLag(copy.lag_s), drillResult(group.drills?.[node] ?? {})));
  };
  if (!hasSites(status)) return null;
  const lines = Object.entries(status.groups).filter(([, group]) => group.replica).flatMap(linesOf);
  return lines.length > 0 && card(t("Remote copies"), commandLine("replica", "list"),
    table(t("Copies"), [t("Group"), t("Site"), t("Node"), t("State"), t("Lag"), t("Last drill")], lines));
}
