// The sentence and the button of each problem code. health/problem_codes.py lists the codes.
import { start, testAlert } from "../actions/cluster.js";
import { openDialog } from "../actions/dialog.js";
import { bringOnline, clearButton, moveGroup } from "../actions/groups.js";
import { testFence } from "../actions/hosts.js";
import { resumeButton } from "../actions/maintenance.js";
import { resumeReplicationButton } from "../actions/replicas.js";
import { hasRight } from "../base/api.js";
import { isSupported } from "../base/capabilities.js";
import { t, translate } from "../base/language.js";
import { link } from "../base/route.js";
import { button } from "../base/widgets.js";
import { drillButton } from "./drills.js";
import { showLog } from "./problem-log.js";

const may = (cluster, right, key, group) => hasRight(cluster, right, group) && isSupported(cluster, key, group);

function visit(cluster, label, ...place) {
  const href = link(cluster, ...place);
  return location.hash.split("?")[0] !== href && button(label, () => { location.hash = href; });
}

// Each of these returns a button, or nothing if the user, the cluster or the current page has no use for it.
const log = (cluster, problem, host) => button(t("Show log"), () => showLog(cluster, problem, host));
const nodeLog = (cluster, problem) => !cluster.status.manager && log(cluster, problem, problem.node);
const nodes = (cluster) => hasRight(cluster, "read") && visit(cluster, t("Show nodes"), "hosts");
const groupPage = (cluster, { group }) => group && visit(cluster, t("Show group"), "groups", group);
const monitors = (cluster) => visit(cluster, t("Show monitors"), "monitors");
const configuration = (cluster) =>
  may(cluster, "configure", "apply") && visit(cluster, t("Edit configuration"), "configuration");
const clear = (cluster, { group }) =>
  may(cluster, "manage", "request:clear", group) && clearButton(cluster, group, t("Clear"));
const startGroup = (cluster, { group }) =>
  may(cluster, "manage", "request:online", group) && button(t("Bring online"), () => bringOnline(cluster, group));
const move = (cluster, { group }) =>
  may(cluster, "manage", "request:move", group) && button(t("Move"), () => moveGroup(cluster, group));
const drill = (cluster, { group, node }) => may(cluster, "manage", "drill", group) && drillButton(cluster, group, node);
const resumeReplication = (cluster, { group }) =>
  may(cluster, "manage", "replica-resume", group) && resumeReplicationButton(cluster, group);
const fenceTest = (cluster, { node }) =>
  may(cluster, "configure", "fence-test") && button(t("Test"), () => testFence(cluster, node));
const alertTest = (cluster, { subject }) =>
  may(cluster, "manage", "alert-test") && button(t("Test"), () => testAlert(cluster, subject.name));

/** A group's check is named GROUP.CHECK. */
function check(cluster, { subject }) {
  const [group, part] = subject.name.split(".");
  return part ? groupPage(cluster, { group }) : monitors(cluster);
}

function startCluster(cluster) {
  const title = t("Start the cluster");
  const text = t("Starts the groups of a stopped cluster.");
  return may(cluster, "manage", "request:start-cluster")
    && button(title, () => openDialog(cluster, { title, text, confirm: title, ...start(cluster) }));
}

function endMaintenance(cluster, { subject }) {
  const held = cluster.status.maintenance?.find(({ what }) => what === subject.name);
  return held && resumeButton(cluster, held, t("End maintenance"));
}

/** A sentence gets the subject's `name` and the problem's `node`. */
const ALARMS = {
  "manager-down": [log, () => t("Pacemaker does not answer, so the state of the cluster is unknown.")],
  "manager-unreadable": [log, () => t("Pacemaker's status cannot be read.")],
  "no-quorum": [nodes, () => t("The cluster has no quorum.")],
  "group-owner-down": [nodes, (p) => t("Group {name} waits to fail over, because its node is down.", p)],
  "group-down": [log, (p) => t("Group {name} runs on no node.", p)],
  "group-stop-failed": [log, (p) => t("Group {name} failed to stop.", p)],
  "group-unhealthy": [log, (p) => t("Group {name} is unhealthy.", p)],
  "group-recovering": [log, (p) => t("Group {name} has not recovered from a failure yet.", p)],
  "group-multiple-active": [groupPage, (p) => t("Group {name} is active on several nodes.", p)],
  "group-blocked": [log, (p) => t("Pacemaker has blocked group {name}.", p)],
  "node-unclean": [nodes, (p) => t("Node {name} is lost, and is not fenced yet.", p)],
  "cluster-stopped": [startCluster, () => t("An operator has stopped the cluster.")],
  "node-down": [nodes, (p) => t("Node {name} is down or not in the cluster.", p)],
  "node-detached": [nodes, (p) => t("Node {name} runs its groups without health checks or failover.", p)],
  "vote-lost": [nodes, (p) => t("The vote of {name} is missing.", p)],
  "vote-unreachable": [nodeLog, (p) => t("Node {node} cannot reach quorum device {name}.", p)],
  "link-lost": [nodes, (p) => t("Heartbeat link {name} does not work.", p)],
  "fence-device-failed": [fenceTest, (p) => p.node ? t("Fence device {name} failed its last test.", p) : null],
  "no-standby": [groupPage, (p) => t("No standby can take over group {name}.", p)],
  "standby-not-ready": [groupPage, (p) => t("Standby {node} is not ready for group {name}.", p)],
  "standby-pool-degraded": [groupPage, (p) => t("Pool {name} on standby {node} has lost a disk.", p)],
  "ping-target-lost": [nodes, (p) => t("Ping target {name} does not answer {node}.", p)],
  "replicad-down": [nodeLog, (p) => t("The replication service on {node} does not answer.", p)],
  "replica-foreign-data": [groupPage, (p) => t("Other data on {node} is in the way of the replica of {name}.", p)],
  "replica-failing": [log, (p) => t("Replication of group {name} fails on {node}.", p)],
  "replica-behind": [groupPage, (p) => t("The replica of group {name} on {node} is behind.", p)],
  "replica-property-skipped": [groupPage, (p) => t("The replica of {name} on {node} lacks a dataset property.", p)],
  "replica-kept-data": [groupPage, (p) => t("Node {node} keeps writes of group {name} that were never sent.", p)],
  "pool-data-errors": [log, (p) => t("Pool {name} has permanent data errors on {node}.", p)],
  "drill-failed": [groupPage, (p) => t("The drill of group {name} failed on {node}.", p)],
  "drill-overdue": [drill, (p) => t("The drill of group {name} on {node} is overdue.", p)],
  "drill-leftovers": [nodeLog, (p) => t("Node {name} cannot clean up after a drill.", p)],
  "stale-mirror": [log, (p) => t("A device of pool {name} has missed recent writes.", p)],
  "stray-resource": [log, (p) => t("A resource of {name} is active on {node}, where it should not be.", p)],
  "group-needs-start": [startGroup, (p) => t("Group {name} waits for an operator to start it.", p)],
  "failure-recorded": [clear, (p) =>
    p.node ? t("Group {name} failed on {node}.", p) : t("Group {name} failed on several nodes.", p)],
  "action-failed": [clear, (p) => t("Resource {name} has failed on {node}.", p)],
  "host-unhealthy": [nodeLog, (p) => t("Node {name} is unhealthy.", p)],
  "host-monitor-failed": [monitors, (p) => t("Host monitor {name} fails on {node}.", p)],
  "state-disk-full": [nodeLog, (p) => t("/var/sundog is full on {name}.", p)],
  "state-disk-low": [nodeLog, (p) => t("/var/sundog is nearly full on {name}.", p)],
  "failfast-down": [nodeLog, (p) => t("No group can start on {node}, because failfast does not answer.", p)],
  "monitord-down": [nodeLog, (p) => t("No health checks run on {node}.", p)],
  "alertd-down": [nodeLog, (p) => t("Node {node} cannot send alerts.", p)],
  "alert-channel-failed": [alertTest, (p) => t("Alerts from {node} do not reach {name}.", p)],
  "history-failed": [nodeLog, (p) => t("Node {node} cannot update its incident history.", p)],
  "layout-failed": [nodeLog, (p) => t("Node {name} cannot set up the configured services.", p)],
  "config-not-in-force": [nodeLog, (p) => t("Node {name} still runs an earlier configuration.", p)],
  "check-failed": [check, (p) => t("Health check {name} fails on {node}.", p)],
  "check-warning": [check, (p) => t("Health check {name} has a warning on {node}.", p)],
  "group-misplaced": [move, (p) => t("Group {name} breaks a placement rule.", p)],
  "group-on-drained-node": [groupPage, (p) => t("Group {name} is still on {node}, which is being drained.", p)],
  "group-in-transition": [groupPage, (p) => t("Group {name} is starting, stopping or moving.", p)],
  "replica-paused": [resumeReplication, (p) => t("Replication of group {name} is paused.", p)],
  "maintenance": [endMaintenance, (p) => t("Maintenance is active for {name}.", p)],
  "vm-unfenced": [configuration, () => t("Virtual machines share storage without required fencing.")],
  "leader-election": [nodes, () => t("The nodes are choosing which of them leads the cluster.")],
  "manager-output-unknown": [log, () => t("Part of Pacemaker's status is not understood.")],
  "health-failed": [nodeLog, (p) => t("Node {node} cannot assess the cluster's health.", p)],
  "report-missing": [nodes, (p) => t("The health report of {name} is missing or incomplete.", p)],
  "monitord-hung": [nodeLog, (p) => t("The health checks on {node} have stopped reporting.", p)],
  "check-unknown": [check, (p) => t("Health check {name} has no result on {node}.", p)],
  "replica-unknown": [groupPage, (p) => t("The state of the replica of {name} on {node} is unknown.", p)],
  "fence-device-untested": [fenceTest, (p) => t("Fence device {name} of {node} has not been tested yet.", p)],
};

export const subjectName = ({ subject }) => subject.kind === "maintenance" ? translate(subject.name) : subject.name;

/** A code of a later version has the coordinator's own message. */
export function alarmSentence(problem) {
  return ALARMS[problem.code]?.[1]?.({ name: subjectName(problem), node: problem.node }) ?? translate(problem.message);
}

/** Returns the button for the next step. A user who may not take that step is offered the log. */
export const alarmButton = (cluster, problem) => ALARMS[problem.code]?.[0]?.(cluster, problem) || log(cluster, problem);
