"""The hosts of `sundog.rehearsal` and those of the simulator agree on the outcome of a fault.

Both run the real core, but each has its own model of hosts, links, disks and fence devices. With the same configuration
and faults, a group must end on the same node after about the same downtime.
"""

from random import Random

import pytest

from simulation.world import World
from sundog.incident.start_stop_durations import GroupDurations
from sundog.rehearsal.environment import ALL
from sundog.rehearsal.faults import COORDINATOR, HOST, PART, Fault
from sundog.rehearsal.simulation_run import SimulationRun

TIMEOUT_S = 2.0
#: Short, because a start in the simulator takes a random 0.5 to 1.5 times as long.
START_S = 0.2
FENCING_S = 2.0
#: The two models place a fault at different moments between two heartbeats.
TOLERANCE_S = TIMEOUT_S / 4
STEP_S = 0.05

CLUSTERS = {
    "three nodes": lambda world: world.nodes("n1", "n2", "n3"),
    "disk": lambda world: world.nodes("n1", "n2").disk(),
    "witness": lambda world: world.nodes("n1", "n2").witness(),
    "ping": lambda world: world.nodes("n1", "n2").arbiter(),
    "fenced": lambda world: world.nodes("n1", "n2").disk().fence(after="stay-off"),
    "two votes": lambda world: world.nodes("n1", "n2"),
}
OWNER_CRASHES = Fault("n1 crashes", HOST, "n1")
STANDBY_CRASHES = Fault("n2 crashes", HOST, "n2")
COORDINATOR_RESTARTS = Fault("the coordinator of n1 restarts", COORDINATOR, "n1")
DISK_FAILS = Fault("disk1 fails", PART, ALL, "disk1")
OWNER_LOSES_LINK = Fault("n1 loses link0", PART, "n1", "link0")
OWNER_IS_ISOLATED = [OWNER_LOSES_LINK, Fault("n1 loses link1", PART, "n1", "link1")]


def inject(world, fault):
    if fault.kind == HOST:
        world.power_off(fault.node)
    elif fault.kind == COORDINATOR:
        world.kill_daemon(fault.node)
    elif fault.part in world.cluster.holders:
        world.disk_fails(fault.part)
    else:
        world.cut(fault.node, links=(fault.part,))


def serving_nodes(world):
    return {
        machine.name
        for machine in world.active_on("web")
        if world.started(machine.key, "web") > world.stopped(machine.key, "web")
    }


def simulate(world, faults):
    """Return the nodes that serve the group in the end, and its downtime, or None if it stays down."""
    world.method_s = lambda kind, method: START_S
    world.boot_s = lambda: 3600.0  # In a rehearsal, a host that was reset stays off.
    for device in world.devices.values():
        device.acts_s = FENCING_S
    for fault in faults:
        inject(world, fault)
    downtime_s = 0.0
    for _ in range(round(8 * TIMEOUT_S / STEP_S)):
        if not serving_nodes(world.run(STEP_S)):
            downtime_s += STEP_S
    return serving_nodes(world), downtime_s if serving_nodes(world) else None


def rehearse(cluster, faults):
    """Return the same as `simulate`."""
    trial = SimulationRun(cluster, {"web": GroupDurations([START_S], [START_S], [FENCING_S])}, Random(1))
    downtime_s = trial.play(faults)["web"]
    # A trial ends without waiting for a start whose duration is known.
    return {name for name, host in trial._hosts.items() if "web" in {*host.online, *host.starting}}, downtime_s


@pytest.mark.parametrize(
    "cluster, faults, owners",
    [
        *((name, [OWNER_CRASHES], {"n2"}) for name in ("three nodes", "disk", "witness", "ping", "fenced")),
        ("two votes", [OWNER_CRASHES], set()),
        ("two votes", [STANDBY_CRASHES], set()),
        ("disk", [STANDBY_CRASHES], {"n1"}),
        ("disk", [COORDINATOR_RESTARTS], {"n1"}),
        ("disk", [DISK_FAILS], {"n1"}),
        ("disk", [DISK_FAILS, STANDBY_CRASHES], set()),
        ("three nodes", [OWNER_LOSES_LINK], {"n1"}),
        ("three nodes", OWNER_IS_ISOLATED, {"n2"}),
    ],
)
def test_both_models_give_the_same_owner_and_about_the_same_downtime(cluster, faults, owners):
    world = CLUSTERS[cluster](World(1, TIMEOUT_S, drift=0.0)).group("web", on="n1", pool=False).settle().run(5)
    assert serving_nodes(world) == {"n1"}
    rehearsed_owners, rehearsed_s = rehearse(world.first, faults)
    simulated_owners, simulated_s = simulate(world, faults)
    assert rehearsed_owners == simulated_owners == owners
    assert rehearsed_s == pytest.approx(simulated_s, abs=TOLERANCE_S)


def test_both_models_wait_for_the_grace_of_an_isolated_owner():
    world = World(1, TIMEOUT_S, drift=0.0).nodes("n1", "n2", "n3").disk().group("web", on="n1", pool=False)
    world.has_routers = False
    world.settle().run(5)
    assert rehearse(world.first, OWNER_IS_ISOLATED)[0] == simulate(world, OWNER_IS_ISOLATED)[0] == {"n2"}


@pytest.mark.parametrize(
    "max_loss_s, faults, owners",
    [(6.0, [OWNER_CRASHES], {"n2"}), (0.0, [OWNER_CRASHES], set()), (6.0, [COORDINATOR_RESTARTS], {"n1"})],
)
def test_both_models_start_a_replicated_group_only_where_its_data_is(max_loss_s, faults, owners):
    world = World(1, TIMEOUT_S, drift=0.0).nodes("n1", "n2").witness().group("web").replicate("web", max_loss_s)
    world.settle().run(5)
    assert rehearse(world.first, faults)[0] == simulate(world, faults)[0] == owners


@pytest.mark.parametrize("every_s, max_loss_s", [(0.5, 5.0), (10.0, 30.0)])
def test_both_models_give_a_replicated_group_about_the_same_downtime(every_s, max_loss_s):
    world = World(1, TIMEOUT_S, drift=0.0).nodes("n1", "n2").witness().group("web")
    world.replicate("web", max_loss_s, every_s).settle().run(5)
    rehearsed_owners, rehearsed_s = rehearse(world.first, [OWNER_CRASHES])
    simulated_owners, simulated_s = simulate(world, [OWNER_CRASHES])
    assert rehearsed_owners == simulated_owners == {"n2"}
    assert rehearsed_s == pytest.approx(simulated_s, abs=TOLERANCE_S)
