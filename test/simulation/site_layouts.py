"""Generates the clusters of the profile `sites`."""

from collections.abc import Mapping
from dataclasses import replace
from itertools import permutations
from random import Random
from typing import NamedTuple

from simulation.world import World
from sundog.config.model import ReplicaRoute, Rules
from sundog.config.sections.placement import resolve_rules

WITNESS = "w1"


class Layout(NamedTuple):
    sites: Mapping[str, tuple[str, ...]]  # nodes and the witness
    voteless: tuple[str, ...] = ()
    failover: str = "manual"


_TWO_AND_TWO = {"east": ("n1", "n2"), "west": ("n3", "n4"), "third": (WITNESS,)}
LAYOUTS = {
    "remote standby": Layout({"east": ("n1", "n2", WITNESS), "west": ("n3",)}, ("n3",)),
    "remote pair": Layout({"east": ("n1", "n2", WITNESS), "west": ("n3", "n4")}, ("n3", "n4")),
    "remote voter": Layout({"east": ("n2", "n3"), "west": ("n1",)}),
    "spare remote voter": Layout({"east": ("n2", "n3", "n4", WITNESS), "west": ("n1",)}),
    "three sites": Layout({"east": ("n1", "n2", WITNESS), "west": ("n3",), "north": ("n4",)}, ("n3", "n4")),
    "third place": Layout(_TWO_AND_TWO),
    "automatic": Layout(_TWO_AND_TWO, failover="automatic"),
    "no sites": Layout({"": ("n1", "n2", "n3")}),
}


def add_hosts(world: World, layout: Layout) -> World:
    for names in layout.sites.values():
        for name in names:
            if name == WITNESS:
                world.witness(name)
            else:
                world.nodes(name, votes=int(name not in layout.voteless))
    return world


def set_wan_route(world: World, route: ReplicaRoute) -> None:
    """Give every replica these settings between sites, and towards its `manual_nodes`."""
    groups = dict(world.cluster.groups)
    for name, group in groups.items():
        if group.replica is not None:
            pairs = [
                pair
                for pair in permutations(group.nodes, 2)
                if pair in world.wire.wan_s or pair[1] in group.manual_nodes
            ]
            groups[name] = replace(group, replica=replace(group.replica, routes=dict.fromkeys(pairs, route)))
    world.cluster = replace(world.cluster, groups=groups)


def _share_pool(world: World, nodes: tuple[str, ...]) -> None:
    """Put the replicas on a pool that these nodes share, if a configuration could say so."""
    replicated = [group for group in world.cluster.groups.values() if group.replica is not None]
    if replicated and all(group.nodes[:2] == nodes != group.nodes for group in replicated):
        world.share_pool(*nodes)


def populate(world: World, draw: Random) -> World:
    """Give an empty world a random layout, groups and fence devices."""
    layout = LAYOUTS[draw.choice(list(LAYOUTS))]
    names = tuple(add_hosts(world, layout).cluster.nodes)
    timeout_s = world.cluster.timing.timeout_s
    relation = draw.choice((None, None, Rules(after=("g0",)), Rules(together=("g0",))))
    has_manual_node = len(layout.sites) == 1 or draw.random() < 0.3
    for number in range(draw.choice((2, 3) if relation else (1, 2))):
        name = f"g{number}"
        is_related = relation is not None and number < 2
        nodes = names if is_related or not number else tuple(draw.sample(names, draw.randint(2, len(names))))
        world.group(name, nodes=nodes, pool=False, failback=draw.choice(("manual", "automatic")))
        if has_manual_node:
            world.manual_nodes(name, nodes[-1])
        if not (is_related and number) and draw.random() < 0.7:
            world.replicate(name, timeout_s * draw.choice((3.0, 5.0)), timeout_s / 2)
    if relation is not None:
        groups = world.cluster.groups
        groups = resolve_rules({**groups, "g1": replace(groups["g1"], rules=relation)})
        world.cluster = replace(world.cluster, groups=groups)
    if world.seed % 3 == 2:
        _share_pool(world, names[:2])
    world.sites(layout.sites, layout.failover, timeout_s * draw.choice((0.005, 0.02)))
    every, max_loss = draw.choice(((0.5, 3.0), (2.0, 10.0), (4.0, 30.0)))
    set_wan_route(world, ReplicaRoute(every * timeout_s, max_loss * timeout_s, is_distant=True))
    world.recovery(window_s=60.0, on_stop_failed=draw.choice(("fence", "fence", "block")))
    return world.fence() if draw.random() < 0.3 else world
