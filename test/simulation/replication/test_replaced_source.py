"""A source whose tree a user has replaced or rolled back is not served by itself, and overwrites no standby."""

from itertools import islice

import pytest

from simulation.replication.memory_pool import PLATFORMS
from simulation.replication.replica_hosts import ROOT, STORE, finish
from simulation.replication.test_replica_troubles import DB, Shop
from sundog.replication.execution import read_view
from sundog.replication.model import PlanRefused, ReceiveSnapshot, RefusalCode
from sundog.replication.planning import anchor, source

OLD = "tank/old"


@pytest.fixture(params=PLATFORMS)
def shop(request):
    """Replication is paused after some rounds. The root has a user's snapshot from before them."""
    shop = Shop(request.param)
    shop.first.pool.snapshot(f"{ROOT}@before")
    for _ in range(3):
        shop.first.pool.write(ROOT)
        shop.first.pool.write(DB)
        shop.sync()
    shop.prune(use_holds=False)
    return shop


def create_again(host):
    for dataset in reversed(host.pool.subtree(ROOT)):
        host.pool.destroy_snapshots([f"{dataset.name}@{each.name}" for each in dataset.snapshots])
        host.pool.destroy(dataset.name)
    host.pool.create(ROOT)


def restore_from_a_backup(host):
    """The backup has the latest round's snapshot of the root, with its name and GUID, and lacks the children."""
    snapshot = host.pool.dataset(ROOT).snapshots[-1]
    stream = host.pool.send(f"{ROOT}@{snapshot.name}", None, is_raw=False)
    host.pool.rename(ROOT, OLD)
    host.pool.receive(ReceiveSnapshot(f"{ROOT}@{snapshot.name}", snapshot.guid, None), stream)


def roll_back_to(host, snapshot):
    snapshots = host.pool.dataset(ROOT).snapshots
    host.pool.destroy_snapshots([f"{ROOT}@{each.name}" for each in snapshots[snapshots.index(snapshot) + 1 :]])
    host.pool.rollback(f"{ROOT}@{snapshot.name}")


def roll_back(host):
    roll_back_to(host, host.pool.locate(f"{ROOT}@before")[1])


def roll_back_to_an_earlier_round(host):
    roll_back_to(host, host.pool.dataset(ROOT).snapshots[-2])


CHANGES = [create_again, restore_from_a_backup, roll_back, roll_back_to_an_earlier_round]


def refusal_of(job):
    with pytest.raises(PlanRefused) as caught:
        finish(job)
    return caught.value.refusal


def good_data(host):
    return {content for content, _ in host.state().values()}


@pytest.mark.parametrize("change", CHANGES)
def test_a_changed_source_is_neither_sent_nor_served(shop, change):
    change(shop.first)
    copy = shop.first.copy
    assert (copy.exists, copy.is_managed, copy.is_source, copy.round) == (True, False, False, None)
    assert refusal_of(shop.take_round(is_final=True)) is RefusalCode.FOREIGN_DATA
    shop.stop_source()
    assert refusal_of(shop.take_over(shop.first)) is RefusalCode.FOREIGN_DATA


@pytest.mark.parametrize("change", CHANGES)
def test_a_changed_source_is_left_alone_as_a_standby_until_it_is_moved_away(shop, change):
    change(shop.first)
    changed = shop.first.state()
    shop.fail_over(shop.second)
    finish(shop.take_round())
    assert refusal_of(shop.send_round(shop.first)) is RefusalCode.FOREIGN_DATA
    assert shop.first.state() == changed
    shop.first.pool.rename(ROOT, "tank/shop-old")
    shop.sync_and_compare()


@pytest.mark.parametrize("steps_before_a_crash", [0, 1])
@pytest.mark.parametrize("change", CHANGES)
def test_after_consent_the_standby_follows_and_keeps_its_good_copy(shop, change, steps_before_a_crash):
    good = good_data(shop.second)
    change(shop.first)
    shop.stop_source()
    list(islice(shop.take_over(shop.first, may_adopt=True), steps_before_a_crash))
    assert not shop.first.copy.is_source
    finish(shop.take_over(shop.first, may_adopt=True))
    for _ in range(3):
        shop.sync_and_compare()
    assert shop.second.copy.kept and good <= shop.second.contents()


@pytest.mark.parametrize("change", [roll_back, roll_back_to_an_earlier_round])
def test_a_rollback_of_a_running_group_is_sent_incrementally_and_the_later_writes_are_kept(shop, change):
    undone = shop.second.pool.dataset(ROOT).content
    change(shop.first)
    shop.follow_rollback()
    shop.sync_and_compare()
    assert shop.full_copies() == [] and undone in shop.second.contents(STORE)


def test_a_standby_whose_dataset_was_created_again_cannot_take_over(shop):
    create_again(shop.second)
    shop.stop_source()
    assert shop.second.copy.round is None
    assert refusal_of(shop.take_over(shop.second)) is RefusalCode.NO_COMPLETE_ROUND


def test_pruning_spares_an_anchor_that_could_not_be_moved(shop):
    for _ in range(3):
        finish(shop.take_round())
        finish(shop.send_round(shop.second))
        finish(shop.run_plans(shop.first, lambda view, _: source.plan_prune(view, shop.needs.keep)))
    assert shop.first.copy.is_source


def test_a_round_between_the_readings_of_tree_and_store_is_no_rollback(shop):
    class BusyZfs:
        capabilities = shop.first.pool.platform
        rounds = 2

        def read_tree(self, name):
            if name == STORE and self.rounds:
                self.rounds -= 1
                shop.sync()
            view = shop.first.view
            return view.store if name == STORE else view.live

    assert not anchor.has_lost_anchor(read_view(BusyZfs(), ROOT))
