"""Decides from the states of its units what a group is when the coordinator starts. Pure."""

from collections.abc import Collection
from typing import NamedTuple

from sundog.daemon.groups.external_stops import active_dependents
from sundog.daemon.groups.restart_tracking import HAS_STOPPED, StartHistory
from sundog.daemon.groups.state_machine_types import with_dependents
from sundog.daemon.groups.unit_states import GroupUnits
from sundog.units import FAILED, RUNNING, STOPPED, WAITING, Unit, UnitStatus


class Adoption(NamedTuple):
    """`state` is "online", "partial", "stop-failed", or None if nothing is active."""

    state: str | None
    is_online: bool = False
    are_resources_stopped: bool = False


def adopt_units(units: GroupUnits, starts: StartHistory, assigned: str | None, off: Collection[Unit] = ()) -> Adoption:
    """Record in `starts` which resources have started and which stay stopped, and return the group's state.

    `assigned` is the state that the cluster has recorded for the group on this node. It is used if all resources are
    stopped. The group is online without the units in `off`.
    """
    resources = [units.states[unit] for unit in units.names]
    running = {unit for unit, status in units.states.items() if status.state == RUNNING}
    running -= _find_interrupted_stops(units, starts)
    starts.record_success(name for unit, name in units.names.items() if unit in running)
    is_complete = running.issuperset(units.states)
    if is_complete or assigned != "stop-failed" and _adopt_suspended(units, starts, off):
        return Adoption("online", is_online=True)
    if not any(status.is_requested or status.in_transition for status in resources):
        return Adoption(assigned, are_resources_stopped=True)
    has_failed = any(status.state == FAILED for status in resources)
    rest_is_down = all(status.state in (STOPPED, FAILED) for status in resources)
    # The dependencies of a resource keep running when its stop fails, so the states alone do not reveal a failed stop.
    return Adoption("stop-failed" if assigned == "stop-failed" or (has_failed and rest_is_down) else "partial")


def _find_interrupted_stops(units: GroupUnits, starts: StartHistory) -> set[Unit]:
    """Return the resources that may be stopping on the previous coordinator's order. Nothing else would start them.

    A coordinator stops dependents first. Any other stop is the service manager's own, and becomes a restart only if
    the group is online (daemon/groups/external_stops.py). The stop of a suspended resource is left to the operator.
    """
    return {
        unit
        for unit, name in units.names.items()
        if units.states[unit] == UnitStatus(RUNNING, in_transition=True)
        and name not in starts.suspended
        and not active_dependents(units, unit, units.states)
    }


def _adopt_suspended(units: GroupUnits, starts: StartHistory, off: Collection[Unit]) -> bool:
    """Return whether only suspended resources, their dependents and the units in `off` are down.

    They stay stopped, and the group is online.
    """
    states = {name: units.states[unit] for unit, name in units.names.items() if unit not in off}
    down = {name: status for name, status in states.items() if status.state != RUNNING}
    excused = set().union(*(with_dependents(units.group, name) for name in down if name in starts.suspended))
    if (
        not (down or off)
        or not excused.issuperset(down)
        or units.states[units.group.unit].state not in (RUNNING, WAITING)
    ):
        return False
    if not down and _find_interrupted_stops(units, starts).difference(off):
        return False
    starts.record_success(down)
    for name, status in down.items():
        if status.state != WAITING:
            starts.withhold(name, HAS_STOPPED)
    return True
