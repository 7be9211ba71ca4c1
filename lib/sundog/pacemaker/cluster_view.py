"""Keeps the latest reading, and what follows from the sequence of readings: the states of groups, and their ages."""

from collections.abc import Callable, Hashable, Mapping
from typing import NamedTuple

from sundog.errors import SundogError
from sundog.messages import msg
from sundog.pacemaker.crm_mon import START_REMEDY
from sundog.pacemaker.failovers import FailoverFinder
from sundog.pacemaker.group_states import CHANGING, DOWN, GroupState, assess_group
from sundog.pacemaker.maintenance import ActiveMaintenance, find_maintenance
from sundog.pacemaker.model import PacemakerDown, TopResource
from sundog.pacemaker.reader import Reading

#: A reading of this age no longer counts as the state of the cluster.
STALE_S = 30.0


class FirstSeen(NamedTuple):
    """When a value was first read. `may_be_earlier` is true if the agent did not see it change."""

    value: Hashable
    at: float  # on the monotonic clock
    time: float  # in seconds since 1970
    may_be_earlier: bool


class ClusterView:
    """The cluster as the agent knows it. `reading` is the last successful one, and `version` counts the changes."""

    def __init__(self, clock: Callable[[], float], wall: Callable[[], float]) -> None:
        self.clock = clock
        self.wall = wall
        self.reading: Reading | None = None
        self.read_at: float | None = None
        self.version = 0
        self.groups: dict[str, GroupState] = {}
        self.epochs: dict[str, int] = {}
        self.failovers = FailoverFinder()
        self.maintenance: Mapping[str, ActiveMaintenance] = {}
        self.first_seen: dict[tuple[str, str], FirstSeen] = {}
        self._error: SundogError | None = PacemakerDown(msg("Pacemaker has not been read yet"), START_REMEDY)
        self._settled: Mapping[str, TopResource] = {}  # the resources when the DC was last idle

    @property
    def error(self) -> SundogError | None:
        """The reason why `reading` is not the current state; None if it is."""
        if self._error is None and self.read_at is not None and self.clock() >= self.read_at + STALE_S:
            return PacemakerDown(
                msg("the last reading of Pacemaker is more than {stale_s:g} s old", stale_s=STALE_S), START_REMEDY
            )
        return self._error

    def record_error(self, error: SundogError) -> None:
        self._error = error

    def record_reading(self, reading: Reading) -> None:
        had_gap = self.error is not None
        previous = self.reading
        self._error = None
        self.reading = reading
        self.read_at = self.clock()
        if reading is previous:
            return
        report = reading.report
        self.version += previous is None or previous.report != report
        if reading.is_idle:
            self._settled = report.resources
        before = self.groups
        self.groups = {
            name: assess_group(resource, report, resource != self._settled.get(name))
            for name, resource in report.resources.items()
        }
        self.epochs = {
            name: self.epochs.get(name, 0) + _is_new_assignment(before.get(name), group)
            for name, group in self.groups.items()
        }
        self.failovers.follow(reading, self.groups, self.read_at, self.wall())
        for name, group in self.groups.items():
            # Between its stop and its start, a group that an operator moves is active nowhere.
            is_between = group.condition == DOWN and report.resources[name] != self._settled.get(name)
            if is_between and self.failovers.is_moving_as_planned(name):
                self.groups[name] = group._replace(condition=CHANGING, why=msg("Pacemaker is starting it"))
        self.maintenance = find_maintenance(reading)
        values: dict[tuple[str, str], Hashable] = {
            **{("group", name): (group.state, group.owner) for name, group in self.groups.items()},
            **{("why", name): group.why for name, group in self.groups.items()},
            **{("node", name): node.is_up for name, node in report.nodes.items()},
            **{("maintenance", subject): maintenance.done for subject, maintenance in self.maintenance.items()},
        }
        kept = {key: seen for key, seen in self.first_seen.items() if key in values and seen.value == values[key]}
        self.first_seen = {
            key: kept.get(key) or FirstSeen(value, self.read_at, self.wall(), had_gap) for key, value in values.items()
        }

    def record_return(self, group: str) -> None:
        """Count a move that ended on the node where it began, which may have happened between two readings."""
        self.epochs[group] += 1


def _is_new_assignment(before: GroupState | None, group: GroupState) -> bool:
    return group.owner is not None and (before is None or before.owner != group.owner)
