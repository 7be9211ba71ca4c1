"""Snapshots that a tool takes on a standby stay on that host, and cost no kept data unless they have its writes."""

from itertools import count, islice

import pytest

from simulation.replication.memory_pool import PLATFORMS
from simulation.replication.replica_hosts import ROOT, STORE, finish
from simulation.replication.replica_storm import ReplicaStorm
from simulation.replication.test_other_tools import destroy_child, roll_back_child, shop_with_snapshot
from simulation.replication.test_replica_troubles import DB, KEPT, LOG, Shop, failure_of, refusal_of
from sundog.replicad.verification import list_differences
from sundog.replication.model import RefusalCode
from sundog.replication.planning.rebuild import check_drop
from sundog.replication.zfs.interface import ZfsFailure


@pytest.fixture(params=PLATFORMS)
def platform(request):
    return request.param


def run_tool(host, label):
    """Take a snapshot of the whole pool. `check_nothing_is_lost` then requires its parts in the replica."""
    before = host.guids(ROOT)
    host.pool.snapshot(f"tank@{label}", recursive=True)
    taken = host.guids(ROOT) - before
    host.user_snapshots |= taken
    return taken


def assert_nothing_is_kept(shop):
    assert [host.copy.kept for host in shop.hosts] == [()] * len(shop.hosts)
    assert shop.full_copies() == []


def test_rounds_go_on_past_the_snapshots_of_a_tool(platform):
    shop = Shop(platform)
    taken = set()
    for hour in range(25):  # more than the head of the record has room for
        taken |= run_tool(shop.second, f"hourly-{hour}")
        shop.first.pool.write(DB)
        shop.sync_and_compare()
    assert_nothing_is_kept(shop)
    assert taken <= shop.second.guids(ROOT)
    assert list_differences(shop.second.view, shop.manifest) == ()


def test_the_tool_prunes_its_snapshots_and_the_source_those_of_its_own(platform):
    shop = shop_with_snapshot(platform)
    run_tool(shop.second, "hourly")
    shop.first.pool.write(DB)
    shop.sync()
    shop.first.pool.destroy_snapshots([f"{DB}@nightly"])
    shop.sync()
    assert [each.name for each in shop.second.pool.dataset(DB).snapshots if "sundog" not in each.name] == ["hourly"]
    shop.second.pool.destroy_snapshots([f"{name}@hourly" for name in (ROOT, DB, LOG)])
    shop.second.user_snapshots.clear()
    shop.sync_and_compare()
    assert_nothing_is_kept(shop)


def test_a_tool_on_every_node_with_the_same_names_loses_no_snapshot_through_moves(platform):
    shop = Shop(platform, host_count=3)
    for hour in range(7):
        for host in reversed(shop.hosts):
            run_tool(host, f"hourly-{hour}")
        shop.source.pool.write(DB)
        shop.sync_and_compare()
        for host in shop.standbys:
            assert list_differences(host.view, shop.manifest) == ()
        shop.move(shop.hosts[(hour + 1) % 3])
        shop.sync_and_compare()
    assert_nothing_is_kept(shop)


def test_a_snapshot_after_any_step_of_a_round_keeps_nothing_aside(platform):
    for steps in count(1):
        shop = Shop(platform)
        shop.first.pool.write(DB)
        finish(shop.take_round())
        job = shop.send_round(shop.second)
        done = len(list(islice(job, steps)))
        run_tool(shop.second, "hourly")
        finish(job)
        shop.sync_and_compare()
        assert_nothing_is_kept(shop)
        if done < steps:
            return


def test_a_crash_after_any_step_of_the_next_round_loses_no_snapshot(platform):
    for steps in count(1):
        shop = Shop(platform)
        run_tool(shop.second, "hourly")
        shop.first.pool.write(DB)
        is_interrupted = shop.interrupt_round(steps)
        shop.fail_over(shop.second)
        shop.sync_and_compare()
        shop.move(shop.first)
        shop.sync_and_compare()
        if not is_interrupted:
            return


def test_a_failover_just_after_a_snapshot_keeps_nothing_aside_where_zfs_shows_that_it_is_empty():
    shop = Shop()
    taken = run_tool(shop.second, "hourly")
    shop.fail_over(shop.second)
    shop.sync_and_compare()
    shop.move(shop.first)
    shop.sync_and_compare()
    assert_nothing_is_kept(shop)
    assert taken <= shop.second.guids(ROOT) - shop.first.guids()


def test_a_snapshot_on_the_former_source_after_its_final_round_keeps_nothing_aside(platform):
    shop = Shop(platform)
    shop.move(shop.second)
    run_tool(shop.first, "hourly")
    shop.second.pool.write(DB)
    shop.sync_and_compare()
    assert_nothing_is_kept(shop)


@pytest.mark.parametrize("is_taken_over", [False, True])
def test_a_snapshot_with_writes_of_the_standby_is_kept_aside_and_never_served(platform, is_taken_over):
    shop = Shop(platform)
    shop.second.pool.clear_property(ROOT, "readonly")
    written = shop.second.pool.write(DB)
    run_tool(shop.second, "hourly")
    if is_taken_over:
        shop.fail_over(shop.second)
    shop.sync_and_compare()
    assert written in shop.second.contents(KEPT) - shop.second.contents(ROOT)


@pytest.mark.parametrize("on_source", [destroy_child, roll_back_child])
def test_a_snapshot_of_data_that_the_source_drops_is_kept_aside(platform, on_source):
    shop = shop_with_snapshot(platform)
    run_tool(shop.second, "hourly")
    wanted = shop.second.pool.locate(f"{DB}@hourly")[1].guid
    shop.first.pool.write(DB)
    shop.sync()
    on_source(shop.first.pool)
    shop.sync_and_compare()
    assert wanted in shop.second.guids(STORE)


@pytest.mark.parametrize("platform", ["illumos", "solaris"])
def test_a_receive_that_a_snapshot_has_spoilt_begins_again(platform):
    shop = Shop(platform)
    shop.second.cuts_stream = True
    assert failure_of(shop.sync) is ZfsFailure.BROKEN_STREAM
    run_tool(shop.second, "hourly")
    shop.sync_and_compare()
    assert_nothing_is_kept(shop)


@pytest.mark.parametrize("platform", ["illumos", "solaris"])
def test_an_encrypted_copy_is_kept_aside_because_zfs_receives_past_no_snapshot_of_it(platform):
    shop = Shop(platform, is_encrypted=True)
    taken = run_tool(shop.second, "hourly")
    shop.sync_and_compare()
    assert taken <= shop.second.guids(KEPT)


@pytest.mark.parametrize("rounds", [0, 2])
def test_a_rebuild_destroys_no_snapshot_that_only_the_standby_has(platform, rounds):
    shop = Shop(platform)
    run_tool(shop.second, "hourly")
    for _ in range(rounds):
        shop.sync()
    finish(shop.take_round())
    assert refusal_of(check_drop, shop.second.view, shop.manifest, (), "shop") is RefusalCode.KEPT_IN_USE


def test_a_snapshot_stays_that_a_promotion_brings_back_from_kept_data():
    ReplicaStorm(473).run()


@pytest.mark.parametrize("seed", [771058, 771092])
def test_the_other_copies_follow_the_promoted_clone_of_a_snapshot_that_they_lack(seed):
    ReplicaStorm(seed).run()
