"""A replicated group keeps an operator's offline changes, and survives the rollback of its removal."""

from dataclasses import replace

import pytest

from simulation.groups.test_replica_recovery import offline_with_final
from simulation.groups.test_replicas import DATASET, await_online, described, losses, record
from simulation.hardware.replication import Copy
from sundog.core.messages.requests import PauseReplica
from sundog.core.replica.local_replica import LocalReplica


def notice_change(world):
    standbys = world.replication.services["n1"].senders["db"].standbys
    standbys["n2"] = replace(standbys["n2"], is_outdated=True)


def test_a_start_on_a_standby_waits_for_another_final_round():
    world = offline_with_final().run(3)
    first = record(world).final["n2"]
    world.ask("online", "db", "n2")
    assert record(await_online(world, "n2", within_s=5)).base not in (0, first)


@pytest.mark.parametrize("fault", ["cut", "hung"])
def test_the_earlier_final_round_counts_if_the_source_cannot_repeat_it(fault):
    world = offline_with_final().run(3)
    getattr(world.replication, fault).add("n1")
    world.ask("online", "db", "n2")
    assert not losses(await_online(world, "n2"))


def test_the_earlier_final_round_counts_if_the_source_never_begins_another(monkeypatch):
    world = offline_with_final().run(3)
    follow = LocalReplica.follow

    def follow_with_hung_probe(self, now, ledger, nodes, state, *rest):
        follow(self, now, ledger, nodes, "unknown" if self._node == "n1" else state, *rest)

    monkeypatch.setattr(LocalReplica, "follow", follow_with_hung_probe)
    world.ask("online", "db", "n2")
    assert not losses(await_online(world, "n2"))


def standby_round(world):
    return world.replication.copy("n2", DATASET).report().round


def test_an_offline_change_stays_on_the_source_until_a_start_is_requested():
    world = offline_with_final().run(3)
    first = standby_round(world)
    notice_change(world)
    world.run(5).power_off("n1").run(5).boot("n1").run(20)
    assert (standby_round(world), record(world).final) == (first, {})
    assert world.await_reply(world.ask("online", "db", "n2")).ok
    assert record(await_online(world, "n2", within_s=5)).base not in (0, first)


def test_an_offline_change_is_sent_once_after_a_sync():
    world = offline_with_final().run(3)
    first = standby_round(world)
    notice_change(world)
    service = world.run(3).replication.services["n1"]
    service._take_round(service.senders["db"], ["n2"], "")
    assert record(world.run(4)).final["n2"] == standby_round(world) != first
    version = world.invariants.latest.version
    assert world.run(10).invariants.latest.version == version and not record(world).outdated


@pytest.mark.parametrize("is_noticed", [False, True])
def test_a_pause_keeps_an_offline_change_from_the_standby_that_starts(is_noticed):
    world = offline_with_final().run(3)
    first = standby_round(world)
    assert world.await_reply(world.submit(PauseReplica("db", True))).ok
    if is_noticed:
        notice_change(world)
    assert world.await_reply(world.run(3).ask("online", "db", "n2")).ok != is_noticed
    if is_noticed:
        world.replication.accept_loss("db", "n2")
    assert standby_round(await_online(world, "n2")) == first


def test_a_standby_that_lacks_an_offline_change_does_not_start():
    world = offline_with_final().run(3)
    world.replication.slow["n2"] = 60.0
    notice_change(world)
    world.run(3).power_off("n1").run(4).ask("online", "db", at="n2")
    assert world.run(10).online("db") is None


def apply(world, cluster):
    assert world.await_reply(world.apply(cluster, "n1")).ok
    return world.run(5)


def test_a_removed_group_starts_after_a_rollback_while_its_standby_is_down():
    world = offline_with_final().power_off("n2").run(5)
    cluster = world.cluster
    assert record(apply(world, replace(cluster, groups={}))) is None
    apply(world, cluster).ask("online", "db", at="n1")
    assert not losses(await_online(world, "n1")) and world.entry("db").removed_replica is None


@pytest.mark.parametrize("change", ["none", "rewound source", "replaced standby"])
def test_a_rollback_compares_the_former_source_with_the_standbys_that_are_up(change):
    world = offline_with_final()
    cluster = world.cluster
    apply(world, replace(cluster, groups={}))
    source = world.replication.copy("n1", DATASET)
    if change == "rewound source":
        source.round = replace(source.round, history=source.round.history[1:])
        source.timelines = ((source.timelines[0][0], source.round.history[0]),)
    elif change == "replaced standby":
        world.replication.put_copy("n2", DATASET, Copy({}))
    world.replication.hung.add("n2")  # it reports last
    apply(world, cluster).ask("online", "db", at="n1")
    world.run(2).replication.hung.clear()
    assert world.run(5).online("db") == ("n1" if change == "none" else None)


def test_a_forced_quorum_forgets_the_source_of_a_removed_replica():
    world = offline_with_final()
    apply(world, replace(world.cluster, groups={}))
    assert world.entry("db").removed_replica.dataset == DATASET
    world.power_off("n2").power_off("n3").run(25)
    assert world.invariants.generations.force("n1") is None
    assert world.run(10).entry("db").removed_replica is None


def test_groups_that_exchange_their_datasets_take_no_position_from_an_earlier_report():
    world = described().group("web", nodes=("n1", "n2")).replicate("web").settle().run(10)
    for name in ("db", "web"):
        world.ask("offline", name)
        world.run(3)
    db, web = (world.cluster.groups[name] for name in ("db", "web"))
    exchanged = {
        "db": replace(db, resources=web.resources, replica=web.replica),
        "web": replace(web, resources=db.resources, replica=db.replica),
    }
    world.lagging.add("n2")
    world.apply(replace(world.cluster, groups=exchanged), "n1")
    world.run(3).lagging.clear()
    world.run(3)
    for name in exchanged:
        assert world.await_reply(world.ask("online", name)).ok
    assert [world.run(5).online(name) for name in exchanged] == ["n1", "n1"]
    assert record(world).in_step == ("n2",)
