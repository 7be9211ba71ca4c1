"""Builds a simulated cluster: nodes, quorum devices, groups, fence devices and machines."""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from random import Random
from typing import TypeVar
from zlib import crc32

from simulation.checks.invariants import Invariants
from simulation.hardware.fence_devices import DiskReservations, PowerSwitch
from simulation.hardware.machine import Machine
from simulation.hardware.network import Network
from simulation.hardware.ping_targets import PingTargets
from simulation.hardware.storage import Pools, SimulatedQuorumDevice
from simulation.timeline import Clock, Timeline
from sundog.config.fields import Cidr, PoolName
from sundog.config.model import (
    Cluster,
    DiskHolder,
    FenceLevel,
    Group,
    LanLink,
    NodeSpec,
    PingArbiter,
    Recovery,
    ReplicaSpec,
    Resource,
    Steps,
    Timing,
    WitnessHolder,
    ZooKeeperHolder,
)
from sundog.config.sections.placement import with_node_sites
from sundog.core.vote import voters
from sundog.resource.dataset import DatasetName

Builder = TypeVar("Builder", bound="WorldBuilder")

_STEPS = Steps(restarts=2, restart_window_s=30.0, moves=1)
_NETWORK_DELAY_S = 0.04  # the longest one-way delay to a witness or a ZooKeeper ensemble


def with_group(
    cluster: Cluster, name: str, order: tuple[str, ...], pool: bool, failback: str, steps: Steps = _STEPS
) -> Cluster:
    """Return the cluster with one more group, which has an address and, if `pool` is set, a pool under it."""
    address = Cidr(f"fd00::{crc32(name.encode()) >> 16:x}:{crc32(name.encode()) & 0xFFFF:x}/64")
    resources = [
        Resource("ip", "floating-ip", ("data",) if pool else (), (address,), steps=steps, recovery_role="support")
    ]
    if pool:
        resources.insert(0, Resource("data", "zpool", (), (PoolName(name),), steps=steps, recovery_role="storage"))
    group = Group(name, order, tuple(resources), failback)
    return replace(cluster, groups={**cluster.groups, name: group})


def with_replica(cluster: Cluster, name: str, max_loss_s: float, every_s: float) -> Cluster:
    """Return the cluster in which the group has the replicated dataset tank/NAME under its address."""
    address = replace(cluster.groups[name].resources[-1], needs=("data",))
    dataset = DatasetName(f"tank/{name}")
    data = Resource("data", "zfs-replica", (), (dataset,), steps=address.steps, recovery_role="storage")
    spec = ReplicaSpec(data.name, dataset, every_s, max_loss_s)
    group = replace(cluster.groups[name], resources=(data, address), replica=spec)
    return replace(cluster, groups={**cluster.groups, name: group})


def with_address(cluster: Cluster, name: str, address: Cidr) -> Cluster:
    """Return the cluster with another address for the group."""
    group = cluster.groups[name]
    resources = tuple(
        replace(resource, params=(address,)) if resource.name == "ip" else resource for resource in group.resources
    )
    return replace(cluster, groups={**cluster.groups, name: replace(group, resources=resources)})


class WorldBuilder:
    """The parts of a simulated cluster. All randomness comes from `seed`.

    `drift` is the largest error of a clock's rate (0.02 is 2 %), and must be within what the guard covers.
    """

    def __init__(self, seed: int, timeout_s: float, links: int, drift: float) -> None:
        self.seed = seed
        self.drift = drift
        self.random = Random(seed)
        self.timeline = Timeline()
        names = tuple(f"link{number}" for number in range(links))
        self.cluster = Cluster(
            "sim", "key", {}, {name: LanLink(name, "10.0.0.0/24") for name in names}, {}, Timing(timeout_s)
        )
        self.wire = Network(self.timeline, self.random, names)
        self.machines: dict[str, Machine] = {}
        self.pings: PingTargets | None = None  # set if ping targets are the tie-breaker
        self.partitions: dict[str, SimulatedQuorumDevice] = {}
        self.pools = Pools()
        self.devices: dict[str, PowerSwitch] = {}  # by node
        self.configurations: dict[str, Cluster] = {}

    def nodes(self: Builder, *names: str, votes: int = 1) -> Builder:
        more = {
            name: NodeSpec(name, (f"10.0.0.{len(self.cluster.nodes) + n + 1}",), votes) for n, name in enumerate(names)
        }
        self.cluster = replace(self.cluster, nodes={**self.cluster.nodes, **more})
        return self

    def disk(self: Builder, name: str = "disk1") -> Builder:
        holder = DiskHolder(name, f"/dev/rdsk/{name}")
        self.cluster = replace(self.cluster, holders={**self.cluster.holders, name: holder})
        return self

    def arbiter(self: Builder, honest: bool = True, on_double_owner: str = "stop-both") -> Builder:
        """Use ping targets as the tie-breaker of two nodes. Unless `honest`, both may reach them during a partition."""
        self.cluster = replace(self.cluster, arbiter=PingArbiter(("10.0.0.254",)), on_double_owner=on_double_owner)
        self.pings = PingTargets(self, honest)
        return self

    def witness(self: Builder, name: str = "w1") -> Builder:
        self.cluster = replace(self.cluster, holders={**self.cluster.holders, name: WitnessHolder(name, "10.9.0.9")})
        return self

    def ensemble(self: Builder) -> Builder:
        """Make a ZooKeeper ensemble the only voter."""
        nodes = {name: replace(node, votes=0) for name, node in self.cluster.nodes.items()}
        holder = ZooKeeperHolder("zookeeper", ("10.9.0.9:2181",))
        self.cluster = replace(self.cluster, nodes=nodes, holders={holder.name: holder})
        return self

    def group(
        self: Builder,
        name: str,
        on: str = "",
        nodes: tuple[str, ...] = (),
        pool: bool | None = None,
        failback: str = "manual",
        steps: Steps = _STEPS,
    ) -> Builder:
        """Add a group that prefers node `on`, and may run on `nodes` (default: all).

        By default it has a pool, unless the world has ping targets, which move no pool without fencing.
        """
        pool = self.cluster.arbiter is None if pool is None else pool
        order = nodes or tuple(self.cluster.nodes)
        if on:
            order = (on, *(node for node in order if node != on))
        self.cluster = with_group(self.cluster, name, order, pool, failback, steps)
        return self

    def sites(
        self: Builder, sites: Mapping[str, Sequence[str]], failover: str = "manual", wan_s: float = 0.04
    ) -> Builder:
        """Put the nodes and quorum devices at sites that are `wan_s` apart, one way. Add the groups first."""
        site_of = {name: site for site, names in sites.items() for name in names}
        nodes = {name: replace(node, site=site_of[name]) for name, node in self.cluster.nodes.items()}
        devices = {name: site_of[name] for name in self.cluster.holders}
        self.cluster = with_node_sites(replace(self.cluster, nodes=nodes, device_sites=devices, site_failover=failover))
        self.wire.wan_s = {(one, other): wan_s for one in nodes for other in nodes if site_of[one] != site_of[other]}
        return self

    def manual_nodes(self: Builder, group: str, *nodes: str) -> Builder:
        changed = replace(self.cluster.groups[group], manual_nodes=nodes)
        self.cluster = replace(self.cluster, groups={**self.cluster.groups, group: changed})
        return self

    def recovery(
        self: Builder, window_s: float = 3600.0, on_stop_failed: str = "fence", fencing: str = "required"
    ) -> Builder:
        self.cluster = replace(self.cluster, recovery=Recovery(window_s, on_stop_failed, fencing))
        return self

    def fence(
        self: Builder,
        *nodes: str,
        after: str = "start",
        by: str = "ipmi",
        delay_s: float = 0.0,
        identified: bool = False,
        early_failover: bool | None = None,
    ) -> Builder:
        """Add fence devices for these nodes (default: all).

        With `by="scsi"` they block disk access instead of power. With `identified`, each is the controller of one host,
        which can read its address.
        """
        level = FenceLevel(by, None, delay_s=delay_s, after=after, early_failover=early_failover)
        has_controller = identified and early_failover is not False
        levels = {
            node: (replace(level, controller=f"bmc-{node}" if has_controller else ""),)
            for node in nodes or self.cluster.nodes
        }
        self.cluster = replace(self.cluster, fence={**self.cluster.fence, **levels})
        return self

    def build(self: Builder) -> Builder:
        """Create the machines, powered off."""
        self.cluster = replace(self.cluster, source=f"configuration of seed {self.seed}")
        self.first = self.configurations[self.cluster.digest] = self.cluster
        self.invariants = Invariants(self, voters.configured_names(self.cluster))
        self.devices = {
            name: (DiskReservations if levels[0].type == "scsi" else PowerSwitch)(self, name)
            for name, levels in self.cluster.fence.items()
        }
        self._add_quorum_devices(self.cluster)
        for name in self.cluster.nodes:
            self.add_machine(name, name, f"hostid-{name}")
        return self

    def _add_quorum_devices(self, cluster: Cluster) -> None:
        for name, holder in cluster.holders.items():
            self._add_quorum_device(name, 0.01 if isinstance(holder, DiskHolder) else _NETWORK_DELAY_S)

    def _add_quorum_device(self, name: str, usual_s: float = 0.01) -> None:
        if name not in self.partitions:
            self.partitions[name] = SimulatedQuorumDevice(
                name, self.timeline, self.random, self.invariants.check_device_read, usual_s
            )

    def add_machine(self, key: str, name: str, hostid: str) -> Machine:
        """Add a host, powered off. It may have the same name or hostid as another host."""
        # The extreme drifts are chosen often, because they are the first to expose a guard that is too small.
        off = self.random.choice((-1.0, 1.0, self.random.uniform(-1, 1)))
        clock = Clock(self.timeline, self.random.uniform(0, 1e5), 1 + self.drift * off)
        machine = self.machines[key] = Machine(self, key, name, hostid, clock)
        self.wire.machines.setdefault(name, []).append(machine)
        return machine
