"""`sundog check` warns of a replicated tree whose rounds may be too slow for `max_loss`."""

import re

import pytest

from sundog.config.load import validate
from sundog.resource import parameters, zfs_replica
from unit.config.test_replicas import SHOP, config
from unit.scripted import host


@pytest.fixture
def check(monkeypatch):
    def check(datasets, snapshots_each, keys=", max_loss: 5s", system="SunOS"):
        names = [f"tank/shop/d{number}" for number in range(datasets)]
        names += [f"{name}@daily{number}" for name in names for number in range(snapshots_each)]
        listing = (0, "\n".join(names), "") if names else (1, "", "cannot open 'tank/shop': dataset does not exist\n")
        here, _ = host(**{"uname -s": (0, f"{system}\n", ""), "zfs list": listing})
        monkeypatch.setattr(zfs_replica, "run", here.run)
        cluster, problems = validate(config(SHOP + keys), name="c.yaml", types=parameters(), fetch=str, asks_host=True)
        assert cluster is not None
        return [str(problem) for problem in problems]

    return check


def test_a_large_tree_gets_a_warning_whose_remedy_ends_it(check):
    (warning,) = check(100, 10)
    assert "warning" in warning and "shop.r0: tank/shop has 100 datasets and 1000 snapshots" in warning
    suggested = int(re.search(r"set max_loss to (\d+)s", warning).group(1))
    assert check(100, 10, f", max_loss: {suggested}s") == []
    assert check(100, 10, f", max_loss: {suggested - 1}s") != []


def test_snapshots_alone_can_be_too_many(check):
    assert check(1, 5000) != []


def test_nothing_is_said_of_a_small_or_missing_tree_or_without_automatic_failover(check):
    assert check(20, 5) == []
    assert check(1, 2, ", max_loss: 4s") == []
    assert check(0, 0) == []
    assert check(100, 10, ", max_loss: 0s") == []
    assert check(100, 10, system="Linux") == []
