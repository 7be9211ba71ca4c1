"""The last polled states of one group's SMF instances, and the facts that follow from those states alone. Pure."""

from typing import Mapping, Optional

from sundog.config.model import Group
from sundog.daemon.groups import progress
from sundog.daemon.groups.state_machine_types import DISABLED, MAINTENANCE, OFFLINE, ONLINE, InstanceStatus, States


class GroupInstances:
    """The instances of one group. Times are seconds on the clock that `look` is given."""

    def __init__(self, group: Group) -> None:
        self.timeout_multiplier = 1.0  # the current timeout multiplier
        self.states: dict[str, InstanceStatus] = {}
        self.enabling: set[str] = set()  # enabled by the coordinator, but svcs does not show that yet
        self._set_group(group)
        self._reset_timers()

    def _set_group(self, group: Group) -> None:
        self.group = group
        self.names = {resource.instance(group.name): resource.name for resource in group.resources}
        self._fmris = (*self.names, group.instance)

    def _reset_timers(self) -> None:
        """Restart the timers of transitions and of inactivity, because a new order was given."""
        self._effective_multiplier = self.timeout_multiplier  # a method keeps the timeout that it began with
        self.unchanged_since: Optional[float] = None
        self._in_transition_since: dict[str, float] = {}

    def _update_states(self, now: float, states: States) -> None:
        self.states = self._own_states(states)
        self.enabling = {fmri for fmri in self.enabling if fmri in self.states and not self.states[fmri].is_enabled}
        self._effective_multiplier = max(self._effective_multiplier, self.timeout_multiplier)
        self._in_transition_since = {
            fmri: self._in_transition_since.get(fmri, now)
            for fmri, status in self.states.items()
            if status.in_transition
        }
        if self._in_transition_since:
            self.unchanged_since = None
        elif self.unchanged_since is None:
            self.unchanged_since = now

    def _own_states(self, states: States) -> dict[str, InstanceStatus]:
        return {fmri: states.get(fmri, InstanceStatus(DISABLED, False)) for fmri in self._fmris}

    def is_stuck(self, now: float, after_s: float) -> bool:
        return self.unchanged_since is not None and now - self.unchanged_since >= after_s

    def in_maintenance(self) -> list[str]:
        return [fmri for fmri, status in self.states.items() if status == InstanceStatus(MAINTENANCE, False)]

    def describe_failure(self, fmri: str, errors: Mapping[str, str]) -> str:
        error = errors.get(fmri)
        name = self.names.get(fmri, "the group instance")
        return f"{name}: {error}" if error else f"{name} is in maintenance (svcs -x {fmri})"

    def describe_not_in_state(self, state: str) -> str:
        """Describe the instances that are not in `state`."""
        return ", ".join(
            f"{self.names.get(fmri, 'the group')} {status.state}"
            for fmri, status in self.states.items()
            if status.state != state
        )

    def describe_overdue_stop(self, now: float) -> str:
        """Describe a stop method that has run longer than any normal stop, or return ""."""
        for one in self.group.resources:
            fmri = one.instance(self.group.name)
            limit_s = progress.stop_timeout_s(one) * self._effective_multiplier
            if self.states[fmri] == InstanceStatus(ONLINE, True) and now - self._in_transition_since[fmri] >= limit_s:
                return f"{one.name}: {progress.describe_stop(one)}, and has not finished after {limit_s:g} s"
        return ""

    def killed_at(self, resource: str) -> Optional[float]:
        """Return when SMF will kill the processes that the resource's stop leaves running, or None if it is not
        stopping.
        """
        one = next(one for one in self.group.resources if one.name == resource)
        since = self._in_transition_since.get(one.instance(self.group.name))
        return None if since is None else since + progress.kill_timeout_s(one) * self._effective_multiplier

    def has_resource(self, resource: str) -> bool:
        return resource in self.names.values()

    def resource_states(self) -> dict[str, str]:
        """Return the state of each resource as svcs prints it, including any `*`."""
        return {
            name: self.states[fmri].state + ("*" if self.states[fmri].in_transition else "")
            for fmri, name in self.names.items()
            if fmri in self.states
        }

    def describe_progress(self) -> str:
        """Describe the starts and stops that SMF is running for the group, or return ""."""
        resources = {one.instance(self.group.name): one for one in self.group.resources}
        return ", ".join(
            (progress.describe_start if status.state == OFFLINE else progress.describe_stop)(resources[fmri])
            for fmri, status in self.states.items()
            if status.in_transition and fmri in resources
        )
