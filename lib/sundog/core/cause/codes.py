"""A cause is a code with fields. Decisions read the code; sentences.py renders the sentence for people.

The codes are stored in ledgers and journals and shown by `sundog status --json`, so they never change.
docs/reference/causes.md lists them.
"""

from dataclasses import dataclass, replace
from typing import Any, Mapping


@dataclass(frozen=True)
class Cause:
    """The comment of each code says which fields it uses. The others are empty."""

    code: str
    node: str = ""
    group: str = ""  # another group than the one that the cause is about
    resource: str = ""
    monitor: str = ""
    detail: str = ""  # text for people, often from an operator or a command: never parsed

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

    def recoded(self, code: str, node: str = "") -> "Cause":
        """Return a cause with another code and node, about the same resource, monitor and detail."""
        return replace(self, code=code, node=node)


def from_json(plain: Mapping[str, Any]) -> Cause:
    """Reverse `Cause.as_json`. Unknown keys, and values that are not strings, are ignored."""

    def text(name: str) -> str:
        value = plain.get(name)
        return value if isinstance(value, str) else ""

    return Cause(text("code") or OTHER, text("node"), text("group"), text("resource"), text("monitor"), text("detail"))


#: The main cause, followed by those that add to it.
Causes = tuple[Cause, ...]

NONE = "none"  # nothing has happened to the group yet
OTHER = "other"  # detail: a reason that has no code, such as one of an earlier version

# Placement.
FIRST_START = "first-start"
NODE_AVAILABLE = "node-available"  # node: it starts there after it had no node
NO_NODE = "no-node"  # detail: the objection of each node
SUSPENDED = "suspended"  # detail: the operator's reason. It is down, and maintenance keeps it down
FAILBACK = "failback"  # node: the preferred one
DISPLACED = "displaced"  # group: the one with a higher priority
FOLLOWS_PARTNER = "follows-partner"  # group: of its `together`
DEPENDENCY_OFFLINE = "dependency-offline"  # group: of its `after`
CANNOT_START = "cannot-start"  # node, detail
MANUAL_START = "manual-start"
REMOVED = "removed"  # from the configuration
NODE_REMOVED = "node-removed"  # node

# Requests of operators.
ONLINE_REQUESTED = "online-requested"
NODE_REQUESTED = "node-requested"  # node: where the operator has asked for it
OFFLINE_REQUESTED = "offline-requested"
RESTART_REQUESTED = "restart-requested"
MOVE_REQUESTED = "move-requested"  # node: the target
MOVED = "moved"  # node: the source
STOP_RETRIED = "stop-retried"
CLUSTER_STOPPED = "cluster-stopped"
CLUSTER_STARTED = "cluster-started"
DRAINED = "drained"  # node, detail: the operator's reason
SHUTDOWN = "shutdown"  # node: its coordinator ends
SHUTDOWN_NO_NODE = "shutdown-no-node"  # node: the same, and no other node can run the group

# Failures of the group. All with node, and with resource, monitor and detail as in RESOURCE_FAILED.
UNHEALTHY = "unhealthy"  # it is online and fails a health check now. NO_FAILOVER follows
FAILOVER = "failover"  # it leaves or has left the node, where it failed a health check
FINAL_STOP = "final-stop"
FINAL_RESET = "final-reset"
FAILED = "failed"  # its start failed, or SMF gave up

# Recovery and stops.
NO_FAILOVER = "no-failover"  # detail: why an unhealthy group stays
RECOVERED = "recovered"
RETRIED = "retried"  # after it had failed on all its nodes
STOP_ABORTED = "stop-aborted"  # detail: who uses it
STOP_FAILED = "stop-failed"  # node, detail
STOP_FAILED_RESET = "stop-failed-reset"  # node, detail: and that node resets itself
STOPPED_LATE = "stopped-late"  # node: a stop that had failed has completed

# Loss of the owner. All with node.
WAITS_FOR_FENCE = "waits-for-fence"  # detail: the last answer of the fence device
NODE_RETURNED = "node-returned"  # before it was fenced
NODE_SILENT = "node-silent"  # detail: for how long
NODE_OFF = "node-off"  # detail: the proof
NODE_BARRED = "node-barred"  # detail: the proof that it cannot write to its disks
NODE_REBOOTED = "node-rebooted"
SPLIT_BRAIN = "split-brain"  # no node; group: the group itself

# What an owner reports (`GroupReport.finding`, `Failure.finding`).
RESOURCE_FAILED = "resource-failed"  # detail; resource, if it is one resource; monitor, if a monitor has found it
ADOPTED = "adopted"  # detail: the coordinator found the group in this state when it started

NO_CAUSE = Cause(NONE)

# Why a request is refused: the `code` of an error (errors.py).
UNKNOWN_OP = "unknown-op"  # the coordinator's version lacks the operation
UNKNOWN_REQUEST = "unknown-request"  # the leader's version lacks the request
UNKNOWN_GROUP = "unknown-group"
IN_MAINTENANCE = "in-maintenance"  # the group is suspended, or the node is drained
CANNOT_PLACE = "cannot-place"
WRONG_STATE = "wrong-state"
NO_LEADER = "no-leader"
#: A refusal without a more exact code, as all of an earlier version are.
ANY_REFUSAL = ("", "refused", "not-permitted")

#: The group has no history: it is new, or was added to the configuration again.
NEVER_STARTED = frozenset({NONE, REMOVED})
#: The group is wanted online, and no node takes it.
UNPLACED = frozenset({NO_NODE, SUSPENDED})
#: The same, or it waits for a group that it needs. Neither is true any more once the group has a node.
WITHOUT_NODE = UNPLACED | frozenset({DEPENDENCY_OFFLINE})
#: The group leaves a node whose coordinator ends.
SHUTDOWNS = frozenset({SHUTDOWN, SHUTDOWN_NO_NODE})
#: The group is on a node that an operator has chosen.
OPERATOR_PLACED = frozenset({MOVED, NODE_REQUESTED})
#: The group is offline because somebody wants it to be.
WANTED_OFFLINE = frozenset({OFFLINE_REQUESTED, CLUSTER_STOPPED, REMOVED, MANUAL_START, DEPENDENCY_OFFLINE})
#: Somebody has asked for the change, also by ending a coordinator or through the configuration.
PLANNED = (
    WANTED_OFFLINE
    | SHUTDOWNS
    | OPERATOR_PLACED
    | frozenset({NODE_REMOVED, RESTART_REQUESTED, ONLINE_REQUESTED, STOP_RETRIED, MOVE_REQUESTED, DRAINED})
)
