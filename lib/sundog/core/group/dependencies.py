"""Checks the groups that a group depends on (`after`), directly or through others.

A dependency that does not serve explains the group's failures. So may one on which an operator works, because its own
health checks need not notice that work. This weaker evidence explains only a failed monitor: a resource that fails its
own check is recovered, or a long suspension of one group would leave all its dependents unprotected. For the
same reason, the failure of a resource that is not critical explains nothing.
"""

from collections.abc import Mapping
from enum import IntEnum, auto
from typing import NamedTuple

from sundog.config.model import Group
from sundog.core.ledger import maintenance
from sundog.core.ledger.ledger import NEW_ENTRY, ONLINE, GroupEntry, Ledger
from sundog.core.placement.constraints import is_owner_lost
from sundog.core.recovery._applications import is_critical
from sundog.core.recovery.retries import has_working_part
from sundog.messages import msg


class DependencyState(IntEnum):
    """Why a dependency may not serve, with the best explanation first."""

    DOWN_FOR_MAINTENANCE = auto()
    DOWN = auto()
    INTERRUPTED = auto()  # see GroupEntry.is_interrupted
    IN_MAINTENANCE = auto()  # suspended in whole or in part, or on probation, and not known to be down
    UNHEALTHY = auto()


class AwaitedGroup(NamedTuple):
    """A dependency that holds back a group's recovery. `suspended` names its suspended part, if it has one."""

    name: str
    state: DependencyState
    suspended: str = ""

    @property
    def allows_restarts(self) -> bool:
        return self.state is DependencyState.UNHEALTHY

    def describe(self) -> str:
        if self.suspended:
            return msg(
                "it waits for group {group}, because {suspended} is suspended",
                group=self.name,
                suspended=self.suspended,
            )
        if self.state is DependencyState.IN_MAINTENANCE:
            return msg("it waits for group {group}, whose new configuration is being verified", group=self.name)
        if self.state is DependencyState.INTERRUPTED:
            return msg(
                "it waits for group {group}, whose resources are stopping, starting or being checked again",
                group=self.name,
            )
        return msg("it depends on group {group}, which is not serving", group=self.name)


def find_awaited(
    group: Group, ledger: Ledger, groups: Mapping[str, Group], is_monitor_failure: bool
) -> AwaitedGroup | None:
    """Return the dependency that best explains a failed health check of the group, or None."""
    for awaited in list_awaited(group, ledger, groups):
        if is_monitor_failure or awaited.state is not DependencyState.IN_MAINTENANCE:
            return awaited
    return None


def first_failing(group: Group, ledger: Ledger, groups: Mapping[str, Group] = {}) -> str | None:
    """Return a dependency that explains a failed start, or None. Without `groups`, only direct ones count.

    An interruption does not count, because most starts follow that of a dependency whose first checks are still due.
    """
    uncertain = (DependencyState.INTERRUPTED, DependencyState.IN_MAINTENANCE)
    return next(
        (awaited.name for awaited in list_awaited(group, ledger, groups) if awaited.state not in uncertain), None
    )


def list_awaited(group: Group, ledger: Ledger, groups: Mapping[str, Group]) -> list[AwaitedGroup]:
    depths: dict[str, int] = {}
    pending = list(group.rules.after)
    while pending:
        name = pending.pop(0)
        if name not in depths:
            depths[name] = groups[name].rules.depth if name in groups else 0
            pending += groups[name].rules.after if name in groups else ()
    found = filter(None, (_examine_dependency(name, ledger, groups) for name in depths))
    return sorted(found, key=lambda awaited: (awaited.state, depths[awaited.name]))


def has_stopped_all_applications(group: Group, entry: GroupEntry) -> bool:
    return has_working_part(group, ()) and not has_working_part(group, entry.find_stopped(group))


def _examine_dependency(name: str, ledger: Ledger, groups: Mapping[str, Group]) -> AwaitedGroup | None:
    entry = ledger.groups.get(name, NEW_ENTRY)
    if entry.state != ONLINE or is_owner_lost(entry, ledger):
        return AwaitedGroup(name, DependencyState.DOWN)
    if entry.stop_records and name in groups and has_stopped_all_applications(groups[name], entry):
        return AwaitedGroup(name, DependencyState.DOWN_FOR_MAINTENANCE)
    suspended = min((f"{name}.{part}" for part in maintenance.suspended_parts(ledger.maintenance, name)), default="")
    if maintenance.find_suspension(ledger.maintenance, name) is not None:
        suspended = name
    is_unhealthy = entry.is_unhealthy and (name not in groups or is_critical(groups[name], entry.cause.resource))
    if suspended and (entry.is_interrupted or is_unhealthy):
        return AwaitedGroup(name, DependencyState.DOWN_FOR_MAINTENANCE, suspended)
    if is_unhealthy:
        return AwaitedGroup(
            name, DependencyState.DOWN_FOR_MAINTENANCE if entry.probation else DependencyState.UNHEALTHY
        )
    if entry.is_interrupted:
        return AwaitedGroup(name, DependencyState.INTERRUPTED)
    if suspended or entry.probation:
        return AwaitedGroup(name, DependencyState.IN_MAINTENANCE, suspended)
    return None
