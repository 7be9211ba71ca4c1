"""Plans for a standby that still has the clones of a drill."""

from itertools import count

import pytest

from simulation.replication.memory_pool import PLATFORMS
from simulation.replication.replica_hosts import STORE
from simulation.replication.test_rebuild import drop
from simulation.replication.test_replica_troubles import DB, KEPT, Shop
from sundog.replication.model import PlanRefused

pytestmark = pytest.mark.parametrize("platform", PLATFORMS)

DRILL = f"{STORE}/drill"


def clone_database(pool, name):
    pool.clone(f"{DB}@{pool.dataset(DB).snapshots[-1].name}", name)


def test_rebuild_names_the_command_that_ends_the_drill(platform):
    shop = Shop(platform)
    clone_database(shop.second.pool, DRILL)
    with pytest.raises(PlanRefused) as refused:
        drop(shop, shop.second)
    assert "sundog drill shop --abort" in refused.value.remedy


def test_nothing_comes_to_depend_on_a_clone_whose_removal_is_late(platform):
    shop = Shop(platform)
    for name in (DRILL, KEPT):
        clone_database(shop.second.pool, name)
    shop.first.pool.destroy_snapshots([f"{DB}@{each.name}" for each in shop.first.pool.dataset(DB).snapshots])
    shop.first.pool.destroy(DB)
    shop.sync()
    origins = {each.name: each.origin or "" for each in shop.second.view.store.datasets}
    assert not origins[KEPT].startswith(DRILL) and not origins[DRILL].startswith(DB)


@pytest.mark.parametrize("written", [0, 10])
def test_the_quota_of_a_late_drill_stops_neither_a_round_nor_a_takeover(platform, written):
    for steps in count(1):
        shop = Shop(platform)
        shop.first.pool.write(DB, size=100)
        shop.sync()
        pool = shop.second.pool
        pool.create(DRILL).properties.update(canmount="noauto", readonly="off", quota="10")
        clone_database(pool, f"{DRILL}/copy")
        pool.set_properties(f"{DRILL}/copy", {"canmount": "noauto"})
        pool.write(f"{DRILL}/copy", size=written)
        shop.sync()
        assert pool.dataset(DRILL).properties["quota"] == "10"
        shop.first.pool.dataset(DB).snapshots.clear()
        shop.first.pool.destroy(DB)
        is_interrupted = shop.interrupt_round(steps)
        shop.fail_over(shop.second)
        if not is_interrupted:
            return
