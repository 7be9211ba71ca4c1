"""The replication service with real ZFS: rounds, switchovers, operators' tasks, refusals and restarts."""

import contextlib
import json
import os
import random
import signal
import time
from dataclasses import replace

import pytest

from lab.replication.service_nodes import KEY, KIB, MIB
from sundog.daemon.replication.copy_histories import compare_copies
from sundog.failfast.server import now
from sundog.net.tcp.key_rotation import build_key
from sundog.replicad.faults import FaultError
from sundog.replicad.peer_protocol import PeerOperation, ServiceRequest, address_replica, call_peer
from sundog.replication import takeover
from sundog.replication.duties import CopyState, FaultCode, ReplicaPeer, ReplicaRole, TaskKind
from sundog.replication.model import PlanRefused, RefusalCode
from sundog.replication.transport import handshake
from sundog.replication.transport.channel import PeerChannel
from unit.ports import free_port


def begin(replica):
    replica.create()
    replica.write("", "first", MIB)
    replica.start()
    replica.sync()


def test_scheduled_rounds_keep_the_standby_current_and_leave_few_snapshots(replica):
    replica.create("/db")
    replica.write("/db", "table", MIB)
    replica.start(every_s=0.3)
    for number in range(3):
        replica.write("/db", f"segment{number}")
        written_at = now()
        replica.until(lambda written_at=written_at: (replica.progress().taken_at or 0) > written_at)
    assert (replica.progress().epoch, replica.progress().fault) == (replica.epoch, None)
    replica.assign(paused=True)
    replica.sync()
    replica.until(lambda: len(replica.snapshots()) == 1 and len(replica.snapshots(node=replica.standby)) <= 2)
    replica.until(lambda: replica.report(replica.standby).copy.round == replica.progress().round)
    copy = replica.report(replica.standby).copy
    assert (copy.state, copy.was_source) == (CopyState.COMPLETE, False)
    assert replica.mounted(replica.name(node=replica.standby)) == []
    replica.assert_standby_takes_over_all_data()


def test_two_former_sources_are_ordered_until_the_first_is_started_again(replica):
    def order_after_start_on(owner):
        replica.stop()
        replica.take_over(owner)
        for node in replica.nodes:
            node.assign(duties=(replace(replica.duty(node), role=ReplicaRole.NONE, source=""),))
        replica.until(lambda: all(map(replica.report, replica.nodes)))
        histories = compare_copies({node.name: replica.report(node).copy for node in (first, second)})
        assert all(history["last_start"] for history in histories.values())
        return [history["order"] for history in histories.values()]

    begin(replica)
    first, second = replica.source, replica.standby
    assert order_after_start_on(second) == ["older", "newest"]
    assert order_after_start_on(first) == ["unordered", "unordered"]


def test_a_switchover_loses_nothing_and_keeps_nothing_aside(replica):
    replica.create("/db")
    replica.write("/db", "table", MIB)
    replica.start()
    replica.sync()
    for number in range(2):
        replica.write("/db", f"last{number}")
        expected = replica.checksums()
        replica.switch_over()
        assert replica.checksums() == expected
        assert replica.sync() < MIB / 4
        assert replica.kept() == []


def test_a_restarted_service_reports_the_same_final_round(replica):
    begin(replica)
    replica.stop()
    final = replica.send_final_round(replica.standby.name)
    replica.source.restart()
    assert replica.until(lambda: replica.report() and replica.report().final) == final
    with pytest.raises(takeover.RoundMissing):
        replica.take_over(replica.standby, required_round=final.round + 1)
    replica.take_over(replica.source, required_round=final.round)


def test_an_unreachable_standby_fails_the_final_round_and_delays_no_other(replica):
    begin(replica)
    absent = ReplicaPeer("n3", ("127.0.0.1",), free_port())
    replica.assign(peers=(absent, *replica.duty(replica.source).peers))
    replica.stop()
    final = replica.send_final_round(replica.standby.name, "n3")
    assert (final.nodes, final.fault.code) == ((replica.standby.name,), FaultCode.UNREACHABLE)
    replica.until(lambda: replica.report(replica.standby).copy.round == final.round)


@pytest.mark.parametrize("late", ["", "/db"], ids=["large-stream-first", "small-stream-first"])
def test_a_takeover_ends_a_hung_service_and_goes_back_to_the_complete_round(replica, late):
    replica.standby.restart(late_dataset=replica.name(late, replica.standby))
    replica.create("/db")
    replica.write("", "first")
    replica.start()
    replica.sync()
    complete = replica.checksums()
    replica.write("", "arrives")
    replica.write("/db", "stalls", 2 * MIB)
    known = replica.snapshots(node=replica.standby)
    replica.source.relay.stall_each_after(MIB)
    replica.begin_task(TaskKind.SYNC, nodes=(replica.standby.name,))
    replica.until(lambda: replica.source.relay.has_stalled_connection)
    replica.until(lambda: replica.snapshots(node=replica.standby) != known)
    replica.standby.process.send_signal(signal.SIGSTOP)
    replica.stop()
    replica.take_over(replica.standby)
    assert replica.source.process.wait() == -signal.SIGKILL
    assert replica.checksums() == complete


def test_a_started_copy_takes_no_round_even_under_an_outdated_duty(replica):
    begin(replica)
    source, standby = replica.nodes
    replica.take_over(standby)
    replica.source, replica.epoch = source, replica.epoch - 1
    assert replica.try_sync().fault.code is FaultCode.REFUSED
    assert replica.mounted(replica.name(node=standby)) == [replica.name(node=standby)]


@pytest.mark.parametrize("change", [{"epoch": 7}, {"source": "n3"}, {"group": "other"}])
def test_a_standby_takes_rounds_only_from_its_source_at_its_epoch(replica, change):
    replica.create()
    replica.start()
    replica.standby.assign(duties=(replace(replica.duty(replica.standby), **change),))
    replica.until(lambda: not replica.report(replica.standby) or replica.report(replica.standby).source == "n3")
    assert replica.try_sync().fault.code is FaultCode.REFUSED
    assert replica.zfs.read_tree(replica.name(node=replica.standby)).datasets == ()


def test_a_peer_cannot_name_a_dataset_outside_the_replica(replica):
    replica.create()
    replica.start()
    datasets = [[name, [["s", guid]], {}, None, False, False] for guid, name in enumerate(["", "../other"], 1)]
    manifest = json.dumps([1, [1, 1, 1, []], replica.zfs.capabilities.stream_format, datasets])
    addressing = address_replica(replica.source.duties, replica.duty(replica.source), replica.standby.name)
    before = replica.run("list", "-Hr", "-o", "name", replica.standby.pool)
    channel = PeerChannel(handshake.connect("127.0.0.1", replica.standby.port, KEY), 60.0)
    with contextlib.closing(channel), pytest.raises(FaultError, match="description of the round is invalid"):
        call_peer(channel, ServiceRequest(PeerOperation.ROUND, addressing, manifest))
    assert replica.run("list", "-Hr", "-o", "name", replica.standby.pool) == before


def test_foreign_data_on_the_standby_is_reported_and_never_touched(replica):
    replica.create()
    foreign = replica.name(node=replica.standby)
    replica.run("create", foreign)
    (replica.path(node=replica.standby) / "theirs").write_text("precious")
    replica.start()
    assert replica.report(replica.standby).copy.state is CopyState.FOREIGN
    assert replica.try_sync().fault.code is FaultCode.FOREIGN_DATA
    with pytest.raises(PlanRefused) as refused:
        replica.take_over(replica.standby)
    assert refused.value.refusal is RefusalCode.FOREIGN_DATA
    assert (replica.path() / "theirs").read_text() == "precious"
    assert replica.snapshots() == []


def test_solaris_and_illumos_do_not_replicate_to_each_other(replica):
    replica.create()
    replica.standby.restart(stream_format="solaris")
    replica.start()
    assert replica.try_sync().fault.code is FaultCode.MIXED_PLATFORMS
    assert replica.report(replica.standby).copy.state is CopyState.NONE


def test_a_missing_parent_on_the_standby_is_reported_with_the_remedy(replica):
    replica.create()
    replica.group += "/shop"
    replica.create()
    replica.start()
    fault = replica.try_sync().fault
    assert fault.code is FaultCode.NO_DATASET
    assert f"zfs create -p {replica.name(node=replica.standby).removesuffix('/shop')}" in fault.remedy


def test_verify_finds_what_was_changed_on_the_standby(replica):
    begin(replica)
    clean = replica.verify()
    assert (clean.fault, clean.differences, clean.round) == (None, (), replica.progress().round)
    assert "no file was read" in clean.compared
    copy = replica.name(node=replica.standby)
    replica.run("set", "atime=off", copy)
    replica.run("snapshot", f"{copy}@mine")
    changed = replica.verify()
    assert changed.fault.code is FaultCode.DIFFERS
    assert changed.differences == (f"{copy}: atime is off, and not set on the source",)
    replica.sync()
    assert replica.verify().fault is None


def test_a_limited_full_copy_shows_progress_and_outlasts_a_restart_of_the_coordinators(replica):
    replica.create()
    replica.write("", "first", 3 * MIB)
    replica.start(limit=4 * KIB, every_s=3600.0)
    progress = replica.until(lambda: (each := replica.progress().full_copy) and each.sent and each)
    assert progress.sent < 2 * MIB < progress.total
    assert replica.report(replica.standby).copy.state in (CopyState.NONE, CopyState.PARTIAL)
    for node in replica.nodes:
        node.close_coordinator()
        node.assign(duties=(), is_waiting=True)
        node.open_coordinator()
        replica.until(lambda node=node: node.is_subscribed)
    for node in replica.nodes:
        node.assign(duties=(replace(replica.duty(node), limit=0),), is_waiting=False)
    replica.until(lambda: replica.progress().round)
    assert replica.source.log.count(f"full copy of {replica.name()} ") == 1
    assert replica.progress().full_copy is None


def test_a_standby_without_a_coordinator_takes_no_new_round(replica):
    begin(replica)
    replica.standby.close_coordinator()
    try:
        replica.until(lambda: (fault := replica.try_sync().fault) and fault.code is FaultCode.REFUSED)
    finally:
        replica.standby.open_coordinator()
    replica.sync_eventually()


def test_rounds_work_at_each_step_of_a_key_rotation_but_not_with_another_key(replica):
    def reconnect_with(first_key, second_key):
        for node, key in zip(replica.nodes, (first_key, second_key)):
            node.write_key(key)
            node.relay.reset_connections()

    new = bytes(32)
    begin(replica)
    try:
        reconnect_with(build_key(new, KEY), build_key(KEY, new))
        replica.sync_eventually()
        reconnect_with(new, KEY)
        replica.until(lambda: (fault := replica.try_sync().fault) and "cluster's key" in fault.detail)
    finally:
        reconnect_with(KEY, KEY)


def test_the_pool_is_imported_with_everything_mounted_except_the_replica(replica):
    begin(replica)
    standby = replica.standby
    standby.kill()
    replica.run("create", f"{standby.pool}/home")
    replica.unmount(standby.pool)
    replica.host.run("zpool", "export", standby.pool)
    os.unlink(f"{standby.directory}/mounted/{standby.pool}")  # a boot empties this directory
    standby.start()
    replica.until(lambda: replica.report(standby))
    assert replica.report(standby).copy.state is CopyState.COMPLETE
    mounted = replica.mounted(standby.pool)
    assert {standby.pool, f"{standby.pool}/home"} <= set(mounted)
    assert [name for name in mounted if name.startswith(replica.name(node=standby))] == []


def test_replication_recovers_from_kills_at_any_point(replica):
    chance = random.Random(41)
    replica.create("/db")
    replica.start(every_s=0.0)
    for number in range(4):
        replica.write("/db", f"file{number}", 512 * KIB)
        victim = replica.nodes[number % 2]
        replica.until(lambda: all(replica.report(node) for node in replica.nodes) and replica.is_receiving())
        time.sleep(chance.uniform(0, 0.2))
        victim.restart()
    replica.assign(active=False)
    replica.sync_eventually()
    assert replica.kept() == []
    replica.assert_standby_takes_over_all_data()
