"""The codes by which commands decide. An earlier coordinator sends only sentences; core/cause/legacy.py reads those."""

from typing import Any, Mapping

from sundog.errors import SundogError

# As in core/cause/codes.py, which a command does not import unless it has to: it starts faster.
UNKNOWN_OP = "unknown-op"
UNKNOWN_REQUEST = "unknown-request"
UNKNOWN_GROUP = "unknown-group"
IN_MAINTENANCE = "in-maintenance"
NO_NODE = "no-node"
RESTART_REQUESTED = "restart-requested"
STOP_ABORTED = "stop-aborted"
STOP_FAILED = "stop-failed"
UNHEALTHY = "unhealthy"
WAITS_FOR_FENCE = "waits-for-fence"


def cause_of(group: Mapping[str, Any]) -> Mapping[str, str]:
    """Return the cause of a group in the status: its `code`, and those of its fields that are set."""
    cause: Mapping[str, str] = group.get("cause") or {}
    if cause:
        return cause
    from sundog.core.cause import legacy

    online_on = group.get("owner") or "" if group["state"] == "online" else ""
    return legacy.causes_of(group.get("why") or "", online_on)[0].as_json()


def code_of(refused: SundogError) -> str:
    from sundog.core.cause import legacy

    return legacy.refusal_code(refused.code, refused.what)


def is_older(refused: SundogError) -> bool:
    """Does the coordinator's version lack the operation?"""
    return code_of(refused) == UNKNOWN_OP


def has_older_leader(refused: SundogError, group: str = "") -> bool:
    """Does the leader's version lack the request? It looks for the request's group first, also if there is none."""
    return code_of(refused) in (UNKNOWN_REQUEST, *(() if group else (UNKNOWN_GROUP,)))
