// The dialog for each action that the cluster's health can name as a problem's `next_step`.
import { hasRight } from "../base/api.js";
import { isSupported } from "../base/capabilities.js";
import { t, translate } from "../base/language.js";
import { button, risky } from "../base/widgets.js";
import { zoneOf } from "../base/zones.js";
import { drillButton } from "../views/drills.js";
import { start, testAlert } from "./cluster.js";
import { openDialog } from "./dialog.js";
import { bringOnline, clearButton, moveGroup, restart } from "./groups.js";
import { confirmOff, testFence } from "./hosts.js";
import { resumeButton } from "./maintenance.js";
import { resumeReplicationButton } from "./replicas.js";
import { mayOperate, resourceName, restartResource } from "./resources.js";
import {
  forceQuorumButton, moveVotesButton, startDespiteSilentSite, switchoverButton, takeoverButton,
} from "./sites.js";

const may = (cluster, right, key, group) => hasRight(cluster, right, group) && isSupported(cluster, key, group);

function startCluster(cluster) {
  const title = t("Start the cluster");
  const text = t("Starts the groups of a stopped cluster.");
  return may(cluster, "manage", "request:start-cluster")
    && button(title, () => openDialog(cluster, { title, text, confirm: title, ...start(cluster) }));
}

function endMaintenance(cluster, step) {
  const held = cluster.status.maintenance?.find(({ what }) => what === step.what);
  return held && resumeButton(cluster, held, t("End maintenance"));
}

function restartButton(cluster, { group, resource }) {
  if (!resource) {
    return may(cluster, "manage", "request:restart", group) && button(t("Restart"), () => restart(cluster, group));
  }
  const zone = zoneOf(cluster.status.groups[group], resource)?.zone;
  return mayOperate(cluster, group, zone) && isSupported(cluster, "resource-restart", group)
    && button(t("Restart"), () => restartResource(cluster, group, resource));
}

/** Returns what a step acts on, or nothing if that is the cluster or a site, which its label names. */
export function stepSubject(cluster, { action, group, resource, node, alert, what }) {
  if (action === "restart" && resource) return resourceName(cluster, group, resource);
  return group ?? alert ?? (action.startsWith("fence-") ? node : translate(what));
}

const BUTTONS = {
  "site-takeover": takeoverButton,
  "site-switchover": switchoverButton,
  "move-votes": moveVotesButton,
  "force-quorum": forceQuorumButton,
  "start-cluster": startCluster,
  "end-maintenance": endMaintenance,
  "start-despite-silent-site": (cluster, { group }) => may(cluster, "configure", "start-despite-silent-site", group)
    && risky(button(t("Start without waiting"), () => startDespiteSilentSite(cluster, group))),
  "restart": restartButton,
  "clear": (cluster, { group }) =>
    may(cluster, "manage", "request:clear", group) && clearButton(cluster, group, t("Clear")),
  "online": (cluster, { group }) =>
    may(cluster, "manage", "request:online", group) && button(t("Bring online"), () => bringOnline(cluster, group)),
  "move": (cluster, { group }) =>
    may(cluster, "manage", "request:move", group) && button(t("Move"), () => moveGroup(cluster, group)),
  "drill": (cluster, { group, node }) => may(cluster, "manage", "drill", group) && drillButton(cluster, group, node),
  "replica-resume": (cluster, { group }) =>
    may(cluster, "manage", "replica-resume", group) && resumeReplicationButton(cluster, group),
  "fence-confirm": (cluster, { node }) =>
    may(cluster, "configure", "fence") && risky(button(t("Confirm power-off"), () => confirmOff(cluster, node))),
  "fence-test": (cluster, { node }) =>
    may(cluster, "configure", "fence-test") && button(t("Test"), () => testFence(cluster, node)),
  "alert-test": (cluster, { alert }) =>
    may(cluster, "manage", "alert-test") && button(t("Test"), () => testAlert(cluster, alert)),
};

/** Returns the button that opens the step's dialog, or null if the step is unknown or the user may not take it. */
export function nextStepButton(cluster, step, props = {}) {
  const found = BUTTONS[step?.action]?.(cluster, step) || null;
  // A risky step must not look like the recommended one.
  if (found) found.props = { ...props, ...found.props };
  return found;
}
