"""Tracks which resource starts are the service manager's own restarts, and which resources are kept stopped. Pure.

Resources are identified by name.
"""

from collections.abc import Iterable
from collections.abc import Set as AbstractSet

from sundog.config.model import Group
from sundog.daemon.groups.state_machine_types import with_dependents
from sundog.messages import msg

#: The reasons why a resource is kept stopped, as shown in the journal and the status.
HAS_STOPPED = msg("it has stopped")
RESTARTS_USED_UP = msg("it has stopped again, and its restarts are used up (recovery.restarts)")


class StartHistory:
    def __init__(self) -> None:
        # according to the ledger, while the group is online on this node
        self.suspended: AbstractSet[str] = frozenset()
        self.withheld: dict[str, str] = {}  # resources that may not be restarted, with the reason
        self.services_in_transition: set[str] = set()  # their service of the host runs a method
        self.refreshing_services: set[str] = set()  # that method does not stop the service
        self._started: set[str] = set()  # started since the coordinator last enabled them
        self._following: set[str] = set()  # these restart because one of their dependencies restarts

    def record_order(self, names: Iterable[str]) -> None:
        """Record that the coordinator enables these resources, which were disabled."""
        self._started.difference_update(names)

    def record_begin(self, group: Group, name: str) -> None:
        """Record that a start method has been granted its permit."""
        self.withheld.pop(name, None)
        self._following = (self._following | with_dependents(group, name)) & self._started - {name}

    def record_success(self, names: Iterable[str]) -> None:
        self._started.update(names)

    def record_service_method(self, name: str, is_running: bool, is_refresh: bool) -> None:
        self.services_in_transition.discard(name)
        self.refreshing_services.discard(name)
        if is_running:
            self.services_in_transition.add(name)
        if is_refresh:
            self.refreshing_services.add(name)

    def is_automatic_restart(self, name: str) -> bool:
        """Return whether a start would be neither ordered by the coordinator nor caused by another start."""
        return name in self._started and name not in self._following

    def withhold(self, name: str, reason: str) -> None:
        self.withheld[name] = reason
        self._following.discard(name)

    def release(self, names: Iterable[str]) -> None:
        """Allow these resources to start, because the coordinator restarts them. Suspended resources stay stopped."""
        for name in set(names) - self.suspended:
            self.withheld.pop(name, None)
