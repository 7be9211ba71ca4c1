"""The replication service of a simulated host. A round succeeds at once if the standby's coordinator can be reached."""

from collections.abc import Callable

from sundog.core.ledger.ledger import NEW_ENTRY
from sundog.core.messages import events, replicas
from sundog.core.messages.replicas import AcknowledgedRound, FinalOutcome, LocalCopy, ReplicaOrder, ReplicaStatus
from sundog.core.placement.manual_standbys import home_node
from sundog.rehearsal.environment import SimulatedEnvironment

_ROUND_S = 0.1
_ROUND = 1  # the GUID of every round


class RehearsedReplication:
    """Carries out the core's orders for one host. Each group's data is on its first node at the beginning."""

    def __init__(
        self,
        site: SimulatedEnvironment,
        name: str,
        report: Callable[[events.Event], None],
        has_coordinator: Callable[[str], bool],
    ) -> None:
        self._site = site
        self._name = name
        self._report = report
        self._has_coordinator = has_coordinator
        self._orders: tuple[ReplicaOrder, ...] = ()
        self._standbys: dict[str, dict[str, AcknowledgedRound]] = {}  # by group

    def take_orders(self, orders: tuple[ReplicaOrder, ...]) -> None:
        orders = self._orders = tuple(order for order in orders if not order.lacks_pool)
        self._site.later(_ROUND_S, self._run_rounds, orders)

    def _run_rounds(self, orders: tuple[ReplicaOrder, ...]) -> None:
        if orders is not self._orders or not self._has_coordinator(self._name):
            return
        specs = (self._site.cluster.groups[order.group].replica for order in orders)
        routes = (route for spec in specs if spec for route in (spec.default_route, *spec.routes.values()))
        self._site.later(min((route.every_s for route in routes), default=1.0), self._run_rounds, orders)
        self._report(events.ReplicasReported(tuple(self._run_round(order) for order in orders)))

    def _run_round(self, order: ReplicaOrder) -> ReplicaStatus:
        site = self._site
        name = self._name
        group = site.cluster.groups[order.group]
        assert group.replica is not None
        standbys = self._standbys.setdefault(order.group, {})
        reached = tuple(node for node in order.peers if self._reaches(node, group.replica.route(name, node).link))
        if order.role == replicas.SOURCE:
            standbys.update(dict.fromkeys(reached, AcknowledgedRound(site.now, order.epoch)))
        copy = LocalCopy(replicas.COMPLETE, _ROUND, was_source=name == (order.source or home_node(group, NEW_ENTRY)))
        final = FinalOutcome(order.final_token, _ROUND, tuple(node for node in order.final_nodes if node in reached))
        return ReplicaStatus(order.group, group.replica.dataset, order.source, order.epoch, copy, dict(standbys), final)

    def _reaches(self, node: str, link: str) -> bool:
        name = self._name
        if not self._has_coordinator(node):
            return False
        if link:
            return self._site.works(name, link) and self._site.works(node, link)
        return any(self._site.works(name, lan) and self._site.works(node, lan) for lan in self._site.networks)
