"""Directed scenarios, each for one safety rule: the real core passes them, and a core without the rule fails.

test_mutants.py runs them with a rule removed, and failure_search.py with a guard removed. A scenario raises
AssertionError, or its subclass `Broken`, on failure.
"""

from collections.abc import Callable
from functools import partial
from pathlib import Path

from simulation.checks.unaided_recovery import await_recovery
from simulation.fault_script import Script
from simulation.faults.storm import Storm
from simulation.seed_run import random_world, replay, run_seed
from simulation.world import World

Scenario = Callable[[], object]
SCRIPTS = Path(__file__).parents[1] / "data/fault-scripts/simulator"


def three_nodes(seed: int = 1) -> World:
    return World(seed).nodes("n1", "n2", "n3").group("web", on="n1").group("db", on="n2")


def storms() -> tuple[Scenario, ...]:
    """Return short random runs as scenarios."""
    return tuple(partial(run_seed, seed, storm_s=60.0, every_s=2.0) for seed in range(6))


def stored_script(name: str) -> Scenario:
    """Return a scenario that replays a fault script."""
    return lambda: replay(Script.load(SCRIPTS / f"{name}.jsonl"))


def owner_cut_off() -> None:
    three_nodes().settle().run(5).cut("n1").run(20)


def owner_freezes() -> None:
    three_nodes().settle().run(5).freeze("n1").run(10).thaw("n1").run(10)


def owner_stalls() -> None:
    """The owner's coordinator stalls while its groups stay active."""
    world = three_nodes().settle().run(5)
    world.machines["n1"].stall()
    world.run(10)


def frames_are_delayed() -> None:
    """Every frame takes half a timeout, so a lease counted from the arrival of its grant would be too long."""
    world = three_nodes().settle().run(5)
    for quality in world.wire.qualities.values():
        quality.shortest_s = 1.0
    world.run(0.5).cut("n1").run(10)


def slow_switchover() -> None:
    world = three_nodes().settle().run(5)
    world.slowness = 20.0
    world.ask("move", "web", "n3")
    world.run(30)


def start_by_hand() -> None:
    world = three_nodes().settle().run(5)
    world.smf("n3").start_without_order("web")
    world.run(5)


def leader_cut_one_way() -> None:
    """The leader is cut off from one node and then from the other. Two nodes would lead if a voter allowed it."""
    world = three_nodes().settle().run(5)
    leader = world.leader()
    others = [key for key in world.machines if key != leader]
    assert leader is not None
    world.cut(leader, others[0]).run(20)
    world.cut(leader, others[1]).run(20)


def leader_dies_during_ledger_change() -> None:
    for seed in range(8):
        world = three_nodes(seed).settle().run(5)
        leader = world.leader()
        assert leader is not None
        world.ask("move", "web", "n3")
        world.run(0.002 + 0.0005 * seed).power_off(leader).run(10)


def disk_leader_cut_off() -> None:
    world = World(3).nodes("n1", "n2").disk().group("web", on="n1").group("db", on="n2").settle().run(5)
    world.cut("n1", "n2").run(20)


def stop_fails() -> None:
    world = three_nodes().settle().run(5)
    world.failing.add(("n1", "web", "stop"))
    world.ask("move-anyway", "web", "n2")
    world.run(until=lambda: world.online("web") == "n2")


def coordinator_restarts() -> None:
    world = three_nodes().settle().run(5).kill_daemon("n1", back_in_s=0.5).run(10)
    assert world.online("web") == "n1" and world.resets == 0, "the restart of a coordinator moved a group"
    assert world.stopped("n1", "web") == float("-inf"), "the restart of a coordinator stopped a group"


def group_fails_on_preferred_node() -> None:
    world = three_nodes().settle().run(5)
    world.await_reply(world.ask("offline", "web"))
    world.failing.add(("n1", "web", "start"))
    world.run(5).ask("online", "web")
    world.run(30)
    assert world.online("web") == "n2", "the group was placed again where it had failed"
    epoch = world.entry("web").epoch
    world.ask("move", "web", "n1")
    assert world.run(10).entry("web").epoch == epoch, "the group was moved to where it had failed"


def host_boots_with_active_group() -> None:
    """A host starts a group by itself at boot, and then its coordinator asks to join."""
    world = three_nodes().settle().run(5).power_off("n3").run(10)
    world.boot("n3", active=("web",)).run(5)


def owner_is_suspended() -> None:
    """The owner is paused past its lease during a start. The next method asks for its permit when the host resumes.

    The host is cut off, so that only its clock can reveal the pause.
    """
    world = three_nodes().settle().run(5)
    world.ask("move", "web", "n2")
    world.run(until=lambda: world.smf("n2").groups["web"].states == {"data": "on", "ip": "starting"})
    world.suspend("n2").cut("n2").run(15).thaw("n2").run(10)


def owner_is_suspended_unnoticed() -> None:
    """The owner is paused past its lease, and no clock ever shows that."""
    world = three_nodes().settle().run(5).suspend("n2").run(7)
    world.machines["n2"].thaw(unseen_s=float("inf"))
    world.run(10)


def owner_freezes_with_a_dead_device() -> None:
    world = three_nodes().fence().settle().run(5)
    world.devices["n1"].failing = True
    world.freeze("n1").run(10)
    world.devices["n1"].repair()
    world.run(until=lambda: world.online("web") == "n2")


def fenced_twice() -> None:
    """A fenced node returns, and freezes again while its fence device is dead."""
    world = three_nodes().fence().settle().run(5).freeze("n1")
    world.run(until=lambda: world.online("web") == "n2").run(until=lambda: world.joined("n1"))
    world.devices["n1"].failing = True
    world.ask("move", "web", "n1")
    world.run(until=lambda: world.online("web") == "n1").freeze("n1").run(20)
    assert world.owner("web") == "n1"


def device_of_another_host() -> None:
    """A miswired fence device reports a running node as off, and does not answer when that node freezes later."""
    world = three_nodes().fence().settle().run(5).lead_elsewhere("n1")
    world.devices["n1"].is_miswired = True
    world.ask_fence("fence", "n1", "n2")
    world.run(10).devices["n1"].repair()
    world.devices["n1"].failing = True
    world.freeze("n1").run(20)
    world.devices["n1"].repair()
    world.run(until=lambda: world.online("web") == "n2")


def running_owner_is_fenced_from_disks() -> None:
    """An operator fences a running owner from its disks. Its address stays up until its lease expires."""
    world = three_nodes().fence(by="scsi").settle().run(5).lead_elsewhere("n1")
    world.ask_fence("fence", "n1", "n2")
    world.run(until=lambda: world.online("web") == "n2")


def fencing_is_confirmed_too_early() -> None:
    world = three_nodes().fence().settle().run(5)
    world.devices["n1"].failing = True
    ask = world.ask_fence("fence-confirm", "n1", "n2")
    world.run(5)
    assert not world.answers[ask].ok


def voter_loses_vote_file() -> None:
    """n3 votes for a change by n1, and then loses its vote file. Its new vote must not undo the change."""
    for seed in range(6):
        world = three_nodes(seed).settle().run(5).kill_daemon("n2", None)
        world.run(0.5).ask("move", "web", "n3")
        world.run(2).machines["n3"].kill_daemon()
        world.machines["n3"].lose_vote_file()
        world.power_off("n1").machines["n3"].start_daemon()
        world.machines["n2"].start_daemon()
        world.run(20).boot("n1").run(20)


def voter_storms() -> None:
    """Replay voter changes, lost vote files and host failures in quick succession."""
    for number in (1, 2, 3):
        script = Script.load(SCRIPTS / f"voter-changes-{number}.jsonl")
        world = random_world(script.seed, script.timeout_s, script.profile).settle()
        storm = Storm(world, script=script.faults)
        world.run(script.storm_s)
        storm.end()
        await_recovery(world)


def backup(world: World, key: str) -> Callable[[], None]:
    """Back up a host. Return a function that restores it, leaving no sign on the host that its files are old."""
    machine = world.machines[key]
    copy = machine.stored
    incarnation = machine.incarnation

    def restore() -> None:
        machine.stored = copy
        machine.incarnation = incarnation
        world.invariants.forget_machine(machine)

    return restore


def host_is_restored_from_backup(world: World | None = None) -> World:
    """A host is restored from a full backup. Its incarnation reveals that, so it loses its vote."""
    world = (world or three_nodes()).settle()
    put_back = backup(world, "n3")
    world.run(5).power_off("n3").boot("n3").run(10).power_off("n3").run(1)
    put_back()
    return world.boot("n3").run(until=lambda: "n3" not in world.voters(), within_s=20)


def two_nodes_with_ping_targets(seed: int = 1, honest: bool = True) -> World:
    return World(seed).nodes("n1", "n2").arbiter(honest).group("web", on="n1").group("db", on="n2")


def split_brain_heals() -> None:
    """Both nodes continue alone. After the partition heals, one yields, and each group is online once."""
    world = two_nodes_with_ping_targets(2, honest=False).settle().run(5).cut("n1").run(15).heal()
    world.run(until=lambda: all(map(world.online, ("web", "db"))) and world.has_all_voters(), within_s=60)
    assert (world.machines["n1"].files, world.machines["n2"].files) == (1, 2), "the wrong node yielded"


def ping_targets_with_both_nodes_up() -> None:
    """The ping targets do not vote while both nodes are up."""
    world = two_nodes_with_ping_targets().settle()
    version = world.invariants.latest.version
    world.run(20)
    assert world.invariants.latest.version == version, "the ping targets voted while both nodes were there"


def lone_node_loses_ping_targets() -> None:
    """A lone node that loses its ping targets has a lease for at most L after its last round of pings."""
    world = two_nodes_with_ping_targets().settle().run(5).power_off("n2").run(10)
    assert world.pings is not None
    world.pings.unreached.add("n1")
    world.run(2.05)
    assert world.resets == 1, "a lease outlasted the targets"


def nodes_run_alone_in_turn() -> None:
    """n1 changes the ledger alone and dies. n2, which was cut off, then reaches the targets without knowing
    the change.
    """
    world = two_nodes_with_ping_targets(4).settle().run(5)
    assert world.pings is not None
    world.pings.unreached.add("n2")
    world.ask("move", "db", "n1")
    world.run(5).cut("n1").run(5).ask("move", "web", "n1", at="n1")
    world.run(1).ask("offline", "db", at="n1")
    world.run(2).power_off("n1")
    world.pings.unreached.clear()
    world.heal().run(10).boot("n1").run(20)
    assert "FORK" in world.codes, "the diverged ledgers were not detected"


def split_brain_with_visible_addresses() -> None:
    """Both nodes reach the targets during a partition. Neither takes over a group whose address still answers."""
    world = two_nodes_with_ping_targets(5, honest=False).settle().run(5).cut("n1").run(15)
    assert [len(world.active_on(group)) for group in ("web", "db")] == [1, 1], (
        "a group whose address answers was taken over"
    )


def split_brain_with_two_owners() -> None:
    world = two_nodes_with_ping_targets(6, honest=False).settle().run(5)
    assert world.pings is not None
    world.pings.hidden = True
    world.cut("n1").run(15).heal().run(20)
    assert world.codes.get("DOUBLE-OWNER") and not world.active_on("web"), "a group with two owners was not stopped"


#: All directed scenarios.
ALL: tuple[Scenario, ...] = (
    owner_cut_off,
    owner_freezes,
    owner_stalls,
    frames_are_delayed,
    slow_switchover,
    start_by_hand,
    leader_cut_one_way,
    leader_dies_during_ledger_change,
    disk_leader_cut_off,
    stop_fails,
    coordinator_restarts,
    group_fails_on_preferred_node,
    host_boots_with_active_group,
    owner_is_suspended,
    owner_is_suspended_unnoticed,
    owner_freezes_with_a_dead_device,
    fenced_twice,
    device_of_another_host,
    running_owner_is_fenced_from_disks,
    fencing_is_confirmed_too_early,
    voter_loses_vote_file,
    host_is_restored_from_backup,
    split_brain_heals,
    ping_targets_with_both_nodes_up,
    lone_node_loses_ping_targets,
    nodes_run_alone_in_turn,
    split_brain_with_visible_addresses,
    split_brain_with_two_owners,
    voter_storms,
)
