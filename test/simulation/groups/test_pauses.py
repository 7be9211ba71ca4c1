"""Leases of hosts that are paused together with their clocks, and may not detect the pause."""

import pytest

from simulation.checks.liveness import is_leading
from simulation.world import World


@pytest.mark.parametrize("seed", range(4))
@pytest.mark.parametrize("paused_s", [0.9, 1.2, 1.9])
def test_leader_with_an_undetected_pause_grants_no_lease_beyond_its_leadership(paused_s: float, seed: int) -> None:
    """n4 cannot reach n2, the next leader, and keeps sending heartbeats to n1, which owns nothing."""
    world = World(seed, drift=0.0).nodes("n1", "n2", "n3").nodes("n4", votes=0)
    world.group("web", on="n4", nodes=("n4", "n3")).settle().run(5)
    assert world.leader() == "n1"
    world.cut("n2", "n4").run(20)
    assert world.leader() == "n1" and world.online("web") == "n4"
    world.suspend("n1").run(paused_s).machines["n1"].thaw(unseen_s=float("inf"))
    world.run(until=lambda: world.online("web") and world.entry("web").state == "online", within_s=30).run(10)


def test_short_pause_is_harmless_under_a_new_lease_after_a_long_pause() -> None:
    """The host owns nothing, so failfast never learns of the new lease."""
    world = World(seed=1).nodes("n1", "n2", "n3").group("web", on="n3", nodes=("n2", "n3")).settle().run(5)
    machine = world.lead_elsewhere("n2").machines["n2"]
    boot = machine.boot
    world.suspend("n2").run(6)
    machine.thaw(unseen_s=0.4)
    assert world.run(5).online("web") == "n3" and machine.boot == boot
    world.suspend("n2").run(0.1).thaw("n2")
    assert not machine.is_paused_past_lease


@pytest.mark.parametrize("seed", range(6))
def test_pause_as_long_as_the_guard_is_safe_whether_detected_or_not(seed: int) -> None:
    world = World(seed, drift=0.05).nodes("n1", "n2", "n3").group("web", on="n2").settle().run(5).lead_elsewhere("n2")
    for longer in (1.0001, 1.001, 1.01):
        world.suspend("n2").run(world.cluster.timing.guard_s * longer).thaw("n2").run(5)


@pytest.mark.parametrize("seed", range(3))
def test_start_is_safe_while_only_the_guard_covers_a_short_pause(seed: int) -> None:
    """n2 dies. n3 learns of that with the next change, when its lease has nearly expired by its paused clock."""
    world = World(seed, drift=0.0).nodes("n1").nodes("n2", "n3", votes=0).group("web", on="n2", nodes=("n2", "n3"))
    machine = world.group("mail", on="n1").settle().run(5).power_off("n2").run(1.2).cut("n1", "n3").machines["n3"]
    world.suspend("n3").run(0.19).thaw("n3").run(until=lambda: world.entry("web").owner == "n3")
    node = machine.node
    smf = machine.smf
    assert node is not None and node.lease_until is not None and smf is not None
    until = node.lease_until
    world.run(until=lambda: machine.clock.read() > until - 0.17).heal().ask("offline", "mail")
    world.run(until=lambda: "web" in smf.active)
    assert node.lease_until == until and machine.is_paused_past_lease


def test_short_pauses_under_many_leases_do_not_add_up() -> None:
    """n3 runs nothing, so failfast never learns of its leases."""
    world = World(seed=1).nodes("n1", "n2", "n3").group("web", on="n2", nodes=("n2", "n3")).settle().run(5)
    for _ in range(5):
        world.suspend("n3").run(0.15).thaw("n3").run(5)
    assert world.machines["n3"].is_pause_within_guard


def test_lease_keeps_the_timeout_that_it_was_granted_with() -> None:
    """n2 is paused twice under one lease of 2 s, while its coordinator now uses a timeout of 1 s."""
    world = World(seed=1, drift=0.0).nodes("n1", "n2", "n3").group("web", on="n2").settle().run(5).lead_elsewhere("n2")
    machine = world.machines["n2"]
    world.kill_daemon("n2")
    machine.timeout_s = world.cluster.timing.timeout_s / 2
    machine.start_daemon()
    world.run(0.3).suspend("n2").run(0.8).thaw("n2").run(0.8)
    assert machine.is_paused_past_lease and world.suspend("n2").machines["n2"].is_paused_past_lease
    world.run(5)


@pytest.mark.parametrize("seed", range(4))
def test_first_lease_received_during_an_undetected_pause_is_checked_like_any_other(
    seed: int,
) -> None:
    """The host resumes with the queued frames: a lease for its last heartbeat, and a group that has moved on since."""
    world = World(seed, drift=0.0).nodes("n1", "n2", "n3").group("web", on="n1", nodes=("n1", "n2", "n3")).settle()
    world.run(5).power_off("n3").run(5).machines["n3"].power_on()
    node = world.run(until=lambda: world.joined("n3")).machines["n3"].node
    assert node is not None and node.lease_until is None
    sequence = node._heartbeats._seq
    world.run(until=lambda: node._heartbeats._seq > sequence).suspend("n3").ask("move", "web", "n3")
    world.run(until=lambda: world.entry("web").owner == "n3").run(until=lambda: world.entry("web").owner != "n3")
    world.run(until=lambda: world.online("web") is not None).machines["n3"].thaw(unseen_s=0.9)
    world.run(10)
    assert world.online("web") not in (None, "n3")


@pytest.mark.parametrize("seed", range(12))
def test_leader_that_finds_another_leaders_ledger_after_a_pause_waits_for_its_leases(seed: int) -> None:
    """After disk1 is erased, n3 and disk2 are the majority. The other leader is powerless, but owners still have
    leases.

    n3 first learns of that leader from the disk that it was writing to when it was paused, and then sees an older
    ballot.
    """
    world = World(seed, drift=0.0).nodes("n3").nodes("n1", "n2", votes=0).disk("disk1").disk("disk2")
    world.group("web", nodes=("n1", "n2")).settle().power_off("n1").power_off("n2")
    # n3 has led since the others went down, and knows nothing about them.
    world.run(until=lambda: world.owner("web") is None).kill_daemon("n3").run(5)
    world.run(until=lambda: any(key == "n3" for key, _ in world.partitions["disk2"]._busy)).suspend("n3")
    world.boot("n1").boot("n2").run(until=lambda: world.online("web") in ("n1", "n2")).run(5)
    world.partitions["disk1"].reinitialise()
    other = world.machines[world.leader() or ""]
    world.run(until=lambda: not is_leading(other)).run(0.45).machines["n3"].thaw(unseen_s=0.9)
    world.run(10)
    assert world.online("web") is not None
