"""The heartbeat benchmark still builds a working cluster."""

import sys
from pathlib import Path

import pytest

sys.path.append(str(Path(__file__).parents[2] / "bench"))

import beats  # noqa: E402


def test_four_nodes_exchange_heartbeats_and_each_role_is_measured() -> None:
    roles = beats.measure(4, 2.0)["roles"]
    assert set(roles) == {"leader", "vote holder", "follower"}
    # Two links carry ten heartbeats in each timeout of 2 s. A follower receives a reply to each of its heartbeats, and
    # the leader receives those of all other nodes.
    assert roles["follower"]["received_per_s"] >= 10 and roles["leader"]["received_per_s"] >= 30
    assert roles["leader"]["cpu_percent"] > 0


@pytest.mark.full
def test_forwarding_costs_a_healthy_cluster_nothing_and_a_dead_node_little() -> None:
    traffic = beats.compare_traffic(32, 10.0)
    without, with_it = traffic.pop("healthy")
    assert with_it == without
    assert all(without < with_it <= 1.5 * without for without, with_it in traffic.values()), traffic
