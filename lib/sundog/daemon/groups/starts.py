"""Which starts of a group's resources SMF makes by itself, and which resources are kept stopped. Pure.

Everything is by the name of the resource.
"""

from typing import AbstractSet, Iterable

from sundog.config.model import Group
from sundog.daemon.groups.findings import needing

#: Why a resource is kept stopped, as the journal and the status give it.
HAS_STOPPED = "it has stopped"
RESTARTS_USED_UP = "it has stopped again, and its restarts are used up (recovery.restarts)"


class Starts:
    def __init__(self) -> None:
        self.suspended: AbstractSet[str] = frozenset()  # by the ledger, while the group is online on this node
        self.withheld: dict[str, str] = {}  # SMF was refused its restart: why
        self._started: set[str] = set()  # since the coordinator last enabled them
        self._following: set[str] = set()  # SMF restarts these because something that they need restarts

    def ordered(self, names: Iterable[str]) -> None:
        """The coordinator enables these resources, which were disabled."""
        self._started.difference_update(names)

    def begins(self, group: Group, name: str) -> None:
        """A start method has its permit."""
        self.withheld.pop(name, None)
        self._following = (self._following | needing(group, name)) & self._started - {name}

    def succeeded(self, names: Iterable[str]) -> None:
        self._started.update(names)

    def is_own_restart(self, name: str) -> bool:
        """Would a start be neither the coordinator's order nor the consequence of another start?"""
        return name in self._started and name not in self._following

    def withhold(self, name: str, why: str) -> None:
        self.withheld[name] = why
        self._following.discard(name)

    def release(self, names: Iterable[str]) -> None:
        """The coordinator restarts these resources. One that is suspended stays stopped."""
        for name in set(names) - self.suspended:
            self.withheld.pop(name, None)
