"""Tells where a failure comes from, and whether two failures have the same origin. Pure.

Closeness in time is no evidence of a common cause, with one exception: nodes that fall silent together have usually
lost the same power supply or network.
"""

from typing import NamedTuple

from sundog.core.cause import codes
from sundog.incident import entry_fields
from sundog.incident.model import Entry

#: The kinds of origin: a lost node; a failed health check; a failed start or stop, or a process that keeps ending; and
#: a decision of the leader that names no failure.
NODE = "node"
CHECK = "check"
METHOD = "method"
DECISION = "decision"

#: Nodes whose last heartbeats are at most this far apart were lost together.
TOGETHER_S = 10.0
_CHECK_CAUSES = (codes.UNHEALTHY, codes.FAILOVER, codes.FINAL_STOP, codes.FINAL_RESET, codes.RESOURCE_FAILED)
_METHOD_CAUSES = (codes.FAILED, codes.STOP_FAILED, codes.STOP_FAILED_RESET)
#: With the field `was`, these entries say that a group has left its node without a stop.
_LOSS_CODES = ("OFFLINE", "ASSIGNED", "TAKEOVER", "WAITS-FOR-FENCE", "SUSPENDED-DOWN")


class FailureOrigin(NamedTuple):
    """What has failed. `at` is when, and `version` is the version of the ledger that says so."""

    kind: str
    node: str
    group: str
    cause: codes.Cause
    at: float
    version: int
    finding: str = ""  # the code of a fault that no restart repairs


def find_origin(entry: Entry, at: float) -> FailureOrigin:
    """Return the origin of the failure that an entry about a group or a lost node reports."""
    is_check = entry["code"] in entry_fields.HEALTH_CHECK_CODES
    cause = entry_fields.entry_check_result(entry) if is_check else entry_fields.entry_cause(entry)
    node = str(entry.get("was") or entry["node"])
    if is_check or cause.code in _CHECK_CAUSES:
        kind = CHECK
    elif cause.code in _METHOD_CAUSES:
        kind = METHOD
    elif not entry["group"] or (entry.get("was") and entry["code"] in _LOSS_CODES):
        kind = NODE
    else:
        kind = DECISION
    if kind in (CHECK, METHOD):
        node = cause.node or node
    finding = str(entry.get("fields", {}).get("unavailable", ""))
    if finding == "failing":  # an ordinary failure, whose tries are not used up yet
        finding = ""
        cause = cause.with_code(codes.RESOURCE_FAILED)
    began_at = at - entry_fields.silent_s(entry)
    return FailureOrigin(kind, node, entry["group"], cause, began_at, entry.get("ledger", 0), finding)


def has_same_origin(earlier: FailureOrigin, later: FailureOrigin) -> bool:
    """Return whether the later failure is a repetition or another effect of the earlier one."""
    if later.kind == NODE:
        return earlier.kind == NODE and (earlier.node == later.node or abs(later.at - earlier.at) <= TOGETHER_S)
    if later.kind == DECISION:
        return (
            earlier.group in (later.group, later.cause.group or later.group)
            or (earlier.kind in (NODE, DECISION) and earlier.version == later.version)
            or earlier.cause == later.cause
        )
    if earlier.kind not in (CHECK, METHOD) or earlier.finding != later.finding:
        return False
    if earlier.group != later.group:
        # A failure that names no resource is the host's, such as that of a host monitor.
        return not later.cause.resource and earlier.cause == later.cause and earlier.node == later.node
    resources = {earlier.cause.resource, later.cause.resource} - {""}
    return len(resources) < 2 and (earlier.kind == later.kind or earlier.node == later.node)
