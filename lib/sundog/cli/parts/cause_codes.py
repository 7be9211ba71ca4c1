"""The cause and error codes on which commands branch.

A coordinator of an earlier version sends only sentences, from which core/cause/legacy.py derives the codes.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, cast

from sundog.control.client import Refused
from sundog.errors import SundogError

if TYPE_CHECKING:
    from sundog.control.replies.common import StateCause
    from sundog.control.replies.groups import GroupStatus
    from sundog.control.replies.status import ClusterStatus

# Copied from core/cause/codes.py, so that a command can start without importing the core.
UNKNOWN_OP = "unknown-op"
UNKNOWN_REQUEST = "unknown-request"
UNKNOWN_GROUP = "unknown-group"
IN_MAINTENANCE = "in-maintenance"
NO_NODE = "no-node"
RESTART_REQUESTED = "restart-requested"
STOP_ABORTED = "stop-aborted"
STOP_FAILED = "stop-failed"
UNHEALTHY = "unhealthy"
CHECK_PENDING = "check-pending"
RESOURCES_CHANGING = "resources-changing"
RESOURCE_IN_TRANSITION = "resource-in-transition"
WAITS_FOR_FENCE = "waits-for-fence"


def cause_of(group: GroupStatus) -> StateCause:
    """Return the cause of a group in the status: its `code`, and those of its fields that are set."""
    cause = group.get("cause")
    if cause:
        return cause
    from sundog.core.cause import legacy

    online_on = group.get("owner") or "" if group["state"] == "online" else ""
    return cast("StateCause", legacy.causes_of(group.get("why") or "", online_on)[0].as_json())


def code_of(refused: SundogError) -> str:
    from sundog.core.cause import legacy

    return legacy.refusal_code(refused.code, refused.what)


def is_unknown_operation(refused: SundogError) -> bool:
    """Return whether the coordinator refused because its version does not have the operation."""
    return code_of(refused) == UNKNOWN_OP


def require_supported(status: ClusterStatus, key: str) -> None:
    """Raise Refused if the status lists `key` under `unsupported`, so that a command does not begin in vain."""
    refusal = status.get("unsupported", {}).get(key)
    if refusal:
        raise Refused(refusal["reason"], code=refusal["code"])


def has_older_leader(refused: SundogError, group: str = "") -> bool:
    """Return whether the leader refused because its version does not have the request.

    Such a leader looks up the request's group first, so it refuses a request without a group as an unknown group.
    """
    return code_of(refused) in (UNKNOWN_REQUEST, *(() if group else (UNKNOWN_GROUP,)))
