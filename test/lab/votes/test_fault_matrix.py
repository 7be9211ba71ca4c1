"""Two hosts and a quorum disk: after any single fault, every group is online on exactly one host.

The first lab has nothing else. The second adds a serial line, disk heartbeats, and BMCs for fencing.
"""

import json
import time
from pathlib import Path
from typing import Callable, Optional

import pytest
import yaml

from lab.reusable_site import LabCache, ReusableSite
from lab.site import layout
from sunlab.lab import Lab

pytestmark = [pytest.mark.lab, pytest.mark.timeout(240)]

NODES = ("n1", "n2")
ADDRESS = "10.86.0.100"
DISK = "c0t5d0s6"
TIMEOUT_S = 3.0
QUORUM = f"quorum:\n  holders: {{disk1: {{type: disk, device: /dev/rdsk/{DISK}}}}}\n"


def basic_lab(folder: Path) -> Path:
    return layout(folder, "mx", 86, NODES, quorum=QUORUM, disks={DISK: {"size": "8M", "faults": True}})


@pytest.fixture
def site(keeper: LabCache) -> ReusableSite:
    return keeper.site(basic_lab, ReusableSite)


def set_disk_fault_on_both(lab: Lab, fault: str = "fail") -> None:
    for node in NODES:
        lab.disk(node, DISK, fault)


#: Faults, by name, that must not disturb the group on its owner n1.
HARMLESS_FAULTS: dict[str, Callable[[Lab], None]] = {
    "other node": lambda lab: lab.kill("n2"),
    "private LAN": lambda lab: lab.cut("n1", "private"),
    "public LAN": lambda lab: lab.cut("n1", "public"),
    "disk of the owner": lambda lab: lab.disk("n1", DISK, "fail"),
    "hanging disk of the owner": lambda lab: lab.disk("n1", DISK, "hang"),
    "disk of both": set_disk_fault_on_both,
}


def nodes_with_address(site: ReusableSite) -> list[str]:
    """Return the nodes whose kernel has the group's address."""
    return [node for node in NODES if site.has_address(node)]


def leased_owner(site: ReusableSite) -> Optional[str]:
    """Return the node that has a lease and, by its own ledger, runs the group."""
    return next(
        (
            node
            for node in NODES
            if node in site.lab.init_pids() and site.owner(node) == node and site.status(node).get("lease_s")
        ),
        None,
    )


def wait_for_single_owner(site: ReusableSite) -> str:
    return str(
        site.until(
            "exactly one host has the group, and a lease",
            lambda: leased_owner(site) if nodes_with_address(site) == [leased_owner(site)] else None,
            60.0,
        )
    )


def epoch(site: ReusableSite, ask: str = "n1") -> int:
    return int(site.status(ask)["groups"]["tcp"]["epoch"])


def assert_stays_online(site: ReusableSite, ask: str, before: int) -> None:
    time.sleep(2 * TIMEOUT_S)  # no event is expected, so there is none to wait for
    assert (wait_for_single_owner(site), epoch(site, ask)) == ("n1", before)


def wait_for_lost_lease(site: ReusableSite) -> None:
    """Wait until the isolated or dead node has no lease. The other node may already be the owner."""
    site.until("only one node has a lease", lambda: sum(bool(site.status(node).get("lease_s")) for node in NODES) == 1)


@pytest.mark.parametrize("fault", HARMLESS_FAULTS)
def test_a_single_fault_leaves_the_group_online_on_exactly_one_host(site: ReusableSite, fault: str) -> None:
    before = epoch(site)
    try:
        HARMLESS_FAULTS[fault](site.lab)
        assert_stays_online(site, "n1", before)
    finally:
        set_disk_fault_on_both(site.lab, "ok")


def test_either_host_survives_the_other_with_the_quorum_disk(site: ReusableSite) -> None:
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
        assert nodes_with_address(site) == [alive]


@pytest.mark.smoke
def test_isolated_host_without_quorum_stops_before_the_other_starts(site: ReusableSite) -> None:
    site.lab.cut("n1")
    wait_for_lost_lease(site)
    owner = wait_for_single_owner(site)
    site.lab.heal()
    other = next(node for node in NODES if node != owner)
    site.until("the other node has rejoined without the group", lambda: site.owner(other) == owner, 60)
    assert ADDRESS not in site.sh(other, "ipadm show-addr")
    assert owner == "n1" or site.was_reset("n1")


# ---- two hosts with every kind of heartbeat link, and fencing

SERIAL = "a"
PASSWORD = "/etc/sundog/bmc"
LINKS = (
    f"com1: {{type: serial, nodes: [n1, n2], device: /dev/cua/{SERIAL}}}",
    f"disk1: {{type: disk, device: /dev/rdsk/{DISK}}}",
)


def redundant_lab(folder: Path) -> Path:
    """Write the files of a lab with all heartbeat links, and with BMCs on a separate network."""
    file = layout(
        folder,
        "mxe",
        86,
        NODES,
        quorum=QUORUM,
        links=LINKS,
        serial=(dict.fromkeys(NODES, SERIAL),),
        disks={DISK: {"size": "8M", "faults": True}},
        files={},
    )
    lab = json.loads(file.read_text())
    cluster = yaml.safe_load((folder / "cluster.yaml").read_text())
    lab["networks"]["admin"] = {"subnet": "172.31.86.0/24"}
    cluster["fence"] = {}
    for number, node in enumerate(NODES, 1):
        lab["nodes"][node]["addresses"]["admin"] = f"172.31.86.10{number}/24"
        lab["nodes"][node]["bmc"] = {"address": {"admin": f"172.31.86.{number}/24"}, "password": "s3cret"}
        cluster["fence"][node] = [
            {
                "type": "ipmi",
                "address": f"172.31.86.{number}",
                "user": "admin",
                "cipher": 3,
                "password_file": PASSWORD,
                "timeout": "10s",
            }
        ]
    (folder / "bmc").write_text("s3cret\n")
    lab["files"][PASSWORD] = {"from": "bmc", "mode": "0600"}
    file.write_text(json.dumps(lab))
    # JSON is YAML too.
    (folder / "cluster.yaml").write_text(json.dumps(cluster))
    return file


@pytest.fixture
def whole(keeper: LabCache) -> ReusableSite:
    site = keeper.site(redundant_lab, ReusableSite)
    site.until("every link is up", lambda: set(site.links("n2").values()) == {"up"}, 60.0)
    return site


#: For each fault by name, the functions that inject it and undo it.
REDUNDANT_FAULTS: dict[str, tuple[Callable[[Lab], None], Callable[[Lab], None]]] = {
    "private LAN": (lambda lab: lab.cut("n1", "private"), Lab.heal),
    "public LAN": (lambda lab: lab.cut("n1", "public"), Lab.heal),
    "all networks": (lambda lab: lab.cut("n1"), Lab.heal),
    "serial line": (lambda lab: lab.unplug("n1", f"term/{SERIAL}"), lambda lab: lab.plug("n1", f"term/{SERIAL}")),
    "disk of both": (set_disk_fault_on_both, lambda lab: set_disk_fault_on_both(lab, "ok")),
    "hanging disk of the owner": (lambda lab: lab.disk("n1", DISK, "hang"), lambda lab: lab.disk("n1", DISK, "ok")),
    "controller of the owner": (lambda lab: lab.unplug("n1", "bmc"), lambda lab: lab.plug("n1", "bmc")),
    "controller of the other": (lambda lab: lab.unplug("n2", "bmc"), lambda lab: lab.plug("n2", "bmc")),
}


@pytest.mark.parametrize("fault", REDUNDANT_FAULTS)
def test_redundant_cluster_tolerates_the_loss_of_any_single_path(whole: ReusableSite, fault: str) -> None:
    inject, undo = REDUNDANT_FAULTS[fault]
    before = epoch(whole)
    inject(whole.lab)
    try:
        assert_stays_online(whole, "n1", before)
        assert whole.lab.init_pids() == whole.inits
    finally:
        undo(whole.lab)


@pytest.mark.parametrize("dead, alive", [("n2", "n1"), ("n1", "n2")])
def test_redundant_cluster_survives_a_power_cut_of_either_host(whole: ReusableSite, dead: str, alive: str) -> None:
    before = epoch(whole)
    whole.lab.kill(dead)
    whole.until(
        f"{alive} alone has the group",
        lambda: whole.owner(alive) == alive and nodes_with_address(whole) == [alive],
        60.0,
    )
    whole.until(f"{alive} has declared {dead} down", lambda: whole.said("NODE-DOWN", alive), 60.0)
    assert epoch(whole, alive) == before + (dead == "n1")
