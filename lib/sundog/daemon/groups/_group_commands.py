"""An operator's commands to the service manager for the unit of a group, which are requests to the cluster. Pure.

The last command wins. The service manager shows only states, so a command is visible only if it changes the state. A
unit that an operator has started therefore stays as it is, waiting for the resources, until the group starts here or
is known not to. Starting a resource's unit bypasses the cluster, and that unit is stopped again at once.
"""

from sundog.core.messages import events
from sundog.daemon.groups.state_machine_types import Disable, GroupAction
from sundog.daemon.groups.unit_states import GroupUnits
from sundog.messages import msg
from sundog.system import host_speed
from sundog.units import FAILED, STOPPED, UnitStatus

#: The unit of an idle group is stopped again if the group has not begun to start here within this time.
REQUEST_STANDS_S = 5.0


class GroupCommands:
    """Watches one group from the beginning of a stop until its next start."""

    def __init__(self, units: GroupUnits) -> None:
        self._units = units
        self.is_standing = False  # an operator has started the group's unit, and the coordinator leaves it so
        self._is_armed = True  # a start of the unit is a new command
        self._is_pending = False  # the command has not been passed on to the cluster yet
        self._was_accepted = False
        self._idle_since: float | None = None

    def ignore_present_request(self) -> None:
        """Take no start of the group's unit as a command until the unit has been seen stopped."""
        self._is_armed = False

    def follow_stop(self, is_wanted: bool) -> list[GroupAction]:
        """Handle a poll during the stop of the group. `is_wanted` says whether the ledger wants the group online."""
        actions = self._follow_unit(is_wanted, is_expired=False)
        if self.is_standing:
            self._units.states[self._units.group.unit] = UnitStatus(STOPPED)  # the stop neither awaits nor undoes it
        return actions + self._pass_on()

    def handle_poll(self, now: float = 0.0, is_wanted: bool = False) -> list[GroupAction]:
        """Handle a poll while the group is idle."""
        units = self._units
        states = units.states
        if self._idle_since is None or self._is_pending or not self.is_standing:
            self._idle_since = now
        actions: list[GroupAction] = []
        if not self._is_armed and states[units.group.unit].is_requested and not states[units.group.unit].in_transition:
            actions.append(Disable((units.group.unit,), "", lasting=True))
        actions += self._follow_unit(is_wanted, now >= self._idle_since + host_speed.scale(REQUEST_STANDS_S))
        bypassing = tuple(unit for unit in units.names if states[unit].is_requested and not states[unit].in_transition)
        if bypassing:
            actions.append(
                Disable(bypassing, msg("enabled outside the cluster: use sundog group online"), lasting=True)
            )
        # An operator may have started the resources too. A start must wait until their refused starts are undone.
        if all(states[unit] == UnitStatus(STOPPED) for unit in units.names):
            actions += self._pass_on()
        return actions

    def _follow_unit(self, is_wanted: bool, is_expired: bool) -> list[GroupAction]:
        group = self._units.group
        status = self._units.states[group.unit]
        if status == UnitStatus(STOPPED):
            self._is_armed = True
            if not self.is_standing:
                return []
            self.is_standing = self._is_pending = False
            return [events.OperatorDisabled(group.name)]
        if not self._is_armed or status.in_transition:
            return []
        if not self.is_standing:
            self.is_standing = self._is_pending = True
            self._was_accepted = False
        is_overruled = self._was_accepted and not is_wanted
        self._was_accepted = is_wanted
        if not (is_expired or is_overruled or status.state == FAILED):
            return []
        self.is_standing = self._is_armed = False
        return [Disable((group.unit,), "", lasting=True)]  # the request must not repeat at the next boot

    def _pass_on(self) -> list[GroupAction]:
        was_pending = self._is_pending
        self._is_pending = False
        return [events.OperatorEnabled(self._units.group.name)] if was_pending else []
