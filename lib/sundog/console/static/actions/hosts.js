// Actions on a node.
import { callOperation, hasRight } from "../base/api.js";
import { h } from "../base/dom.js";
import { outcome } from "../base/forecast.js";
import { ownerOf, maintenanceOf } from "../base/health.js";
import { formatTime, translate, t } from "../base/language.js";
import { query } from "../base/query.js";
import { link } from "../base/route.js";
import { renderReply, button, state } from "../base/widgets.js";
import { openDialog, flagField } from "./dialog.js";
import { forecasts, progress } from "./groups.js";
import { maintenancePeriod } from "./maintenance.js";
import { removeMember } from "./members.js";

function drain(cluster, node) {
  const there = Object.keys(cluster.status.groups).filter((name) => ownerOf(cluster.status.groups[name]) === node);
  openDialog(cluster, {
    title: `${t("Drain")}: ${node}`, confirm: t("Drain"), text: t("Switches the node's groups over to other nodes, and keeps groups off it until it is resumed."),
    fields: maintenancePeriod.fields(""),
    preview: (_, now) => forecasts(now, there, "move"),
    command: (values) => ["node", "drain", node, maintenancePeriod.options(values)],
    run: (values) => callOperation(cluster.name, "maintain", { request: "suspend", node, ...maintenancePeriod.args(values) }),
    follow: (now, answer) => [h("p", translate(answer.text)), progress(now, there)],
  });
}

/** Guards an irreversible action: the button works only after the user has typed the name. */
export function confirmByName(name, ...fields) {
  return { danger: true, ready: ({ typed }) => typed.trim() === name,
    fields: [...fields, { name: "typed", label: t("Type {name} to confirm", { name }), required: true }] };
}

/** The leader only accepts the request, so the results of the fence devices are read from the journal. */
function fence(cluster, node) {
  const reports = { nodes: node, codes: "FENCED,FENCE-LEVEL,FENCE-FAILED,FENCE-WRONG,FENCE-STAYS-OFF", since: "10m", lines: 3 };
  openDialog(cluster, {
    title: `${t("Fence")}: ${node}`, confirm: t("Fence"), text: t("Everything that runs on this node is killed at once."),
    ...confirmByName(node, flagField("force", t("Fence even if the cluster loses quorum"))),
    preview: (_, now) => renderReply(query(now, "simulate", { fail: node }), outcome),
    command: ({ force }) => ["fence", "off", node, "--yes", force && "--force"],
    run: ({ force }) => callOperation(cluster.name, "fence", { request: force ? "fence-forced" : "fence", node }),
    follow: (now, answer) => [h("p", translate(answer.text)), renderReply(query(now, "journal", reports), ({ entries }) => entries.map((item) =>
      h("p", h("time.muted", formatTime(item.time)), " ", state(item.text, item.code === "FENCED" ? "idle" : "bad"))))],
  });
}

function confirmOff(cluster, node) {
  openDialog(cluster, {
    title: `${t("Confirm power-off")}: ${node}`, confirm: t("Confirm power-off"), ...confirmByName(node),
    text: t("Cut the node's power first. If it is only hung, it may write at the same time as the next owner and destroy the pools."),
    command: () => ["fence", "confirm", node, "--yes"], run: () => callOperation(cluster.name, "fence", { request: "fence-confirm", node }),
  });
}

function testFence(cluster, node) {
  openDialog(cluster, {
    title: `${t("Test fence devices")}: ${node}`, confirm: t("Test"), text: t("Queries each fence device for the node's state. The node is not fenced."),
    command: () => ["fence", "test", node], run: () => callOperation(cluster.name, "fence-test", { node }),
    result: (answer) => fenceDevices(answer.fence[node]),
  });
}

export function fenceDevices(levels) {
  return levels?.map((level) => h("div", level.device, " ", state(level.error || level.state || "unknown", level.error ? "bad" : "idle"))) ?? "–";
}

export function nodeButtons(cluster, node) {
  const { status } = cluster;
  return status.mode !== "single" && [
    hasRight(cluster, "manage") && !maintenanceOf(status, { node }) && button(t("Drain"), () => drain(cluster, node)),
    hasRight(cluster, "configure") && [
      status.fence?.[node]?.some((level) => level.type !== "manual")
        && [button(t("Test fence devices"), () => testFence(cluster, node)), button(t("Fence"), () => fence(cluster, node))],
      status.nodes[node].state !== "up" && button(t("Confirm power-off"), () => confirmOff(cluster, node)),
      button(t("Remove"), () => removeMember(cluster, "node", node))],
    h("a", { href: `${link(cluster, "what-if")}?fail=${encodeURIComponent(node)}` }, t("What if it fails?")),
  ];
}
