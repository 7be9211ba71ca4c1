"""Sites and routed links in the configuration."""

from types import SimpleNamespace

import pytest

from sundog.config.sections.heartbeat_links import lan_endpoints, links_between
from sundog.daemon.config.version_compatibility import check_readable_by_all_nodes
from sundog.errors import ConfigProblem
from unit.two_nodes import TWO, cluster, read

SITES = """cluster: shop
nodes:
  n1: {addresses: [10.0.0.1, 10.1.0.1], site: east}
  n2: {addresses: [10.0.0.2, 10.1.0.2], site: east}
  n3: {addresses: [172.16.1.3], site: west, votes: 0}
links:
  lan1: {type: lan, network: [10.0.0.0/24, 172.16.1.0/24]}
  lan2: {type: lan, network: 10.1.0.0/24}
quorum: {holders: {q1: {type: witness, address: 10.0.0.9, site: east}}}
"""


def problems(text, severity="error"):
    return [problem.text for problem in read(text).problems if problem.severity == severity]


def test_a_routed_link_connects_the_sites_and_a_private_link_only_one():
    sites = cluster(SITES)
    assert sites.sites == {"east": ("n1", "n2"), "west": ("n3",)}
    assert lan_endpoints(sites, "n3") == {"lan1": ("172.16.1.3", 3121)}
    assert (links_between(sites, "n1", "n2"), links_between(sites, "n1", "n3")) == (("lan1", "lan2"), ("lan1",))


@pytest.mark.parametrize(
    "old, new, error",
    [
        (", site: west", "", "node n3 has no site"),
        ("172.16.1.0/24", "172.16.1.0/24, 'fd00::/64'", "mixes IPv4 and IPv6"),
        ("172.16.1.0/24", "172.16.1.0/24, 172.16.0.0/16", "overlaps"),
        ("172.16.1.0/24", "172.16.1.0/42", "links.lan1.network"),
        ("[10.0.0.0/24, 172.16.1.0/24]", "[]", "empty list"),
        ("[172.16.1.3]", "[172.16.1.3, 10.0.0.3]", "two addresses"),
        ("nodes:", "site_failover: automatic\nnodes:", "third place"),
    ],
)
def test_a_mistake_is_one_error(old, new, error):
    (found,) = problems(SITES.replace(old, new))
    assert error in found


@pytest.mark.parametrize("text", [SITES, TWO + "networks: {users: [10.5.0.0/24, 10.6.0.0/24]}"])
def test_sites_and_lists_wait_for_the_upgrade_of_all_nodes(text):
    with pytest.raises(ConfigProblem):
        check_readable_by_all_nodes(cluster(text), SimpleNamespace(format=3))
