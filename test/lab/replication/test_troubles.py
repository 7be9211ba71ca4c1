"""What has gone wrong with other replication tools, tried on the real service and real ZFS.

test/openzfs has the cases that need encryption, resuming or large records, and test_clock_change.py that of the clock.
"""

import contextlib
import os

import pytest

from lab.replication.service_nodes import KIB, MIB, Replica, ServiceNode
from sundog.failfast.server import now
from sundog.replication.duties import CopyState, FaultCode, ReleaseStage, TaskKind
from sundog.replication.model import PlanRefused, RefusalCode
from sundog.replication.store import store_name

#: Far less than the files of 1 MiB that a needless full copy would carry.
SMALL = 256 * KIB


def begin(replica, *children):
    """Give each dataset a file, and let the standby have them."""
    replica.create(*children)
    for dataset in ("", *children):
        replica.write(dataset, "first", MIB)
    replica.start()
    assert replica.sync() > MIB


def read_kept(replica, name, file):
    replica.run("mount", name)
    try:
        with open(f"{replica.host.get(name, 'mountpoint')}/{file}", "rb") as kept:
            return kept.read()
    finally:
        replica.unmount(name)


def test_rounds_go_on_while_the_standbys_copy_is_mounted_and_read(replica):
    begin(replica)
    copy = replica.name(node=replica.standby)
    replica.mount(copy)
    place = replica.path(node=replica.standby)
    assert (place / "first").read_bytes() == (replica.path() / "first").read_bytes()
    with pytest.raises(OSError):
        (place / "mine").write_text("refused")
    replica.write("", "second")
    assert replica.sync() < SMALL
    assert replica.kept() == []
    replica.assert_standby_takes_over_all_data()


def test_without_the_common_snapshot_an_older_base_is_used(replica):
    replica.create("/db")
    replica.write("/db", "first", MIB)
    replica.run("snapshot", replica.name("/db@nightly"))
    replica.write("/db", "second")
    replica.start()
    replica.sync()
    replica.run("destroy", replica.name(f"/db@{replica.snapshots('/db')[-1]}"))
    replica.write("/db", "third")
    assert replica.sync() < SMALL
    replica.assert_standby_takes_over_all_data()


def test_without_any_base_a_full_copy_is_announced_and_the_old_copy_stays_meanwhile(replica):
    begin(replica, "/db")
    complete, old = replica.progress().round, replica.checksums()
    replica.run("destroy", replica.name(f"/db@{replica.snapshots('/db')[-1]}"))
    replica.write("/db", "second")
    replica.stall_stream()
    progress = replica.until(lambda: (each := replica.progress().full_copy) and each.sent and each)
    assert progress.total >= max(MIB, progress.sent)
    assert replica.progress().recopied == replica.name("/db")
    assert replica.report(replica.standby).copy.round == complete
    replica.fail_over()
    assert replica.checksums() == old


def test_snapshots_taken_on_the_standby_stay_there_while_rounds_go_on(replica):
    begin(replica, "/db")
    for hour in range(3):
        for node in (replica.standby, replica.source):
            replica.run("snapshot", "-r", replica.name(f"@hour{hour}", node))
        replica.write("/db", f"file{hour}")
        assert replica.sync() < SMALL
    assert not replica.kept() and replica.verify().fault is None
    assert sum(name.startswith("hour") for name in replica.snapshots("/db", replica.standby)) == 6
    replica.assert_standby_takes_over_all_data()


def test_a_snapshot_with_writes_of_the_standby_is_kept_aside(replica):
    begin(replica)
    copy = replica.name(node=replica.standby)
    replica.run("set", "readonly=off", copy)
    replica.mount(copy)
    (replica.path(node=replica.standby) / "mine").write_text("mine")
    replica.unmount(copy)
    replica.run("snapshot", f"{copy}@mine")
    replica.write("", "second")
    assert replica.sync() < SMALL
    (kept,) = replica.kept()
    assert replica.host.get(f"{kept}@mine", "type") == "snapshot"
    replica.assert_standby_takes_over_all_data()


def test_a_backup_tools_hold_moves_with_the_source(replica):
    begin(replica, "/db")
    replica.run("snapshot", replica.name("/db@backup"))
    replica.run("hold", "syncoid_vault", replica.name("/db@backup"))
    replica.switch_over()
    replica.run("release", "syncoid_vault", replica.name("/db@backup"))
    replica.run("destroy", replica.name("/db@backup"))
    replica.sync()
    replica.until(lambda: "backup" not in replica.snapshots("/db", replica.standby))
    assert replica.kept() == []


def test_unsent_writes_of_the_old_owner_stay_readable_until_they_are_discarded(replica):
    begin(replica)
    unsent = replica.write("", "unsent")
    replica.fail_over()
    assert set(replica.checksums()) == {"first"}
    replica.write("", "new")
    assert replica.sync() < SMALL
    (kept,) = replica.until(lambda: replica.report(replica.standby).copy.kept)
    assert kept.name == f"{store_name(replica.name(node=replica.standby))}/kept-1"
    assert kept.used > 0
    replica.until(lambda: replica.report(replica.standby).copy.kept[0].used < SMALL)
    assert read_kept(replica, kept.name, "unsent") == unsent
    (refused,) = replica.begin_task(TaskKind.DISCARD, replica.standby, name=replica.name(node=replica.standby))()
    assert refused.fault is not None
    (outcome,) = replica.begin_task(TaskKind.DISCARD, replica.standby, name=kept.name)()
    assert (outcome.fault, replica.report(replica.standby).copy.kept) == (None, ())
    replica.assert_standby_takes_over_all_data()


def test_a_cut_stream_whose_snapshot_is_destroyed_leaves_no_partial_state(replica):
    begin(replica)
    replica.write("", "doomed", 2 * MIB)
    replica.run("snapshot", replica.name("@doomed"))
    (replica.path() / "doomed").unlink()
    finish = replica.stall_stream(MIB)
    replica.source.relay.heal()
    assert finish()[0].fault.code is FaultCode.UNREACHABLE
    replica.until(
        lambda: replica.run("destroy", replica.name("@doomed"), check=False) or "doomed" not in replica.snapshots()
    )
    replica.sync_eventually()
    assert [each.partial for each in replica.zfs.read_tree(replica.name(node=replica.standby)).datasets] == [None]
    assert "doomed" not in replica.snapshots(node=replica.standby)
    replica.assert_standby_takes_over_all_data()


def test_dropped_packets_leave_no_hung_receive(replica):
    begin(replica)
    old = replica.checksums()
    for node in replica.nodes:
        node.restart(idle_timeout_s=2.5)
    replica.write("", "lost", 2 * MIB)
    replica.source.relay.silence_after(MIB)
    replica.assign(active=True, every_s=3600.0)
    replica.until(lambda: replica.source.relay.is_silent)
    replica.standby.relay.silence_after(0)
    replica.until(
        lambda: replica.report() and (fault := replica.progress().fault) and fault.code is FaultCode.UNREACHABLE
    )
    replica.until(lambda: not replica.is_receiving())
    replica.stop()
    replica.take_over(replica.standby)
    assert replica.checksums() == old


def test_a_kill_between_receive_and_acknowledgement_costs_no_full_copy(replica):
    begin(replica)
    acknowledged = replica.progress().round
    replica.write("", "second", MIB)
    replica.standby.relay.holds_replies = True
    replica.begin_task(TaskKind.SYNC)
    replica.until(lambda: replica.report(replica.standby).copy.round != acknowledged)
    assert replica.progress().round == acknowledged
    for node in replica.nodes:
        node.kill()
        node.assign(tasks=())
        node.relay.heal()
        node.start()
    replica.until(lambda: all(replica.report(node) for node in replica.nodes))
    assert replica.sync() < SMALL
    assert replica.kept() == []
    replica.assert_standby_takes_over_all_data()


def test_an_absent_standby_costs_the_owner_bounded_space(replica):
    replica.create(options=("-o", "quota=20M"))
    replica.write("", "table", 9 * MIB)
    replica.source.restart(upkeep_interval_s=0.3)
    replica.start(every_s=3600.0)
    replica.until(lambda: replica.progress().round)
    replica.standby.kill()
    replica.assign(every_s=0.1)
    replica.until(lambda: (fault := replica.progress().fault) and fault.code is FaultCode.UNREACHABLE)
    replica.write("", "table", 9 * MIB)
    replica.until(lambda: replica.progress().fault.code is FaultCode.GIVEN_UP)
    replica.until(lambda: replica.zfs.read_space(replica.name()).used_by_snapshots < MIB)
    assert len(replica.snapshots()) <= 3
    replica.assign(every_s=3600.0)
    old = replica.progress().round
    replica.standby.start()
    replica.until(lambda: replica.progress().round != old)
    assert replica.progress().fault is None
    replica.assert_standby_takes_over_all_data()


@pytest.mark.parametrize("limit", ["quota", "reservation"])
def test_a_full_standby_is_reported_and_keeps_its_last_round(replica, limit):
    begin(replica)
    complete = replica.progress().round
    pool = replica.standby.pool
    replica.run("create", f"{pool}/filler")
    space = replica.zfs.read_space(pool)
    holder, size = (pool, space.used + 2 * MIB) if limit == "quota" else (f"{pool}/filler", space.available - 2 * MIB)
    try:
        replica.run("set", f"{limit}={size}", holder)
        replica.write("", "large", 24 * MIB)
        fault = replica.try_sync().fault
        assert fault.code is FaultCode.NO_SPACE, fault
        assert replica.standby.name in fault.remedy
        assert (replica.progress().round, replica.progress().fault) == (complete, fault)
        assert replica.report(replica.standby).copy.round == complete
    finally:
        replica.run("set", f"{limit}=none", holder)
        replica.unmount(f"{pool}/filler")
        replica.run("destroy", f"{pool}/filler")
    replica.sync_eventually()
    assert replica.progress().fault is None


def test_quotas_within_the_replica_stop_no_round(replica):
    """The snapshot was taken while the quotas were raised for a moment, which the standby has never seen."""
    limited = {"refquota": "/my files", "quota": ""}
    replica.create("/my files")
    for prop, dataset in limited.items():
        replica.run("set", f"{prop}=2M", replica.name(dataset))
    replica.start()
    replica.sync()
    for prop, dataset in limited.items():
        replica.run("set", f"{prop}=none", replica.name(dataset))
    replica.write("/my files", "large", 3 * MIB)
    replica.run("snapshot", replica.name("/my files@before cleanup"))
    (replica.path("/my files") / "large").unlink()
    replica.run("snapshot", replica.name("/my files@after cleanup"))
    replica.run("set", "refquota=2M", replica.name("/my files"))
    replica.run("set", "quota=8M", replica.name())
    replica.sync()
    assert "before cleanup" in replica.snapshots("/my files", replica.standby)
    replica.fail_over()
    quotas = {prop: replica.host.get(replica.name(dataset), prop) for prop, dataset in limited.items()}
    assert quotas == {"refquota": str(2 * MIB), "quota": str(8 * MIB)}


def test_a_renamed_dataset_is_not_sent_again(replica):
    begin(replica, "/old")
    replica.unmount(replica.name("/old"))
    replica.run("rename", replica.name("/old"), replica.name("/new"))
    replica.mount(replica.name())
    assert replica.sync() < SMALL
    assert replica.mounted(replica.name(node=replica.standby)) == []
    replica.assert_standby_takes_over_all_data()
    assert "new/first" in replica.checksums()


def test_the_standby_follows_when_a_name_is_used_for_another_dataset(replica):
    begin(replica, "/db")
    replica.unmount(replica.name("/db"))
    replica.run("destroy", "-r", replica.name("/db"))
    replica.run("create", replica.name("/db"))
    replica.write("/db", "other")
    assert replica.sync() < SMALL
    assert replica.kept() == []
    replica.assert_standby_takes_over_all_data()
    assert set(replica.checksums()) == {"first", "db/other"}


def test_a_zones_update_by_clone_and_promotion_is_sent_incrementally(replica):
    begin(replica, "/zbe")
    replica.run("snapshot", replica.name("/zbe@update"))
    replica.run("clone", "-o", "org.opensolaris.libbe:active=on", replica.name("/zbe@update"), replica.name("/zbe-1"))
    replica.write("/zbe-1", "updated")
    replica.run("promote", replica.name("/zbe-1"))
    assert replica.sync() < SMALL
    replica.assert_standby_takes_over_all_data()
    assert replica.host.get(replica.name("/zbe"), "origin") == replica.name("/zbe-1@update")
    assert replica.host.get(replica.name("/zbe-1"), "org.opensolaris.libbe:active") == "on"


def test_properties_are_equal_after_changes_between_three_moves(replica):
    def properties():
        return {each.name.partition("/")[2]: each.properties for each in replica.zfs.read_tree(replica.name()).datasets}

    begin(replica)
    changes = [
        [("set", "compression=on"), ("set", "shop:tier=gold"), ("set", "quota=50M")],
        [("set", "compression=off"), ("inherit", "shop:tier"), ("set", "atime=off")],
        [("inherit", "compression"), ("set", "shop:tier=silver"), ("set", "quota=none")],
    ]
    for commands in changes:
        for command in commands:
            replica.run(*command, replica.name())
        expected = properties()
        replica.switch_over()
        assert properties() == expected
    assert expected == {replica.group: {"atime": "off", "shop:tier": "silver"}}
    assert replica.kept() == []


def test_a_compression_that_an_older_pool_rejects_is_reported_and_prevents_no_takeover(zfs_host, service_nodes):
    older = ServiceNode(zfs_host, "older", pool_options=("-o", "version=19"))  # zle came with version 20
    with contextlib.closing(older), contextlib.closing(Replica(zfs_host, [service_nodes[0], older])) as replica:
        begin(replica)
        replica.run("set", "compression=zle", replica.name())
        replica.run("set", "setuid=off", replica.name())
        replica.write("", "second")
        replica.sync()
        skipped = replica.until(lambda: replica.report(older).copy.skipped_properties)
        assert skipped.code is FaultCode.PROPERTY_REJECTED
        assert "compression=zle" in skipped.detail and "zpool upgrade" in skipped.remedy
        replica.assert_standby_takes_over_all_data()
        assert zfs_host.get(replica.name(), "setuid") == "off"


def test_a_pause_lets_a_user_roll_back_and_a_release_leaves_no_hold_or_snapshot(replica):
    def holds():
        return sum(each.holds for each in replica.zfs.read_tree(replica.name()).datasets[0].snapshots)

    replica.create()
    replica.write("", "first", MIB)
    replica.run("snapshot", replica.name("@before"))
    mistake = replica.write("", "mistake")
    replica.start()
    replica.sync()
    replica.until(holds)
    replica.assign(paused=True)
    replica.until(lambda: not holds())
    replica.run("rollback", "-r", replica.name("@before"))
    replica.assign(paused=False)
    assert replica.sync() < SMALL
    (kept,) = replica.kept()
    assert read_kept(replica, kept, "mistake") == mistake
    assert replica.begin_task(TaskKind.DISCARD, replica.standby, name=kept)()[0].fault is None
    replica.until(holds)
    (refused,) = replica.begin_task(TaskKind.RELEASE, stage=ReleaseStage.BEGIN)()
    assert refused.fault.code is FaultCode.BUSY
    for node in replica.nodes:
        node.assign(duties=())
        for stage in (ReleaseStage.BEGIN, ReleaseStage.END):
            assert replica.begin_task(TaskKind.RELEASE, node, stage=stage)()[0].fault is None
        assert replica.snapshots(node=node) == ["before"]
        assert replica.zfs.read_tree(store_name(replica.name(node=node))).datasets == ()
    replica.mount(replica.name(node=replica.standby))
    assert os.listdir(replica.path(node=replica.standby)) == ["first"]


def test_holes_in_sparse_files_arrive_as_holes(replica):
    begin(replica)
    with open(replica.path() / "first", "r+b") as file:
        file.truncate(0)
        file.seek(16 * MIB)
        file.write(b"end")
    assert replica.sync() < SMALL
    replica.assert_standby_takes_over_all_data()


def test_idle_datasets_and_users_snapshots_are_not_sent_again(replica):
    replica.create(*(f"/d{number}" for number in range(5)))
    replica.write("/d0", "first", MIB)
    for name in ("daily1", "daily2"):
        replica.run("snapshot", "-r", replica.name(f"@{name}"))
    replica.start()
    replica.sync()
    written_at = now()
    replica.write("/d0", "second")
    assert replica.sync() < SMALL
    assert written_at < replica.progress().taken_at < now()
    assert replica.report(replica.standby).copy.state is CopyState.COMPLETE
    assert replica.snapshots("/d4", replica.standby)[:2] == ["daily1", "daily2"]
    assert replica.verify().differences == ()


def test_a_dataset_that_is_created_again_is_served_only_with_consent_and_overwrites_nothing(replica):
    replica.create()
    good = replica.write("", "good")
    replica.start()
    replica.sync()
    replica.unmount(replica.name())
    replica.run("rename", replica.name(), f"{replica.name()}-old")
    replica.create()
    replica.write("", "restored")
    assert replica.try_sync().fault is not None
    replica.until(lambda: replica.report().copy.state is CopyState.FOREIGN)
    replica.stop()
    with pytest.raises(PlanRefused) as caught:
        replica.take_over(replica.source, may_adopt=False)
    assert caught.value.refusal is RefusalCode.FOREIGN_DATA
    replica.take_over(replica.source, may_adopt=True)
    replica.start(replica.source)
    replica.sync()
    (kept,) = replica.kept()
    assert read_kept(replica, kept, "good") == good
    replica.assert_standby_takes_over_all_data()


def test_a_clone_on_the_standby_outlives_its_dataset_and_stops_no_takeover(replica):
    begin(replica, "/db")
    replica.run("snapshot", replica.name("/db@nightly"))
    replica.sync()
    copy = replica.name(node=replica.standby)
    replica.run("clone", "-o", "canmount=off", f"{copy}/db@nightly", f"{copy}-report")
    replica.unmount(replica.name("/db"))
    replica.run("destroy", "-r", replica.name("/db"))
    replica.sync()
    assert len(replica.kept()) == 1
    assert replica.host.get(f"{copy}-report", "origin").startswith(f"{store_name(copy)}/kept-1/")
    replica.run("destroy", f"{copy}-report")
    replica.assert_standby_takes_over_all_data()
