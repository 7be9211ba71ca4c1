"""Two hosts and a quorum disk: after any single fault, every group is online on exactly one host.

The first cluster has nothing else. The second adds a serial line, disk heartbeats, and BMCs for fencing.
"""

import json

import pytest

from virtual import threads
from virtual.site import VirtualSite, scenario

pytestmark = pytest.mark.slow

NODES = ("n1", "n2")
DISK = "c0t5d0s6"
TIMEOUT_S = 3.0
QUORUM = f"quorum:\n  holders: {{disk1: {{type: disk, device: /dev/rdsk/{DISK}}}}}\n"


def set_disk_fault_on_both(lab, fault="fail"):
    for node in NODES:
        lab.disk(node, DISK, fault)


#: Faults, by name, that must not disturb the group on its owner n1.
HARMLESS_FAULTS = {
    "other node": lambda lab: lab.kill("n2"),
    "private LAN": lambda lab: lab.cut("n1", "private"),
    "public LAN": lambda lab: lab.cut("n1", "public"),
    "disk of the owner": lambda lab: lab.disk("n1", DISK, "fail"),
    "hanging disk of the owner": lambda lab: lab.disk("n1", DISK, "hang"),
    "disk of both": set_disk_fault_on_both,
}


def leased_owner(site):
    """Return the node that has a lease and, by its own ledger, runs the group."""
    return next(
        (
            node
            for node in NODES
            if node in site.lab.init_pids() and site.owner(node) == node and site.status(node).get("lease_s")
        ),
        None,
    )


def wait_for_single_owner(site):
    return str(
        site.until(
            "exactly one host has the group, and a lease",
            lambda: leased_owner(site) if site.nodes_with_address() == [leased_owner(site)] else None,
            60.0,
        )
    )


def epoch(site, ask="n1"):
    return int(site.status(ask)["groups"]["tcp"]["epoch"])


def assert_stays_online(site, ask, before):
    threads.sleep(2 * TIMEOUT_S)  # no event is expected, so there is none to wait for
    assert (wait_for_single_owner(site), epoch(site, ask)) == ("n1", before)


def wait_for_lost_lease(site):
    """Wait until the isolated or dead node has no lease. The other node may already be the owner."""
    site.until("only one node has a lease", lambda: sum(bool(site.status(node).get("lease_s")) for node in NODES) == 1)


@pytest.mark.parametrize("fault", HARMLESS_FAULTS)
@scenario
def test_a_single_fault_leaves_the_group_online_on_exactly_one_host(tmp_path, fault):
    site = VirtualSite(tmp_path, NODES, quorum=QUORUM).boot()
    before = epoch(site)
    HARMLESS_FAULTS[fault](site.lab)
    assert_stays_online(site, "n1", before)


@scenario
def test_either_host_survives_the_other_with_the_quorum_disk(tmp_path):
    site = VirtualSite(tmp_path, NODES, quorum=QUORUM).boot()
    for dead, alive in (NODES, NODES[::-1]):
        site.lab.kill(dead)
        wait_for_lost_lease(site)
        assert wait_for_single_owner(site) == alive
        site.lab.boot(dead)
        site.until(
            "the failed node has rejoined",
            lambda dead=dead, alive=alive: (
                site.owner(dead) == alive
                and site.status(alive)["nodes"][dead]["state"] == "up"
                and site.status(dead).get("lease_s")
            ),
            90,
        )
        assert site.nodes_with_address() == [alive]


# ---- two hosts with every kind of heartbeat link, and fencing

SERIAL = "a"
LINKS = (
    f"com1: {{type: serial, nodes: [n1, n2], device: /dev/cua/{SERIAL}}}",
    f"disk1: {{type: disk, device: /dev/rdsk/{DISK}}}",
)
REDUNDANT_FAULTS = {
    "private LAN": lambda lab: lab.cut("n1", "private"),
    "public LAN": lambda lab: lab.cut("n1", "public"),
    "all networks": lambda lab: (lab.cut("n1"), lab.unplug("n2", "bmc")),
    "serial line": lambda lab: lab.unplug("n1", f"term/{SERIAL}"),
    "disk of both": set_disk_fault_on_both,
    "hanging disk of the owner": lambda lab: lab.disk("n1", DISK, "hang"),
    "controller of the owner": lambda lab: lab.unplug("n1", "bmc"),
    "controller of the other": lambda lab: lab.unplug("n2", "bmc"),
}


def boot_redundant_site(folder):
    login = {"type": "ipmi", "user": "admin", "password_file": "/etc/sundog/bmc", "timeout": "10s"}
    fence = {node: [{**login, "address": f"172.31.0.{node[1:]}"}] for node in NODES}
    site = VirtualSite(folder, NODES, quorum=QUORUM, links=LINKS, more=f"fence: {json.dumps(fence)}").boot()
    site.until("every link is up", lambda: set(site.links("n2").values()) == {"up"}, 60.0)
    return site


@pytest.mark.parametrize("fault", REDUNDANT_FAULTS)
@scenario
def test_redundant_cluster_tolerates_the_loss_of_any_single_path(tmp_path, fault):
    site = boot_redundant_site(tmp_path)
    before = epoch(site)
    REDUNDANT_FAULTS[fault](site.lab)
    assert_stays_online(site, "n1", before)
    assert site.lab.init_pids() == site.inits


@pytest.mark.parametrize("dead, alive", [("n2", "n1"), ("n1", "n2")])
@scenario
def test_redundant_cluster_survives_a_power_cut_of_either_host(tmp_path, dead, alive):
    site = boot_redundant_site(tmp_path)
    before = epoch(site)
    site.lab.kill(dead)
    site.until(
        f"{alive} alone has the group",
        lambda: site.owner(alive) == alive and site.nodes_with_address() == [alive],
        60.0,
    )
    site.until(f"{alive} has declared {dead} down", lambda: site.said("NODE-DOWN", alive), 60.0)
    assert epoch(site, alive) == before + (dead == "n1")
