"""The status forecasts the loss of only those owners that quorum may need, and misses none of them."""

from dataclasses import replace
from itertools import product
from unittest.mock import Mock

import pytest

from sundog.config.model import Cluster, Group, LanLink, NodeSpec, Resource
from sundog.core.placement import forecast, survivor_forecast
from sundog.core.placement.survivor_forecast import ClusterCondition, find_failover_obstacles, forecast_outage
from sundog.core.vote import voters

NODES = ("n1", "n2", "n3", "n4", "n5")


def build_cluster(voter_count):
    """Return a configuration whose first nodes vote, and a ledger in which each node owns a group."""
    nodes = {
        name: NodeSpec(name, (f"10.0.0.{number}",), int(number <= voter_count)) for number, name in enumerate(NODES, 1)
    }
    groups = {
        name: Group(name, (name, *sorted(set(NODES) - {name})), (Resource("app", "task", (), ()),)) for name in NODES
    }
    cluster = Cluster("test", "key", nodes, {"lan": LanLink("lan", "10.0.0.0/24")}, groups)
    ledger = replace(forecast.stable_ledger(cluster), voters=voters.configured_set(cluster))
    assert {entry.owner for entry in ledger.groups.values()} == set(NODES)
    return cluster, ledger


@pytest.mark.parametrize("voter_count", (1, 2, 3, 5))
def test_obstacles_agree_with_a_forecast_for_each_owner(voter_count):
    cluster, ledger = build_cluster(voter_count)
    cuts = (set(), {("n1", "n2", "lan")})
    for leader, silent_voters, paths in product(NODES, (set(), {"n2"}, {"n2", "n3"}), cuts):
        present = ClusterCondition(leader, frozenset(silent_voters), frozenset(paths))
        needed = {node for node in NODES if not forecast_outage(cluster, ledger, present, [node]).has_quorum}
        assert find_failover_obstacles(cluster, ledger, present).keys() == needed, present


def test_owner_without_a_vote_needs_no_forecast(monkeypatch):
    cluster, ledger = build_cluster(voter_count=2)
    spy = Mock(wraps=forecast_outage)
    monkeypatch.setattr(survivor_forecast, "forecast_outage", spy)
    assert find_failover_obstacles(cluster, ledger, ClusterCondition("n1")).keys() == {"n1", "n2"}
    assert spy.call_count == 2
