"""Nodes are added to and removed from the cluster without stopping the groups of other nodes."""

from dataclasses import replace

import pytest

from simulation.faults.member_faults import with_node_vacated
from simulation.world import World
from sundog.config.model import Cluster, DiskHolder, NodeSpec
from sundog.core.messages.requests import PrepareRemoval
from sundog.core.vote import voters


@pytest.fixture
def world() -> World:
    return World(seed=1).nodes("n1", "n2", "n3").group("web", on="n1").group("db", on="n2").settle().run(5)


def with_node(cluster: Cluster, name: str, votes: int = 1) -> Cluster:
    groups = {group: replace(one, nodes=(*one.nodes, name)) for group, one in cluster.groups.items()}
    return replace(cluster, nodes={**cluster.nodes, name: NodeSpec(name, ("10.0.0.9",), votes)}, groups=groups)


def without_node(cluster: Cluster, name: str) -> Cluster:
    cluster = with_node_vacated(cluster, name)
    return replace(cluster, nodes={node: spec for node, spec in cluster.nodes.items() if node != name})


def apply_and_wait(world: World, cluster: Cluster, at: str = "n1") -> tuple[bool, str]:
    """Apply the configuration, and wait until it is active on that node, as the command does."""
    reply = world.await_reply(world.apply(cluster, at))
    world.run(1)
    return reply.ok, reply.text


def add(world: World, name: str, aside: str = "") -> None:
    if name not in world.machines:
        world.add_machine(name, name, f"hostid-{name}")
    assert apply_and_wait(world, with_node(world.cluster, name))[0]
    world.machines[name].cluster = world.cluster
    world.boot(name).run(until=lambda: world.joined(name) and world.has_all_voters(aside), within_s=10)


def remove(world: World, name: str, at: str = "n1") -> None:
    smaller = without_node(world.cluster, name)
    request = PrepareRemoval((name,), tuple(smaller.nodes), voters.configured_names(smaller))

    def is_empty() -> bool:
        assert world.await_reply(world.submit(request, at=at)).ok
        return name not in world.voters() and name not in map(world.owner, world.cluster.groups)

    world.run(until=is_empty)
    world.run(until=lambda: apply_and_wait(world, without_node(world.cluster, name), at)[0])


def test_added_node_takes_a_group_and_another_node_is_removed(world: World) -> None:
    add(world, "n4")
    assert world.await_reply(world.ask("move", "web", "n4")).ok
    world.run(until=lambda: world.online("web") == "n4")
    remove(world, "n1", at="n2")
    world.run(10)
    assert set(world.voters()) == {"n2", "n3", "n4"}
    assert world.resets == 0 and world.stopped("n2", "db") == float("-inf")


def test_node_with_a_group_or_a_vote_is_not_removed(world: World) -> None:
    ok, text = apply_and_wait(world, without_node(world.cluster, "n2"))
    assert not ok and "n2 has group db" in text
    ok, text = apply_and_wait(world, without_node(world.cluster, "n3"))
    assert not ok and "n3 votes" in text


def test_removed_host_stays_idle_until_it_is_added_again(world: World) -> None:
    remove(world, "n3")
    world.power_off("n3").boot("n3").run(20)
    assert not world.joined("n3") and world.resets == 0 and world.machines["n3"].node.leader is None
    add(world, "n3")


def test_node_that_missed_an_addition_joins_under_the_new_node_as_leader(world: World) -> None:
    world.power_off("n3").run(5)
    add(world, "n4", aside="n3")
    specs = {name: replace(spec, votes=int(name == "n4")) for name, spec in world.cluster.nodes.items()}
    assert apply_and_wait(world, replace(world.cluster, nodes=specs))[0]
    world.run(until=lambda: set(world.voters()) == {"n4"})
    world.kill_daemon("n1", back_in_s=2).kill_daemon("n2", back_in_s=2).run(until=lambda: world.leader() == "n4").run(5)
    world.boot("n3").run(until=lambda: world.joined("n3"), within_s=10)


def test_removed_leader_steps_down_even_if_a_disk_has_the_only_vote(world: World) -> None:
    specs = {name: replace(spec, votes=0) for name, spec in world.cluster.nodes.items()}
    disks = {"disk1": DiskHolder("disk1", "/dev/rdsk/disk1")}
    assert apply_and_wait(world, replace(world.cluster, nodes=specs, holders=disks))[0]
    world.run(until=lambda: set(world.voters()) == {"disk1"}).run(3)
    leader = str(world.leader())
    other = next(name for name in world.cluster.nodes if name != leader)
    remove(world, leader, at=other)
    world.run(until=lambda: world.machines[other].node.leader not in (None, leader), within_s=3).run(10)
    assert world.resets == 0
    # Nor does it become a candidate when the new leader dies.
    world.power_off(str(world.machines[other].node.leader)).run(10)
    assert world.leader() not in (None, leader) and all(map(world.online, world.cluster.groups))


def test_leader_with_an_outdated_configuration_does_not_readmit_a_removed_node(world: World) -> None:
    assert apply_and_wait(world, with_node_vacated(world.cluster, "n3"))[0]
    world.run(until=lambda: "n3" not in world.voters()).lagging = {str(world.leader())}
    assert apply_and_wait(world, without_node(world.cluster, "n3"), at="n2")[0]
    world.run(3)
    assert world.leader() == "n1" and not world.joined("n3")


def test_a_new_node_cannot_begin_a_cluster_of_its_own(world: World) -> None:
    only = {name: replace(spec, votes=0) for name, spec in world.cluster.nodes.items()}
    ok, text = apply_and_wait(world, with_node(replace(world.cluster, nodes=only), "n4"))
    assert not ok and "second cluster" in text


def test_one_host_becomes_three_and_is_one_again_while_its_group_runs() -> None:
    world = World(seed=2).nodes("n1").group("web", on="n1").settle().run(5)
    for name in ("n2", "n3"):
        add(world, name)
    for name in ("n2", "n3"):
        remove(world, name)
    world.run(10)
    assert world.online("web") == "n1" and world.resets == 0 and set(world.voters()) == {"n1"}
    assert world.stopped("n1", "web") == float("-inf")


def test_dead_host_is_removed_and_its_vote_is_no_longer_needed(world: World) -> None:
    world.power_off("n2").run(until=lambda: world.online("db") not in (None, "n2"), within_s=10)
    remove(world, "n2")
    add(world, "n4")
    world.power_off("n1").run(until=lambda: world.online("web") not in (None, "n1"), within_s=10)


def test_slow_leader_keeps_its_office_only_while_it_is_the_only_node() -> None:
    world = World(seed=2).nodes("n1").group("web", on="n1").settle().run(5)

    def stall() -> None:
        world.machines["n1"].stall()
        world.run(1.0).machines["n1"].resume()

    stall()
    assert "LEADER-LOST" not in world.codes
    add(world, "n2")
    stall()
    assert world.codes["LEADER-LOST"] == 1
