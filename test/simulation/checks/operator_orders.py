"""Records what the simulated operators have asked for, so that the ledger alone cannot excuse a wait."""

from typing import TYPE_CHECKING

from sundog.core.ledger.ledger import NEW_ENTRY, OFFLINE, Ledger
from sundog.core.messages.requests import BeginMaintenance, DetachNode, LeaderRequest, OfflineGroup, StretchTimeouts

if TYPE_CHECKING:
    from simulation.world import World


class OperatorOrders:
    def __init__(self, world: "World") -> None:
        self._world = world
        self.has_begun_maintenance = False
        self.detached_nodes: set[str] = set()
        self._largest_factor = 1.0
        self._unused_stops: dict[str, int] = {}  # by group: the requests that have not taken it offline yet
        self._unrequested_stops: set[str] = set()

    def record(self, request: LeaderRequest) -> None:
        if isinstance(request, OfflineGroup):
            self.record_stop(request.group)
        elif isinstance(request, BeginMaintenance):
            self.has_begun_maintenance = True
        elif isinstance(request, DetachNode):
            self.detached_nodes.add(request.node)
        elif isinstance(request, StretchTimeouts) and request.stretch is not None:
            self._largest_factor = max(self._largest_factor, request.stretch.factor)

    def record_stop(self, group: str) -> None:
        self._unused_stops[group] = self._unused_stops.get(group, 0) + 1

    def follow_ledger(self, before: Ledger, after: Ledger) -> None:
        """Let each request explain one stop. A ledger with another history may bring an earlier one back."""
        may_repeat = after.generation != before.generation or self._world.pings is not None
        for name, entry in after.groups.items():
            if entry.wanted != OFFLINE:
                self._unrequested_stops.discard(name)
            elif before.groups.get(name, NEW_ENTRY).wanted == OFFLINE or (may_repeat and name in self._unused_stops):
                continue
            elif self._unused_stops.get(name):
                self._unused_stops[name] -= 1
            else:
                self._unrequested_stops.add(name)

    def is_offline_on_request(self, group: str) -> bool:
        return self._world.entry(group).wanted == OFFLINE and group not in self._unrequested_stops

    @property
    def longest_timeout_s(self) -> float:
        configurations = (self._world.first, *self._world.configurations.values())
        return self._largest_factor * max(one.timing.timeout_s for one in configurations)
