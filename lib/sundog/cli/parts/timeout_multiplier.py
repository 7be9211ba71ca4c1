"""Sets a timeout multiplier, and waits until the nodes have the longer leases."""

from __future__ import annotations

from typing import TYPE_CHECKING

import click

from sundog import polling, runtime
from sundog.cli.parts.cause_codes import require_supported
from sundog.cli.parts.command_context import Session, TimedOut
from sundog.core.ledger.timeouts import MAX_MULTIPLIER
from sundog.messages import msg

if TYPE_CHECKING:
    from sundog.control.replies.status import ActiveTimeouts, ClusterStatus, MaintenanceEntry

FACTOR = click.FloatRange(1, MAX_MULTIPLIER)
_ACTIVATION_TIMEOUT_S = 20.0
_POLL_S = 0.05
_RENEWED_AFTER = 0.3  # fraction of `timing.timeout`, in which every node sends three heartbeats


def timeouts_of(status: ClusterStatus) -> ActiveTimeouts:
    """Return the timeouts in the status. Raises Refused if the cluster has no timeouts of Sundog."""
    require_supported(status, "stretch")
    return status["timeouts"]


def find_multiplier(status: ClusterStatus, group: str = "") -> MaintenanceEntry | None:
    """Return the multiplier that is set for the group or, without a group, for the cluster."""
    return next(
        (entry for entry in status.get("maintenance", ()) if "factor" in entry and entry["group"] == group), None
    )


def set_multiplier(session: Session, factor: float, for_s: int, group: str = "", reason: str = "") -> str:
    """Set the multiplier, and return the text of the leader's reply. Raises Refused, TimedOut."""
    text = session.control.stretch(factor, for_s, group, reason)
    if factor <= 1 or group:
        return text
    for _ in polling.attempts(_ACTIVATION_TIMEOUT_S, _POLL_S):
        now = timeouts_of(session.control.status())
        if now["lease_s"] >= now["timeout_s"] * factor:
            runtime.current().sleep(_RENEWED_AFTER * now["timeout_s"])
            return text
        session.step(msg("leases are not longer yet"))
    raise TimedOut(msg("the timeout multiplier is accepted, but leases are not longer yet"), "sundog timeouts show")
