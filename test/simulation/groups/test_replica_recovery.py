"""A replicated group neither starts on old data nor stays down when faults and changes follow each other."""

from dataclasses import replace

import pytest

from simulation.groups.test_replicas import (
    DATASET,
    await_online,
    await_stop,
    behind_and_lost,
    described,
    in_step,
    losses,
    record,
)
from simulation.hardware.replication import Copy
from simulation.world import World
from simulation.world_builder import with_replica
from sundog.core.group.permits import make_permit
from sundog.core.messages.requests import PauseReplica
from sundog.core.replica.data_placement import AWAITS_REPORTS

THREE = ("n1", "n2", "n3")


def with_slow_starts(world, seconds):
    """Let each start take this long after the takeover, and up to as long before it."""
    usual = world.method_s
    world.method_s = lambda kind, method: (
        2 * seconds if (kind, method) == ("zfs-replica", "start") else usual(kind, method)
    )
    return usual


def fail_slowly_on_n2(world):
    """Let the next start on n2 fail before its takeover, and only after n1 has fallen out of step."""
    world.failing.add(("n2", "db", "start"))
    usual = with_slow_starts(world, 12.0)
    world.run(until=lambda: world.entry("db").owner == "n2" and not record(world).following)
    world.method_s = usual
    return world.run(until=lambda: world.entry("db").failures)


def set_nodes(world, *nodes):
    groups = {"db": replace(world.cluster.groups["db"], nodes=nodes)}
    assert world.await_reply(world.apply(replace(world.cluster, groups=groups), "n3")).ok
    return world


def offline_with_final(**replica):
    world = in_step(**replica)
    world.ask("offline", "db")
    return world.run(until=lambda: record(world).final)


@pytest.mark.parametrize("has_crashed", [False, True])
def test_a_start_on_the_source_is_told_how_far_a_standby_has_come_even_if_that_is_down(has_crashed):
    world = in_step(max_loss_s=0.0).power_off("n1") if has_crashed else offline_with_final()
    world.run(30)
    reached = world.replication.copy("n2", DATASET).timelines[0]
    epoch = world.entry("db").epoch
    world.power_off("n2")
    world.boot("n1") if has_crashed else world.run(30).ask("online", "db")
    world.run(until=lambda: world.entry("db").epoch > epoch)
    assert make_permit("db", "n1", world.entry("db")).replica.received == (reached,)
    assert not record(await_online(world, "n1").run(2)).received


# ---- a start that ends before its takeover


@pytest.mark.parametrize("max_loss_s", [6.0, 0.0])
def test_a_switchover_whose_takeover_fails_slowly_goes_back_without_loss(max_loss_s):
    world = in_step(max_loss_s=max_loss_s)
    world.ask("move", "db")
    await_online(fail_slowly_on_n2(world), "n1", within_s=5)
    assert not losses(world) and "REPLICA-TAKEOVER" not in world.codes


def test_the_former_owner_starts_when_it_returns_after_a_failover_whose_takeover_fails():
    world = fail_slowly_on_n2(in_step().power_off("n1"))
    assert not losses(await_online(world.run(40).boot("n1"), "n1"))


def test_a_report_from_before_the_takeover_lets_no_group_go_back():
    """The service on n2 last saw a copy without the mark. Then n2 took over, and wrote for longer than `max_loss`."""
    world = in_step()
    with_slow_starts(world, 12.0)
    world.ask("move", "db")
    world.run(until=lambda: world.entry("db").owner == "n2").run(0.3)
    copy = world.replication.copy("n2", DATASET)
    assert not copy.was_source
    world.replication.hung.add("n2")
    world.run(until=lambda: copy.was_source).run(8)
    assert world.entry("db").state == "starting"
    world.ask("offline", "db")
    await_stop(world).run(15).power_off("n2").run(4).ask("online", "db", at="n1")
    assert not world.run(40).active_on("db")


# ---- lost copies


@pytest.mark.parametrize("max_loss_s", [6.0, 0.0])
def test_a_source_that_has_lost_its_copy_leaves_the_start_to_a_standby(max_loss_s):
    world = offline_with_final(max_loss_s=max_loss_s)
    world.replication.put_copy("n1", DATASET, Copy())
    world.run(2).ask("online", "db")
    await_online(world, "n2")
    assert (losses(world), world.entry("db").failures) == ([], ())


def test_an_owner_that_reboots_without_its_copy_fails_over():
    world = in_step().lead_elsewhere("n1").run(3).power_off("n1")
    world.replication.put_copy("n1", DATASET, Copy())
    await_online(world.run(0.3).boot("n1"), "n2").run(until=lambda: record(world).in_step == ("n1",))


def test_a_standby_that_was_wiped_gets_a_new_copy_and_takes_over():
    world = in_step().power_off("n2")
    world.replication.put_copy("n2", DATASET, Copy())
    world.run(8).boot("n2").run(until=lambda: record(world).in_step)
    await_online(world.power_off("n1"), "n2")


def test_a_dataset_that_was_restored_on_the_source_starts_with_consent_only():
    world = offline_with_final()
    world.replication.put_copy("n2", DATASET, Copy())
    world.replication.create(DATASET, "n1")
    world.run(2).ask("online", "db")
    assert world.run(10).online("db") is None
    reply = world.await_reply(world.replication.accept_loss("db", "n1"))
    assert reply.ok and "nothing is lost" not in reply.text
    await_online(world, "n1").run(until=lambda: record(world).in_step)


def test_after_a_forced_quorum_an_old_copy_is_not_chosen_because_the_newer_one_is_gone():
    world = in_step().power_off("n1")
    await_online(world, "n2").run(10).power_off("n2").power_off("n3").boot("n1").run(25)
    world.replication.put_copy("n2", DATASET, Copy())
    assert world.invariants.generations.force("n1") is None
    assert world.boot("n2").run(15).online("db") is None


# ---- one fault after another


@pytest.mark.parametrize("after_s", [0.0, 3.0])
def test_a_second_failover_follows_the_first(after_s):
    world = World(1).nodes(*THREE).disk().witness().group("db").replicate("db").settle().run(3).power_off("n1")
    world.run(until=lambda: world.entry("db").owner == "n2").run(after_s)
    await_online(world.power_off("n2"), "n3")


def test_a_group_fails_back_and_forth():
    world = in_step()
    for lost, owner in (("n1", "n2"), ("n2", "n1"), ("n1", "n2")):
        await_online(world.power_off(lost), owner).boot(lost).run(8.5)  # a cut at the end of a round loses nothing
    assert len(losses(world)) == 3


@pytest.mark.parametrize("node", ["n1", "n2", "the leader"])
def test_a_switchover_survives_a_restart_of_any_coordinator_during_its_final_round(node):
    world = in_step().lead_elsewhere("n1").run(3)
    world.ask("move", "db")
    await_stop(world).kill_daemon(node if node in THREE else world.leader())
    world.run(until=lambda: world.entry("db").epoch > 1 and world.online("db"), within_s=15)
    assert (losses(world), world.resets) == ([], 0)


def test_a_paused_group_is_handed_over_by_its_final_round():
    world = in_step()
    world.submit(PauseReplica("db"))
    world.run(14).ask("offline", "db")
    world.run(until=lambda: record(world).final).power_off("n1").run(4).ask("online", "db", at="n2")
    assert not losses(await_online(world, "n2")) and record(world).paused


# ---- changes of the configuration


def test_an_added_standby_takes_over_only_once_it_is_in_step():
    world = in_step()
    world.replication.slow["n3"] = 5.0
    assert record(set_nodes(world, "n1", "n3").run(3)).in_step == ()
    world.heal().run(until=lambda: record(world).in_step == ("n3",))
    await_online(world.power_off("n1"), "n3")


def test_a_standby_that_is_removed_and_added_again_has_lost_its_final_round():
    world = set_nodes(offline_with_final(), "n1").run(3).power_off("n1").run(4)
    set_nodes(world, "n1", "n2").run(3).ask("online", "db", at="n2")
    assert world.run(10).online("db") is None


@pytest.mark.parametrize("target", ["n2", "n3"])
def test_an_owner_that_is_removed_from_the_group_hands_all_its_data_over(target):
    world = set_nodes(in_step(), target).run(3)
    assert world.await_reply(world.ask("move", "db")).ok
    assert not losses(await_online(world, target)) and "REPLICA-BEHIND" not in world.codes


def test_a_higher_max_loss_puts_no_standby_in_step_after_the_owner_is_lost():
    world = behind_and_lost()
    assert world.await_reply(world.apply(with_replica(world.cluster, "db", 600.0, 1.0), "n2")).ok
    assert world.run(10).online("db") is None


@pytest.mark.parametrize("before_s, after_s, owner", [(0.0, 6.0, "n2"), (6.0, 0.0, None)])
def test_a_change_of_max_loss_turns_failover_on_and_off(before_s, after_s, owner):
    world = in_step(max_loss_s=before_s)
    assert world.await_reply(world.apply(with_replica(world.cluster, "db", after_s, 1.0), "n2")).ok
    assert world.run(6).power_off("n1").run(6).online("db") == owner


# ---- an unknown source


def forced_after_a_failover_to_n2():
    """n1 has the old data of a former source, and n2 the newest. Both are down when quorum is forced on n3."""
    world = in_step().power_off("n1")
    await_online(world, "n2").run(10).power_off("n2").run(10)
    assert world.invariants.generations.force("n3") is None
    world.run(5)
    return world.run(until=lambda: "n2" not in world.invariants.latest.long_leases, within_s=90)


def test_the_last_owner_is_not_removed_while_the_source_is_unknown():
    world = set_nodes(forced_after_a_failover_to_n2(), "n1", "n3").run(3)
    nodes = {name: spec for name, spec in world.cluster.nodes.items() if name != "n2"}
    reply = world.await_reply(world.apply(replace(world.cluster, nodes=nodes), "n3"))
    assert not reply.ok and "only n2 has the last writes" in reply.text


def test_an_old_copy_is_not_chosen_because_the_last_owner_has_left_the_groups_nodes():
    world = set_nodes(forced_after_a_failover_to_n2(), "n1")
    assert world.boot("n1").run(15).online("db") is None
    world.replication.accept_loss("db", "n1")
    await_online(world, "n1")


def verdicts(world):
    node = world.machines[world.leader()]
    return node.node.explain(node.clock.read(), "db").verdicts


def test_no_consent_is_advised_for_a_new_group_that_only_waits_for_reports_or_for_its_start():
    world = described().build()
    world.replication.hung.add("n2")
    world.boot("n1").boot("n2").boot("n3").run(6)
    assert set(verdicts(world).values()) == {AWAITS_REPORTS}
    assert world.await_reply(world.ask("online", "db", "n1")).ok
    world.await_reply(world.ask("offline", "db"))
    assert verdicts(world.heal().run(3))["n1"] == "chosen"
    assert world.await_reply(world.ask("online", "db", "n1")).ok
    assert await_online(world, "n1").entry("db").epoch == 1
