"""What a group's track (track.py) is shown of its instances, and what it asks for. Pure."""

from dataclasses import dataclass
from graphlib import TopologicalSorter
from typing import Mapping, Union

from sundog.config.model import Group
from sundog.core.ledger.events import Event
from sundog.solaris.smf import UNFINISHED

DISABLED = "disabled"
OFFLINE = "offline"
ONLINE = "online"
MAINTENANCE = "maintenance"


@dataclass(frozen=True)
class Seen:
    """One instance as svcs(1) shows it."""

    state: str
    moving: bool  # a method runs: the state has a `*`

    @property
    def is_enabled(self) -> bool:
        """Does the state show that somebody has enabled it?"""
        return self.state != DISABLED and self.state not in UNFINISHED


States = Mapping[str, Seen]


@dataclass(frozen=True)
class Disable:
    """Take these instances down; `lasting` removes a persistent enable too. `why` empty: nothing to tell."""

    fmris: tuple[str, ...]
    why: str
    lasting: bool = False


@dataclass(frozen=True)
class Enable:
    """Bring these instances up again, after a restart or a stop that was given up."""

    fmris: tuple[str, ...]


@dataclass(frozen=True)
class Sweep:
    """Run the stop of these resources directly: SMF runs no stop method for an instance whose start failed."""

    group: str
    epoch: int
    resources: tuple[str, ...]
    unheard: tuple[str, ...] = ()  # of these: commands that no start is known of, whose stop may find nothing
    stranded: tuple[str, ...] = ()  # and those whose start failed: they may have lain on a pool that is gone by now


@dataclass(frozen=True)
class Added:
    """A resource that was added to the running group has started, or has failed with `error`."""

    resource: str
    error: str = ""

    def line(self, group: str) -> tuple[str, str, str]:
        """Code, severity and text for the journal."""
        if self.error:
            return "RESOURCE-NOT-ADDED", "error", f"group {group} runs without its new resource {self.error}"
        return "RESOURCE-ADDED", "notice", f"{self.resource} has started in the running group {group}"


@dataclass(frozen=True)
class Resumed:
    """The resources that were stopped for a change of the configuration run again, unless there is an `error`."""

    error: str = ""

    def line(self, group: str) -> tuple[str, str, str]:
        """Code, severity and text for the journal."""
        if self.error:
            return "RESOURCE-NOT-CHANGED", "error", f"a change of group {group} has failed: {self.error}"
        return "RESOURCE-CHANGED", "notice", f"all resources of group {group} run after a change"


Finding = Union[Event, Disable, Enable, Sweep, Added, Resumed]


def stop_order(group: Group) -> list[str]:
    """The names of its resources, each before what it needs. The file may have them in any order."""
    return list(TopologicalSorter({one.name: one.needs for one in group.resources}).static_order())[::-1]


def needing(group: Group, name: str) -> set[str]:
    """A resource and all that needs it, also by way of others."""
    found = {name}
    while True:
        more = {one.name for one in group.resources if found.intersection(one.needs)} - found
        if not more:
            return found
        found |= more
