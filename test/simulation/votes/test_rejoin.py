"""A host rejoins: with a group still active, from a backup, or after another host has taken its name."""

import pytest

from simulation.scenarios import backup, three_nodes
from simulation.world import World
from sundog.core.ledger.timeouts import LONG_LEASE_EXTRA_S


@pytest.mark.parametrize("stops_s", [0.5, 8.0])
def test_group_that_came_up_with_a_host_is_stopped_before_it_fails_over(stops_s: float) -> None:
    """The stop may take any time, although the earlier boot is silent and its lease has expired."""
    world = three_nodes().group("web", on="n3").settle().run(5)
    if world.leader() == "n3":
        world.lead_elsewhere("n3")
    world.power_off("n3").run(0.5)
    world.slowness = 40.0
    world.boot("n3", active=("web",)).run(stops_s)
    world.slowness = 1.0
    world.run(until=lambda: world.online("web") is not None)


def test_stop_is_awaited_even_if_the_earlier_boot_was_already_evicted() -> None:
    """This also holds if no node could take the group until then."""
    world = World(seed=1, drift=0.0).nodes("n1", "n2", "n3", "n4", "n5").group("web", on="n3", nodes=("n3", "n2"))
    world.settle().run(5).lead_elsewhere("n3").power_off("n2").power_off("n3").run(8)
    assert world.entry("web").state == "offline"
    world.slowness = 40.0
    world.boot("n3", active=("web",)).run(0.5).boot("n2").run(8)
    assert world.joined("n2") and world.online("web") is None
    world.slowness = 1.0
    world.run(until=lambda: world.online("web") is not None)


def two_with_disks() -> World:
    """Return a cluster in which n1 was restored from a full backup and n2 is off, so that n1 leads with the disks."""
    world = World(seed=1, drift=0.0).nodes("n1", "n2").disk("d1").disk("d2").disk("d3").group("web", on="n1")
    world.settle().run(5)
    put_back = backup(world, "n1")
    world.power_off("n1").boot("n1").run(10).power_off("n2").run(8).power_off("n1").run(1)
    put_back()
    return world.boot("n1").run(LONG_LEASE_EXTRA_S)  # a restored host does not prove that the lone owner has ended


def test_restored_host_admits_itself_when_it_leads() -> None:
    world = two_with_disks()
    world.run(until=lambda: world.online("web") == "n1")


def test_restored_leader_is_a_member_when_the_other_node_returns() -> None:
    world = two_with_disks().run(12)
    assert world.leader() == "n1"
    world.boot("n2").run(until=lambda: world.joined("n1") and world.joined("n2"))


def test_operator_confirmation_frees_the_groups_of_the_leaders_own_earlier_boot() -> None:
    """Fencing is required, but the device would end the boot that now leads."""
    world = World(seed=1, drift=0.0).nodes("n1", "n2").disk("d1").disk("d2").disk("d3").group("web", on="n1")
    world.recovery(fencing="required").fence("n1").settle().run(5)
    put_back = backup(world, "n1")
    world.power_off("n1").boot("n1").run(10).power_off("n2").run(8).power_off("n1").run(1)
    put_back()
    world.boot("n1").run(LONG_LEASE_EXTRA_S + 15)
    assert world.leader() == "n1" and world.online("web") is None and not world.devices["n1"].orders
    world.devices["n1"].last_ended_boot = world.machines["n1"].boot - 1
    assert world.await_reply(world.ask_fence("fence-confirm", "n1")).ok
    world.run(until=lambda: world.online("web") == "n1")


def test_restored_host_with_an_active_group_stops_it_and_joins() -> None:
    """Its disk heartbeat, which does not identify the boot, ends with that stop."""
    world = three_nodes().disk("d1").disk("d2").group("web", on="n3", nodes=("n3",)).settle().run(5)
    world.lead_elsewhere("n3")
    put_back = backup(world, "n3")
    world.power_off("n3").boot("n3").run(10).power_off("n3")
    put_back()
    world.boot("n3", active=("web",)).run(until=lambda: world.joined("n3"))


def test_host_replaced_by_a_namesake_is_refused_until_it_reboots() -> None:
    world = three_nodes().group("web", on="n3", nodes=("n3",)).settle().run(5)
    world.await_reply(world.ask("offline", "web", at="n1"))
    thief = world.add_machine("thief", "n3", "hostid-thief")
    world.cut("n3", "n1", "n2", "thief").run(8)
    thief.power_on()
    world.run(until=lambda: world.joined("thief")).run(3)
    thief.power_off()
    world.run(5).heal().run(5)
    assert not world.joined("n3") and not world.machines["n3"].left and world.codes["REFUSED"] == 1
    world.power_off("n3").boot("n3").run(until=lambda: world.joined("n3"))


@pytest.mark.parametrize("policy", ["fence", "block"])
@pytest.mark.parametrize("fencing, off_s", [("tried", 0.5), ("required", 0.5), ("required", 8.0)])
def test_failed_stop_on_a_rebooted_host_does_not_block_the_failover_of_other_groups(
    policy: str, fencing: str, off_s: float
) -> None:
    """This also holds where fencing is required, because a new boot of the same host proves that the earlier one has
    ended.
    """
    world = three_nodes().group("web", on="n3").group("db", on="n3").recovery(on_stop_failed=policy, fencing=fencing)
    world.fence("n3").settle().run(5).lead_elsewhere("n3")
    world.devices["n3"].failing = True
    world.power_off("n3").run(off_s).devices["n3"].repair()
    world.failing.add(("n3", "web", "stop"))
    world.boot("n3", active=("web",)).run(until=lambda: world.online("db") not in (None, "n3")).run(10)
    assert world.codes["STOP-FAILED"] < 10
    if policy == "fence":
        world.run(until=lambda: world.online("web") not in (None, "n3"))


def test_leader_with_an_unassigned_active_group_stops_it_and_admits_itself() -> None:
    world = three_nodes().group("web", on="n1").group("db", on="n1").settle().run(5)
    for node in ("n1", "n2", "n3"):
        world.power_off(node)
    world.run(5).boot("n1", active=("web",)).boot("n2").run(until=lambda: world.leader() is not None)
    assert world.leader() == "n1"
    world.run(until=lambda: world.joined("n1") and bool(world.online("web") and world.online("db")))
