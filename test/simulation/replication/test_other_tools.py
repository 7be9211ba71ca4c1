"""What backup tools, snapshot schedulers, test clones and restored hosts do to a replica, on pools in memory."""

from copy import deepcopy
from itertools import count
from threading import Event
from unittest.mock import MagicMock, Mock

import pytest

from simulation.replication.replica_hosts import ROOT, finish
from simulation.replication.test_replica_troubles import DB, KEPT, LOG, Shop, own_snapshots, refusal_of
from sundog.replicad import source_rounds
from sundog.replicad.peer_protocol import ServiceReply
from sundog.replication.duties import TimelineEnd
from sundog.replication.model import RefusalCode
from sundog.replication.planning.history import has_reached, is_behind
from sundog.replication.planning.inventory import PoolInventory
from sundog.replication.planning.kept_layout import read_times
from sundog.replication.store import drill_name

REPORT = "tank/report"
DRILL = drill_name(ROOT)

pytestmark = pytest.mark.parametrize("platform", ["illumos", "solaris"])


def shop_with_snapshot(platform):
    shop = Shop(platform)
    shop.first.pool.snapshot(f"{DB}@nightly")
    shop.first.pool.write(DB)
    shop.sync()
    return shop


def latest(pool, name=DB):
    return f"{name}@{pool.dataset(name).snapshots[-1].name}"


def clone_round(pool):
    pool.clone(latest(pool), REPORT)


def clone_nightly(pool):
    pool.clone(f"{DB}@nightly", REPORT)


def clone_for_drill(pool):
    """The drill cannot be removed in time."""
    pool.create(DRILL).properties["canmount"] = "noauto"
    pool.clone(latest(pool), f"{DRILL}/copy")
    pool.set_properties(f"{DRILL}/copy", {"canmount": "noauto"})


def hold_all(pool):
    for snapshot in pool.dataset(DB).snapshots:
        snapshot.holds.add("backup")


def snapshot_pool(pool):
    pool.snapshot("tank@hourly", recursive=True)


def prune_nightly(pool):
    pool.destroy_snapshots([f"{DB}@nightly"])


def rename_child(pool):
    pool.rename(DB, f"{LOG}/db")


def destroy_child(pool):
    pool.dataset(DB).snapshots.clear()
    pool.destroy(DB)


def roll_back_child(pool):
    while latest(pool) != f"{DB}@nightly":
        pool.destroy_snapshots([latest(pool)])
    pool.rollback(f"{DB}@nightly")


def retake_nightly(pool):
    prune_nightly(pool)
    pool.snapshot(f"{DB}@nightly")


@pytest.mark.parametrize("on_source", [destroy_child, roll_back_child, retake_nightly, snapshot_pool])
@pytest.mark.parametrize(
    "on_standby", [clone_round, clone_nightly, clone_for_drill, hold_all, snapshot_pool, prune_nightly, rename_child]
)
def test_changes_on_both_sides_stop_neither_a_round_nor_a_takeover(platform, on_standby, on_source):
    for steps in count(1, 3):
        shop = shop_with_snapshot(platform)
        on_standby(shop.second.pool)
        on_source(shop.first.pool)
        if (on_standby, on_source) == (prune_nightly, roll_back_child):  # no common snapshot is left
            shop.excused.add(shop.first.pool.dataset(DB).content.family)
        clones = shop.second.contents(REPORT)
        is_interrupted = shop.interrupt_round(steps)
        shop.fail_over(shop.second)
        assert shop.second.contents(REPORT) == clones
        if not is_interrupted:
            shop.sync_and_compare()
            return


def test_kept_data_with_a_clone_is_not_partly_discarded(platform):
    shop = shop_with_snapshot(platform)
    clone_nightly(shop.second.pool)
    destroy_child(shop.first.pool)
    shop.sync_and_compare()
    before = shop.second.view
    assert refusal_of(finish, shop.discard(shop.second, KEPT)) is RefusalCode.KEPT_IN_USE
    assert shop.second.view == before
    shop.second.pool.destroy(REPORT)
    finish(shop.discard(shop.second, KEPT))


@pytest.mark.parametrize("side", ["first", "second"])
@pytest.mark.parametrize("pin", [clone_round, hold_all])
def test_a_forgotten_clone_or_hold_keeps_only_its_own_snapshots(platform, side, pin):
    shop = Shop(platform)
    host = getattr(shop, side)
    pin(host.pool)
    counts = []
    for _ in range(6):
        shop.first.pool.write(DB)
        shop.sync_and_compare()
        counts.append(len(own_snapshots(host)))
    assert counts[-1] == counts[-3]


@pytest.mark.parametrize("side", ["first", "second"])
def test_a_promoted_clone_takes_the_base_away_and_rounds_go_on(platform, side):
    shop = shop_with_snapshot(platform)
    pool = getattr(shop, side).pool
    clone_round(pool)
    pool.promote(REPORT)
    shop.excused.add(shop.first.pool.write(DB).family)
    shop.sync_and_compare()
    shop.move(shop.second)
    assert pool.locate(f"{REPORT}@nightly")


def test_a_standby_that_is_reverted_to_an_old_image_catches_up(platform):
    shop = shop_with_snapshot(platform)
    image = deepcopy(shop.second.pool.datasets)
    for _ in range(4):
        shop.first.pool.write(DB)
        shop.sync()
    shop.second.pool.datasets = image
    shop.excused.update(each.family for each in shop.first.contents())
    shop.sync_and_compare()
    assert shop.second.copy.kept == (KEPT,)  # it cannot tell which of the two hosts has gone back


def report_position(shop, monkeypatch):
    """Give the source's service the standby's inventory, which it asks for at its start and after each failure."""
    pool = shop.first.pool
    monkeypatch.setattr(source_rounds, "run_step", lambda _, step: pool.apply(step))
    context = Mock()
    context.zfs.read_tree = lambda _: shop.first.view.store
    copy = MagicMock(dataset=ROOT, read=lambda: shop.first.view)
    rounds = source_rounds.SourceRounds(context, copy, Mock(final=None, peers=()), Event())
    last = shop.second.copy.round
    rounds.record_inventory("n2", ServiceReply(round=last.guid, position=TimelineEnd(last.timeline, last.txg)))


@pytest.mark.parametrize("later_txgs", [0, 3, 100])
def test_a_standby_keeps_the_writes_of_a_source_that_is_reverted_to_an_old_image(platform, later_txgs, monkeypatch):
    shop = shop_with_snapshot(platform)
    pool = shop.first.pool
    image = deepcopy(pool.datasets), pool.txg + later_txgs
    for _ in range(4):
        content = pool.write(DB)
        shop.sync()
    pool.datasets, pool.txg = image
    shop.excused.update(each.family for each in shop.first.contents())
    shop.restart_service()
    if not later_txgs:  # its round looks like a late offer, until the source begins a new timeline
        assert refusal_of(shop.sync) is RefusalCode.BAD_MANIFEST
        report_position(shop, monkeypatch)
    shop.sync_and_compare()
    assert content in shop.second.contents(KEPT)


def test_a_start_tells_a_rewind_from_a_promotion_and_from_a_standby_that_lags(platform):
    shop = Shop(platform)
    pool = shop.first.pool
    image, earlier = deepcopy(pool.datasets), shop.second.copy.round
    shop.sync()
    last = shop.second.copy.round
    assert not any(is_behind(shop.first.view, each.timeline, each.txg) for each in (earlier, last))
    pool.clone(latest(pool, ROOT), f"{ROOT}/next")
    pool.promote(f"{ROOT}/next")
    assert not is_behind(shop.first.view, last.timeline, last.txg)
    assert has_reached(shop.first.view, earlier.timeline, earlier.txg)
    assert has_reached(shop.second.view, last.timeline, last.txg)
    assert not has_reached(shop.second.view, last.timeline, last.txg + 1)
    assert not has_reached(shop.first.view, last.timeline + 1, 0)
    pool.datasets = image
    assert not has_reached(shop.first.view, last.timeline, last.txg)
    assert is_behind(shop.first.view, last.timeline, last.txg)


def run_time_slider(pool, label):
    """Take the hourly snapshots, and return their datasets. The schedule's own property comes first."""
    chosen = [
        name
        for name in pool.datasets
        if (pool.inherited(name, "com.sun:auto-snapshot:hourly") or pool.inherited(name, "com.sun:auto-snapshot"))
        == "true"
    ]
    for name in chosen:
        pool.snapshot(f"{name}@{label}")
    return set(chosen) - {"tank"}


@pytest.mark.parametrize(
    "top, name, expected",
    [
        ("tank", "com.sun:auto-snapshot", {ROOT, DB, LOG}),
        (ROOT, "com.sun:auto-snapshot", {ROOT, DB, LOG}),
        (DB, "com.sun:auto-snapshot:hourly", {DB}),
    ],
)
def test_automatic_snapshots_follow_the_source(platform, top, name, expected):
    shop = Shop(platform)
    for host in shop.hosts if top == "tank" else [shop.source]:
        host.pool.set_properties(top, {name: "true"})
    for hour in range(3):
        (standby,) = shop.standbys
        shop.sync()
        assert run_time_slider(shop.source.pool, hour) == expected
        finish(shop.take_round())
        for _ in shop.send_round(standby):
            assert not run_time_slider(standby.pool, shop.random.random())
        assert standby.copy.kept == ()
        shop.move(standby)


def test_a_snapshot_of_the_whole_pool_does_not_make_kept_data_look_newer(platform):
    shop = Shop(platform)
    shop.first.pool.write(DB)
    shop.fail_over(shop.second)
    shop.sync()
    times = read_times(PoolInventory(shop.first.view), KEPT)
    shop.first.pool.clock += 3600
    shop.first.pool.snapshot("tank@hourly", recursive=True)
    assert read_times(PoolInventory(shop.first.view), KEPT) == times
