"""Faults between sites, and operators who request takeovers at bad moments."""

from collections.abc import Callable

from simulation.faults.fault_mixin import FaultKind, FaultMixin
from simulation.hardware.machine import Machine
from simulation.hardware.network import LinkQuality
from simulation.world import World
from sundog.core.messages.requests import MoveVotes, OnlineGroups


def wan_ways(world: World, site: str) -> set[tuple[str, str, str]]:
    """Return the ways into and out of a site, as link, sender and receiver."""
    inside = set(world.cluster.sites[site])
    return {(link, *pair) for link in world.wire.qualities for pair in world.wire.wan_s if inside.intersection(pair)}


def cut_wan(world: World, site: str) -> Callable[[], None]:
    """Cut a site off from the other sites with nodes, and from their quorum and fence devices. Return the repair."""
    cluster = world.cluster
    ways = wan_ways(world, site)
    places = [(world.partitions[name].unreachable, place) for name, place in cluster.device_sites.items()]
    places += [(device.unreachable, cluster.nodes[name].site) for name, device in world.devices.items()]
    paths = [
        (unreachable, name)
        for unreachable, place in places
        for name, node in cluster.nodes.items()
        if place in cluster.sites and (place == site) != (node.site == site)
    ]
    world.wire.cuts |= ways
    for unreachable, name in paths:
        unreachable.add(name)

    def repair() -> None:
        world.wire.cuts -= ways
        for unreachable, name in paths:
            unreachable.discard(name)

    return repair


def slow_wan(world: World, site: str, delay_s: float, loss: float) -> Callable[[], None]:
    """Delay the frames of a site by `delay_s` to twice as long. Return the repair."""
    ways = wan_ways(world, site)
    world.wire.ways.update(dict.fromkeys(ways, LinkQuality(delay_s, delay_s, loss)))

    def repair() -> None:
        for way in ways:
            world.wire.ways.pop(way, None)

    return repair


class WanFaults(FaultMixin):
    """The faults of `Storm` for clusters with sites or manual standbys."""

    def wan_kinds(self) -> list[FaultKind]:
        cluster = self.world.cluster
        kinds: list[FaultKind] = []
        if cluster.sites:
            kinds += [
                ("WAN cut", 6, self.wan_cut),
                ("WAN slow", 6, self.wan_slow),
                ("site power cut", 3, self.site_power_cut),
                ("votes moved", 4, self.move_votes),
            ]
        if cluster.sites or any(group.manual_nodes for group in cluster.groups.values()):
            kinds += [
                ("takeover requested", 8, self.request_takeover),
                ("takeover disturbed", 6, self.disturb_takeover),
            ]
        return kinds

    def _pick_site(self) -> str:
        return self.random.choice(sorted(self.world.cluster.sites))

    def wan_cut(self) -> bool:
        self.later(self.random_duration() * 3, cut_wan(self.world, self._pick_site()))
        return True

    def wan_slow(self) -> bool:
        delay_s = self.world.cluster.timing.timeout_s * self.random.choice((0.05, 0.2, 0.6))
        site = self._pick_site()
        for_s = self.random_duration() * 4
        self.later(for_s, slow_wan(self.world, site, delay_s, self.random.choice((0.0, 0.3, 0.8))))
        self.world.replication.slow.update(dict.fromkeys(self.world.cluster.sites[site], 5 * delay_s))
        self.later(for_s, self.world.replication.slow.clear)
        return True

    def site_power_cut(self) -> bool:
        for name in self.world.cluster.sites[self._pick_site()]:
            machine = self.world.machines[name]
            machine.power_off("its site has no power")
            self.later(self.random.uniform(10.0, 30.0), machine.power_on)
        return True

    def request_takeover(self) -> bool:
        """Request every group on one node in a single batch, as a site switchover does."""
        node = self.random.choice(sorted(self.world.cluster.nodes))
        request = OnlineGroups(dict.fromkeys(self.world.cluster.groups, node), "")
        return self._on_a_machine(lambda machine: self.world.submit(request, machine.key))

    def move_votes(self) -> bool:
        """Send the two requests of `site switchover --move-votes`. Half of the time, the WAN fails meanwhile."""
        world = self.world
        site = self._pick_site()
        nodes = world.cluster.sites[site]
        if not all(map(world.joined, nodes)):
            return False
        groups = world.cluster.groups
        targets = {name: node for name, group in groups.items() for node in reversed(group.nodes) if node in nodes}

        def request(machine: Machine) -> None:
            world.submit(OnlineGroups(targets, ""), machine.key)
            world.submit(MoveVotes(site), machine.key)

        if self.random.random() < 0.5:
            self.later(self.random.uniform(0.0, 3.0), self.wan_cut)
        return self._on_a_machine(request)

    def disturb_takeover(self) -> bool:
        """Request a group on a node. Then its start fails there, or that node or the owner loses power."""
        world = self.world
        group = self._pick_group()
        node = self.random.choice(sorted(world.cluster.groups[group].nodes))
        victim = self.random.choice(("start", "target", "owner"))
        if not self._on_a_machine(lambda machine: world.ask("online", group, node, machine.key)):
            return False
        if victim == "start":
            world.failing.add((node, group, "start"))
            self.later(self.random_duration() * 3, lambda: world.failing.discard((node, group, "start")))
        else:
            machine = world.machines[node if victim == "target" else world.owner(group) or node]
            self.later(self.random.uniform(0.0, 1.5), machine.power_off)
            self.later(self.random.uniform(3.0, 23.0), machine.power_on)
        return True
