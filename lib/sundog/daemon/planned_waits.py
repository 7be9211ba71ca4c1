"""Decides whether a failed health check only waits for planned work on a required group. Its outage is then planned."""

from typing import NamedTuple, Optional

from sundog.core.cause import codes
from sundog.core.cause.codes import Cause
from sundog.core.group.dependencies import DependencyState, find_awaited
from sundog.core.ledger.ledger import NEW_ENTRY, ONLINE
from sundog.core.recovery.failure_records import retry_periods_s
from sundog.daemon.coordinator_interface import Coordinator
from sundog.daemon.recent_outages import RecentOutages


class PlannedWait(NamedTuple):
    group: str  # the required group
    was_suspended: bool
    seen_at: float  # when the work was last seen, on the loop's clock


def find_planned_wait(
    daemon: Coordinator, outages: RecentOutages, group: str, failure: Cause, earlier: Optional[PlannedWait] = None
) -> Optional[PlannedWait]:
    """Return the planned work that explains a failed check now. `earlier` is the last result for that check."""
    groups, ledger = daemon.cluster.groups, daemon.node.ledger
    awaited = find_awaited(groups[group], ledger, groups, bool(failure.monitor)) if group in groups else None
    if awaited is None:
        return None
    was_suspended = earlier is not None and earlier.group == awaited.name and earlier.was_suspended
    entry = ledger.groups.get(awaited.name, NEW_ENTRY)
    outage = outages.find_latest(awaited.name)
    if awaited.state is DependencyState.INTERRUPTED:
        if earlier is None and outage is not None and outage.ended and retry_periods_s(groups[awaited.name]):
            return None  # retries interrupt a group without an outage, so its last one may be unrelated
        # The start of what was stopped during a suspension concludes that work.
        is_planned = was_suspended or (outage is not None and outage.is_planned)
    elif outage is not None and not outage.ended:
        is_planned = outage.is_planned
    elif awaited.state is DependencyState.DOWN:
        is_planned = entry.state != ONLINE and entry.cause.code in codes.PLANNED
    else:
        is_planned = bool(awaited.suspended) or awaited.state is DependencyState.IN_MAINTENANCE
    if not is_planned:
        return None
    return PlannedWait(awaited.name, was_suspended or bool(awaited.suspended), daemon.loop.time())
