"""Sites and routed links in the configuration."""

import pytest

from sundog.config.load import require_valid, validate
from sundog.config.new_node import NewNode, resolve_prefixes, with_new_node
from sundog.config.sections.heartbeat_links import lan_endpoints, links_between
from sundog.config.sections.scsi_fencing import all_fence_disks, shares_fence_disks
from sundog.config.site_loss import forecast_site_losses
from sundog.fence.parts.device import FenceFailed
from sundog.fence.parts.required_files import check_fence_files
from sundog.fence.scsi import ScsiDevice
from sundog.language import PSEUDO
from sundog.language.translation import translate
from sundog.resource import parameters
from sundog.support.host.prerequisites import check_quorum_device
from unit.two_nodes import TWO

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


def read(text):
    return validate(text, name="cluster.yaml", types=parameters(), fetch=str)


def cluster(text):
    return require_valid(read(text))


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


WITNESS = "type: witness, address: 10.0.0.9, site: east"
DISK = "/dev/rdsk/c0t5d0s6"
GROUPS = """groups:
  db: {nodes: [n1, n2, n3], resources: {data: {type: zfs-replica, dataset: tank/db}}}
  files: {nodes: [n1, n2], resources: {data: {type: zpool, pool: files}}}
"""
THIRD_PLACE = SITES.replace("10.0.0.9, site: east", "10.9.0.9, site: cloud") + "site_failover: automatic\n"


@pytest.mark.parametrize(
    "keys", [f"device: {DISK}", f"device: {DISK}, site: east", f"devices: {{n1: {DISK}, n2: {DISK}}}"]
)
def test_a_quorum_disk_has_no_path_at_the_remote_site(keys):
    text = SITES.replace(WITNESS, f"type: disk, {keys}")
    disk = cluster(text).holders["q1"]
    assert [disk.on(node) for node in ("n1", "n2", "n3")] == [DISK, DISK, ""]
    assert not problems(text, "warning") and not check_quorum_device(disk, "n3")


def test_a_disk_needs_a_path_on_every_node_of_its_site():
    text = SITES.replace(WITNESS, f"type: disk, devices: {{n1: {DISK}}}")
    assert problems(text) == ["quorum.holders.q1 has no device on n2"]


def test_quorum_disks_that_no_node_sees_together_are_refused():
    disks = f"type: disk, device: {DISK}}}, q2: {{type: disk, site: west, device: /dev/rdsk/c0t6d0s6"
    assert "no node is attached" in problems(SITES.replace(WITNESS, disks))[0]


def test_a_remote_disk_with_the_same_path_is_no_fence_disk():
    text = SITES + GROUPS + "fence: {n1: [{type: scsi, disks: [/dev/rdsk/c0t3d0s2]}]}"
    sites = cluster(text)
    assert shares_fence_disks(sites, "n1", "n2") and not shares_fence_disks(sites, "n1", "n3")
    assert not all_fence_disks(sites, "n3") and not check_fence_files(sites, "n3")
    with pytest.raises(FenceFailed):
        ScsiDevice(sites.fence["n1"][0], "n1", "n3").status(1.0)
    assert all_fence_disks(cluster(text.replace("[n1, n2]", "[n1, n3]")), "n3")


def test_forecast_with_all_votes_at_the_main_site():
    forecast = forecast_site_losses(cluster(SITES.replace("0.9, site: east", "0.9") + GROUPS))
    assert forecast.loss["east"][:4] == (0, False, "manual", ["files"])
    assert forecast.loss["west"][:4] == (3, True, "manual", [])
    assert forecast.wan[:3] == (["east"], False, ["n3"])
    assert not any("loss" in translate(line, PSEUDO) for line in forecast.lines())
    assert forecast_site_losses(cluster(TWO)) is None


def test_forecast_with_a_vote_at_a_third_place():
    text = THIRD_PLACE.replace(", votes: 0", "").replace("0.2], site", "0.2], votes: 0, site")
    forecast = forecast_site_losses(cluster(text + GROUPS))
    assert not problems(text, "warning")
    assert {site: loss.failover for site, loss in forecast.loss.items() if loss.quorum} == {
        "east": "automatic",
        "west": "automatic",
        "cloud": "none",
    }
    assert forecast.wan[:3] == (["east", "west"], True, [])


def test_a_third_place_does_not_help_a_site_with_half_of_the_votes():
    assert "loss of site east leaves no quorum" in problems(THIRD_PLACE, "warning")[0]
    assert forecast_site_losses(cluster(THIRD_PLACE + GROUPS)).loss["east"].failover == "manual"


def test_a_witness_at_an_unknown_site_is_no_third_place():
    assert "third place" in problems(THIRD_PLACE.replace(", site: cloud", ""))[0]


def test_the_servers_of_an_ensemble_are_placed_by_their_subnets():
    text = SITES.partition("quorum")[0] + "site_failover: automatic\nledger: zookeeper\n"
    text += "zookeeper: {servers: ['10.0.0.8:2181', '172.16.1.8:2181', '10.9.0.8:2181']}"
    assert all(loss.quorum for loss in forecast_site_losses(cluster(text)).loss.values())
    assert "third place" in problems(text.replace("10.9.0.8", "10.0.0.7"))[0]


def test_a_new_node_extends_an_ipv6_link_and_leaves_the_disk_at_home():
    old = cluster(
        "cluster: shop\nnodes:\n  n1:\n    addresses: ['fd00::1']\nlinks: {lan: {type: lan, network: 'fd00::/64'}}\n"
        f"quorum: {{holders: {{q1: {{type: disk, device: {DISK}}}}}}}\n"
    )
    new = cluster(with_new_node(old, resolve_prefixes(old, NewNode("n2", ("fd01::2/64",), "no", 1, "east"))))
    assert new.sites == {"east": ("n1",), "no": ("n2",)} and new.nodes["n2"].votes == 1
    assert links_between(new, "n1", "n2") == ("lan",) and not new.is_attached("n2", "q1")
