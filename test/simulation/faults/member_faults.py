"""Membership changes during a storm: operators add and remove nodes."""

from dataclasses import replace

from simulation.faults.fault_mixin import FaultKind, FaultMixin
from sundog.config.model import Cluster, NodeSpec
from sundog.core.lead import operator_requests
from sundog.core.messages.requests import PrepareRemoval
from sundog.core.vote import voters

_MIN_NODES = 2
_MAX_NODES = 6
_POLL_S = 0.3
_TIMEOUT_S = 40.0


class MemberFaults(FaultMixin):
    """The membership faults of `Storm`."""

    def member_kinds(self) -> list[FaultKind]:
        """Return the fault kinds, which occur only in profiles that give them a weight."""
        return [("node joins", 0, self.node_joins), ("node leaves", 0, self.node_leaves)]

    def node_joins(self) -> bool:
        """Add a new host, or a removed one that still has its old files.

        Some hosts boot before the change is active.
        """
        at = self.pick_machine()
        cluster = self.world.cluster
        if at is None or len(cluster.nodes) >= _MAX_NODES:
            return False
        known = sorted(key for key in self.world.machines if key not in cluster.nodes)
        name = self.random.choice((*known, f"n{len(self.world.machines) + 1}"))
        spec = NodeSpec(name, (f"10.0.0.{name[1:]}",), votes=self.random.choice((0, 1, 1, 1)))
        groups = {
            group: replace(configured, nodes=(*configured.nodes, name)) if self.random.random() < 0.7 else configured
            for group, configured in cluster.groups.items()
        }
        self.world.apply(replace(cluster, nodes={**cluster.nodes, name: spec}, groups=groups), at.key)
        applied = [*self.world.configurations.values()][-1]
        if name not in self.world.machines:
            self.world.add_machine(name, name, f"hostid-{name}").cluster = applied
        if self.random.random() < 0.2:
            self._power_on(name, applied)
        else:
            self._await(name, applied, self.world.now + _TIMEOUT_S)
        return True

    def _await(self, name: str, applied: Cluster, until: float) -> None:
        if name in self.world.cluster.nodes:
            self._power_on(name, applied)
        elif self.world.now < until:
            self.later(_POLL_S, lambda: self._await(name, applied, until))

    def _power_on(self, name: str, cluster: Cluster) -> None:
        """Start the host with the configuration that the operator has copied to it."""
        machine = self.world.machines[name]
        machine.kill_daemon()
        machine.cluster = cluster
        machine.left = ""
        if machine.power:
            machine.start_daemon()
        machine.power_on()

    def node_leaves(self) -> bool:
        """Remove a node as `sundog node remove` does. Some attempts are too early, and are refused."""
        at = self.pick_machine()
        cluster = self.world.cluster
        name = self.random.choice(sorted(cluster.nodes))
        if (
            at is None
            or len(cluster.nodes) <= _MIN_NODES
            or not voters.configured_names(with_node_vacated(cluster, name))
        ):
            return False
        self._remove_node(name, self.world.now + _TIMEOUT_S)
        return True

    def _remove_node(self, name: str, until: float) -> None:
        """Retry until the node is removed. Another change may have put it back on a group's node list."""
        world = self.world
        at = self.pick_machine()
        if name not in world.cluster.nodes or world.now > until or len(world.cluster.nodes) <= _MIN_NODES:
            return
        free = not operator_requests.removal_obstacle(name, world.invariants.latest)
        if at is not None:
            staying = tuple(node for node in world.cluster.nodes if node != name)
            world.submit(
                PrepareRemoval((name,), staying, voters.configured_names(with_node_vacated(world.cluster, name))),
                at.key,
            )
        if at is not None and at.name != name and (free or self.random.random() < 0.05):
            out = with_node_vacated(world.cluster, name)
            if not voters.configured_names(out):
                return
            nodes = {node: spec for node, spec in out.nodes.items() if node != name}
            fence = {node: levels for node, levels in out.fence.items() if node != name}
            world.apply(replace(out, nodes=nodes, fence=fence), at.key)
        self.later(_POLL_S, lambda: self._remove_node(name, until))


def with_node_vacated(cluster: Cluster, name: str) -> Cluster:
    """Return the cluster in which the node has no vote and no groups.

    A group left with one node gets all the others.
    """
    others = tuple(node for node in cluster.nodes if node != name)
    groups = {
        group: replace(configured, nodes=tuple(node for node in configured.nodes if node != name))
        for group, configured in cluster.groups.items()
    }
    groups = {
        group: configured if len(configured.nodes) > 1 else replace(configured, nodes=others)
        for group, configured in groups.items()
    }
    return replace(cluster, nodes={**cluster.nodes, name: replace(cluster.nodes[name], votes=0)}, groups=groups)
