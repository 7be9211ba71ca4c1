// The headline and the diagnosis of each problem code. health/problem_codes.py lists the codes.
import { formatTime, t, translate } from "../base/language.js";

const MAX_GROUPS = 3;

/** A sentence gets the subject's `name` and the problem's `node`. */
const ALARMS = {
  "manager-down": () => t("Pacemaker does not answer, so the state of the cluster is unknown."),
  "manager-unreadable": () => t("Pacemaker's status cannot be read."),
  "wan-dependent": (p) => t("The groups at site {name} stop if the WAN fails.", p),
  "site-unreachable": (p) => t("Site {name} does not answer.", p),
  "no-quorum": () => t("The cluster has no quorum."),
  "group-owner-down": (p) => t("Group {name} waits to fail over, because its node is down.", p),
  "group-down": (p) => t("Group {name} runs on no node.", p),
  "group-awaits-site": (p) => t("Group {name} waits, because another site may be running it.", p),
  "stop-unproven": (p) => t("The stop of {name} on {node} is unproven.", p),
  "stop-owed": (p) => t("{node} may still have parts of {name}.", p),
  "group-stop-failed": (p) => t("Group {name} failed to stop.", p),
  "group-unhealthy": (p) => t("Group {name} is unhealthy.", p),
  "group-recovering": (p) => t("Group {name} has not recovered from a failure yet.", p),
  "group-multiple-active": (p) => t("Group {name} is active on several nodes.", p),
  "group-blocked": (p) => t("Pacemaker has blocked group {name}.", p),
  "node-unclean": (p) => t("Node {name} is down, and is not fenced yet.", p),
  "cluster-stopped": () => t("An operator has stopped the cluster."),
  "node-down": (p) => t("Node {name} is down.", p),
  "node-detached": (p) => t("Node {name} runs its groups without health checks or failover.", p),
  "vote-lost": (p) => t("The vote of {name} is missing.", p),
  "vote-unreachable": (p) => t("Node {node} cannot reach quorum device {name}.", p),
  "network-lost": (p) => t("Node {node} has lost network {name}.", p),
  "network-impaired": (p) => t("Network {name} is down or unsteady for node {node}.", p),
  "all-links-lost": (p) => t("Node {node} is reached only through a quorum device.", p),
  "path-indirect": (p) => t("Node {node} reaches some nodes only indirectly.", p),
  "link-lost": (p) => t("Heartbeat link {name} does not work.", p),
  "link-loses-data": (p) => t("Link {name} loses large packets.", p),
  "disk-link-slow": (p) => t("Disk {name} is too slow or unreliable as a heartbeat link.", p),
  "fence-device-failed": (p) => p.node ? t("Fence device {name} failed its last test.", p) : null,
  "no-standby": (p) => t("No standby can take over group {name}.", p),
  "next-start-at-risk": (p) => t("The next start of {name} is at risk.", p),
  "zone-edited": (p) => t("Zone {name} has a change that only {node} has.", p),
  "standby-not-ready": (p) => t("Standby {node} is not ready for group {name}.", p),
  "standby-pool-degraded": (p) => t("Pool {name} on standby {node} has lost a disk.", p),
  "ping-target-lost": (p) => t("Ping target {name} does not answer {node}.", p),
  "replicad-down": (p) => t("The replication service on {node} does not answer.", p),
  "replica-foreign-data": (p) => t("Other data on {node} is in the way of the replica of {name}.", p),
  "replica-failing": (p) => t("Replication of group {name} fails on {node}.", p),
  "replica-behind": (p) => t("The replica of group {name} on {node} is behind.", p),
  "replica-property-skipped": (p) => t("The replica of {name} on {node} lacks a dataset property.", p),
  "replica-kept-data": (p) => t("Node {node} keeps writes of group {name} that were never sent.", p),
  "pool-filling": (p) => t("Pool {name} is filling up.", p),
  "pool-data-errors": (p) => t("Pool {name} has permanent data errors on {node}.", p),
  "patch-failed": () => t("Patching has stopped."),
  "drill-failed": (p) => t("The drill of group {name} failed on {node}.", p),
  "drill-overdue": (p) => t("The drill of group {name} on {node} is overdue.", p),
  "drill-leftovers": (p) => t("Node {name} cannot clean up after a drill.", p),
  "half-detached": (p) => t("Pool {name} runs without a half that may have newer writes.", p),
  "pool-unrecorded": (p) => t("The current devices of pool {name} cannot be recorded.", p),
  "stale-mirror": (p) => t("A device of pool {name} has missed recent writes.", p),
  "stray-resource": (p) => t("A resource of {name} is active on {node}, where it should not be.", p),
  "group-cost-host": (p) => t("Group {name} has cost a host, so its recovery is restricted.", p),
  "group-needs-start": (p) => t("Group {name} waits for an operator to start it.", p),
  "failure-recorded": (p) =>
    p.node ? t("Group {name} failed on {node}.", p) : t("Group {name} failed on several nodes.", p),
  "action-failed": (p) => t("Resource {name} has failed on {node}.", p),
  "host-unhealthy": (p) => t("Node {name} is unhealthy.", p),
  "host-monitor-failed": (p) => t("Host monitor {name} fails on {node}.", p),
  "state-disk-full": (p) => t("/var/sundog is full on {name}.", p),
  "state-disk-low": (p) => t("/var/sundog is nearly full on {name}.", p),
  "failfast-down": (p) => t("No group can start on {node}, because failfast does not answer.", p),
  "monitord-down": (p) => t("No health checks run on {node}.", p),
  "alertd-down": (p) => t("Node {node} cannot send alerts.", p),
  "alert-channel-failed": (p) => t("Alerts from {node} do not reach {name}.", p),
  "history-failed": (p) => t("Node {node} cannot update its incident history.", p),
  "layout-failed": (p) => t("Node {name} cannot set up the configured services.", p),
  "config-not-in-force": (p) => t("Node {name} still runs an earlier configuration.", p),
  "check-failed": (p) => t("Health check {name} fails on {node}.", p),
  "check-warning": (p) => t("Health check {name} has a warning on {node}.", p),
  "group-misplaced": (p) => t("Group {name} breaks a placement rule.", p),
  "group-on-drained-node": (p) => t("Group {name} is still on {node}, which is being drained.", p),
  "group-in-transition": (p) => t("Group {name} is starting, stopping or moving.", p),
  "replica-paused": (p) => t("Replication of group {name} is paused.", p),
  "maintenance": (p) => t("Maintenance is active for {name}.", p),
  "lost-half-unset": (p) => t("Pool {name} has a mirror, but no key lost_half.", p),
  "max-loss-unset": () => t("A replica has no max_loss, so its group does not fail over by itself."),
  "no-tie-breaker": () => t("The cluster has no tie-breaker."),
  "ping-unfenced": () => t("Ping targets are used without required fencing."),
  "ufs-unfenced": () => t("Solaris hosts share UFS without required fencing."),
  "vm-unfenced": () => t("Virtual machines share storage without required fencing."),
  "leader-election": () => t("The nodes are choosing which of them leads the cluster."),
  "manager-output-unknown": () => t("Part of Pacemaker's status is not understood."),
  "health-failed": (p) => t("Node {node} cannot assess the cluster's health.", p),
  "report-missing": (p) => t("The health report of {name} is missing or incomplete.", p),
  "monitord-hung": (p) => t("The health checks on {node} have stopped reporting.", p),
  "check-unknown": (p) => t("Health check {name} has no result on {node}.", p),
  "replica-unknown": (p) => t("The state of the replica of {name} on {node} is unknown.", p),
  "fence-device-untested": (p) => t("Fence device {name} of {node} has not been tested yet.", p),
};

/** The message of these codes only repeats the headline. */
const REPEATED = new Set([
  "cluster-stopped", "drill-overdue", "failfast-down", "fence-device-untested", "group-on-drained-node",
  "group-owner-down", "monitord-down", "network-lost", "node-detached", "node-down", "ping-target-lost",
  "pool-data-errors", "replica-paused", "standby-pool-degraded", "state-disk-low", "vote-unreachable", "zone-edited",
]);
/** The message of these codes repeats the headline, and adds the reason after a colon. */
const EXPLAINED = new Set([
  "alert-channel-failed", "check-failed", "check-unknown", "check-warning", "drill-failed", "drill-leftovers",
  "group-awaits-site", "group-down", "group-misplaced", "group-unhealthy", "health-failed", "history-failed",
  "host-monitor-failed", "host-unhealthy", "manager-down", "manager-unreadable", "next-start-at-risk", "no-quorum",
  "no-standby", "replica-behind", "replica-failing", "replica-kept-data", "replica-property-skipped",
  "patch-failed", "standby-not-ready", "state-disk-full", "vote-lost",
]);

/** Returns the text after the first colon. A translation that is punctuated otherwise stays whole. */
function reasonOf(message) {
  const [english, shown] = [message, translate(message)].map((text) => text.split(": "));
  return shown.slice(shown.length > 1 && shown.length === english.length ? 1 : 0).join(": ");
}

const subjectName = ({ subject }) => subject.kind === "maintenance" ? translate(subject.name) : subject.name;
const capitalise = (text) => text.charAt(0).toUpperCase() + text.slice(1);

/** The message about a single resource is a plain sentence already. */
function ownSentence(problem) {
  if (problem.resource) return capitalise(translate(problem.message));
  return ALARMS[problem.code]?.({ name: subjectName(problem), node: problem.node });
}

/** Any other code has the coordinator's message as its headline. */
export const alarmSentence = (problem) => ownSentence(problem) ?? translate(problem.message);

/** Words the coordinator's findings again, so that the times are in the user's time zone. */
function describeSite({ groups, copies }) {
  const describeCopy = ({ group, site, last_round: time }) =>
    t("The copy of {group} at site {site} is from {time}.", { group, site, time: formatTime(time) });
  return [t("{groups} ran there.", { groups: groups.join(", ") }), ...copies.map(describeCopy)].join(" ");
}

/** Returns the coordinator's diagnosis, if possible without the words of the headline. */
export function alarmDiagnosis(status, problem) {
  const { code, group, site, message } = problem;
  if (!ownSentence(problem) || problem.resource || REPEATED.has(code)) return "";
  if (site?.waiting?.length || site?.takeover) return translate(message);
  if (site?.groups.length === 0) return "";
  if (site?.groups.length <= MAX_GROUPS) return describeSite(site);
  const service = status.groups[group]?.service;
  if (code === "group-unhealthy" && service?.state === "failed") return translate(service.reason);
  if (code === "no-quorum" && !status.manager && status.waits) return translate(status.waits);
  return EXPLAINED.has(code) ? reasonOf(message) : translate(message);
}
