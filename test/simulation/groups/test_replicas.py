"""A replicated group fails over with bounded loss, and switches over without any (rules 17 to 21; D2 to D4)."""

from copy import copy
from dataclasses import replace

import pytest

from simulation.hardware.health_checks import ResourceFault
from simulation.hardware.replication import Copy
from simulation.scenarios import backup
from simulation.seed_run import run_seed
from simulation.world import World
from simulation.world_builder import with_replica
from sundog.core.cause import codes
from sundog.core.lead.replica_records import reported_copies
from sundog.core.ledger.maintenance import MaintenanceRecord
from sundog.core.ledger.timeouts import TimeoutMultiplier
from sundog.core.messages import events
from sundog.core.messages.replicas import ReplicaStatus
from sundog.core.messages.requests import (
    BeginMaintenance,
    DetachNode,
    PauseReplica,
    QueryShutdown,
    QueryStandbys,
    ReplaceNode,
    StopCluster,
    StretchTimeouts,
)
from sundog.kinds import MOVE

DATASET = "tank/db"
UPKEEP = MaintenanceRecord("patching", "ann", 0)


def described(nodes=("n1", "n2"), seed=1, **replica):
    """Return three nodes that are not switched on yet. The group db is replicated between `nodes`."""
    return World(seed).nodes("n1", "n2", "n3").group("db", nodes=nodes).replicate("db", **replica)


def in_step(nodes=("n1", "n2"), seed=1, **replica):
    world = described(nodes, seed, **replica).settle()
    return world.run(until=lambda: not world.replication.lagging_standbys(), within_s=20)


def record(world):
    return world.entry("db").replica


def losses(world):
    return world.replication.histories[DATASET].losses_s


def await_online(world, node, within_s=30):
    return world.run(until=lambda: world.online("db") == node, within_s=within_s)


def await_stop(world):
    return world.run(until=lambda: not world.active_on("db"))


def with_leader(world, node):
    for _ in range(12):
        if world.leader() != node:
            world.kill_daemon(world.leader(), back_in_s=0.9).run(4)
    assert world.leader() == node
    return world.run(until=lambda: not world.replication.lagging_standbys())


def owner_led_by(leader, seed=1, **replica):
    """Return a world in which n1 owns the group, and leads or follows."""
    world = described(seed=seed, **replica).build()
    for node in sorted(world.machines, key=lambda node: (node == "n1") != (leader == "n1")):
        world.boot(node).run(0.01)
    world.settle()
    world = with_leader(world, "n1") if leader == "n1" else world.lead_elsewhere("n1")
    return await_online(world, "n1").run(until=lambda: record(world).in_step)


def behind_and_lost():
    """Return a world whose owner has died long after its replication was cut."""
    world = in_step()
    world.replication.cut.add("n1")
    return world.run(10).power_off("n1").run(10)


# ---- rule 17: the bound


def test_a_failover_loses_less_than_max_loss():
    world = await_online(in_step().run(2.7).power_off("n1"), "n2", within_s=4)
    assert 0 < losses(world)[0] < 1.5 and world.codes["REPLICA-TAKEOVER"] == 1


def test_rounds_do_not_change_the_ledger():
    world = in_step().run(2)
    version = world.invariants.latest.version
    assert world.run(20).invariants.latest.version == version


@pytest.mark.parametrize("fault", ["cut", "hung", "full"])
@pytest.mark.parametrize("leader", ["n1", "another"])
def test_a_standby_leaves_and_returns_without_costing_the_owner_its_lease(leader, fault):
    world = owner_led_by(leader)
    getattr(world.replication, fault).add("n2")
    assert record(world.run(5)).in_step == ()
    assert "db" in world.await_reply(world.submit(QueryStandbys())).findings.verdicts
    world.heal().run(until=lambda: record(world).in_step == ("n2",), within_s=5)
    assert (world.online("db"), world.resets, world.codes.get("LEASE-LOST")) == ("n1", 0, None)


def test_an_owner_that_is_cut_off_near_the_bound_loses_no_more():
    """D2 judges every failover. The last of these moments must be too late for one."""
    owners = []
    for after_s in (1.5, 2.5, 3.5, 4.5, 5.5):
        world = in_step()
        world.replication.cut.add("n1")
        owners.append(world.run(after_s).cut("n1").run(4).online("db"))
    assert (owners[0], owners[-1]) == ("n2", None)


@pytest.mark.parametrize("leader", ["n1", "another"])
def test_no_lease_outlasts_the_bound_while_the_drop_cannot_be_chosen(leader, monkeypatch):
    world = owner_led_by(leader)
    monkeypatch.setattr("sundog.core.lead.replica_standbys.update_standbys", lambda *_: None)
    world.replication.cut.add("n1")
    await_online(world.run(until=lambda: world.resets, within_s=12), "n2")
    assert losses(world)[0] > 4


def test_a_restarted_coordinator_that_does_not_know_the_lag_keeps_its_lease():
    world = owner_led_by("another")
    world.replication.hung.add("n1")
    world.kill_daemon("n1").run(1)
    assert record(world).in_step == ()
    assert (world.run(4).online("db"), world.resets) == ("n1", 0)


def test_a_new_leader_drops_a_standby_in_time_for_the_owner():
    for after_s in (2.0, 2.6, 3.2):
        world = World(2).nodes("n1", "n2", "n3", "n4").disk().group("db", nodes=("n3", "n4")).replicate("db").settle()
        world.run(until=lambda: record(world).in_step)  # noqa: B023
        assert world.leader() in ("n1", "n2")
        world.replication.cut.add("n3")
        world.run(after_s).power_off(world.leader()).run(4)
        assert (world.online("db"), record(world).in_step, world.resets) == ("n3", (), 0)


def test_longer_leases_take_the_standbys_out_of_step():
    world = in_step()
    world.await_reply(world.submit(StretchTimeouts(TimeoutMultiplier(5, "backup", "ann", 0, 0))))
    world.run(until=lambda: world.invariants.latest.wait_s(world.cluster.timing) > 2)
    assert (record(world).in_step, record(world).following) == ((), ("n2",))


def test_a_detached_owner_has_no_standby_in_step():
    world = in_step()
    owner = world.machines["n1"]
    world.await_reply(world.submit(BeginMaintenance(UPKEEP, "db")))
    assert world.await_reply(world.submit(DetachNode("n1", owner.boot_id, owner.incarnation), "n1")).ok
    assert record(world).in_step == () and record(world.run(3)).in_step == ()


def test_a_pause_takes_the_standbys_out_of_step_until_it_ends():
    world = in_step()
    assert world.await_reply(world.submit(PauseReplica("db"))).ok
    assert record(world.run(14)).in_step == ()
    assert not world.await_reply(world.ask("move", "db")).ok
    world.submit(PauseReplica("db", paused=False))
    world.run(until=lambda: record(world).in_step == ("n2",), within_s=4)


def test_the_losses_of_two_owners_do_not_add_up():
    world = in_step(("n1", "n2", "n3"), max_loss_s=20.0)
    world.replication.cut.add("n3")
    await_online(world.run(5).power_off("n1"), "n2")
    assert record(world.run(0.5)).in_step == ()


# ---- rule 18: where a group starts


def test_a_standby_that_is_behind_takes_an_operators_consent():
    world = behind_and_lost()
    assert (world.online("db"), world.entry("db").cause.code) == (None, codes.NO_NODE)
    assert "--accept-loss" in world.entry("db").reason and "since 2027-01-15 08:00:0" in world.entry("db").reason
    assert not world.await_reply(world.ask("online", "db", "n2")).ok
    assert "since 2027-01-15 08:00:0" in world.await_reply(world.replication.accept_loss("db", "n2")).text
    assert losses(await_online(world, "n2"))[0] > 9 and not record(world).accepted


def test_a_consent_lapses_when_the_group_is_taken_offline():
    world = behind_and_lost()
    world.replication.accept_loss("db", "n2")
    world.ask("offline", "db")
    world.run(2)
    assert not record(world).accepted


def test_the_source_that_returns_starts_without_loss():
    assert not losses(await_online(behind_and_lost().boot("n1"), "n1"))


def test_an_owner_that_reboots_at_once_keeps_its_group():
    world = in_step(("n2", "n1"), data_on="n1").lead_elsewhere("n1").run(3)
    world.power_off("n1").run(0.3).boot("n1").run(5)
    assert (world.online("db"), losses(world), world.entry("db").epoch) == ("n1", [], 2)


def test_with_max_loss_0_a_group_switches_over_but_does_not_fail_over():
    world = in_step(max_loss_s=0.0)
    assert world.await_reply(world.ask("move", "db")).ok
    await_online(world, "n2").run(3).power_off("n2").run(15)
    assert (world.online("db"), losses(world)) == (None, [])


def test_only_the_standby_that_is_in_step_takes_over():
    world = in_step(("n1", "n2", "n3"))
    world.replication.full.add("n2")
    await_online(world.run(8).power_off("n1"), "n3")


def test_a_group_returns_without_loss_if_the_takeover_of_its_target_fails():
    world = in_step()
    world.failing.add(("n2", "db", "start"))
    world.ask("move", "db")
    world.run(until=lambda: world.entry("db").failures)
    assert not losses(await_online(world, "n1", within_s=3))


def test_a_standby_that_has_lost_its_copy_is_dropped_at_once():
    world = in_step(max_loss_s=60.0)
    world.replication.cut.add("n2")
    world.replication.put_copy("n2", DATASET, Copy())
    world.run(until=lambda: not record(world).in_step, within_s=2)
    world.run(3).power_off("n1").run(5)
    assert not world.await_reply(world.replication.accept_loss("db", "n2")).ok


def test_a_standby_that_was_restored_from_a_backup_does_not_take_over():
    world = World(1).nodes("n1", "n2", "n3").disk().witness().group("db", nodes=("n1", "n2"))
    world.replicate("db", max_loss_s=30.0).settle().run(3)
    put_back = backup(world, "n2")
    old_copy = copy(world.replication.copy("n2", DATASET))
    world.power_off("n2").boot("n2").run(35).power_off("n2")
    put_back()
    world.replication.put_copy("n2", DATASET, old_copy)
    world.replication.cut.add("n2")
    world.boot("n2").run(until=lambda: world.joined("n2")).run(3)
    assert world.power_off("n1").run(6).online("db") is None


# ---- rule 19: the final round


def test_switchovers_lose_nothing_and_take_little_longer():
    world = in_step(("n1", "n2", "n3"))
    for node in ("n2", "n3", "n1", "n3"):
        world.run(until=lambda: node in record(world).following)  # noqa: B023
        before = world.online("db")
        assert world.await_reply(world.ask("move", "db", node)).ok
        await_online(world, node)
        assert world.started(node, "db") - world.stopped(before, "db") < 0.7
    assert not losses(world)


def test_a_switchover_catches_up_before_it_stops():
    world = in_step(every_s=30.0, max_loss_s=90.0).run(10)
    world.replication.slow["n2"] = 3.0
    asked_at = world.now
    world.ask("move", "db")
    await_online(world, "n2")
    assert world.stopped("n1", "db") > asked_at + 3 and not losses(world)


def with_slow_rounds(monkeypatch, every_s, max_loss_s=90.0):
    """A round takes 10 s, and the final round gets 8 s."""
    monkeypatch.setattr("sundog.core.replica.catch_up._LONGEST_FINAL_S", 8.0)
    monkeypatch.setattr("sundog.core.replica.catch_up._PATIENCE_TIMEOUTS", 1)
    world = in_step(every_s=every_s, max_loss_s=max_loss_s).run(3)
    world.replication.slow["n2"] = 10.0
    return world


@pytest.mark.parametrize("max_loss_s", [9.0, 90.0])
def test_a_switchover_is_refused_while_rounds_are_too_slow_and_its_remedy_loses_nothing(monkeypatch, max_loss_s):
    world = with_slow_rounds(monkeypatch, 1.0, max_loss_s).run(13)
    reply = world.await_reply(world.ask("move", "db", "n2"))
    assert not reply.ok and "sundog group offline db" in reply.text
    assert world.await_reply(world.ask("offline", "db")).ok
    assert not world.run(9).await_reply(world.ask("online", "db", "n2")).ok
    world.run(until=lambda: "n2" in record(world).final, within_s=25)
    assert world.await_reply(world.ask("online", "db", "n2")).ok
    await_online(world, "n2")
    assert not losses(world)


def test_slow_rounds_do_not_prevent_a_failover(monkeypatch):
    await_online(with_slow_rounds(monkeypatch, 1.0).run(13).power_off("n1"), "n2")


@pytest.mark.parametrize("is_backlog", [False, True])
def test_a_group_stops_only_after_a_round_that_was_short_enough_for_a_final_one(monkeypatch, is_backlog):
    world = with_slow_rounds(monkeypatch, 30.0)
    assert world.await_reply(world.ask("move", "db")).ok
    if is_backlog:
        world.run(3).replication.slow.clear()
        world.run(until=lambda: world.online("db") == "n2", within_s=15)
    else:
        cause = world.run(24).entry("db").cause
        assert (cause.code, world.stopped("n1", "db")) == (codes.STOP_ABORTED, float("-inf"))
        assert "sundog group offline db" in cause.detail


def test_a_switchover_that_cannot_catch_up_never_stops_the_group():
    world = in_step(every_s=30.0, max_loss_s=90.0).run(10)
    world.replication.cut.add("n2")
    assert world.await_reply(world.ask("move", "db")).ok
    cause = world.run(4).entry("db").cause
    assert (cause.code, cause.node, world.stopped("n1", "db")) == (codes.STOP_ABORTED, "n2", float("-inf"))
    assert not world.await_reply(world.ask("move", "db", "n2")).ok


@pytest.mark.parametrize("fault", ["cut", "hung"])
@pytest.mark.parametrize("is_drain", [False, True])
def test_a_failed_final_round_starts_the_group_on_its_source_again(is_drain, fault):
    world = in_step()
    world.submit(BeginMaintenance(UPKEEP, node="n1")) if is_drain else world.ask("move", "db")
    await_stop(world)
    getattr(world.replication, fault).add("n1")
    world.run(until=lambda: world.entry("db").epoch == 2 and world.online("db"), within_s=12)
    assert (world.online("db"), world.entry("db").cause.code) == ("n1", codes.FINAL_ROUND_FAILED)
    assert (world.resets, losses(world), world.entry("db").failures) == (0, [], ())


def test_a_host_that_shuts_down_without_its_final_round_leaves_the_group_offline():
    world = in_step().lead_elsewhere("n1").run(3)
    world.machines["n1"].handle_event(events.PreflightChecked({"db": "it is shutting down"}))
    world.ask("leave", "db", at="n1")
    await_stop(world).replication.hung.add("n1")
    assert world.run(1).await_reply(world.submit(QueryShutdown("n1"))).text
    assert not world.run(10).await_reply(world.submit(QueryShutdown("n1"))).text
    assert world.power_off("n1").run(10).online("db") is None


@pytest.mark.parametrize("is_cut", [False, True])
def test_a_failover_after_a_failed_health_check_tries_a_final_round(is_cut):
    world = in_step()
    world.resource_faults.begin(ResourceFault(MOVE, "db", "ip", "n1"))
    await_stop(world)
    if is_cut:
        world.replication.cut.add("n1")
    assert bool(losses(await_online(world, "n2"))) == is_cut and not world.resets


def test_after_a_cluster_stop_a_standby_starts_alone_without_loss():
    world = in_step()
    world.submit(StopCluster())
    world.run(until=lambda: record(world).final).power_off("n1").run(5).ask("start-cluster")
    assert not losses(await_online(world, "n2"))


def test_a_standby_gets_the_final_round_when_it_returns():
    world = in_step().power_off("n2").run(4)
    world.ask("offline", "db")
    world.run(10).boot("n2").run(until=lambda: "n2" in record(world).final, within_s=10)


# ---- rule 20: one source


def test_a_standby_refuses_the_rounds_of_a_former_source():
    """n1 is stalled with a round in transit, which arrives when n3 is in step with n2."""
    world = World(1).nodes("n1", "n2", "n3").disk().witness().group("db").replicate("db").settle().run(3)
    world.ask("offline", "db")
    world.run(until=lambda: len(record(world).final) == 2).lead_elsewhere("n1")
    sender = world.replication.services["n1"].senders["db"]
    world.machines["n1"].stall()
    world.run(4).ask("online", "db", "n2", at="n2")
    await_online(world, "n2").run(10)
    world.power_off("n2").run(0.2)
    world.replication.services["n1"]._take_round(sender, ["n3"], "")
    await_online(world, "n3")
    assert sender.standbys["n3"].fault == "refused"


def test_a_standby_refuses_a_round_of_its_source_from_an_earlier_epoch():
    world = in_step(max_loss_s=60.0).lead_elsewhere("n1").run(3)
    world.replication.slow["n2"] = 30.0
    world.run(1).ask("restart", "db")
    sender = world.replication.services["n1"].senders["db"]
    world.run(until=lambda: world.entry("db").epoch == 2 and world.online("db")).run(30)
    assert sender.standbys["n2"].fault == "refused"


def test_a_node_without_the_role_of_a_standby_refuses_a_round():
    """The source and the epoch of the round are those of the node's own order."""
    world = in_step()
    receiver = world.replication.services["n1"].senders["db"]
    assert not receiver.admits_round("n1", receiver.order.source, receiver.order.epoch)


def test_a_new_source_sends_nothing_before_its_takeover():
    """n2 is named as the source, but has lost its copy. Its empty dataset must not replace that of n1."""
    world = in_step()
    world.ask("move", "db")
    world.run(until=lambda: world.entry("db").owner == "n2")
    world.replication.put_copy("n2", DATASET, Copy())
    world.slowness = 20.0
    assert not losses(await_online(world, "n1"))


def test_a_round_of_an_earlier_epoch_puts_no_standby_in_step():
    world = in_step(max_loss_s=60.0).lead_elsewhere("n1").run(3)
    world.replication.slow["n2"] = 30.0
    world.run(1).ask("restart", "db")
    world.run(until=lambda: world.entry("db").epoch == 2 and world.online("db"))
    assert record(world.run(3)).in_step == ()


# ---- rule 21: an unknown source


def test_the_first_start_is_where_the_data_is():
    world = in_step(data_on="n2")
    assert (world.online("db"), record(world).in_step, record(world).is_original) == ("n2", ("n1",), False)


def test_with_data_on_both_nodes_an_operator_chooses_and_nothing_is_overwritten():
    world = described().build()
    world.replication.create(DATASET, "n2")
    world.boot("n1").boot("n2").boot("n3").run(10)
    assert world.online("db") is None and "--accept-loss" in world.entry("db").reason
    assert "zfs rename" in world.entry("db").reason
    world.replication.accept_loss("db", "n2")
    await_online(world, "n2").run(5)
    assert (record(world).following, world.replication.copy("n1", DATASET).round) == ((), None)


def test_the_first_start_waits_for_a_node_that_has_not_reported():
    world = described().build()
    world.replication.hung.add("n2")
    world.boot("n1").boot("n2").boot("n3").run(10)
    assert world.online("db") is None
    await_online(world.heal(), "n1")


def forced_onto_n2():
    """Return a world in which n2 was cut off while it was in step, and has quorum forced long afterwards."""
    world = in_step().cut("n2").run(15).power_off("n1").power_off("n3").run(5)
    assert world.invariants.generations.force("n2") is None
    return world.run(15)


def test_after_a_forced_quorum_a_standby_waits_for_an_operator():
    world = forced_onto_n2()
    assert (world.online("db"), record(world).source) == (None, "")
    world.replication.accept_loss("db", "n2")
    await_online(world, "n2")


def test_after_a_forced_quorum_the_copies_are_compared_when_all_are_back():
    world = forced_onto_n2().heal().boot("n1").boot("n3")
    assert not losses(await_online(world, "n1"))


def test_after_a_forced_quorum_a_former_source_does_not_start_on_its_old_data():
    world = in_step().cut("n1")
    await_online(world, "n2").run(10).power_off("n2").power_off("n3").boot("n1").run(25)
    assert world.invariants.generations.force("n1") is None
    assert world.run(15).online("db") is None
    assert world.heal().boot("n2").boot("n3").run(15).online("db") is None


def test_a_source_that_is_older_than_a_standby_is_not_chosen():
    world = in_step()
    old_copy = copy(world.replication.copy("n1", DATASET))
    world.run(10).power_off("n1").power_off("n3").run(5)
    world.replication.put_copy("n1", DATASET, old_copy)
    assert world.invariants.generations.force("n2") is None
    assert world.boot("n1").run(15).online("db") is None


# ---- changes of nodes and of the configuration


def test_the_only_node_with_the_last_writes_is_not_removed():
    world = behind_and_lost()
    nodes = {name: spec for name, spec in world.cluster.nodes.items() if name != "n1"}
    groups = {"db": replace(world.cluster.groups["db"], nodes=("n2", "n3"))}
    reply = world.await_reply(world.apply(replace(world.cluster, nodes=nodes, groups=groups), "n2"))
    assert not reply.ok and "only n1 has the last writes" in reply.text


def test_a_replaced_source_counts_for_nothing():
    world = behind_and_lost()
    assert world.await_reply(world.submit(ReplaceNode("n1", world.invariants.latest.config_version), "n2")).ok
    assert (record(world).source, world.boot("n1").run(10).online("db")) == ("", None)


def test_a_renamed_group_knows_where_its_data_is():
    world = in_step()
    world.ask("offline", "db")
    world.run(until=lambda: record(world).final).power_off("n1").run(4)
    renamed = {"shop": replace(world.cluster.groups["db"], name="shop")}
    assert world.await_reply(world.apply(replace(world.cluster, groups=renamed), "n2")).ok
    world.run(until=lambda: world.online("shop") == "n2")
    assert record(world) is None and not losses(world)


def test_a_lower_max_loss_applies_at_once():
    world = in_step(max_loss_s=60.0)
    world.replication.cut.add("n2")
    world.run(10)
    world.power_off("n1").ask("offline", "db", at="n2")
    world.run(5).await_reply(world.apply(with_replica(world.cluster, "db", 6.0, 1.0), "n2"))
    assert record(world.run(3)).in_step == ()


def test_storms_of_replication_break_no_invariant():
    results = [run_seed(seed, storm_s=60.0, profile=name) for name, seed in (("replicas", 13), ("replicas-upkeep", 1))]
    assert {"REPLICA-IN-STEP", "REPLICA-TAKEOVER"} <= {code for result in results for code in result.codes}


@pytest.mark.parametrize("has_copy", [False, True])
def test_consent_is_refused_only_while_the_first_report_of_a_node_is_due(has_copy):
    world = behind_and_lost().power_off("n2")
    if not has_copy:
        world.replication.put_copy("n2", DATASET, Copy())
    world.replication.hung.add("n2")
    reply = world.boot("n2").run(4).await_reply(world.replication.accept_loss("db", "n2"))
    assert not reply.ok and "has not reported" in reply.text and record(world).source == "n1"
    if has_copy:
        assert world.run(10).await_reply(world.replication.accept_loss("db", "n2")).ok
    else:
        await_online(world.boot("n1"), "n1")


@pytest.mark.parametrize("node", ("n1", "n2"))
def test_leader_learns_at_once_that_a_copy_has_become_readable(node, monkeypatch):
    """The status asks the node itself, and a consent that follows it must find the same copy."""
    world = in_step()
    world.ask("offline", "db")
    leader = world.machines[world.run(5).leader()]
    without_pool = set()
    monkeypatch.setattr(world.replication, "has_pool", lambda machine: machine.key not in without_pool)

    def read_state():
        view = leader.node.leader_view(leader.clock.read())
        return reported_copies(view, leader.node.ledger, "db")[node].state

    for _ in range(4):
        without_pool.add(node)
        world.run(2.13)
        assert read_state() == "unknown"
        without_pool.clear()
        world.replication.services[node]._report()
        world.run(0.03)
        assert read_state() == "complete"


@pytest.mark.parametrize("delay_s", (3.5, 3.58, 3.66))
def test_consent_is_accepted_as_soon_as_a_booted_node_reports_under_its_orders(delay_s):
    """Before its first orders, the service reports the same copy without a source."""
    world = behind_and_lost().power_off("n2")
    world.replication.hung.add("n2")
    world.boot("n2").run(delay_s)
    unordered = ReplicaStatus("db", DATASET, "", 0, world.replication.copy("n2", DATASET).report())
    world.machines["n2"].handle_event(events.ReplicasReported((unordered,)))
    world.run(0.3)
    world.replication.hung.clear()
    world.replication.services["n2"].take_orders()
    world.replication.services["n2"]._report()
    assert world.run(0.02).await_reply(world.replication.accept_loss("db", "n2")).ok


def test_many_early_heartbeats_do_not_cost_a_lease_that_comes_through_the_disk():
    world = World(1, timeout_s=60).nodes("n1", "n2").disk().group("db", nodes=("n1", "n2"))
    world.replicate("db", max_loss_s=1200, every_s=30).settle(1200)
    owner = next(node for node in world.machines if node != world.leader())
    if world.online("db") != owner:
        world.run(180).ask("move", "db", owner)
        await_online(world, owner, within_s=1200)
    boot = world.run(60).machines[owner].boot
    world.cut("n1", "n2").run(120)
    for _ in range(20 * 180):
        world.replication.without_pool ^= {owner}
        world.replication.services[owner]._report()
        world.run(1 / 20)
        assert world.machines[owner].boot == boot and world.online("db") == owner
