"""The input and output types of the group state machine (daemon/groups/state_machine.py), and dependency
helpers. Pure.
"""

from collections.abc import Callable
from graphlib import TopologicalSorter
from typing import NamedTuple

from sundog.config.model import Group
from sundog.core.messages.events import Event
from sundog.messages import msg
from sundog.records import dataclass
from sundog.units import HostServiceProblem, Unit


class Wording(NamedTuple):
    """How messages name the service manager, and a unit that it has given up."""

    manager_name: str
    describe_failed: Callable[[str, Unit], str]  # takes the subject of the clause


NEUTRAL_WORDING = Wording(
    msg("the service manager"), lambda subject, unit: msg("{subject} has failed", subject=subject)
)


@dataclass(frozen=True)
class Disable:
    """Stop these units. `lasting` also undoes a start at boot. `why` is logged unless it is empty."""

    units: tuple[Unit, ...]
    why: str
    lasting: bool = False


@dataclass(frozen=True)
class Enable:
    """Start these units: for a start of the group, after a restart, or after an aborted stop."""

    units: tuple[Unit, ...]


@dataclass(frozen=True)
class DirectStop:
    """Stop these resources directly, because the stop method of a unit does not run after a failed start."""

    group: str
    epoch: int
    resources: tuple[str, ...]


@dataclass(frozen=True)
class ResourceAdded:
    """A resource that was added to the running group has started, or has failed with `error`."""

    resource: str
    error: str = ""

    def journal_entry(self, group: str) -> tuple[str, str, str]:
        """Return the code, severity and text for the journal."""
        if self.error:
            return (
                "RESOURCE-NOT-ADDED",
                "error",
                msg("group {group} runs without its new resource {error}", group=group, error=self.error),
            )
        return (
            "RESOURCE-ADDED",
            "notice",
            msg("{resource} has started in the running group {group}", resource=self.resource, group=group),
        )


@dataclass(frozen=True)
class ResourcesResumed:
    """The resources that were stopped for a configuration change are running again, unless there is an `error`."""

    error: str = ""

    def journal_entry(self, group: str) -> tuple[str, str, str]:
        """Return the code, severity and text for the journal."""
        if self.error:
            return (
                "RESOURCE-NOT-CHANGED",
                "error",
                msg("a change of group {group} has failed: {error}", group=group, error=self.error),
            )
        return "RESOURCE-CHANGED", "notice", msg("all resources of group {group} run after a change", group=group)


@dataclass(frozen=True)
class ServiceAwaited:
    """The start has begun to wait for a service of the host."""

    problem: HostServiceProblem

    def journal_entry(self, group: str) -> tuple[str, str, str]:
        """Return the code, severity and text for the journal."""
        text = msg("the start of group {group} is delayed: {reason}", group=group, reason=self.problem.describe())
        return "HOST-SERVICE-AWAITED", "notice", text


GroupAction = Event | Disable | Enable | DirectStop | ResourceAdded | ResourcesResumed | ServiceAwaited


def stop_order(group: Group) -> list[str]:
    """Return the resource names with each dependent before its dependencies. cluster.yaml may list them in
    any order.
    """
    return list(TopologicalSorter({resource.name: resource.needs for resource in group.resources}).static_order())[::-1]


def with_dependents(group: Group, name: str) -> set[str]:
    """Return the names of a resource and all its direct and indirect dependents."""
    names = {name}
    while True:
        more = {resource.name for resource in group.resources if names.intersection(resource.needs)} - names
        if not more:
            return names
        names |= more
