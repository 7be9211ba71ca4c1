"""Each common topology survives each of four faults, and only the affected groups move."""

from collections import Counter

import pytest

from simulation.cluster_shapes import FAULTS, SHAPES
from simulation.group_rules import with_rules
from simulation.world import World
from sundog.core.ledger.maintenance import MaintenanceRecord
from sundog.core.messages.requests import BeginMaintenance


@pytest.mark.parametrize("fault", FAULTS)
@pytest.mark.parametrize("name", SHAPES)
def test_a_shape_survives(name, fault):
    shape = SHAPES[name]
    world = World(seed=1, links=1).nodes(*shape.nodes)
    if len(shape.nodes) % 2 == 0:
        world.disk()
    world.cluster = with_rules(world.cluster, shape.groups, shape.capacity)
    world.settle().run(3)
    before = {group: world.entry(group) for group in shape.groups}
    assert tuple(Counter(map(world.online, shape.groups))[node] for node in shape.nodes) == shape.first
    node = shape.nodes[-1] if fault == "standby dies" else world.owner("g1")
    hit = ["g1"] if fault == "resource fails" else [group for group in before if before[group].owner == node]
    if fault == "resource fails":
        world.failing.add((node, "g1", "start"))
        world.smf(node).fail("g1")
    elif fault == "host drained":
        world.submit(BeginMaintenance(MaintenanceRecord("patching", "ann", 0), node=node))
    else:
        world.power_off(node)
    world.run(until=lambda: all(world.online(group) not in (None, node) for group in hit)).run(5)
    assert all(map(world.online, shape.groups)) and world.resets == 0
    assert [group for group in before if world.entry(group).epoch != before[group].epoch] == hit
    assert max(Counter(map(world.online, shape.groups)).values()) <= shape.most
