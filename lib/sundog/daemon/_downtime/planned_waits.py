"""Finds the required group for which a failed health check may only be waiting.

The outage is then planned, unless the history shows that the other group's is not.
"""

from typing import NamedTuple

from sundog.core.cause.codes import Cause
from sundog.core.group.dependencies import DependencyState, find_awaited
from sundog.core.recovery.failure_records import retry_periods_s
from sundog.daemon.coordinator_interface import Coordinator


class PlannedWait(NamedTuple):
    group: str  # the required group
    seen_at: float  # when the work was last seen, on the loop's clock


def find_planned_wait(
    daemon: Coordinator, group: str, failure: Cause, earlier: PlannedWait | None = None
) -> PlannedWait | None:
    """Return the work that explains a failed check now. `earlier` is the last result for that check."""
    groups = daemon.cluster.groups
    awaited = (
        find_awaited(groups[group], daemon.node.ledger, groups, bool(failure.monitor)) if group in groups else None
    )
    if awaited is None or awaited.state is DependencyState.UNHEALTHY:
        return None
    if awaited.state is DependencyState.INTERRUPTED and earlier is None and retry_periods_s(groups[awaited.name]):
        return None  # retries interrupt a group without an outage
    return PlannedWait(awaited.name, daemon.loop.time())
