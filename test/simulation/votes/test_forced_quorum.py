"""Forced quorum: the survivors continue alone, and returning nodes join them without disturbing any group."""

from collections.abc import Callable
from dataclasses import replace

import pytest

from simulation.hardware.network import LinkQuality
from simulation.seed_run import run_seed
from simulation.world import World
from sundog.config.model import DiskHolder, Timing
from sundog.core.lead import forced_quorum
from sundog.core.ledger.maintenance import MaintenanceRecord
from sundog.core.messages.requests import BeginMaintenance

L = 2.0
#: For each kind of cluster: how it is built, and the nodes that survive the loss of all other votes.
SITES: dict[str, tuple[Callable[[World], World], tuple[str, ...]]] = {
    "two nodes": (lambda world: world.nodes("n1", "n2"), ("n2",)),
    "vote disk": (lambda world: world.nodes("n1", "n2").disk(), ("n2",)),
    "witness": (lambda world: world.nodes("n1", "n2").witness(), ("n2",)),
    "ensemble": (lambda world: world.nodes("n1", "n2", "n3").ensemble(), ("n2", "n3")),
    "arbiter": (lambda world: world.nodes("n1", "n2").arbiter(), ("n2",)),
    "one of three": (lambda world: world.nodes("n1", "n2", "n3"), ("n3",)),
    "two of five": (lambda world: world.nodes("n1", "n2", "n3", "n4", "n5"), ("n4", "n5")),
    "no vote": (lambda world: world.nodes("n1", "n2", "n3").nodes("n4", votes=0), ("n4",)),
}


def three() -> World:
    return World(1).nodes("n1", "n2", "n3").group("db", on="n1").group("web", on="n2").settle().run(5)


def lose_all_but(world: World, *survivors: str) -> World:
    for key in world.machines.keys() - set(survivors):
        world.power_off(key)
    for partition in world.partitions.values():
        partition.unreachable.update(survivors)
    if world.pings is not None:
        world.pings.unreached.update(survivors)
    return world


def try_force(world: World, at: str) -> str:
    """Run the command, and wait while it listens. Return the cause of its refusal, or "" if quorum was forced."""
    while True:
        objection = world.run(until=lambda: world.is_up(at)).invariants.generations.force(at)
        if objection is None or objection.cause != forced_quorum.LISTENING:
            return "" if objection is None else objection.cause
        world.run(objection.seconds + 0.1)


def force(world: World, at: str) -> World:
    assert try_force(world.run(L), at) == ""
    return world.run(until=lambda: not world.invariants.unmet_expectations())


def activations(world: World) -> object:
    return {name: (entry.state, entry.owner, entry.epoch) for name, entry in world.invariants.latest.groups.items()}


def bring_all_back(world: World) -> None:
    """Bring every voter back, and assert that no host is reset and no group is touched."""
    resets = world.resets
    groups = activations(world)
    world.heal()
    for key in world.machines:
        world.boot(key)
    world.run(until=lambda: world.has_all_voters() and all(map(world.joined, world.machines))).run(5 * L)
    assert (world.resets, activations(world)) == (resets, groups)
    assert not world.invariants.unmet_expectations() and not world.invariants.latest.written_off


def advance_ledger(world: World, without: str) -> World:
    """Let the other nodes elect leaders and change the ledger while one node is off."""
    world.power_off(without).run(until=lambda: not world.invariants.unmet_expectations())
    for _ in range(6):
        world.kill_daemon(world.run(until=world.leader).leader(), 0.1).run(2 * L)
        world.await_reply(world.ask("move", "db"))
        world.run(L)
    return world


@pytest.mark.parametrize("kind", SITES)
def test_survivors_continue_without_any_kind_of_voter_and_each_voter_rejoins(kind: str) -> None:
    made, survivors = SITES[kind]
    world = lose_all_but(made(World(2)).group("db", on="n1").settle().run(5), *survivors).run(10 * L)
    assert world.leader() is None
    force(world, survivors[-1]).run(10 * L)
    assert world.online("db") in survivors and tuple(world.voters()) == survivors
    bring_all_back(world)


def test_a_majority_with_higher_ballots_and_versions_returns_and_joins() -> None:
    world = lose_all_but(advance_ledger(three(), "n3")).boot("n3")
    theirs = world.machines["n1"].stored
    ours = world.machines["n3"].stored
    force(world, "n3")
    assert theirs.ledger.version > world.invariants.latest.version and max(
        block.mbal for block in theirs.blocks.values()
    ) > max(block.mbal for block in ours.blocks.values())
    elections = world.codes["LEADER-ELECTED"]
    bring_all_back(world)
    assert world.codes["QUORUM-SUPERSEDED"] == 2 and world.codes["LEADER-ELECTED"] == elections


def test_former_leader_rejoins_after_the_quorum_disk_was_reinitialised() -> None:
    """Its slot brings a higher ballot and the old voters to the disk.

    That cost a manually restarted cluster its leader.
    """
    world = World(1).nodes("n1", "n2").disk().group("db", on="n1").settle().run(5)
    for _ in range(4):
        world.kill_daemon("n1", 0.3).run(5)
    world.power_off("n1").run(10).boot("n1").run(10)
    assert world.leader() == "n2"
    world.power_off("n2").power_off("n1").partitions["disk1"].reinitialise()
    bring_all_back(force(world.boot("n1"), "n1"))


def test_former_leader_rejoins_through_a_quorum_disk_that_the_survivors_use() -> None:
    """The former leader hears no survivor, and its slot has the highest ballot of the old generation."""
    world = World(1).nodes("n1", "n2", "n3", "n4").disk().group("db", on="n1").settle().run(5)
    world = lose_all_but(advance_ledger(world, "n4")).boot("n4")
    force(world, "n4").cut("n4")
    resets = world.resets
    world.boot("n1").boot("n2").boot("n3").run(20 * L)
    assert world.online("db") == "n4" and world.resets == resets and world.codes["QUORUM-SUPERSEDED"] == 3
    bring_all_back(world)


def test_a_returning_majority_that_only_hears_the_survivor_starts_nothing() -> None:
    world = force(lose_all_but(three(), "n3"), "n3")
    world.cut("n1", "n3", one_way=True).cut("n2", "n3", one_way=True).boot("n1").boot("n2").run(20 * L)
    assert world.online("db") == world.online("web") == "n3"
    world.cut("n3").power_off("n1").power_off("n2").boot("n1").boot("n2").run(20 * L)
    assert not world.machines["n1"].leads and not world.machines["n2"].leads
    bring_all_back(world)


def test_a_returning_majority_listens_for_the_survivor_before_it_starts_a_group() -> None:
    world = force(lose_all_but(three(), "n3"), "n3")
    for link in world.wire.qualities:
        for other in ("n1", "n2"):
            world.wire.ways[link, "n3", other] = LinkQuality(shortest_s=0.75 * L)
    world.boot("n1").boot("n2").run(5 * L)
    bring_all_back(world)


def test_newest_ledger_of_any_survivor_is_used_with_its_operator_settings() -> None:
    world = World(1).nodes("n1", "n2", "n3", "n4", "n5").group("db", on="n1").group("web").group("old").settle()
    world.run(5).power_off("n5")
    world.await_reply(world.ask("offline", "old"))
    world.await_reply(world.submit(BeginMaintenance(MaintenanceRecord("patching", "ann", 1), "web")))
    world.run(2 * L)
    lose_all_but(world, "n4").run(2 * L).boot("n5")
    assert try_force(world, "n5") == ""
    world.run(until=lambda: world.online("db") in ("n4", "n5")).run(5 * L)
    assert not world.active_on("old") and not world.active_on("web")
    assert [one.reason for one in world.invariants.latest.maintenance.values()] == ["patching"]


def test_forced_quorum_outlasts_reboots_of_the_survivors_and_a_second_force() -> None:
    world = World(3).nodes("n1", "n2", "n3", "n4", "n5").group("db", on="n1").settle().run(5)
    force(lose_all_but(world, "n4", "n5"), "n4").kill_daemon("n4").run(5 * L)
    world.power_off("n4").power_off("n5").boot("n4").boot("n5").run(L).run(until=lambda: world.online("db"))
    assert try_force(world.power_off("n4").run(2 * L), "n5") == ""
    assert world.run(35).owner("db") == "n4", "n4 could not be succeeded, so it may still hold a long lease"
    world.run(until=lambda: world.online("db") == "n5", within_s=15).power_off("n5").boot("n5").run(L)
    assert world.run(until=lambda: world.online("db")).online("db") == "n5"
    bring_all_back(world)


def test_later_of_two_forced_quorums_wins() -> None:
    world = force(lose_all_but(three(), "n3"), "n3")
    force(world.power_off("n3").boot("n1"), "n1")
    bring_all_back(world)
    assert world.online("db") == "n1"


def test_a_lost_side_that_still_runs_is_reset_when_the_two_sides_meet() -> None:
    world = three().cut("n3")
    world.invariants.waived = frozenset({"I1", "I5", "I6", "I8"})
    assert try_force(world.run(L), "n3") == ""
    world.run(until=lambda: len(world.active_on("db")) == len(world.active_on("web")) == 2).run(L)
    world.heal().run(L / 2)
    assert world.resets == 2 and world.online("db") == world.online("web") == "n3"
    bring_all_back(world)


def test_forced_quorum_replaces_fencing_during_this_outage_only() -> None:
    world = World(1).nodes("n1", "n2", "n3").group("db", on="n1").fence().settle().run(5)
    for device in world.devices.values():
        device.failing = True
    force(lose_all_but(world, "n3"), "n3")
    assert world.online("db") == "n3" and not any(device.orders for device in world.devices.values())
    bring_all_back(world)
    world.await_reply(world.ask("move", "db", "n1"))
    world.run(until=lambda: world.online("db") == "n1").devices["n1"].failing = True
    world.power_off("n1").run(10 * L)
    assert world.owner("db") == "n1" and world.devices["n1"].orders


def test_configuration_and_timeout_of_the_lost_side_are_discarded() -> None:
    world = three().power_off("n3")
    world.await_reply(world.apply(replace(world.cluster, timing=Timing(1.5 * L)), "n1"))
    force(lose_all_but(world.run(20 * L)).boot("n3"), "n3")
    bring_all_back(world)
    assert {world.known_cluster(machine).digest for machine in world.machines.values()} == {world.first.digest}


def test_survivors_configuration_is_used_if_only_lost_nodes_have_the_newest() -> None:
    world = three()
    world.lagging.add("n3")
    world.await_reply(world.apply(replace(world.cluster), "n1"))
    lose_all_but(world.run(L), "n3")
    force(world, "n3")
    assert (world.invariants.latest.config_version, world.invariants.latest.config_digest) == (3, world.first.digest)
    bring_all_back(world)


@pytest.mark.parametrize("older", (False, True))
def test_quorum_can_be_forced_after_all_nodes_have_lost_their_vote_files(older: bool) -> None:
    world = three()
    copies = {key: machine.stored for key, machine in world.machines.items()}
    world.await_reply(world.ask("move", "db"))
    for key, machine in lose_all_but(world.run(L)).machines.items():
        machine.restore_vote_file(copies[key]) if older else machine.lose_vote_file()
        machine.power_on()
    assert world.run(10 * L).leader() is None
    bring_all_back(force(world, "n2"))


def forced_and_all_vote_files_lost() -> World:
    """Only the quorum disks have the ledger, and its writer never recorded there that it is chosen."""
    world = World(1).nodes("n1").nodes("n2", votes=0).disk("disk1").disk("disk2").group("db").settle()
    bring_all_back(force(lose_all_but(world, "n2"), "n2"))
    version = world.invariants.latest.version
    world.ask("move", "db")
    world.run(until=lambda: world.invariants.latest.version > version)
    for key, machine in world.machines.items():
        world.power_off(key)
        machine.lose_vote_file()
    return world


def test_quorum_disks_elect_a_leader_after_a_forced_quorum_and_the_loss_of_all_vote_files() -> None:
    world = forced_and_all_vote_files_lost()
    before = world.invariants.latest
    world.boot("n1").boot("n2").run(until=lambda: world.online("db") and world.has_all_voters())
    assert world.invariants.latest.generation == before.generation
    assert world.entry("db").epoch > before.groups["db"].epoch


def test_voters_that_know_nothing_of_a_forced_quorum_begin_no_ledger_in_its_generation() -> None:
    world = forced_and_all_vote_files_lost().boot("n1").boot("n2")
    nodes = world.machines.values()
    world.run(until=lambda: all(machine.node and machine.node.ledger.generation for machine in nodes))
    for partition in world.partitions.values():
        partition.reinitialise()
    assert world.run(10 * L).leader() is None


def test_force_is_refused_while_there_is_quorum_or_an_election_may_succeed() -> None:
    world = three()
    assert try_force(world, "n3") == try_force(world.power_off("n1").run(L), "n3") == forced_quorum.HAS_QUORUM
    lose_all_but(world).boot("n2").boot("n3")
    assert try_force(world, "n3") == forced_quorum.HAS_QUORUM and world.invariants.latest.forced is None


def test_force_is_refused_while_another_node_is_heard_on_a_link_or_a_disk() -> None:
    world = lose_all_but(three(), "n2", "n3").cut("n3", "n2", one_way=True).run(30 * L)
    assert try_force(world, "n3") == forced_quorum.STILL_HEARD
    world = World(1, links=1).nodes("n1", "n2", "n3", "n4").disk()
    world.nodes("n5", "n6", "n7", "n8", "n9", votes=0)  # too many to talk through the disk
    world.group("db", on="n1").settle().run(5).cut("n4").run(30 * L)
    assert try_force(world, "n4") == forced_quorum.STILL_HEARD and world.invariants.latest.forced is None


def test_force_is_refused_on_both_nodes_of_a_pair_that_talk_through_their_disk() -> None:
    world = World(1).nodes("n1", "n2").disk().group("db", on="n1").settle().run(5).cut("n2").run(30 * L)
    assert try_force(world, "n1") == try_force(world, "n2") == forced_quorum.HAS_QUORUM


@pytest.mark.parametrize("profile", ("forced", "forced-pings"))
def test_storms_of_lost_sites_break_nothing(profile: str) -> None:
    results = [run_seed(seed, storm_s=90.0, profile=profile) for seed in range(3)]
    assert all(sum(one.codes.get(code, 0) for one in results) for code in ("QUORUM-FORCED", "QUORUM-SUPERSEDED"))


def test_node_that_lost_its_vote_file_keeps_the_disk_that_its_peer_has_not_heard_of() -> None:
    """After a forced quorum, even a node that does not lead sends its ledger to one that has none."""
    world = World(1).nodes("n1", "n2").disk().group("web", on="n2").settle().run(5)
    force(lose_all_but(world, "n2"), "n2").heal().boot("n1").run(until=world.has_all_voters)
    world.run(5).power_off("n1").run(10)
    holders = {**world.cluster.holders, "disk2": DiskHolder("disk2", "/dev/rdsk/disk2")}
    assert world.await_reply(world.apply(replace(world.cluster, holders=holders), "n2")).ok
    world.run(until=lambda: "disk2" in world.voters()).run(2).power_off("n2").machines["n2"].lose_vote_file()
    world.boot("n1").boot("n2").run(until=lambda: world.has_all_voters() and bool(world.online("web")))


def restarted_under_a_long_lease() -> World:
    """n1 runs db without quorum, under the lease of its previous coordinator. n2 does not know this boot of n1."""
    world = World(1).nodes("n1", "n2").witness().group("db", on="n1").settle().run(5)
    world.power_off("n2").power_off("n1").boot("n1").run(until=lambda: world.online("db") == "n1").run(L)
    return world.disk_fails(*world.cluster.holders).kill_daemon("n1").run(L)


def test_force_is_refused_under_the_lease_of_an_earlier_coordinator() -> None:
    assert try_force(restarted_under_a_long_lease(), "n1") == forced_quorum.HOLDS_LEASE


def test_later_generation_resets_a_host_under_the_lease_of_an_earlier_coordinator() -> None:
    world = restarted_under_a_long_lease().cut("n1").boot("n2")
    assert try_force(world, "n2") == ""
    assert world.heal().run(L).resets == 1
