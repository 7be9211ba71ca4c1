"""The last polled states of one group's SMF instances, and the facts that follow from those states alone. Pure."""

from typing import Mapping, Optional

from sundog.config.model import Group
from sundog.daemon.groups import doing
from sundog.daemon.groups.findings import DISABLED, MAINTENANCE, OFFLINE, ONLINE, Seen, States


class Instances:
    """The instances of one group. Times are seconds on the clock that `look` is given."""

    def __init__(self, group: Group) -> None:
        self.stretch = 1.0  # the current timeout multiplier
        self.states: dict[str, Seen] = {}
        self.enabling: set[str] = set()  # enabled by the coordinator, but svcs does not show that yet
        self._name(group)
        self._measure_anew()

    def _name(self, group: Group) -> None:
        self.group = group
        self.names = {resource.instance(group.name): resource.name for resource in group.resources}
        self._fmris = (*self.names, group.instance)

    def _measure_anew(self) -> None:
        """Restart the timers of transitions and of inactivity, because a new order was given."""
        self._stretched = self.stretch  # a method keeps the timeout that it began with
        self.still_since: Optional[float] = None
        self._moving_since: dict[str, float] = {}

    def _take(self, now: float, states: States) -> None:
        self.states = self._mine(states)
        self.enabling = {fmri for fmri in self.enabling if fmri in self.states and not self.states[fmri].is_enabled}
        self._stretched = max(self._stretched, self.stretch)
        self._moving_since = {
            fmri: self._moving_since.get(fmri, now) for fmri, status in self.states.items() if status.moving
        }
        if self._moving_since:
            self.still_since = None
        elif self.still_since is None:
            self.still_since = now

    def _mine(self, states: States) -> dict[str, Seen]:
        return {fmri: states.get(fmri, Seen(DISABLED, False)) for fmri in self._fmris}

    def stuck(self, now: float, after_s: float) -> bool:
        return self.still_since is not None and now - self.still_since >= after_s

    def in_maintenance(self) -> list[str]:
        return [fmri for fmri, status in self.states.items() if status == Seen(MAINTENANCE, False)]

    def reason(self, fmri: str, errors: Mapping[str, str]) -> str:
        error = errors.get(fmri)
        name = self.names.get(fmri, "the group instance")
        return f"{name}: {error}" if error else f"{name} is in maintenance (svcs -x {fmri})"

    def others(self, state: str) -> str:
        """Describe the instances that are not in `state`."""
        return ", ".join(
            f"{self.names.get(fmri, 'the group')} {status.state}"
            for fmri, status in self.states.items()
            if status.state != state
        )

    def overdue(self, now: float) -> str:
        """Describe a stop method that has run longer than any normal stop, or return ""."""
        for one in self.group.resources:
            fmri = one.instance(self.group.name)
            limit_s = doing.stop_within_s(one) * self._stretched
            if self.states[fmri] == Seen(ONLINE, True) and now - self._moving_since[fmri] >= limit_s:
                return f"{one.name}: {doing.stopping(one)}, and has not finished after {limit_s:g} s"
        return ""

    def killed_at(self, resource: str) -> Optional[float]:
        """Return when SMF will kill the processes that the resource's stop leaves running, or None if it is not
        stopping.
        """
        one = next(one for one in self.group.resources if one.name == resource)
        since = self._moving_since.get(one.instance(self.group.name))
        return None if since is None else since + doing.killed_after_s(one) * self._stretched

    def knows(self, resource: str) -> bool:
        return resource in self.names.values()

    def resource_states(self) -> dict[str, str]:
        """Return the state of each resource as svcs prints it, including any `*`."""
        return {
            name: self.states[fmri].state + ("*" if self.states[fmri].moving else "")
            for fmri, name in self.names.items()
            if fmri in self.states
        }

    def waits_for(self) -> str:
        """Describe the starts and stops that SMF is running for the group, or return ""."""
        resources = {one.instance(self.group.name): one for one in self.group.resources}
        return ", ".join(
            (doing.starting if status.state == OFFLINE else doing.stopping)(resources[fmri])
            for fmri, status in self.states.items()
            if status.moving and fmri in resources
        )
