"""Cause codes, which say why a group is in its state or why a request was refused.

A cause is a code with fields. Decisions read the code, and sentences.py renders the sentence for people. The codes are
stored in ledgers and journals and shown by `sundog status --json`, so they never change. docs/reference/causes.md lists
them.
"""

from collections.abc import Mapping
from dataclasses import replace
from typing import Any

from sundog.records import dataclass


@dataclass(frozen=True)
class Cause:
    """A cause code with its fields. The comment on each code names the fields that it uses; the others are empty."""

    code: str
    node: str = ""
    group: str = ""  # a group other than the one that the cause is about
    resource: str = ""
    monitor: str = ""
    detail: str = ""  # text for people, often from an operator or a command; never parsed

    def as_json(self) -> dict[str, str]:
        """Return the code and the fields that are set."""
        fields = {
            "node": self.node,
            "group": self.group,
            "resource": self.resource,
            "monitor": self.monitor,
            "detail": self.detail,
        }
        return {"code": self.code, **{name: value for name, value in fields.items() if value}}

    def with_code(self, code: str, node: str = "") -> "Cause":
        """Return a cause with another code and node, about the same resource, monitor and detail."""
        return replace(self, code=code, node=node)


def from_json(document: Mapping[str, Any]) -> Cause:
    """Reverse `Cause.as_json`. Unknown keys, and values that are not strings, are ignored."""

    def text(name: str) -> str:
        value = document.get(name)
        return value if isinstance(value, str) else ""

    return Cause(text("code") or OTHER, text("node"), text("group"), text("resource"), text("monitor"), text("detail"))


#: The main cause, followed by any additional ones.
Causes = tuple[Cause, ...]

NONE = "none"  # nothing has happened to the group yet
OTHER = "other"  # detail: a reason that has no code, such as one of an earlier version

# Placement.
FIRST_START = "first-start"
NODE_AVAILABLE = "node-available"  # node: the group starts there after no node could run it
NO_NODE = "no-node"  # detail: the reason why each node cannot run the group
SUSPENDED = "suspended"  # detail: the operator's reason. The group is down, and maintenance prevents its start
FAILBACK = "failback"  # node: the preferred node
DISPLACED = "displaced"  # group: the group with a higher priority
FOLLOWS_PARTNER = "follows-partner"  # group: the affinity partner (`together`)
DEPENDENCY_OFFLINE = "dependency-offline"  # group: the group that this one depends on (`after`)
CANNOT_START = "cannot-start"  # node, detail
MANUAL_START = "manual-start"
REMOVED = "removed"  # the group was removed from the configuration
NODE_REMOVED = "node-removed"  # node
FINAL_ROUND_FAILED = "final-round-failed"  # node: the target of a switchover, which did not get the last writes
SOURCE_UNKNOWN = "source-unknown"  # after a forced quorum, a replicated group stops until its newest copy is known

# Requests of operators.
ONLINE_REQUESTED = "online-requested"
NODE_REQUESTED = "node-requested"  # node: the node that the operator chose
OFFLINE_REQUESTED = "offline-requested"
RESTART_REQUESTED = "restart-requested"  # node: if set, it applies a configuration, which may remove the group
MOVE_REQUESTED = "move-requested"  # node: the target
MOVED = "moved"  # node: the source
MOVED_BY_HAND = "moved-by-hand"  # node: a resource that has failed on the owner is active there
STOP_RETRIED = "stop-retried"
CLUSTER_STOPPED = "cluster-stopped"
CLUSTER_STARTED = "cluster-started"
DRAINED = "drained"  # node, detail: the operator's reason
SHUTDOWN = "shutdown"  # node: its coordinator shuts down
SHUTDOWN_NO_NODE = "shutdown-no-node"  # node: as SHUTDOWN, and no other node can run the group

# Failures of the group. All have node, and also resource, monitor and detail as in RESOURCE_FAILED.
UNHEALTHY = "unhealthy"  # the group is online and fails a health check now; NO_FAILOVER follows
FAILOVER = "failover"  # the group leaves or has left the node where it failed a health check
FINAL_STOP = "final-stop"
FINAL_RESET = "final-reset"
FAILED = "failed"  # the start failed, or the service manager gave up

# Recovery and stops.
NO_FAILOVER = "no-failover"  # detail: the reason why an unhealthy group stays on its node
RECOVERED = "recovered"
UNVERIFIED = "unverified"  # resource, monitor, detail: the last failure; its checks neither fail nor pass
RETRIED = "retried"  # the group is started again after it failed on all its nodes
STOP_ABORTED = "stop-aborted"  # detail: the blocking processes; or node, detail: its replica is behind
STOP_FAILED = "stop-failed"  # node, detail
STOP_FAILED_RESET = "stop-failed-reset"  # node, detail: as STOP_FAILED, and the node resets itself
STOP_UNPROVEN = "stop-unproven"  # node, detail: as STOP_FAILED, but only an exit status is missing
STOP_PROVEN = "stop-proven"  # node: the stop goes on after STOP_UNPROVEN
RESTARTED_IN_PLACE = "restarted-in-place"  # node: the group cannot leave it after STOP_UNPROVEN
STOPPED_LATE = "stopped-late"  # node: a stop that had failed has completed

# Loss of the owner. All have node, except SPLIT_BRAIN.
WAITS_FOR_FENCE = "waits-for-fence"  # detail: the last reply of the fence device
NODE_RETURNED = "node-returned"  # the node rejoined before it was fenced
NODE_SILENT = "node-silent"  # detail: the duration of the silence
NODE_OFF = "node-off"  # detail: the proof
NODE_BARRED = "node-barred"  # detail: the proof that the node cannot write to its disks
NODE_RESET = "node-reset"  # the node has announced its reset
NODE_REBOOTED = "node-rebooted"
SPLIT_BRAIN = "split-brain"  # group: the group itself

# Failures that an owner reports (`GroupReport.finding`, `Failure.finding`).
RESOURCE_FAILED = "resource-failed"  # detail; resource, if one resource failed; monitor, if a monitor detected it
ADOPTED = "adopted"  # detail: the coordinator found the group in this state when it started

# The causes of a verdict besides RESOURCE_FAILED (core/group/service_verdict.py). No ledger stores them.
CLIENTS_BLOCKED = "clients-blocked"  # resource, monitor, detail
RECOVERY_UNVERIFIED = "recovery-unverified"  # resource, monitor; detail: why the failed check has no result now
RESOURCES_CHANGING = "resources-changing"  # resource, once the order has reached it
RESOURCE_IN_TRANSITION = "resource-in-transition"  # resource
CHECKS_NOT_RUNNING = "checks-not-running"
CHECK_INCONCLUSIVE = "check-inconclusive"  # resource, monitor, detail
CHECK_PENDING = "check-pending"  # resource, monitor, detail
PART_SUSPENDED = "part-suspended"  # resource, monitor, detail

NO_CAUSE = Cause(NONE)

# Reasons for refusing a request. They are the `code` of an error (errors.py).
UNKNOWN_OP = "unknown-op"  # the coordinator's version lacks the operation
UNKNOWN_REQUEST = "unknown-request"  # the leader's version lacks the request
UNKNOWN_GROUP = "unknown-group"
IN_MAINTENANCE = "in-maintenance"  # the group is suspended, or the node is drained
CANNOT_PLACE = "cannot-place"
OUTAGE_FORESEEN = "outage-foreseen"  # a serving application would not start again
WRONG_STATE = "wrong-state"
NO_LEADER = "no-leader"

#: The group has no history: it is new, or was added to the configuration again.
NEVER_STARTED = frozenset({NONE, REMOVED})
#: The group should be online, but no node can run it.
UNPLACED = frozenset({NO_NODE, SUSPENDED})
#: As UNPLACED, or the group waits for a group that it depends on. These causes end when the group gets a node.
WITHOUT_NODE = UNPLACED | frozenset({DEPENDENCY_OFFLINE})
#: The group leaves a node whose coordinator shuts down.
SHUTDOWNS = frozenset({SHUTDOWN, SHUTDOWN_NO_NODE})
#: The owner is known to have stopped writing, so the failover need not wait for its lease.
PROVEN_DOWN = frozenset({NODE_OFF, NODE_RESET})
#: The group is on a node that an operator has chosen.
OPERATOR_PLACED = frozenset({MOVED, MOVED_BY_HAND, NODE_REQUESTED})
#: The group is offline on purpose.
WANTED_OFFLINE = frozenset({OFFLINE_REQUESTED, CLUSTER_STOPPED, REMOVED, MANUAL_START, DEPENDENCY_OFFLINE})
#: An operator requested the change, directly, by shutting down a coordinator, or through the configuration.
PLANNED = (
    WANTED_OFFLINE
    | SHUTDOWNS
    | OPERATOR_PLACED
    | frozenset({NODE_REMOVED, RESTART_REQUESTED, ONLINE_REQUESTED, STOP_RETRIED, MOVE_REQUESTED, DRAINED})
)
