// Begins and ends maintenance: suspensions, drains, frozen monitors and timeout multipliers.
import { callOperation, hasRight, hasZoneRight } from "../base/api.js";
import { managerOf } from "../base/capabilities.js";
import { maintenanceOf } from "../base/health.js";
import { translate, t } from "../base/language.js";
import { openDialog, durationField, flagField, reasonField, seconds } from "./dialog.js";
import { monitorName } from "./monitors.js";
import { actionButton, optionField } from "./unsupported.js";

// Tells the suspensions of a person from those of a job that uses the same account.
const caller = "terminal";

export const maintenancePeriod = {
  fields: (cluster, op, initial = "1h") => [
    reasonField(),
    optionField(cluster, `${op}:for_s`, durationField("lasting", t("Maintenance period"), initial, Boolean(initial))),
  ],
  options: ({ reason, lasting }) => [lasting && ["--for", lasting], "--reason", reason || "TEXT"],
  args: ({ reason, lasting }) => ({ reason, for_s: seconds(lasting) }),
};

export function describeSuspension({ status }) {
  const manager = managerOf(status);
  if (!manager) return t("Running groups keep running. Nothing is moved, restarted or started.");
  return t("Running resources keep running. {manager} does not monitor, stop or start them.", { manager });
}

/** Suspends a group, or the whole cluster if no group is given. */
export function suspend(cluster, group = "") {
  openDialog(cluster, {
    title: `${t("Suspend")}: ${group || cluster.name}`, confirm: t("Suspend"), needsQuorum: true,
    text: describeSuspension(cluster),
    fields: [
      ...maintenancePeriod.fields(cluster, "maintain"),
      optionField(cluster, "maintain:fail_over", flagField("failOver", t("Still fail over if a node fails"))),
    ],
    command: (values) =>
      [group && "group", "suspend", group, maintenancePeriod.options(values), values.failOver && "--fail-over"],
    run: (values) => callOperation(cluster.name, "maintain",
      { request: "suspend", caller, group, fail_over: values.failOver, ...maintenancePeriod.args(values) }),
  });
}

export function stretch(cluster) {
  openDialog(cluster, {
    title: t("Extend timeouts"),
    confirm: t("Extend timeouts"),
    text: t("Multiplies the timeouts for a limited time. Slow nodes are tolerated, but failures are detected later."),
    fields: [
      { name: "factor", label: t("Factor"), type: "number", min: 1, max: 100, step: "any", value: "3", required: true },
      { name: "group", label: t("Group"), options: [["", t("Whole cluster")], ...Object.keys(cluster.status.groups)] },
      ...maintenancePeriod.fields(cluster, "stretch"),
    ],
    command: (values) => ["timeouts", "stretch", values.factor, values.group, maintenancePeriod.options(values)],
    run: (values) => callOperation(cluster.name, "stretch",
      { factor: Number(values.factor), group: values.group, ...maintenancePeriod.args(values) }),
  });
}

/** `kind` is "monitor" or "resource". */
export function freezeButton(cluster, kind, group, name, zone) {
  const full = monitorName({ group, monitor: name });
  const held = maintenanceOf(cluster.status, { group, name });
  const isOwnZone = hasZoneRight(cluster, group, zone);
  if (held) return resumeButton(cluster, held, t("Resume"), isOwnZone);
  const [verb, label] = kind === "monitor" ? ["freeze", t("Freeze")] : ["suspend", t("Suspend")];
  const mayFreeze = isOwnZone || hasRight(cluster, "manage", group);
  return mayFreeze && actionButton(cluster, "freeze", label, () => openDialog(cluster, {
    title: `${label}: ${full}`,
    text: t("Health checks continue, but a failure causes no restart or failover."),
    confirm: label,
    fields: maintenancePeriod.fields(cluster, "freeze"),
    command: (values) => [kind, verb, full, maintenancePeriod.options(values)],
    run: (values) => callOperation(cluster.name, "freeze",
      { request: "suspend", caller, group, name, ...maintenancePeriod.args(values) }),
  }));
}

/** Returns the [command, operation, fields] that end an entry of status.maintenance. */
function resumeRequest(status, { factor, what, reason, scope: { node, group, name } }) {
  const request = "resume";
  const isOneOfSeveral = status.maintenance.filter((entry) => entry.what === what).length > 1;
  const which = isOneOfSeveral ? { which: "reason", reason } : { which: "all" };
  const options = isOneOfSeveral && ["--reason", reason];
  if (factor) return [["timeouts", "reset", group], "stretch", { factor: 1, group }];
  if (node) return [["node", "resume", node], "maintain", { request, node }];
  if (!name) return [[group && "group", "resume", group, options], "maintain", { request, group, ...which }];
  const isResource = Object.hasOwn(status.groups[group]?.resources ?? {}, name);
  const verb = isResource ? ["resource", "resume"] : ["monitor", "thaw"];
  return [[verb, monitorName({ group, monitor: name }), options], "freeze", { request, group, name, ...which }];
}

export function resumeButton(cluster, held, label = t("Resume"), isOwnZone = false) {
  const [command, op, args] = resumeRequest(cluster.status, held);
  if (!isOwnZone && !hasRight(cluster, "manage", op !== "stretch" && args.group)) return false;
  return actionButton(cluster, `${op}:resume`, label, () => openDialog(cluster, {
    title: `${t("Resume")}: ${translate(held.what)}`,
    text: t("Normal operation resumes. Recovery of anything that is down or unhealthy starts at once."),
    confirm: t("Resume"), command: () => command, run: () => callOperation(cluster.name, op, args),
  }));
}
