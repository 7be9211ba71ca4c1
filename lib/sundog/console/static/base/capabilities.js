// What kind of cluster this is, and which operations it does not offer. The cluster itself refuses those as well.
import { translate, t } from "./language.js";

const NEEDS_SECOND_NODE = ["request:move", "maintain:node", "balance", "preflight", "simulate"];
const NEEDS_QUORUM = [
  "request", "maintain", "freeze", "stretch", "balance", "replica-restore", "resource-switch", "resource-restart",
];
const MANAGER_NAMES = { pacemaker: "Pacemaker" };

/** Returns the name of the cluster manager that takes the decisions, or "" if that is Sundog. */
export const managerOf = ({ manager }) => manager ? MANAGER_NAMES[manager.name] ?? manager.name : "";

/** Returns the name of the program that starts and stops the resources. */
export const serviceManagerOf = (status) => managerOf(status) || (status.platform === "linux" ? "systemd" : "SMF");

export function describeKind(status) {
  if (status.manager) {
    return t("{manager} cluster", { manager: `${managerOf(status)} ${status.manager.version ?? ""}`.trim() });
  }
  if (status.mode !== "single") return t("Sundog cluster");
  return status.platform === "linux" ? t("Linux server") : t("Single host");
}

/**
 * Returns the reason why the cluster, or one of its groups, does not offer an operation, or "" if it does.
 * `key` is OPERATION, or OPERATION:DETAIL with a value of the field `request` or the name of another field.
 */
export function whyUnsupported({ status }, key, group) {
  const [operation] = key.split(":");
  for (const table of [status?.unsupported, status?.groups[group]?.unsupported]) {
    const entry = table?.[key] ?? table?.[operation];
    if (entry) return translate(entry.reason);
  }
  const lacksNode = status?.mode === "single" && NEEDS_SECOND_NODE.includes(key);
  return lacksNode ? t("This needs a second node, and a single host has none.") : "";
}

/** Another cluster manager decides for itself what it does without quorum. */
export const lacksQuorum = ({ status }) => Boolean(status) && !status.leader && !status.manager;

/** Like `whyUnsupported`, but also for an operation that is impossible only at present. */
export function whyUnavailable(cluster, key, group) {
  const isBlocked = NEEDS_QUORUM.includes(key.split(":")[0]) && lacksQuorum(cluster);
  return whyUnsupported(cluster, key, group) || (isBlocked ? t("This needs quorum, and the cluster has none.") : "");
}

export const isSupported = (cluster, key, group) => !whyUnsupported(cluster, key, group);
