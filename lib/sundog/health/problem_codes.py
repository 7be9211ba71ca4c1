"""The catalogue of problem codes, with the severity and alert delay of each. docs/reference/health.md has the same
table.
"""

from typing import NamedTuple

#: The overall health of a cluster. `critical` also names a severity.
OK = "ok"
DEGRADED = "degraded"
CRITICAL = "critical"
STOPPED = "stopped"
WARNING = "warning"
UNKNOWN = "unknown"
#: Worst first.
SEVERITIES = (CRITICAL, WARNING, UNKNOWN)
#: One outage passes through several of these problems and nodes while the group is retried.
OUTAGE_CODES = ("group-owner-down", "group-down", "group-stop-failed", "group-unhealthy", "group-recovering")


def list_disk_failures(name: str) -> set[tuple[str, str]]:
    """Return the code and the subject's name of each problem which says that the disk does not work at all."""
    return {("vote-lost", name), ("vote-unreachable", name), ("link-lost", f"disk:{name}")}


class ProblemType(NamedTuple):
    """The properties of one problem code. `subject` is the kind of object that has the problem.

    A problem appears in the status at once, but causes an alert only when it has lasted `alert_after_s`, so that a
    start or an election sends none. `incident` is true if the incident history reports the same event with its own
    alert.
    """

    severity: str
    subject: str
    alert_after_s: float
    meaning: str
    incident: bool = False


PROBLEM_TYPES: dict[str, ProblemType] = {
    "manager-down": ProblemType(
        CRITICAL,
        "cluster",
        30,
        "Pacemaker is absent, stopped or hung on the agent's node, or its reading is stale",
    ),
    "manager-unreadable": ProblemType(
        CRITICAL, "cluster", 30, "Pacemaker's output is damaged, too large, or has an incompatible XML schema"
    ),
    "no-quorum": ProblemType(
        CRITICAL, "cluster", 30, "this node is in no partition with a majority of the votes", incident=True
    ),
    "group-owner-down": ProblemType(
        CRITICAL,
        "group",
        10,
        "the group's owner is down, and the failover waits for fencing or a timeout",
        incident=True,
    ),
    "group-awaits-site": ProblemType(
        CRITICAL, "group", 15, "after an outage, a group stays down because a silent site may have taken it over"
    ),
    "group-down": ProblemType(CRITICAL, "group", 30, "a group that should be online runs on no node", incident=True),
    "group-stop-failed": ProblemType(CRITICAL, "group", 10, "the group failed to stop on its owner", incident=True),
    "stop-unproven": ProblemType(
        CRITICAL, "resource", 10, "a resource's own stop has failed, and Sundog sees nothing of it that is active"
    ),
    "group-unhealthy": ProblemType(
        CRITICAL,
        "group",
        30,
        "a resource of an online group failed its health check, or is not online",
        incident=True,
    ),
    "application-down": ProblemType(
        CRITICAL,
        "resource",
        30,
        "a further resource of an unhealthy group has failed, and is not critical",
        incident=True,
    ),
    "group-recovering": ProblemType(
        CRITICAL, "group", 60, "the group is stopping or starting after a failure", incident=True
    ),
    "group-multiple-active": ProblemType(CRITICAL, "group", 10, "a Pacemaker resource is active on several nodes"),
    "group-blocked": ProblemType(CRITICAL, "group", 10, "Pacemaker has blocked a resource, and does not recover it"),
    "node-unclean": ProblemType(CRITICAL, "node", 30, "a Pacemaker node is lost, and is not fenced yet"),
    "cluster-stopped": ProblemType(WARNING, "cluster", 0, "an operator ran `sundog cluster stop`"),
    "site-unreachable": ProblemType(
        WARNING,
        "site",
        30,
        "no node of another site answers; critical if a group is down or quorum is lost as a result",
        incident=True,
    ),
    "node-down": ProblemType(WARNING, "node", 30, "a node is down or not in the cluster", incident=True),
    "all-links-lost": ProblemType(WARNING, "node", 15, "two nodes reach each other only through a quorum device"),
    "path-indirect": ProblemType(WARNING, "node", 15, "two nodes reach each other only through a third"),
    "node-detached": ProblemType(WARNING, "node", 0, "a node runs its groups without a coordinator"),
    "vote-lost": ProblemType(
        WARNING, "vote", 15, "a witness, quorum disk, ping tie-breaker or running node does not vote"
    ),
    "vote-unreachable": ProblemType(WARNING, "vote", 15, "one node cannot reach a quorum device that others reach"),
    "network-lost": ProblemType(
        WARNING, "network", 15, "a node is cut off from a network in which clients reach its groups"
    ),
    "network-impaired": ProblemType(
        WARNING,
        "network",
        15,
        "a node has lost a link or cannot reach its routers, and no other node is known to have a better connection",
    ),
    "link-lost": ProblemType(WARNING, "link", 15, "a heartbeat link does not work between nodes that are up"),
    "link-loses-data": ProblemType(WARNING, "link", 15, "a link passes small packets but not large ones"),
    "disk-link-slow": ProblemType(
        WARNING, "link", 60, "a quorum disk or disk link is too slow, or fails too often, to replace the other links"
    ),
    "fence-device-failed": ProblemType(WARNING, "fence-device", 15, "a fence device failed its last test"),
    "wan-dependent": ProblemType(WARNING, "site", 60, "groups run at a site that has no quorum without another site"),
    "no-standby": ProblemType(WARNING, "group", 60, "none of the group's other nodes could take it over"),
    "standby-not-ready": ProblemType(WARNING, "group", 60, "a standby cannot start the group, or one of its resources"),
    "next-start-at-risk": ProblemType(
        WARNING, "resource", 60, "a change under a running group would harm its next start, on any node"
    ),
    "zone-edited": ProblemType(WARNING, "resource", 60, "a zone was changed with zonecfg on one node only"),
    "standby-pool-degraded": ProblemType(WARNING, "pool", 60, "the pool of a standby's replica has lost a disk"),
    "ping-target-lost": ProblemType(WARNING, "vote", 60, "a ping target is silent, but enough others answer"),
    "replicad-down": ProblemType(
        WARNING, "daemon", 30, "the replication service does not report, so nothing is copied to or from the node"
    ),
    "replica-foreign-data": ProblemType(
        WARNING, "group", 15, "a standby has other data under the name of the replicated dataset"
    ),
    "replica-failing": ProblemType(
        WARNING, "group", 30, "replication fails, for example because a standby's pool is full"
    ),
    "replica-behind": ProblemType(
        WARNING, "group", 60, "a standby is not known to be within `max_loss`, or has no complete copy"
    ),
    "replica-property-skipped": ProblemType(
        WARNING,
        "group",
        60,
        "a standby's pool rejects a tuning property, quota or reservation; a failover works without it",
    ),
    "replica-kept-data": ProblemType(
        WARNING, "group", 60, "a node keeps writes that were never sent, until an operator discards them"
    ),
    "pool-data-errors": ProblemType(WARNING, "pool", 15, "a shared pool or a replica's pool has permanent data errors"),
    "pool-filling": ProblemType(
        WARNING, "pool", 60, "a health check warns that a pool is nearly full, or soon will be"
    ),
    "patch-failed": ProblemType(
        WARNING, "cluster", 0, "`sundog upgrade --os` has failed, and was not repeated or cancelled"
    ),
    "drill-failed": ProblemType(WARNING, "group", 0, "the group's last drill on a standby failed"),
    "drill-overdue": ProblemType(WARNING, "group", 0, "a standby's scheduled drill is two days late"),
    "drill-leftovers": ProblemType(WARNING, "node", 120, "the clones or processes of a drill cannot be removed"),
    "half-detached": ProblemType(WARNING, "pool", 15, "a pool runs without a half that may have newer writes"),
    "pool-unrecorded": ProblemType(WARNING, "pool", 60, "the current devices of a redundant pool cannot be recorded"),
    "stale-mirror": ProblemType(WARNING, "pool", 15, "a device of a redundant pool has missed recent writes"),
    "stray-resource": ProblemType(WARNING, "group", 15, "a resource is active on a node without a permit"),
    "stop-owed": ProblemType(
        WARNING,
        "resource",
        60,
        "a node could not stop a resource that it had started before a crash or before the resource's removal",
    ),
    "group-cost-host": ProblemType(
        WARNING,
        "group",
        15,
        "a host was reset or lost during the group's start, stop or recovery, so further recovery is restricted",
    ),
    "group-needs-start": ProblemType(WARNING, "group", 60, "a group with `start: manual` waits for an operator"),
    "failure-recorded": ProblemType(WARNING, "group", 60, "a recent failure keeps the group off a node", incident=True),
    "action-failed": ProblemType(WARNING, "resource", 0, "a Pacemaker resource has a failed action or a fail count"),
    "host-unhealthy": ProblemType(
        WARNING,
        "node",
        15,
        "a `protection` check of the host fails, or its name, key, routes, firewall, watchdog or SCSI key are wrong",
    ),
    "host-monitor-failed": ProblemType(WARNING, "monitor", 15, "a host monitor failed its health check", incident=True),
    "state-disk-full": ProblemType(WARNING, "node", 0, "/var/sundog is full"),
    "state-disk-low": ProblemType(WARNING, "node", 60, "/var/sundog is 90 % full, with less than 1 GiB free"),
    "failfast-down": ProblemType(WARNING, "daemon", 30, "failfast does not answer, so the node starts no group"),
    "monitord-down": ProblemType(WARNING, "daemon", 60, "monitord is not running, so the node runs no health checks"),
    "alertd-down": ProblemType(WARNING, "daemon", 30, "alerts are configured, and alertd is absent or hangs"),
    "alert-channel-failed": ProblemType(WARNING, "alert", 60, "an alert channel does not accept its alerts"),
    "history-failed": ProblemType(
        WARNING, "daemon", 60, "an internal error keeps a node from writing or merging the incident history"
    ),
    "layout-failed": ProblemType(WARNING, "node", 30, "a node cannot set up the SMF instances of the configuration"),
    "config-not-in-force": ProblemType(WARNING, "node", 120, "a node does not run the cluster's active configuration"),
    "check-failed": ProblemType(
        WARNING, "check", 60, "a health check fails, but is frozen, suspended or only a member of `any` or `all`"
    ),
    "check-warning": ProblemType(WARNING, "check", 60, "a health check passes with any other warning"),
    "group-misplaced": ProblemType(WARNING, "group", 600, "a running group breaks a placement rule"),
    "group-on-drained-node": ProblemType(WARNING, "group", 0, "a group still runs on a drained node"),
    "group-in-transition": ProblemType(
        WARNING,
        "group",
        120,
        "a planned start, restart or switchover is in progress or not verified yet, or a restart by SMF",
    ),
    "replica-paused": ProblemType(WARNING, "group", 0, "an operator has paused replication"),
    "maintenance": ProblemType(
        WARNING, "maintenance", 0, "a drain, suspension, frozen monitor or timeout multiplier is active"
    ),
    "no-tie-breaker": ProblemType(WARNING, "cluster", 600, "the failure of one node would stop every group"),
    "ping-unfenced": ProblemType(
        WARNING, "cluster", 600, "ping targets decide about shared or replicated data without required fencing"
    ),
    "ufs-unfenced": ProblemType(WARNING, "cluster", 600, "Solaris hosts share UFS without required fencing"),
    "vm-unfenced": ProblemType(
        WARNING, "cluster", 600, "virtual machines share a pool or a disk without required fencing"
    ),
    "lost-half-unset": ProblemType(WARNING, "pool", 600, "a pool with a mirror has no `lost_half`"),
    "max-loss-unset": ProblemType(WARNING, "group", 600, "a replica has no `max_loss`, so its failover waits"),
    "leader-election": ProblemType(UNKNOWN, "cluster", 30, "the leader is gone, and this node's lease still holds"),
    "manager-output-unknown": ProblemType(
        UNKNOWN, "cluster", 60, "Pacemaker's output has a newer XML schema, or an unknown element or value"
    ),
    "health-failed": ProblemType(
        UNKNOWN, "daemon", 60, "an internal error keeps a node from computing or exchanging health reports"
    ),
    "report-missing": ProblemType(UNKNOWN, "node", 60, "a node is up, but its health report is missing or old"),
    "monitord-hung": ProblemType(UNKNOWN, "daemon", 20, "monitord is silent, so its last results count as unknown"),
    "check-unknown": ProblemType(UNKNOWN, "check", 60, "a health check has an unknown or overdue result"),
    "replica-unknown": ProblemType(UNKNOWN, "group", 60, "a node has not read its copy, or a standby has no quorum"),
    "fence-device-untested": ProblemType(UNKNOWN, "fence-device", 300, "no node has tested a fence device yet"),
}
