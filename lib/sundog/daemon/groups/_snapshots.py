"""The immutable state of each group on this node, as it is published after each step of its state machine."""

from collections.abc import Callable, Collection, Mapping, Sequence
from collections.abc import Set as AbstractSet
from typing import NamedTuple

from sundog.config.model import Group
from sundog.core.messages.events import Activated
from sundog.daemon.groups._phases import ACTIVE, DEACTIVATING, RESTARTING
from sundog.daemon.groups.state_machine_types import with_dependents
from sundog.errors import SundogError
from sundog.messages import msg
from sundog.units import FAILED, RUNNING, WAITING, HostServiceProblem, Unit, UnitStates, UnitStatus


class GroupSnapshot(NamedTuple):
    """One group at one moment. Resources are identified by name."""

    group: Group
    checked_group: Group  # without the absent resources
    names: Mapping[Unit, str]
    phase: str
    states: UnitStates
    restarting: AbstractSet[str]  # the scope of the restart in progress
    late_starts: Mapping[str, str]  # awaited by a detached operation, or after an operator's command, with a phase
    adding: AbstractSet[str]  # added to the running group, and never started
    removed: Collection[str]  # these stop for good, which is no downtime
    disabled: AbstractSet[Unit]  # the stop in progress has reached these units
    failures: Mapping[str, str]  # the error of each resource that the service manager has given up
    withheld: Mapping[str, str]  # kept stopped, with the reason
    suspended: AbstractSet[str]
    services_in_transition: AbstractSet[str]  # as in StartHistory
    refreshing_services: AbstractSet[str]
    activation: Activated | None  # the result of the last start of the whole group
    epoch: int  # of the last operation
    last_stop_epoch: int | None  # of the last stop that has passed its checks
    awaited_phase: str  # in an active group, that of a detached operation for which changes and commands wait
    awaited_services: Sequence[HostServiceProblem]  # these delay the start in progress
    started: AbstractSet[str]  # another start of these would be the service manager's own restart
    timeout_multiplier: float
    off: AbstractSet[str]  # stopped on request, or dependent on such a resource
    resuming: AbstractSet[str]  # no longer off, and yet to start
    left_disabled: frozenset[Unit]  # off, and started only if an operator enables them
    stop_failures: Mapping[str, str]  # why a resource that is off has not stopped
    unproven: AbstractSet[str]  # their last stop was unproven, even if they have started again

    @property
    def absent(self) -> AbstractSet[str]:
        """The resources that are not checked, and without which the group serves."""
        return self.adding | self.off | self.resuming

    @property
    def is_stopping(self) -> bool:
        return self.phase in (DEACTIVATING, RESTARTING)

    @property
    def is_checked(self) -> bool:
        """Whether health checks run. A restart suspends only those of its own resources."""
        return self.phase == ACTIVE or bool(self.restarting)

    @property
    def has_failed_unit(self) -> bool:
        return UnitStatus(FAILED) in self.states.values()

    def is_down_suspended(self, resource: str) -> bool:
        """Return whether the resource is suspended and stopped while its group is online here."""
        is_down = resource in self.withheld or any(
            self.names.get(unit) == resource and status.state != RUNNING and not status.in_transition
            for unit, status in self.states.items()
        )
        return self.phase == ACTIVE and resource in self.suspended and is_down

    def list_held_back(self) -> set[str]:
        """Return the resources that cannot start because one that they need has failed. They are not to blame."""
        dependents = {name for failed in self.failures for name in with_dependents(self.group, failed)}
        return {
            name
            for unit, name in self.names.items()
            if name in dependents and self.states.get(unit) == UnitStatus(WAITING)
        }

    def find_phase(self, resource: str) -> str:
        """Return the phase of the operation that concerns the resource, or ACTIVE if the resource should just run."""
        if resource in self.restarting:
            return self.phase
        return self.late_starts.get(resource, ACTIVE) if self.is_checked else self.phase


class MethodReport(NamedTuple):
    """The outcome of a method, or the permit of a start method if `ok` is None."""

    resource: str
    method: str
    ok: bool | None = None
    error: str = ""
    refused: bool = False


class Step(NamedTuple):
    """The group after an order, a poll, an accepted request or a permit. An outcome comes ahead of its effects."""

    snapshot: GroupSnapshot
    report: MethodReport | None = None
    stopping_s: float = 0.0  # the age of a request to stop that has just proved to be accepted


class SnapshotFeed:
    """The latest snapshot of each group. `take` returns a new one, or None for a group that is not configured."""

    def __init__(self, take: Callable[[str], GroupSnapshot | None]) -> None:
        self._take = take
        self.latest: dict[str, GroupSnapshot] = {}
        self.listeners: list[Callable[[Step], None]] = []

    def require(self, group: str) -> GroupSnapshot:
        """Return the latest snapshot. Raises SundogError, because a change may remove a group during any await."""
        if group not in self.latest:
            raise SundogError(msg("there is no group {group}", group=group), msg("see 'sundog group list'"))
        return self.latest[group]

    def refresh(self, *groups: str) -> None:
        """Replace the snapshots without calling the listeners. Code that changes a `StartHistory` must call this."""
        for group in groups:
            snapshot = self._take(group)
            if snapshot is None:
                self.latest.pop(group, None)
            else:
                self.latest[group] = snapshot

    def publish(self, group: str, report: MethodReport | None = None, stopping_s: float = 0.0) -> None:
        self.refresh(group)
        for listener in self.listeners:
            if group in self.latest:  # a listener may cause another step
                listener(Step(self.latest[group], report, stopping_s))
