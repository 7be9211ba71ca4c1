"""Starts that the coordinator has not ordered, of the units of a group that is not active on this node. Pure.

Starting the group's unit is a request to the cluster. Starting a resource's unit bypasses the cluster. The units are
stopped again in both cases.
"""

from sundog.core.messages import events
from sundog.daemon.groups.state_machine_types import Disable, GroupAction
from sundog.daemon.groups.unit_states import GroupUnits
from sundog.messages import msg
from sundog.units import STOPPED, UnitStatus


class ExternalStarts:
    """Watches one group from the end of one order to the next order."""

    def __init__(self, units: GroupUnits) -> None:
        self._units = units
        self._is_known = False  # the present start of the group's unit has been seen before
        self._is_pending = False  # a request has not been passed on to the cluster yet

    def ignore_present_request(self) -> None:
        """Do not pass on the start of the group's unit, because an operator has requested it before the boot."""
        self._is_known = True

    def handle_poll(self) -> list[GroupAction]:
        group = self._units.group
        states = self._units.states
        resources = self._units.names
        findings: list[GroupAction] = []
        if states[group.unit].is_requested and not states[group.unit].in_transition:
            # Stop permanently: the request goes to the cluster now, and must not repeat at the next boot.
            findings.append(Disable((group.unit,), msg("the cluster decides where the group runs"), lasting=True))
            self._is_pending = self._is_pending or not self._is_known
            self._is_known = True
        elif states[group.unit].state == STOPPED:
            self._is_known = False
        bypassing = tuple(unit for unit in resources if states[unit].is_requested and not states[unit].in_transition)
        if bypassing:
            findings.append(
                Disable(bypassing, msg("enabled outside the cluster: use sundog group online"), lasting=True)
            )
        # An operator may have started the resources too. A start must wait until their refused starts are undone.
        if self._is_pending and all(states[unit] == UnitStatus(STOPPED) for unit in resources):
            self._is_pending = False
            findings.append(events.OperatorEnabled(group.name))
        return findings
