"""Two nodes with ping targets as the tie-breaker (rule 9): running alone, and resolving a split brain."""

import os
from dataclasses import replace

import pytest

from simulation.fault_script import Fault, Script
from simulation.scenarios import two_nodes_with_ping_targets
from simulation.seed_run import replay, run_seed
from simulation.world import World
from sundog.config.model import DiskHolder
from sundog.config.sections.fencing import HEAD_START_S
from sundog.core.messages.events import FrameReceived, PingTargetsReached, PreflightChecked
from sundog.core.messages.frames import Heartbeat
from sundog.core.vote.ping_tie_breaker import LED_ALONE


@pytest.fixture
def world() -> World:
    return two_nodes_with_ping_targets()


def test_survivor_takes_over_with_the_vote_of_its_ping_targets(world: World) -> None:
    world.settle().run(5).power_off("n1")
    world.run(until=lambda: world.online("web") == "n2", within_s=5)
    assert world.online("db") == "n2" and world.resets == 0
    world.boot("n1").run(until=lambda: world.invariants.latest.chosen_alone_by == "", within_s=20)
    world.run(5)
    assert world.resets == 0


def test_node_that_cannot_reach_its_ping_targets_resets_itself(world: World) -> None:
    for cut in ("n1", "n2"):
        other = "n2" if cut == "n1" else "n1"
        world.settle().run(5)
        assert world.pings is not None
        world.pings.unreached.add(cut)
        world.cut(cut).run(until=lambda at=other: world.online("web") == world.online("db") == at, within_s=10)
        world.pings.unreached.clear()
        world.heal().run(20)
        for group, home in (("web", "n1"), ("db", "n2")):
            world.ask("move", group, home)
        world.run(10)
    assert world.resets == 2


def test_host_booted_without_network_gets_time_to_find_its_peer(world: World) -> None:
    """Pings that waited for ARP are all answered at once, and the other node is found a second after the target."""
    world.settle().run(5)
    assert world.pings is not None
    world.pings.unreached.add("n1")
    world.cut("n1").run(until=lambda: world.online("web") == world.online("db") == "n2", within_s=10)
    machine = world.run(until=lambda: world.is_up("n1"), within_s=30).run(5).machines["n1"]
    world.pings.unreached.clear()
    world.pings.honest = False
    began_at = machine.clock.read() - 0.8
    for beats in range(5):
        machine.handle_event(PingTargetsReached(began_at + beats * 0.2, {}))
    world.run(1).heal().run(10)
    assert world.online("web") == world.online("db") == "n2" and world.resets == 1 and not world.discarded_ledgers


def test_frozen_node_does_not_yield_to_an_ended_run_of_its_peer() -> None:
    """A heartbeat from before n1's power cut is still queued at n2. n1 returns without having led, and learns that n2
    has.
    """
    faults = (
        Fault(428.752, "cut off", ["n1", 0.5071, 1.1, 1.048]),
        Fault(436.403, "cut pair", [["n1", "n2"], 0.5278, 3.0, 0.9398]),
        Fault(441.034, "freeze", ["n2", 8.0, 1.1108]),
        Fault(441.28, "cut pair", [["n2", "n1"], 0.801, 0.9, 1.1849]),
        Fault(449.901, "power cut", ["n1", 0.9933, 8.8047]),
        Fault(457.297, "cut pair", [["n1", "n2"], 0.1816, 1.5, 0.9747]),
    )
    assert replay(Script(112, "forks", 2.0, 600.0, faults)).codes["FORK"]


@pytest.mark.parametrize("booted", [True, False])
def test_ping_targets_that_change_sides_count_only_after_the_old_leases_expire(world: World, booted: bool) -> None:
    """n1, still cut off from n2, reaches the targets at the moment at which n2 loses them, with or without a reboot."""
    world.settle().run(5)
    assert world.pings is not None
    if not booted:
        world.ask("move", "web", "n2")
        world.run(5)
    world.pings.unreached.add("n1")
    world.cut("n1").run(until=lambda: world.online("web") == world.online("db") == "n2", within_s=10)
    world.run(until=lambda: world.is_up("n1"), within_s=30).run(5)
    world.pings.unreached = {"n2"}
    world.run(until=lambda: world.started("n1", "web") > world.started("n2", "web"), within_s=10)
    assert world.stopped("n2", "web") < world.started("n1", "web") and world.resets == 1 + booted


def test_changes_made_alone_survive_a_coordinator_crash_as_the_peer_returns(world: World) -> None:
    """The ping targets store nothing. While the other node is heard, its own vote is needed, not theirs."""
    world.settle().run(5).power_off("n1").run(until=lambda: world.online("web") == "n2", within_s=5)
    world.ask("offline", "db", at="n2")
    world.run(5).boot("n1").run(until=lambda: world.is_up("n1"), within_s=40).kill_daemon("n2").run(30)
    assert world.entry("db").wanted == "offline" and world.online("web") and world.discarded_ledgers == 0


def test_first_node_to_boot_after_a_power_loss_runs_all_groups_alone(world: World) -> None:
    world.settle().run(5).power_off("n1").power_off("n2").run(5).boot("n1")
    world.run(until=lambda: world.online("web") == world.online("db") == "n1", within_s=10)


def test_returning_node_with_a_diverged_ledger_yields_to_the_running_node(world: World) -> None:
    """n2 never learned of the changes that n1 made alone, and has made different ones since."""
    world.settle().run(5).power_off("n2").run(until=lambda: world.online("db") == "n1", within_s=5)
    world.run(3).power_off("n1").boot("n2")
    world.run(until=lambda: world.online("web") == world.online("db") == "n2", within_s=60)
    began = world.started("n2", "web")
    world.boot("n1").run(60)
    assert (world.machines["n1"].files, world.machines["n2"].files) == (2, 1)
    assert world.started("n2", "web") == began and world.online("web") == world.online("db") == "n2"


def test_node_without_ping_targets_does_not_continue_alone(world: World) -> None:
    world.settle().run(5)
    assert world.pings is not None
    world.pings.unreached.add("n2")
    world.power_off("n1").run(10)
    assert world.online("web") is None


@pytest.mark.parametrize("seed", [1, 2])
def test_split_brain_does_not_take_a_group_whose_address_still_answers(seed: int) -> None:
    world = two_nodes_with_ping_targets(seed, honest=False)
    world.settle().run(5).cut("n1").run(15)
    assert [machine.key for machine in world.active_on("web")] == ["n1"]
    assert [machine.key for machine in world.active_on("db")] == ["n2"]
    world.heal().run(until=lambda: (world.online("web"), world.online("db")) == ("n1", "n2"), within_s=60)
    assert world.discarded_ledgers == 1 and world.codes["FORK"] >= 1 and world.resets == 0


@pytest.mark.parametrize("seed", [1, 2, 3, 4])
def test_fence_race_leaves_one_node_running(seed: int) -> None:
    """The fence device of the first node by name acts later, as in the default configuration."""
    world = (
        two_nodes_with_ping_targets(seed, honest=False)
        .fence("n1", delay_s=HEAD_START_S, after="stay-off")
        .fence("n2", after="stay-off")
    )
    world.settle().run(5).cut("n1").run(until=lambda: not world.is_up("n2"), within_s=5)
    world.run(30)
    assert world.online("web") == world.online("db") == "n1"


@pytest.mark.parametrize("policy", ["stop-both", "yield"])
def test_doubly_owned_group_follows_the_policy_after_a_split_brain(policy: str) -> None:
    world = World(seed=3).nodes("n1", "n2").arbiter(False, policy).group("web", on="n2")
    world.settle().run(5)
    assert world.pings is not None
    world.pings.hidden = True  # the address does not answer the other node's probes
    world.cut("n1").run(15)
    assert len(world.active_on("web")) == 2
    world.heal()
    if policy == "stop-both":
        world.run(until=lambda: world.entry("web").wanted == "offline" and not world.active_on("web"), within_s=30)
        world.run(20)
        assert not world.active_on("web") and world.codes["DOUBLE-OWNER"] >= 1
        world.await_reply(world.ask("online", "web"))
    world.run(until=lambda: world.online("web") is not None, within_s=30)
    world.run(20)
    assert world.has_all_voters() and world.discarded_ledgers == 1


SEEDS = int(os.environ.get("SUNDOG_SIM_SEEDS", "30"))


@pytest.mark.parametrize("first", range(0, SEEDS, 10))
def test_storms_cause_no_second_owner_while_the_ping_assumption_holds(first: int) -> None:
    for seed in range(first, min(first + 10, SEEDS)):
        run_seed(seed, storm_s=60.0, profile="pings")


@pytest.mark.parametrize("first", range(0, SEEDS, 10))
def test_storms_with_split_brains_recover(first: int) -> None:
    for seed in range(first, min(first + 10, SEEDS)):
        run_seed(seed, storm_s=60.0, profile="forks")


def test_both_owners_stop_even_if_the_losing_node_hears_the_winner_first() -> None:
    world = World(seed=3).nodes("n1", "n2").arbiter(False, "stop-both").group("web", on="n2").settle().run(5)
    assert world.pings is not None
    world.pings.hidden = True
    world.cut("n1").run(15)
    assert len(world.active_on("web")) == 2
    world.wire.heal()
    world.cut("n2", "n1", one_way=True).run(12).heal()
    world.run(until=lambda: world.entry("web").wanted == "offline" and not world.active_on("web"))
    world.run(until=lambda: world.joined("n2"))


def report_preflight(world: World, **reasons: str) -> None:
    for machine in world.machines.values():
        machine.handle_event(PreflightChecked(reasons))


@pytest.mark.parametrize("leaves", [False, True])
def test_arbiter_being_replaced_is_as_safe_as_one_that_stays(leaves: bool) -> None:
    """A quorum disk that does not respond yet is to replace the tie-breaker, whose vote counts until then."""
    world = World(seed=3).nodes("n1", "n2").arbiter(True, "stop-both").group("web", on="n1").settle().run(5)
    assert world.pings is not None
    world.await_reply(world.ask("offline", "web"))
    report_preflight(world, web="its storage is away")
    world.await_reply(world.ask("online", "web"))
    world.run(3)
    if leaves:
        world.disk_fails("disk1")
        disk = {"disk1": DiskHolder("disk1", "/dev/rdsk/disk1")}
        assert world.await_reply(world.apply(replace(world.cluster, arbiter=None, holders=disk), "n1")).ok
        world.run(10)
        assert world.codes["VOTERS-WAIT"] and "arbiter" in world.voters()
    world.pings.unreached = {"n2"}
    world.cut("n1").run(5)
    report_preflight(world)
    world.run(until=lambda: world.online("web") == "n1", within_s=10).run(3)
    world.pings.unreached = {"n1"}  # the targets change sides; both nodes never reach them at once
    world.run(until=lambda: [machine.key for machine in world.active_on("web")] == ["n2"])


def test_group_started_alone_by_a_dead_node_is_imported_by_force() -> None:
    """The other node does not know of that start, so an operator must confirm that the dead node is off."""
    world = World(seed=3).nodes("n1", "n2").arbiter(True, "stop-both").group("web", on="n1", pool=True).settle().run(5)
    world.await_reply(world.ask("offline", "web"))
    world.run(until=lambda: not world.active_on("web")).run(3).power_off("n2").run(5)
    world.await_reply(world.ask("online", "web", at="n1"))
    world.run(until=lambda: world.online("web") == "n1").run(3)
    world.power_off("n1").boot("n2").run(until=lambda: world.joined("n2"))
    world.await_reply(world.ask("online", "web", at="n2"))
    assert not world.run(30).active_on("web")
    assert world.await_reply(world.ask_fence("fence-confirm", "n1", "n2")).ok
    world.run(until=lambda: world.online("web") == "n2")


def split_brain_with_two_owners(seed: int = 6) -> World:
    """Return a cluster in which each node has continued alone and runs both groups. The links work again."""
    world = two_nodes_with_ping_targets(seed, honest=False).settle().run(5)
    assert world.pings is not None
    world.pings.hidden = True
    world.cut("n1").run(15)
    assert len(world.active_on("web")) == len(world.active_on("db")) == 2
    world.pings.hidden = False
    world.wire.heal()
    return world


@pytest.mark.parametrize(("gives", "stays"), [("n1", "n2"), ("n2", "n1")])
def test_node_does_not_yield_to_a_peer_that_is_yielding(gives: str, stays: str) -> None:
    """While the loser stops its groups, the winner's coordinator restarts, and so has not led in its new run."""
    world = split_brain_with_two_owners()
    world.slowness = 20.0
    one = world.machines[gives]
    if gives == "n1":
        world.kill_daemon("n1", back_in_s=0.05)  # n1 comes first, and yields only because it has not led
    world.run(until=lambda: one.node is not None and bool(one.node._fork.yield_reason)).run(0.3)
    world.kill_daemon(stays, back_in_s=0.3).run(1)
    world.slowness = 1.0
    world.run(60)
    assert (one.files, world.machines[stays].files) == (2, 1)


def test_losing_node_rejoins_after_the_winner_has_stopped_the_doubly_owned_groups() -> None:
    world = split_brain_with_two_owners()
    world.cut("n2", "n1", one_way=True).run(2)
    for group in ("web", "db"):
        world.ask("offline", group, at="n1")
    world.run(8).heal().run(until=lambda: world.joined("n2"))


@pytest.mark.parametrize("late_s", [0.05 * step for step in range(8)])
def test_host_whose_network_returns_listens_for_its_peer_before_continuing_alone(late_s: float) -> None:
    """The host has booted while it was cut off, and the targets answer just before the other node is heard."""
    world = World(seed=1).nodes("n1", "n2").arbiter(honest=False).group("web", on="n1").group("db", on="n2").settle()
    assert world.pings is not None
    world.pings.unreached.add("n1")
    world.cut("n1").run(until=lambda: world.online("web") == world.online("db") == "n2", within_s=10)
    world.run(until=lambda: world.is_up("n1"), within_s=30).run(5 + late_s)
    world.pings.unreached.clear()
    world.run(0.4).heal().run(10)
    assert "FORK" not in world.codes and world.online("web") == world.online("db") == "n2"


def test_only_one_ledger_is_discarded_when_both_nodes_have_yielded() -> None:
    """n1 learns that n2 has led, and has not led itself since its coordinator restarted. n2 gets an older heartbeat of
    n1.
    """
    world = World(seed=3).nodes("n1", "n2").arbiter(False, "yield").group("web", on="n2").settle().run(5)
    assert world.pings is not None
    world.cut("n1").run(15)
    one = world.machines["n1"]
    other = world.machines["n2"]
    assert one.node is not None and other.node is not None
    assert one.node.voting.alone.vote_state == other.node.voting.alone.vote_state == LED_ALONE
    late = FrameReceived(
        "link0", "n1", one.boot_id, one.node.boot.incarnation, Heartbeat(10**6, 0.0, 1, "", vote=LED_ALONE)
    )
    world.kill_daemon("n1", back_in_s=0.1)
    world.wire.heal()
    world.cut("n1", "n2", one_way=True).run(until=lambda: one.node is not None and one.node.voting.alone.has_yielded)
    other.handle_event(late)
    assert other.node.voting.alone.has_yielded
    world.run(1).heal().run(until=lambda: world.online("web") is not None).run(20)
    assert world.discarded_ledgers == 1 and world.has_all_voters()


def test_group_assigned_alone_but_never_started_waits_for_the_peers_leases() -> None:
    """n2 takes g0 with the tie-breaker's vote and dies in that step. n1 does the same, and runs g0 when n2
    leads again.
    """
    faults = (
        Fault(88.276, "cut pair", [["n2", "n1"], 0.971, 1.5, 1.1547]),
        Fault(93.271, "cut off", ["n2", 0.0139, 8.0, 0.898]),
        Fault(98.89, "targets lost", ["n2", 3.0, 0.9469]),
        Fault(109.788, "freeze in a step", ["n1", 11, 3.0, 0.9289]),
        Fault(123.985, "cut off", ["n2", 0.2432, 8.0, 1.192]),
        Fault(125.263, "targets lost", ["n1", 0.5, 1.0626]),
        Fault(130.975, "cut off", ["n2", 0.945, 8.0, 1.0327]),
        Fault(136.105, "daemon crash in a step", ["n2", 4, 0.6823]),
        Fault(136.109, "targets lost", ["n2", 0.4, 0.8754]),
    )
    replay(Script(581, "pings", 2.0, 150.0, faults))


def test_election_succeeds_while_the_peer_votes_only_in_the_new_set_of_a_change(world: World) -> None:
    world.settle().run(5).power_off("n2").run(10).machines["n2"].lose_vote_file()
    world.boot("n2").run(until=lambda: bool(world.machines["n1"].node.ledger.next_voters))
    world.power_off("n1").run(5).boot("n1")
    world.run(until=lambda: world.has_all_voters() and bool(world.online("web") and world.online("db")))
