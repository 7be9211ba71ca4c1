"""A user's holds move with the source, and a snapshot is never left without the hold that protected it."""

from dataclasses import replace
from itertools import count, islice

import pytest

from simulation.replication.memory_pool import PLATFORMS
from simulation.replication.replica_hosts import finish
from simulation.replication.test_other_tools import destroy_child
from simulation.replication.test_replica_troubles import DB, Shop

NIGHTLY = f"{DB}@nightly"


@pytest.fixture(params=PLATFORMS)
def platform(request):
    return request.param


def holds_on(host):
    return host.pool.locate(NIGHTLY)[1].holds


def shop_with_hold(platform, host_count=2, tag="backup"):
    shop = Shop(platform, host_count)
    shop.first.pool.snapshot(NIGHTLY).holds.add(tag)
    shop.first.pool.write(DB)
    shop.sync()
    return shop


def test_a_hold_is_on_the_source_alone_through_all_moves(platform):
    shop = shop_with_hold(platform, 3)
    for target in (*shop.hosts[1:], shop.first):
        shop.move(target)
        shop.sync_and_compare()
        assert [holds_on(host) for host in shop.hosts] == [
            {"backup"} if host is target else set() for host in shop.hosts
        ]


@pytest.mark.parametrize("leave", [Shop.move, Shop.fail_over])
def test_the_former_source_drops_the_snapshot_that_the_tool_has_destroyed_meanwhile(platform, leave):
    shop = shop_with_hold(platform)
    guid = shop.first.pool.locate(NIGHTLY)[1].guid
    leave(shop, shop.second)
    holds_on(shop.second).discard("backup")
    shop.second.pool.destroy_snapshots([NIGHTLY])
    shop.sync_and_compare()
    assert guid not in shop.first.guids()


def test_a_released_hold_does_not_make_kept_data_of_a_dataset_that_is_destroyed_later(platform):
    shop = shop_with_hold(platform)
    shop.move(shop.second)
    shop.sync()
    holds_on(shop.second).discard("backup")
    destroy_child(shop.second.pool)
    shop.sync_and_compare()
    assert shop.first.copy.kept == ()


def test_a_hold_that_the_new_source_has_not_got_stays(platform):
    shop = shop_with_hold(platform)
    holds_on(shop.first).add("late")
    shop.fail_over(shop.second)
    shop.sync_and_compare()
    assert (holds_on(shop.first), holds_on(shop.second)) == ({"late"}, {"backup"})


def test_a_hold_stays_if_the_final_round_listed_no_holds(platform):
    shop = shop_with_hold(platform)
    finish(shop.take_round(is_final=True))
    shop.manifest = replace(shop.manifest, holds=frozenset())
    finish(shop.send_round(shop.second))
    shop.fail_over(shop.second)
    shop.sync_and_compare()
    assert holds_on(shop.first) == {"backup"}


def test_a_hold_stays_if_the_new_source_lacks_its_snapshot(platform):
    shop = shop_with_hold(platform)
    shop.second.pool.destroy_snapshots([NIGHTLY])
    shop.move(shop.second)
    shop.sync_and_compare()
    assert holds_on(shop.first) == {"backup"}


def test_a_hold_that_was_placed_on_a_standby_stays(platform):
    shop = shop_with_hold(platform, 3)
    holds_on(shop.hosts[2]).add("backup")
    shop.move(shop.second)
    shop.sync_and_compare()
    assert holds_on(shop.hosts[2]) == {"backup"}


@pytest.mark.parametrize("tag", [".send-1234-0", "-r", "two words"])
def test_a_temporary_hold_or_an_odd_tag_does_not_move(platform, tag):
    shop = shop_with_hold(platform, tag=tag)
    shop.move(shop.second)
    shop.sync()
    assert (holds_on(shop.first), holds_on(shop.second)) == ({tag}, set())


def test_the_former_source_has_the_hold_if_it_takes_over_again_after_any_step(platform):
    for steps in count(1):
        shop = shop_with_hold(platform)
        shop.move(shop.second)
        finish(shop.take_round())
        done = len(list(islice(shop.send_round(shop.first), steps)))
        shop.fail_over(shop.first)
        assert holds_on(shop.first) == {"backup"}
        if done < steps:
            return
