"""Ties the loss at a failover to the owner's lease (rule 17).

An owner writes for as long as it has a lease. A standby whose last round was `lag` old when a heartbeat was sent can
therefore lack `lag` + L of writes, once that heartbeat has earned a lease of length L. So the leader grants no lease
for which that sum exceeds `max_loss`, as long as the ledger lists the standby as in step. Nothing has to be measured
after the owner has failed: whoever is still listed then is within the bound.

The lag leaves out the time for which the owner's pool is known to have been suspended, because it took no write then.
That time is always in the past. The whole lease still counts, so the bound holds if the pool comes back at any moment.

An owner must not lose its lease because replication is slow. The leader therefore drops a standby somewhat before it
has to, and answers a heartbeat that it had to hold back as soon as the drop is chosen.
"""

from collections.abc import Iterable, Mapping

from sundog.core.ledger.ledger import OFFLINE, GroupEntry, Ledger
from sundog.core.messages.frames import GroupReport
from sundog.core.messages.replicas import ReplicaBeat

UNKNOWN_LAG = float("inf")
#: The owner's clock, which measures the lag, may run this slowly. The lease's guard covers the same error.
_SLOWEST_CLOCK = 0.95
#: A standby is dropped this fraction of the timeout before a lease would have to wait for that.
_EARLY_FRACTION = 0.3


def worst_loss_s(lag_s: float, lease_s: float) -> float:
    """Return how many seconds of writes a standby can lack at the end of a lease that was requested at this lag."""
    return lag_s / _SLOWEST_CLOCK + lease_s


def is_safely_within(max_loss_s: float, lag_s: float, wait_s: float, timeout_s: float) -> bool:
    """Return whether a standby may be in step at this lag. `wait_s` is the longest lease that may be valid."""
    return worst_loss_s(lag_s, lease_with_margin_s(wait_s, timeout_s)) <= max_loss_s


def tolerated_lag_s(max_loss_s: float, wait_s: float, timeout_s: float) -> float:
    """Return the highest lag at which `is_safely_within` holds, or 0 if there is none."""
    return max((max_loss_s - lease_with_margin_s(wait_s, timeout_s)) * _SLOWEST_CLOCK, 0.0)


def current_lag_s(entry: GroupEntry, standby: str, beat: ReplicaBeat | None, report: GroupReport | None) -> float:
    """Return the lag of a standby that the ledger already lists, from one heartbeat of the group's owner.

    The lag is never more than the time for which the group has been active. That counts for a standby that had every
    write when the epoch began. For any other it counts only until the group is online, so that the losses of
    consecutive owners do not add up.
    """
    if beat is None:
        return 0.0 if report is None or report.state == "stopped" else UNKNOWN_LAG
    if not beat.is_active:
        return 0.0
    if beat.epoch != entry.epoch or entry.replica is None:
        return UNKNOWN_LAG
    measured = beat.lags.get(standby)
    lag_s = UNKNOWN_LAG if measured is None or measured.lag_s is None else measured.lag_s
    is_starting = report is not None and report.state in ("starting", "failed")
    if beat.active_s is not None and (is_starting or standby in entry.replica.carried):
        return min(lag_s, beat.active_s)
    return lag_s


def allows_lease(
    groups: Mapping[str, GroupEntry], beats: Iterable[ReplicaBeat], reports: Iterable[GroupReport], lease_s: float
) -> bool:
    """Return whether a heartbeat may earn a lease of this length (rule 17). `groups` are those of its sender."""
    beat_of = {beat.group: beat for beat in beats}
    report_of = {report.group: report for report in reports}
    return all(
        worst_loss_s(current_lag_s(entry, standby, beat_of.get(name), report_of.get(name)), lease_s)
        <= entry.replica.max_loss_of(standby)
        for name, entry in groups.items()
        if entry.replica is not None
        for standby in entry.replica.in_step
    )


def lease_with_margin_s(wait_s: float, timeout_s: float) -> float:
    """Return the length of a lease that `allows_lease` refuses exactly when a standby is due to be dropped."""
    return wait_s + _EARLY_FRACTION * timeout_s


class BoundedGroups:
    """Finds the active groups that have a standby in step, by owner. Every heartbeat needs them, so they are cached."""

    def __init__(self) -> None:
        self._ledger: Ledger | None = None
        self._by_owner: dict[str, dict[str, GroupEntry]] = {}

    def of_owner(self, node: str, ledger: Ledger) -> Mapping[str, GroupEntry]:
        if ledger is not self._ledger:
            self._ledger = ledger
            self._by_owner = {}
            for name, entry in ledger.groups.items():
                if entry.replica is not None and entry.replica.in_step and entry.state != OFFLINE:
                    self._by_owner.setdefault(entry.owner or "", {})[name] = entry
        return self._by_owner.get(node, {})
