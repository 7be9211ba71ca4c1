"""Properties that a standby's pool rejects, and users' own receives into the replicated tree."""

import pytest

from simulation.replication.memory_pool import PLATFORMS, StoredDataset
from simulation.replication.replica_hosts import ROOT, finish
from simulation.replication.test_replica_troubles import DB, LOG, Shop
from sundog.replication.model import PartialReceive, PlanRefused
from sundog.replication.zfs.interface import ZfsError

IMPORT = f"{ROOT}/import"


@pytest.mark.parametrize("platform", PLATFORMS)
@pytest.mark.parametrize("setting", [("compression", "zstd"), ("recordsize", "1048576"), ("checksum", "skein")])
def test_a_rejected_tuning_property_stops_neither_a_round_nor_a_takeover(platform, setting):
    shop = Shop(platform)
    shop.second.pool.unsupported.add(setting)
    accepted = {"logbias": "throughput", "mountpoint": "/db"}
    shop.first.pool.set_properties(DB, dict([setting], **accepted))
    content = shop.first.pool.write(DB)
    shop.sync()
    shop.stop_source()
    shop.second.allowed[0].state[DB] = (content, accepted)
    finish(shop.take_over(shop.second))
    assert shop.second.state()[DB] == (content, accepted)


def test_a_skipped_property_is_set_once_the_pool_has_its_feature():
    shop = Shop()
    shop.second.pool.unsupported.add(("compression", "zstd"))
    shop.first.pool.set_properties(DB, {"compression": "zstd"})
    shop.sync()
    shop.second.pool.unsupported.clear()
    shop.sync_and_compare()


@pytest.mark.parametrize("platform", PLATFORMS)
@pytest.mark.parametrize("dataset", [ROOT, DB, f"{ROOT}/new"])
@pytest.mark.parametrize("setting", [("aclmode", "restricted"), ("sharenfs", "sec=krb5p"), ("unheard-of", "on")])
def test_any_other_rejected_property_leaves_the_round_before_for_a_takeover(platform, dataset, setting):
    shop = Shop(platform)
    before = shop.first.state()
    shop.second.pool.unsupported.add(setting)
    if dataset not in before:
        shop.first.pool.create(dataset)
    shop.first.pool.set_properties(dataset, dict([("mountpoint", "/moved"), setting]))
    shop.first.pool.write(LOG)
    with pytest.raises(ZfsError):
        shop.sync()
    shop.fail_over(shop.second)
    assert shop.second.state() == before


def begin_receive(shop, is_resumable=True):
    partial = PartialReceive("a user's", 77) if is_resumable else None
    shop.first.pool.datasets[IMPORT] = StoredDataset(IMPORT, None, partial=partial)


@pytest.mark.parametrize("platform", ["illumos", "solaris"])
def test_a_users_resumable_receive_is_left_out_until_it_is_complete(platform):
    shop = Shop(platform)
    begin_receive(shop)
    content = shop.first.pool.write(DB)
    shop.sync()
    assert shop.second.state()[DB][0] == content
    assert IMPORT not in shop.second.pool.datasets
    assert shop.first.pool.datasets.pop(IMPORT).partial
    shop.first.pool.create(IMPORT)
    shop.first.pool.snapshot(f"{IMPORT}@received")
    shop.sync_and_compare()


@pytest.mark.parametrize("platform", ["illumos", "solaris"])
def test_a_source_with_a_users_unfinished_receive_becomes_a_standby(platform):
    shop = Shop(platform)
    begin_receive(shop)
    shop.move(shop.second)
    shop.sync_and_compare()
    assert shop.first.copy.kept == ()


@pytest.mark.parametrize("has_child", [False, True])
def test_a_receive_that_cannot_be_left_out_is_named_as_the_cause(has_child):
    shop = Shop()
    begin_receive(shop, is_resumable=has_child)
    if has_child:
        child = shop.first.pool.datasets[f"{IMPORT}/log"] = shop.first.pool.datasets.pop(LOG)
        child.name = f"{IMPORT}/log"
    with pytest.raises(PlanRefused) as refused:
        shop.sync()
    assert refused.value.what.startswith(f"{IMPORT} has no snapshot")
    assert "'zfs receive'" in refused.value.what
    assert "zfs receive -s" in refused.value.remedy
