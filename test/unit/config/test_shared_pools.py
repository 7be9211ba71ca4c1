"""A replica on a pool that some of its nodes share."""

import pytest

from sundog.config import shared_pools
from sundog.config.load import validate
from sundog.errors import ConfigProblem
from sundog.resource import parameters, zfs_replica

STORAGE = "storage: {nodes: [n1, n2], resources: {pool: {type: zpool, pool: tank}}}"
TEXT = f"""cluster: shop
nodes: {{n1: {{addresses: [10.0.0.1]}}, n2: {{addresses: [10.0.0.2]}}, n3: {{addresses: [10.0.0.3]}}}}
links: {{public: {{type: lan, network: 10.0.0.0/24}}}}
groups:
  {STORAGE}
  db: {{nodes: [n1, n2, n3], resources: {{data: {{type: zfs-replica, dataset: tank/db}}}}}}
"""


def read(text):
    return validate(text, name="c.yaml", types=parameters(), fetch=lambda name: "")


def test_the_groups_are_linked_without_a_rule():
    cluster, problems = read(TEXT)
    assert "db.data" not in str(problems)
    assert (cluster.groups["db"].pool_group, cluster.groups["storage"].pool_users) == ("storage", ("db",))


def test_both_resources_in_one_group_are_refused_with_what_to_write():
    cluster, problems = read(TEXT.replace(STORAGE, "").replace("{data:", "{pool: {type: zpool, pool: tank}, data:"))
    assert cluster is None and STORAGE in str(problems)


@pytest.mark.parametrize(
    "keys",
    [
        "[n1, n3]",
        "[n1, n2, n3], after: [storage]",
        "[n1, n2, n3], together: [storage]",
        "[n2, n1, n3], failback: automatic",
    ],
)
def test_a_group_that_could_not_follow_its_pool_or_leave_it_is_refused(keys):
    assert read(TEXT.replace("[n1, n2, n3]", keys)).cluster is None


def test_no_change_lets_a_node_take_the_shared_pool_for_its_own():
    old = read(TEXT).cluster
    for text in (TEXT.replace(STORAGE, ""), TEXT.replace("[n1, n2]", "[n1]")):
        with pytest.raises(ConfigProblem):
            shared_pools.check_change(old, read(text).cluster)
        shared_pools.check_change(old, read(text.replace("[n1, n2, n3]", "[n1, n3]")).cluster)


def test_the_advice_after_a_removal_never_has_a_shared_pool_imported_at_boot():
    (resource,) = read(TEXT).cluster.groups["db"].resources
    assert "if the pool is not shared" in zfs_replica.describe_leftovers(resource.params).remedy
