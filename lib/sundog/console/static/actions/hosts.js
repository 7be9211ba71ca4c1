// Actions on a node.
import { callOperation, hasRight } from "../base/api.js";
import { isSupported, managerOf } from "../base/capabilities.js";
import { h } from "../base/dom.js";
import { outcome } from "../base/forecast.js";
import { drainOf, groupsOn } from "../base/health.js";
import { eventText, formatTime, t, translate } from "../base/language.js";
import { actionMenu } from "../base/menu.js";
import { query } from "../base/query.js";
import { link } from "../base/route.js";
import { banner, button, loading, renderReply, marked, risky, row, state, table } from "../base/widgets.js";
import { consentOf, openDialog, flagField } from "./dialog.js";
import { expectedDuration, listFindings, noForecastNote, outageBanner } from "./groups.js";
import { maintenancePeriod } from "./maintenance.js";
import { removeMember } from "./members.js";
import { regainQuorumButton } from "./sites.js";
import { actionButton } from "./unsupported.js";

function queryDrain(cluster, node, consent = {}) {
  const names = groupsOn(cluster.status, node);
  return names.length > 0 && query(cluster, "preview-drain", { node, ...consent }, { revision: names.join() });
}

/** Returns the refusals that the user's consent would end. */
const drainOutages = (cluster, node) =>
  (queryDrain(cluster, node)?.previews ?? []).filter((item) => item.needs_consent).map((item) => item.refusal);

/** Lists every group of the node, those that cannot move first. Another cluster manager has no preview. */
function drainPreview(cluster, node, values) {
  const names = groupsOn(cluster.status, node);
  if (!names.length) return h("p", t("No groups"));
  if (!isSupported(cluster, "preview-drain")) {
    return [h("p", t("Groups on {node}: {names}", { node, names: names.join(", ") })), noForecastNote()];
  }
  const answer = queryDrain(cluster, node, consentOf(values));
  return [drainOutages(cluster, node).map(outageBanner), drainTable(answer, node, names)];
}

function drainTable(answer, node, names) {
  if (!answer) return loading();
  if (!answer.ok) return [h("p", names.join(", ")), h("p.note", translate(answer.error))];
  const isBlocked = (item) => Boolean(item.refusal) || item.obstacles.length > 0;
  const blocked = answer.previews.filter(isBlocked);
  const free = answer.previews.filter((item) => !isBlocked(item));
  const counts = { n: blocked.length, all: answer.previews.length };
  const reasons = (item) => [!item.needs_consent && item.refusal, ...item.obstacles].filter(Boolean);
  return [
    blocked.length > 0 && !blocked.some((item) => item.needs_consent)
      && banner("warn", t("{n} of {all} groups would stay on {node}.", { ...counts, node })),
    table(t("Groups"), [t("Group"), t("To"), t("Downtime")], [
      blocked.map((item) => row(item.group, item.group,
        [marked(t("cannot move"), "bad"), reasons(item).map((text) => h("p", translate(text)))], "–")),
      free.map((item) => row(item.group, item.group,
        [item.to ?? state("nowhere"), listFindings(item)], h("span.figure", expectedDuration(item.away_s))))]),
  ];
}

function describeDrain({ status }) {
  const manager = managerOf(status);
  return manager
    ? t("Puts the node into standby. {manager} stops its groups, and starts them elsewhere if it can.", { manager })
    : t("Switches the node's groups over to other nodes, and keeps groups off it until it is resumed.");
}

function drain(cluster, node) {
  openDialog(cluster, {
    title: `${t("Drain")}: ${node}`,
    confirm: t("Drain"),
    needsQuorum: true,
    text: describeDrain(cluster),
    fields: maintenancePeriod.fields(cluster, "maintain", ""),
    preview: (values, now) => drainPreview(now, node, values),
    foresees: (_, now) => drainOutages(now, node).join(""),
    command: (values) => ["node", "drain", node, maintenancePeriod.options(values)],
    async run(values) {
      const request = { request: "suspend", node, ...maintenancePeriod.args(values), ...consentOf(values) };
      const answer = await callOperation(cluster.name, "maintain", request);
      if (answer.ok) location.hash = link(cluster, "hosts", node);
      return answer;
    },
  });
}

export const drainButton = (cluster, node) =>
  hasRight(cluster, "manage") && actionButton(cluster, "maintain:node", t("Drain"), () => drain(cluster, node));

/** Guards an irreversible action: the button works only after the user has typed the name. */
export function confirmByName(name, ...fields) {
  return { danger: true, ready: ({ typed }) => typed.trim() === name,
    fields: [...fields, { name: "typed", label: t("Type {name} to confirm", { name }), required: true }] };
}

/** The leader only accepts the request, so the results of the fence devices are read from the journal. */
function fence(cluster, node) {
  const codes = "FENCED,FENCE-LEVEL,FENCE-FAILED,FENCE-WRONG,FENCE-STAYS-OFF";
  const reports = { nodes: node, codes, since: "10m", lines: 3 };
  const report = (item) => h("p", h("time.muted", formatTime(item.time)), " ",
    marked(eventText(item), item.code === "FENCED" ? "idle" : "bad"));
  openDialog(cluster, {
    title: `${t("Fence")}: ${node}`,
    confirm: t("Fence"),
    needsQuorum: true,
    text: t("Everything that runs on this node is killed at once."),
    ...confirmByName(node, flagField("force", t("Fence even if the cluster loses quorum"))),
    preview: (_, now) => renderReply(query(now, "simulate", { fail: node }), outcome),
    command: ({ force }) => ["fence", "off", node, "--yes", force && "--force"],
    run: ({ force }) => callOperation(cluster.name, "fence", { request: force ? "fence-forced" : "fence", node }),
    follow: (now, answer) => [
      h("p", translate(answer.text)),
      renderReply(query(now, "journal", reports), ({ entries }) => entries.map(report)),
    ],
  });
}

export function confirmOff(cluster, node) {
  openDialog(cluster, {
    title: `${t("Confirm power-off")}: ${node}`, confirm: t("Confirm power-off"), ...confirmByName(node),
    text: [
      t("Cut the node's power first."),
      " ",
      t("If it is only hung, it may write at the same time as the next owner and destroy the pools."),
    ],
    needsQuorum: true,
    preview: (_, now) => !now.status.leader && regainQuorumButton(now),
    command: () => ["fence", "confirm", node, "--yes"],
    run: () => callOperation(cluster.name, "fence", { request: "fence-confirm", node }),
  });
}

export function testFence(cluster, node) {
  openDialog(cluster, {
    title: `${t("Test fence devices")}: ${node}`,
    confirm: t("Test"),
    text: t("Queries each fence device for the node's state. The node is not fenced."),
    command: () => ["fence", "test", node], run: () => callOperation(cluster.name, "fence-test", { node }),
    result: (answer) => fenceDevices(answer.fence[node]),
  });
}

export function fenceDevices(levels) {
  return levels?.map((level) => h("div", level.device, " ",
    level.error ? marked(translate(level.error), "bad") : state(level.state || "unknown", "idle"),
    level.tested && h("p.muted", t("tested {time}", { time: formatTime(level.tested) })))) ?? "–";
}

/** Returns a node's main action, and a menu of the others. */
export function nodeActions(cluster, node) {
  const { status } = cluster;
  if (status.mode === "single") return drainButton(cluster, node);
  const visit = (href) => () => { location.hash = href; };
  const offer = (key, label, open) => actionButton(cluster, key, label, () => open(cluster, node));
  const isDrained = drainOf(status, node);
  const canConfigure = hasRight(cluster, "configure");
  const hasDevice = status.fence?.[node]?.some((level) => level.type !== "manual");
  const showsFencing = canConfigure && (hasDevice || !isSupported(cluster, "fence"));
  const isUp = status.nodes[node].state === "up";
  const confirmation = canConfigure && !isUp && risky(offer("fence", t("Confirm power-off"), confirmOff));
  const isAwaited = status.problems
    ?.some(({ next_step: step }) => step?.action === "fence-confirm" && step.node === node);
  return actionMenu(node, [
    isAwaited && confirmation,
    isDrained ? button(t("Show progress"), visit(link(cluster, "hosts", node))) : drainButton(cluster, node),
    offer("simulate", t("What if it fails?"), visit(`${link(cluster, "what-if")}?fail=${encodeURIComponent(node)}`)),
    showsFencing && offer("fence-test", t("Test fence devices"), testFence),
    !isAwaited && confirmation,
    showsFencing && risky(offer("fence", t("Fence"), fence)),
    canConfigure && risky(offer("apply", t("Remove"), () => removeMember(cluster, "node", node))),
  ]);
}
