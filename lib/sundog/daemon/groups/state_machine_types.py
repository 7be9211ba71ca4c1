"""The input and output types of the group state machine (daemon/groups/state_machine.py), and dependency
helpers. Pure.
"""

from graphlib import TopologicalSorter
from typing import Mapping, Union

from sundog.config.model import Group
from sundog.core.messages.events import Event
from sundog.records import dataclass
from sundog.solaris.smf import UNFINISHED

DISABLED = "disabled"
OFFLINE = "offline"
ONLINE = "online"
MAINTENANCE = "maintenance"


@dataclass(frozen=True)
class InstanceStatus:
    """The state of one instance, as svcs(1) shows it."""

    state: str
    in_transition: bool  # a method is running: svcs appends `*` to the state

    @property
    def is_enabled(self) -> bool:
        """Return whether the state shows that the instance has been enabled."""
        return self.state != DISABLED and self.state not in UNFINISHED


States = Mapping[str, InstanceStatus]


@dataclass(frozen=True)
class Disable:
    """Disable these instances. `lasting` also removes a persistent enable. `why` is logged unless it is empty."""

    fmris: tuple[str, ...]
    why: str
    lasting: bool = False


@dataclass(frozen=True)
class Enable:
    """Enable these instances, for a start, after a restart, or after an aborted stop."""

    fmris: tuple[str, ...]


@dataclass(frozen=True)
class DirectStop:
    """Stop these resources directly, because SMF runs no stop method for an instance whose start failed."""

    group: str
    epoch: int
    resources: tuple[str, ...]
    never_started: tuple[
        str, ...
    ] = ()  # the commands among them with no known start; their stop may find nothing to stop
    stranded: tuple[str, ...] = ()  # the commands whose start failed; their files may be on a pool that is now exported


@dataclass(frozen=True)
class ResourceAdded:
    """A resource that was added to the running group has started, or has failed with `error`."""

    resource: str
    error: str = ""

    def journal_entry(self, group: str) -> tuple[str, str, str]:
        """Return the code, severity and text for the journal."""
        if self.error:
            return "RESOURCE-NOT-ADDED", "error", f"group {group} runs without its new resource {self.error}"
        return "RESOURCE-ADDED", "notice", f"{self.resource} has started in the running group {group}"


@dataclass(frozen=True)
class ResourcesResumed:
    """The resources that were stopped for a configuration change are running again, unless there is an `error`."""

    error: str = ""

    def journal_entry(self, group: str) -> tuple[str, str, str]:
        """Return the code, severity and text for the journal."""
        if self.error:
            return "RESOURCE-NOT-CHANGED", "error", f"a change of group {group} has failed: {self.error}"
        return "RESOURCE-CHANGED", "notice", f"all resources of group {group} run after a change"


GroupAction = Union[Event, Disable, Enable, DirectStop, ResourceAdded, ResourcesResumed]


def stop_order(group: Group) -> list[str]:
    """Return the resource names with each dependent before its dependencies. cluster.yaml may list them in
    any order.
    """
    return list(TopologicalSorter({one.name: one.needs for one in group.resources}).static_order())[::-1]


def with_dependents(group: Group, name: str) -> set[str]:
    """Return the names of a resource and all its direct and indirect dependents."""
    names = {name}
    while True:
        more = {resource.name for resource in group.resources if names.intersection(resource.needs)} - names
        if not more:
            return names
        names |= more
