"""The causes of a group's state on which procedures and commands branch."""

from __future__ import annotations

from typing import TYPE_CHECKING, cast

if TYPE_CHECKING:
    from sundog.control.replies.common import StateCause
    from sundog.control.replies.groups import GroupStatus

# Copied from core/cause/codes.py, so that a command can start without importing the core.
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
