"""The voters change while groups run, and a voter that has lost its store has no vote until it is added again."""

from dataclasses import replace

import pytest

from simulation.scenarios import backup, host_is_restored_from_backup
from simulation.world import World
from sundog.config.model import Cluster, DiskHolder
from sundog.core.messages.effects import VoteState
from sundog.core.vote import voters


@pytest.fixture
def world() -> World:
    return World(seed=1).nodes("n1", "n2", "n3").group("web", on="n1").group("db", on="n2")


def pair(seed: int = 1) -> World:
    return World(seed).nodes("n1", "n2").group("web", on="n1").settle().run(5)


def with_voters(cluster: Cluster, nodes: tuple[str, ...], disks: tuple[str, ...] = ()) -> Cluster:
    specs = {name: replace(spec, votes=int(name in nodes)) for name, spec in cluster.nodes.items()}
    return replace(cluster, nodes=specs, holders={name: DiskHolder(name, f"/dev/rdsk/{name}") for name in disks})


def change(world: World, nodes: tuple[str, ...], disks: tuple[str, ...] = (), at: str = "n1") -> None:
    """Apply a configuration with these voters, and wait until the ledger names only them."""
    reply = world.await_reply(world.apply(with_voters(world.cluster, nodes, disks), at))
    assert reply.ok, reply.text
    world.run(until=lambda: set(world.voters()) == {*nodes, *disks} and world.has_all_voters())


def test_a_disk_added_to_two_nodes_lets_either_survive_the_other() -> None:
    world = pair()
    change(world, ("n1", "n2"), ("disk1",))
    world.power_off("n1").run(until=lambda: world.online("web") not in (None, "n1"), within_s=4.0)


def test_removed_disk_may_fail() -> None:
    world = World(1).nodes("n1", "n2").disk().group("web", on="n1").settle().run(5)
    change(world, ("n1", "n2"))
    world.partitions["disk1"].failing = 1.0
    world.run(10)
    assert world.online("web") == "n1" and world.resets == 0


def test_voters_move_from_nodes_to_disks_and_back_while_groups_run(world: World) -> None:
    world.settle().run(5)
    change(world, ("n1",), ("disk1", "disk2"))
    change(world, ("n2", "n3"), ("disk1",))
    change(world, ("n1", "n2", "n3"))
    assert world.resets == 0 and world.stopped("n1", "web") == float("-inf")


def test_the_only_voting_node_may_die_where_disks_are_the_majority(world: World) -> None:
    world.settle().run(5)
    change(world, ("n1",), ("disk1", "disk2"))
    world.power_off("n1").run(until=lambda: world.online("web") not in (None, "n1"), within_s=4.0)


REPLACED = (("disk1",), ("disk1", "disk2"), ("disk2",))


def replaced(seed: int, stage: int) -> World:
    """Return two nodes at a stage of replacing their quorum disk: the new one is added, then the old one is removed."""
    world = World(seed).nodes("n1", "n2").disk("disk1").group("web", on="n1").settle().run(5)
    for disks in REPLACED[1 : stage + 1]:
        change(world, ("n1", "n2"), disks)
        world.run(1)
    assert world.resets == 0 and world.stopped("n1", "web") == float("-inf")
    return world


def assert_survives(world: World, dead: str) -> None:
    """Power off one node, and assert that the other runs the group and that no host is reset."""
    alive = "n2" if dead == "n1" else "n1"
    world.power_off(dead).run(until=lambda: world.online("web") == alive, within_s=6.0)
    world.run(10)
    assert world.leader() == world.online("web") == alive and world.resets == 0


@pytest.mark.parametrize("stage", range(len(REPLACED)), ids=["old", "both", "new"])
@pytest.mark.parametrize("dead", ["n1", "n2"])
def test_a_disk_is_replaced_while_groups_run_and_either_node_survives_the_other_at_each_stage(
    stage: int, dead: str
) -> None:
    world = replaced(1, stage)
    if stage == 2:
        world.partitions["disk1"].failing = 1.0
    assert_survives(world, dead)


@pytest.mark.parametrize("stage", [0, 1])
@pytest.mark.parametrize("dead", ["n1", "n2"])
def test_a_node_that_dies_while_a_disk_is_being_added_or_removed_is_survived_too(stage: int, dead: str) -> None:
    for seed in range(10):
        world = replaced(seed, stage)
        world.apply(with_voters(world.cluster, ("n1", "n2"), REPLACED[stage + 1]), "n1")
        if seed % 2:
            world.run(until=lambda world=world: changing(world)).run(0.002 * (seed - 1))
        else:
            world.run(0.2 * seed)
        assert_survives(world, dead)


def changing(world: World) -> bool:
    return any(machine.node is not None and machine.node.ledger.next_voters for machine in world.machines.values())


def test_a_dead_disk_is_replaced_while_groups_run() -> None:
    world = replaced(1, 0)
    world.partitions["disk1"].failing = 1.0
    world.run(5)
    assert world.await_reply(world.apply(with_voters(world.cluster, ("n1", "n2"), REPLACED[1]), "n1")).ok
    world.run(until=lambda: world.has_all_voters(aside="disk1") and "disk2" in world.voters())
    change(world, ("n1", "n2"), REPLACED[2])
    assert not world.run(1).invariants.latest.set_aside
    assert world.resets == 0 and world.stopped("n1", "web") == float("-inf")
    assert_survives(world, "n1")


def test_voter_set_without_a_responding_majority_is_refused_with_the_reason() -> None:
    world = World(1).nodes("n1", "n2").disk().group("web", on="n1").settle().run(5).power_off("n2").run(5)
    reply = world.await_reply(world.apply(with_voters(world.cluster, ("n1", "n2")), "n1"))
    assert not reply.ok and "silent: n2" in reply.text


def test_change_to_new_voters_that_never_respond_waits_and_stops_nothing() -> None:
    world = pair().disk_fails("disk1")
    world.await_reply(world.apply(with_voters(world.cluster, ("n1",), ("disk1",)), "n1"))
    world.run(10)
    assert set(world.voters()) == {"n1", "n2"} and world.online("web") == "n1" and world.codes["VOTERS-WAIT"] == 1


def test_node_that_lost_its_vote_file_is_added_again_with_a_new_store_id(world: World) -> None:
    world.settle().run(5).power_off("n3")
    world.machines["n3"].lose_vote_file()
    world.boot("n3").run(until=lambda: world.voters().get("n3") == "n3.2+")
    world.run(5)
    assert world.resets == 0 and (world.online("web"), world.online("db")) == ("n1", "n2")


def test_node_that_lost_its_vote_file_gives_an_isolated_node_no_majority(world: World) -> None:
    """n3 acknowledged the ledger that n1 and n2 agreed on.

    Without its store, it must not help n2 to choose a different one.
    """
    world.settle().run(5).kill_daemon("n3", None)
    world.machines["n3"].lose_vote_file()
    world.power_off("n1").run(1).boot("n3").machines["n3"].start_daemon()
    world.run(20)
    assert world.leader() is None and world.codes["VOTE-FORGOTTEN"]
    world.boot("n1").run(until=lambda: world.voters().get("n3") == "n3.2+")


def test_restored_older_vote_file_never_votes_until_it_is_removed(world: World) -> None:
    world.settle()
    copy = world.machines["n3"].stored
    world.run(5).power_off("n3").run(1)
    world.machines["n3"].restore_vote_file(copy)
    world.boot("n3").run(20)
    assert world.codes["VOTE-DISTRUSTED"] and world.resets == 0
    world.power_off("n3").machines["n3"].lose_vote_file()
    world.boot("n3").run(until=world.has_all_voters)


def test_node_with_an_older_vote_file_is_never_a_candidate(world: World) -> None:
    world.settle()
    copy = world.machines["n3"].stored
    world.run(5).power_off("n3").run(1)
    world.machines["n3"].restore_vote_file(copy)
    world.power_off("n1").boot("n3").run(20)
    assert world.leader() is None


def test_fully_restored_host_is_detected_by_its_incarnation_and_informed(world: World) -> None:
    node = host_is_restored_from_backup(world).run(1).machines["n3"].node
    assert node is not None and node.voting.roll.distrust
    world.power_off("n3").machines["n3"].lose_vote_file()
    world.boot("n3").run(until=world.has_all_voters)


def test_a_clone_under_another_name_has_no_vote_before_it_is_refused(world: World) -> None:
    world.settle().run(5).power_off("n3").run(10)
    clone = world.machines["n3"]
    clone.hostid = "hostid-n2"
    clone.stored = world.machines["n2"].stored
    world.invariants.forget_machine(clone)
    world.boot("n3").run(5)
    assert clone.left and not voters.has_vote((world.voters(),), "n3", clone.stored.store_id)


def test_reinitialised_disk_is_added_again() -> None:
    world = World(1).nodes("n1", "n2").disk().group("web", on="n1").settle().run(5)
    world.partitions["disk1"].reinitialise()
    world.run(until=lambda: world.voters().get("disk1") == "disk1.2")
    assert world.resets == 0


def test_voter_that_lost_the_first_ledger_gives_no_majority_to_one_that_never_had_it() -> None:
    world = World(1).nodes("n1", "n2", "n3").group("web", on="n2").settle()
    world.power_off("n1").power_off("n2").power_off("n3").machines["n3"].lose_vote_file()
    world.machines["n1"].stored = VoteState(store_id="n1.anew")  # the host was reinstalled
    world.invariants.forget_machine(world.machines["n1"])
    world.boot("n1").boot("n3").run(30)
    assert world.leader() is None and not world.active_on("web")


def test_current_voters_become_candidates_without_delay_while_a_change_waits(world: World) -> None:
    """A node that the configuration no longer names keeps its vote until the change is complete, so that no owner loses
    its lease.
    """
    world.settle().run(5).lead_elsewhere("n1")
    leader = world.leader() or ""
    ask = world.apply(with_voters(world.cluster, (leader,), ("disk1", "disk2")), leader)
    for disk in ("disk1", "disk2"):
        world.partitions[disk].failing = 1.0
    assert world.await_reply(ask).ok
    world.run(2).power_off(leader).run(until=lambda: world.leader() not in (None, leader), within_s=1.5)
    world.run(10)
    assert world.online("web") == "n1" and world.resets == 0


@pytest.mark.parametrize("again", ["host", "daemon"])
def test_fully_restored_host_gives_no_majority_to_a_node_that_missed_a_change(world: World, again: str) -> None:
    """n1 and n3 take web offline while n2 is cut off. Then n1 dies, and n3 returns from an earlier backup."""
    put_back = backup(world.settle().run(5), "n3")
    if again == "host":
        world.power_off("n3").boot("n3").run(10)
    else:
        world.kill_daemon("n3").run(5).kill_daemon("n3").run(5)
    world.cut("n2").run(10)
    world.ask("offline", "web", at="n1")
    world.run(until=lambda: world.entry("web").state == "offline").power_off("n1").power_off("n3").run(1)
    put_back()
    world.boot("n3").heal().run(30)
    assert world.leader() is None and not world.active_on("web")
    world.boot("n1").run(30)
    assert world.entry("web").wanted == "offline" and world.online("db")


def test_node_that_missed_the_addition_of_disks_leads_alone_with_them() -> None:
    """Its configuration names the disks, but its ledger does not. The other nodes are off."""
    world = World(1).nodes("n1", "n2", "n3").group("web", on="n2").settle().run(5).lead_elsewhere("n1")
    world.disk_fails("disk1").disk_fails("disk2")
    assert world.await_reply(world.apply(with_voters(world.cluster, ("n1", "n2", "n3"), ("disk1", "disk2")), "n2")).ok
    world.run(3).power_off("n1").run(5).heal()
    world.run(until=lambda: "disk1" in world.voters() and world.has_all_voters()).run(5)
    world.power_off("n2").power_off("n3").run(3).boot("n1").run(until=lambda: world.online("web") == "n1")
