"""Checks P2: no group starts on a manual standby without a request.

The checker keeps its own record of where each group has run and of what operators have asked. It uses neither the
product's placement code nor the ledger's fields for manual standbys. A request counts from the ledger that lists its
ID. It ends with the group's next start anywhere, when the group is left without a node or taken offline, and with a
forced quorum.
"""

from collections.abc import Callable
from typing import TYPE_CHECKING

from simulation.checks.placement_rules import needs_request
from sundog.core.cause import codes
from sundog.core.ledger.ledger import NEW_ENTRY, OFFLINE, ONLINE, GroupEntry, Ledger
from sundog.core.messages.requests import (
    AcceptDataLoss,
    LeaderRequest,
    MoveGroup,
    OnlineGroup,
    OnlineGroups,
    StartDespiteSilentSite,
)

if TYPE_CHECKING:
    from simulation.world import World


class TakeoverChecker:
    def __init__(self, world: "World") -> None:
        self.world = world
        self._submitted: dict[str, dict[str, str]] = {}  # request ID -> group -> node
        self._sending: dict[str, str] = {}  # a sole voter carries a request out before its ID is returned
        self._requested: dict[str, set[str]] = {}  # group -> the nodes that open requests name
        # Group -> where it last ran. There are two nodes until the cluster knows that a move has succeeded.
        self._homes: dict[str, set[str]] = {}
        self._homes_by_epoch: dict[tuple[str, int], set[str]] = {}  # a forced quorum may go back to any epoch

    def submit(self, request: LeaderRequest, send: Callable[[LeaderRequest], str]) -> str:
        """Record a request, send it, and return its ID."""
        if isinstance(request, OnlineGroups):
            self._sending = dict(request.nodes)
        elif isinstance(request, (OnlineGroup, MoveGroup, AcceptDataLoss, StartDespiteSilentSite)):
            self._sending = {request.group: request.node}
        key = send(request)
        self._submitted[key] = self._sending
        self._sending = {}
        return key

    def record_online(self, group: str, node: str) -> None:
        self._homes.setdefault(group, set()).add(node)

    def check_ledger(self, before: Ledger, after: Ledger) -> None:
        cluster = self.world.cluster
        if not cluster.sites and not any(group.manual_nodes for group in cluster.groups.values()):
            return
        if after.generation != before.generation:
            self._requested.clear()
            # The survivor's ledger may have a later epoch than any that was chosen. No home has changed then.
            self._homes = {
                name: set(self._homes_by_epoch.get((name, entry.epoch), self._homes.get(name, ())))
                for name, entry in after.groups.items()
            }
            return
        for key in set(after.recent_requests) - set(before.recent_requests):
            for name, node in self._submitted.get(key, self._sending).items():
                running = [
                    other for other in cluster.groups[name].rules.together if before.groups[other].state != OFFLINE
                ]
                for group in (name, *running):
                    self._requested.setdefault(group, set()).add(node)
        for name in cluster.groups:
            self._follow_group(name, before.groups.get(name, NEW_ENTRY), after)

    def _follow_group(self, name: str, old: GroupEntry, after: Ledger) -> None:
        cluster = self.world.cluster
        entry = after.groups.get(name, NEW_ENTRY)
        node = entry.owner or ""
        homes = self._homes[name] = self._homes.get(name) or {self._first_home(name)}
        starts = entry.epoch != old.epoch
        is_manual = starts and all(needs_request(cluster, name, home, node) for home in homes)
        if is_manual and node not in self._requested.get(name, ()):
            self.world.invariants.fail("P2", f"{name} starts on the manual standby {node} without a request")
        if starts or entry.wanted != ONLINE or entry.cause.code in codes.UNPLACED:
            self._requested.pop(name, None)
        self._homes_by_epoch.setdefault((name, entry.epoch), set()).update(homes)
        together = (name, *cluster.groups[name].rules.together)
        if all(after.groups.get(group, NEW_ENTRY).state == ONLINE for group in together):
            self._homes[name] = {node}

    def _first_home(self, name: str) -> str:
        group = self.world.cluster.groups[name]
        replica = group.replica
        nodes = [node for node in group.nodes if node not in group.manual_nodes]
        with_data = [node for node in nodes if replica and self.world.replication.copy(node, replica.dataset).exists]
        return (with_data or nodes)[0]
