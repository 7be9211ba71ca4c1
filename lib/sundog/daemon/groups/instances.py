"""The SMF instances of one group on this host as svcs showed them last, and what that alone tells. Pure."""

from typing import Mapping, Optional

from sundog.config.model import Group
from sundog.daemon.groups import doing
from sundog.daemon.groups.findings import DISABLED, MAINTENANCE, OFFLINE, ONLINE, Seen, States


class Instances:
    """Instants are seconds of the clock that `look` is given."""

    def __init__(self, group: Group) -> None:
        self.stretch = 1.0  # of time limits, as the operator wants it now
        self.states: dict[str, Seen] = {}
        self.enabling: set[str] = set()  # we have enabled them, and svcs has not shown it yet
        self._name(group)
        self._measure_anew()

    def _name(self, group: Group) -> None:
        self.group = group
        self.names = {resource.instance(group.name): resource.name for resource in group.resources}
        self._fmris = (*self.names, group.instance)

    def _measure_anew(self) -> None:
        """Something was ordered: how long anything has moved, or stood still, counts from now on."""
        self._stretched = self.stretch  # a method keeps the limit that it began with
        self.still_since: Optional[float] = None
        self._moving_since: dict[str, float] = {}

    def _take(self, now: float, states: States) -> None:
        self.states = self._mine(states)
        self.enabling = {fmri for fmri in self.enabling if fmri in self.states and not self.states[fmri].is_enabled}
        self._stretched = max(self._stretched, self.stretch)
        self._moving_since = {
            fmri: self._moving_since.get(fmri, now) for fmri, seen in self.states.items() if seen.moving
        }
        self.still_since = None if self._moving_since else now if self.still_since is None else self.still_since

    def _mine(self, states: States) -> dict[str, Seen]:
        return {fmri: states.get(fmri, Seen(DISABLED, False)) for fmri in self._fmris}

    def stuck(self, now: float, after_s: float) -> bool:
        return self.still_since is not None and now - self.still_since >= after_s

    def in_maintenance(self) -> list[str]:
        return [fmri for fmri, seen in self.states.items() if seen == Seen(MAINTENANCE, False)]

    def reason(self, fmri: str, errors: Mapping[str, str]) -> str:
        said = errors.get(fmri)
        name = self.names.get(fmri, "the group instance")
        return f"{name}: {said}" if said else f"{name} is in maintenance (svcs -x {fmri})"

    def others(self, state: str) -> str:
        """Those that are not there yet."""
        return ", ".join(
            f"{self.names.get(fmri, 'the group')} {seen.state}"
            for fmri, seen in self.states.items()
            if seen.state != state
        )

    def overdue(self, now: float) -> str:
        """Which stop method runs for longer than any good one; empty: none."""
        for one in self.group.resources:
            fmri = one.instance(self.group.name)
            limit_s = doing.stop_within_s(one) * self._stretched
            if self.states[fmri] == Seen(ONLINE, True) and now - self._moving_since[fmri] >= limit_s:
                return f"{one.name}: {doing.stopping(one)}, and has not done so for {limit_s:g} s"
        return ""

    def killed_at(self, resource: str) -> Optional[float]:
        """When SMF ends what the stop of a resource has left running; None: it does not stop now."""
        one = next(one for one in self.group.resources if one.name == resource)
        since = self._moving_since.get(one.instance(self.group.name))
        return None if since is None else since + doing.killed_after_s(one) * self._stretched

    def knows(self, resource: str) -> bool:
        return resource in self.names.values()

    def resource_states(self) -> dict[str, str]:
        """Resource -> state as svcs prints it, `*` included."""
        return {
            name: self.states[fmri].state + ("*" if self.states[fmri].moving else "")
            for fmri, name in self.names.items()
            if fmri in self.states
        }

    def waits_for(self) -> str:
        """What SMF does with it at present, for the operator; empty: nothing."""
        resources = {one.instance(self.group.name): one for one in self.group.resources}
        return ", ".join(
            (doing.starting if seen.state == OFFLINE else doing.stopping)(resources[fmri])
            for fmri, seen in self.states.items()
            if seen.moving and fmri in resources
        )
