"""An operator's dataset that has the name of a replica's store is neither used nor destroyed."""

import pytest

from sundog.replication.model import Dataset, DestroyDataset, PlanRefused, PoolView, Tree
from sundog.replication.planning.record import CompletionRecord, write_record
from sundog.replication.planning.removal import plan_forgetting

STORE = "tank/shop.sundog"


def view_with_store(properties):
    return PoolView(Tree("tank/shop"), Tree(STORE, (Dataset(STORE, properties=properties),)), "openzfs")


@pytest.mark.parametrize("properties", [{}, {"canmount": "off"}])
def test_operators_dataset_is_left_alone(properties):
    view = view_with_store(properties)
    assert plan_forgetting(view).cleanup == ()
    with pytest.raises(PlanRefused):
        write_record(view, CompletionRecord())


def test_store_that_a_crash_has_left_without_a_record_is_used_and_removed():
    view = view_with_store({"canmount": "off", "readonly": "on"})
    assert write_record(view, CompletionRecord())
    assert plan_forgetting(view).cleanup == (DestroyDataset(STORE),)
