"""The real service and real ZFS, when an operator changes a stopped group's data, or removes and restores a replica."""

import os
import signal

import pytest

from lab.replication.test_troubles import SMALL, begin
from sundog.replicad import rollback_retention
from sundog.replication.duties import CopyState, ReleaseStage, TaskKind
from sundog.replication.execution import read_view
from sundog.replication.model import PlanRefused
from sundog.replication.planning.anchor import ANCHOR_PROPERTY, read_anchor
from sundog.replication.takeover import RoundMissing
from sundog.replication.zfs.interface import DatasetSpace


def test_a_rollback_of_a_child_after_the_final_round_is_noticed_and_sent(replica):
    begin(replica, "/db")
    replica.run("snapshot", replica.name("/db@before"))
    replica.write("/db", "mistake")
    replica.stop()
    replica.send_final_round(replica.standby.name)
    replica.assign(final=None)
    assert not replica.progress().is_outdated
    replica.run("rollback", "-r", replica.name("/db@before"))
    replica.until(lambda: replica.progress().is_outdated)
    replica.source.restart()
    replica.until(lambda: replica.report() and replica.progress().is_outdated)
    final = replica.send_final_round(replica.standby.name)
    assert not replica.progress().is_outdated
    replica.take_over(replica.standby, required_round=final.round)
    assert os.listdir(replica.path("/db")) == ["first"]


def rewind_after_final_round(replica):
    """Return the final round. The source's service is left frozen."""
    begin(replica)
    earlier = replica.name(f"@sundog-{0:016x}")
    replica.source.process.send_signal(signal.SIGSTOP)
    replica.run("snapshot", earlier)
    replica.run("hold", "test", earlier)
    replica.source.process.send_signal(signal.SIGCONT)
    replica.write("", "last")
    replica.stop()
    final = replica.send_final_round(replica.standby.name)
    replica.assign(final=None, paused=True)
    replica.until(lambda: is_anchored_without_hold(replica, final.round))
    # A rewind takes the anchor back together with the data.
    replica.source.process.send_signal(signal.SIGSTOP)
    replica.run("rollback", "-r", earlier)
    (root,) = replica.zfs.read_tree(replica.name()).datasets
    replica.run("set", f"{ANCHOR_PROPERTY}={root.guid},{root.snapshots[-1].guid}", replica.name(".sundog"))
    return final


def test_a_rewound_pool_starts_only_with_consent(replica):
    final = rewind_after_final_round(replica)
    replica.source.kill()
    copy = replica.until(lambda: (each := replica.report(replica.standby).copy).round == final.round and each)
    received = [(end.timeline, end.txg) for end in copy.history]
    with pytest.raises(RoundMissing):
        replica.take_over(replica.source, position=received[0])
    for evidence in (received, ()):
        with pytest.raises(PlanRefused, match="rolled back"):
            replica.take_over(replica.source, received=evidence)
    replica.source.start()
    replica.take_over(replica.source, may_adopt=True, received=received)
    replica.sync_eventually()
    assert replica.kept()


@pytest.mark.parametrize("has_restarted", [False, True])
def test_a_rewound_pool_does_not_replace_the_final_round(replica, has_restarted):
    final = rewind_after_final_round(replica)
    replica.source.restart() if has_restarted else replica.source.process.send_signal(signal.SIGCONT)
    replica.until(replica.report)
    assert not replica.send_final_round(replica.standby.name).nodes
    assert replica.report().copy.state is CopyState.FOREIGN
    replica.take_over(replica.standby, required_round=final.round)
    assert sorted(os.listdir(replica.path())) == ["first", "last"]


def is_anchored_without_hold(replica, guid):
    view = read_view(replica.zfs, replica.name())
    return read_anchor(view).snapshot == guid and sum(each.holds for each in view.live.datasets[0].snapshots) == 1


def is_retained(replica, node, stage):
    node.assign(duties=())
    (outcome,) = replica.begin_task(TaskKind.RELEASE, node, stage=stage)()
    assert outcome.fault is None
    return outcome.is_retained


def test_a_removed_standby_returns_without_a_full_copy(replica):
    begin(replica)
    assert is_retained(replica, replica.standby, ReleaseStage.BEGIN)
    peers = replica.duty(replica.source).peers
    replica.assign(peers=())
    replica.until(lambda: not replica.report().standbys)
    rounds = set()

    def has_pruned_a_later_round():
        name = f"sundog-{len(rounds):016x}"
        rounds.add(name)
        replica.run("snapshot", replica.name(f"@{name}"))
        return rounds - set(replica.snapshots())

    replica.until(has_pruned_a_later_round)
    replica.assign(peers=peers)
    assert replica.sync() < SMALL


def test_retention_ends_with_its_time_or_the_free_space_and_spares_a_copy_in_use(replica, monkeypatch):
    begin(replica)
    standby = replica.standby
    assert all(is_retained(replica, node, ReleaseStage.BEGIN) for node in replica.nodes)
    replica.run("set", "readonly=off", replica.name(node=standby))
    replica.mount(replica.name(node=standby))
    replica.write_file(replica.path(node=standby) / "own")
    assert is_retained(replica, standby, ReleaseStage.BEGIN)  # as after a failure
    assert is_retained(replica, standby, ReleaseStage.WATCH)
    assert not is_retained(replica, standby, ReleaseStage.END)
    replica.write_file(replica.path(node=standby) / "more")
    assert sorted(os.listdir(replica.path(node=standby))) == ["first", "more", "own"]
    monkeypatch.setattr(replica.zfs, "read_space", lambda dataset: DatasetSpace(95, 5, 40))
    assert not rollback_retention.advance_release(replica.zfs, replica.name(), ReleaseStage.WATCH, [])
    assert replica.snapshots() == replica.snapshots(node=standby) == []


def test_a_root_that_was_replaced_by_its_clone_can_be_destroyed(replica):
    begin(replica)
    root = replica.name()
    replica.run("snapshot", f"{root}@today")
    replica.run("clone", f"{root}@today", f"{root}-new")
    replica.stop()
    replica.send_final_round(replica.standby.name)
    replica.assign(final=None)
    replica.until(lambda: replica.zfs.read_tree(root).datasets[0].snapshots[-1].holds)
    replica.run("promote", f"{root}-new")
    replica.rename(root, f"{root}-old")
    replica.rename(f"{root}-new", root)
    replica.take_over(replica.source, may_adopt=True)
    replica.run("destroy", "-r", f"{root}-old")
