"""Kept data returns to service as a whole, and the data that it displaces is kept, whatever step a crash follows."""

from copy import deepcopy
from itertools import count, islice
from threading import Lock
from types import SimpleNamespace

import pytest

from simulation.replication.replica_hosts import ROOT, STORE, finish
from simulation.replication.replica_storm import ReplicaStorm
from simulation.replication.test_replica_troubles import DB, KEPT, LOG, Shop, own_snapshots, refusal_of
from sundog.replicad.source_rounds import SourceRounds
from sundog.replication.model import PlanRefused, RefusalCode
from sundog.replication.planning import keeping
from sundog.replication.planning.inventory import PoolInventory
from sundog.replication.planning.restore import check_restore

TIMELINE = 77
KINDS = [("illumos", False), ("illumos", True), ("solaris", False)]


def take_over_by_mistake(platform="illumos", is_encrypted=False):
    """Return three hosts, of which the first keeps `production`, some rounds after the second has taken over."""
    shop = Shop(platform, 3, is_encrypted)
    pool = shop.first.pool
    pool.create(f"{ROOT}/volume", is_volume=True).properties["refreservation"] = "100"
    pool.set_properties(ROOT, {"mountpoint": "/shop"})
    pool.set_properties(LOG, {"sharenfs": "rw", "canmount": "noauto", "readonly": "on"})
    shop.sync()
    pool.write(DB)
    pool.write(f"{ROOT}/volume")
    shop.production = shop.first.state()
    shop.fail_over(shop.second)
    for _ in range(4):
        shop.second.pool.write(DB)
        shop.sync()
    shop.steps.clear()
    return shop


def restore(shop, host, name=KEPT):
    shop.stop_source()
    finish(shop.restore(host, host.pool.dataset(name).guid, shop.random.getrandbits(64)))
    return host.state()


@pytest.mark.parametrize("kind", KINDS)
@pytest.mark.parametrize("undone_on", range(3))
def test_a_restore_is_undone_on_any_host_without_a_full_copy(kind, undone_on):
    shop = take_over_by_mistake(*kind)
    shop.second.pool.set_properties(ROOT, {"mountpoint": "/test"})
    shop.sync()
    displaced = shop.second.state()
    assert restore(shop, shop.first) == shop.production
    assert shop.first.copy.kept == (f"{STORE}/kept-2",)
    for _ in range(4):
        shop.first.pool.write(DB)
        shop.sync_and_compare()
    host = shop.hosts[undone_on]
    assert restore(shop, host, host.copy.kept[0]) == displaced
    shop.sync_and_compare()
    assert not shop.full_copies()


@pytest.mark.slow
@pytest.mark.parametrize(
    ("kind", "is_source", "sequel"),
    [(KINDS[1], True, "repeat"), (KINDS[2], True, "take over"), (KINDS[1], False, "go back")],
)
def test_a_crash_after_any_step_leaves_both_histories_whole(kind, is_source, sequel):
    prepared = take_over_by_mistake(*kind)
    if is_source:
        prepared.move(prepared.first)
    displaced = prepared.source.state()
    prepared.stop_source()
    guid = prepared.first.pool.dataset(KEPT).guid
    for steps in count(1):
        shop = deepcopy(prepared)
        host = shop.first
        if len(list(islice(shop.restore(host, guid, TIMELINE), steps))) < steps:
            break
        if sequel == "repeat":
            finish(shop.restore(host, guid, TIMELINE))
            assert host.state() == shop.production and len(host.copy.kept) == 1
        else:
            finish(shop.take_over(host if sequel == "take over" else shop.second, may_adopt=True))
        served = shop.source.state()
        assert served in (shop.production, displaced)
        shop.sync_and_compare()
        other = displaced if served == shop.production else shop.production
        assert any(restore(shop, host, name) == other for name in list_restorable(host))
    assert steps > 20


def list_restorable(host):
    for name in host.copy.kept:
        try:
            check_restore(PoolInventory(host.view), name)
        except PlanRefused:
            continue
        yield name


def test_a_tree_that_was_kept_in_the_middle_of_a_round_returns_as_its_last_complete_round():
    shop = Shop(host_count=3)
    shop.first.pool.write(DB)
    shop.sync(shop.second)
    complete = shop.first.state()
    shop.first.pool.write(DB)
    shop.first.pool.write(LOG)
    assert shop.interrupt_round(2)
    shop.fail_over(shop.hosts[2])
    shop.sync()
    assert restore(shop, shop.second) == complete


def test_data_that_an_earlier_release_kept_gets_the_mount_points_of_the_replica(monkeypatch):
    with monkeypatch.context() as patch:
        patch.setattr(keeping, "save_layout", lambda inventory, top: [])
        shop = take_over_by_mistake()
    assert restore(shop, shop.first) == shop.production


@pytest.mark.parametrize(
    ("spoil", "refusal"),
    [
        (lambda shop: list(islice(shop.discard(shop.first, KEPT), 3)), RefusalCode.NO_COMPLETE_ROUND),
        (lambda shop: finish(shop.discard(shop.first, KEPT)), RefusalCode.NOT_KEPT),
        (lambda shop: setattr(shop.first.pool.dataset(KEPT), "is_mounted", True), RefusalCode.KEPT_IN_USE),
    ],
)
def test_a_refused_restore_changes_nothing(spoil, refusal):
    shop = take_over_by_mistake()
    guid = shop.first.pool.dataset(KEPT).guid
    spoil(shop)
    before = shop.first.view
    assert refusal_of(finish, shop.restore(shop.first, guid, TIMELINE)) is refusal
    assert shop.first.view == before


def test_the_common_snapshot_is_retained_only_until_the_discard():
    shop = take_over_by_mistake()
    base = f"{ROOT}@{shop.first.pool.dataset(KEPT).origin.name}"
    assert all(base in own_snapshots(host) for host in shop.hosts)
    finish(shop.discard(shop.first, KEPT))
    for _ in range(3):
        shop.sync()
    assert not any(base in own_snapshots(host) for host in shop.hosts)


@pytest.mark.parametrize(("available", "is_retained"), [(500, True), (50, False)])
def test_a_source_that_fills_up_retains_nothing_for_a_standbys_kept_data(available, is_retained):
    shop = take_over_by_mistake()
    base = shop.first.pool.dataset(KEPT).origin.guid
    zfs = SimpleNamespace(read_space=lambda name: SimpleNamespace(used=1000, available=available))
    rounds = SourceRounds(SimpleNamespace(zfs=zfs), SimpleNamespace(dataset=ROOT, lock=Lock()), None, None)
    rounds._needs = shop.needs
    rounds.drop_kept_bases_if_short()
    rounds.note_acknowledgement("n1", shop.manifest, [base])
    assert (base in shop.needs.keep) == is_retained


class RestoreStorm(ReplicaStorm):
    def discard_at_random(self):
        choices = [(host, name) for host in self.hosts for name in list_restorable(host)]
        if choices:
            restore(self, *self.random.choice(choices))


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(18))
def test_restores_in_a_storm_lose_nothing(seed):
    RestoreStorm(seed).run()
