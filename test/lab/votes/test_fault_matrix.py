"""Two hosts and a quorum disk: after any single fault, every group is online on exactly one host.

The first lab has nothing else. The second adds a serial line, disk heartbeats, and BMCs for fencing.
"""

import json
import time
from pathlib import Path
from typing import Callable, Optional

import pytest
import yaml

from lab.kept import Keeper, Kept
from lab.site import layout
from sunlab.lab import Lab

pytestmark = [pytest.mark.lab, pytest.mark.timeout(240)]

NODES = ("n1", "n2")
ADDRESS = "10.86.0.100"
DISK = "c0t5d0s6"
TIMEOUT_S = 3.0
QUORUM = f"quorum:\n  holders: {{disk1: {{type: disk, device: /dev/rdsk/{DISK}}}}}\n"


def plain(folder: Path) -> Path:
    return layout(folder, "mx", 86, NODES, quorum=QUORUM, disks={DISK: {"size": "8M", "faults": True}})


@pytest.fixture
def site(keeper: Keeper) -> Kept:
    return keeper.site(plain, Kept)


def disk_of_both(lab: Lab, fault: str = "fail") -> None:
    for node in NODES:
        lab.disk(node, DISK, fault)


#: Faults, by name, that must not disturb the group on its owner n1.
HARMLESS: dict[str, Callable[[Lab], None]] = {
    "other node": lambda lab: lab.kill("n2"),
    "private LAN": lambda lab: lab.cut("n1", "private"),
    "public LAN": lambda lab: lab.cut("n1", "public"),
    "disk of the owner": lambda lab: lab.disk("n1", DISK, "fail"),
    "hanging disk of the owner": lambda lab: lab.disk("n1", DISK, "hang"),
    "disk of both": disk_of_both,
}


def holders(site: Kept) -> list[str]:
    """Return the nodes whose kernel has the group's address."""
    return [node for node in NODES if site.has_address(node)]


def carrier(site: Kept) -> Optional[str]:
    """Return the node that has a lease and, by its own ledger, runs the group."""
    return next(
        (
            node
            for node in NODES
            if node in site.lab.init_pids() and site.owner(node) == node and site.status(node).get("lease_s")
        ),
        None,
    )


def carried(site: Kept) -> str:
    return str(
        site.until(
            "exactly one host has the group, and a lease",
            lambda: carrier(site) if holders(site) == [carrier(site)] else None,
            60.0,
        )
    )


def epoch(site: Kept, ask: str = "n1") -> int:
    return int(site.status(ask)["groups"]["tcp"]["epoch"])


def stays_online(site: Kept, ask: str, before: int) -> None:
    time.sleep(2 * TIMEOUT_S)  # no event is expected, so there is none to wait for
    assert (carried(site), epoch(site, ask)) == ("n1", before)


def felt(site: Kept) -> None:
    """Wait until the isolated or dead node has no lease. The other node may already be the owner."""
    site.until("only one node has a lease", lambda: sum(bool(site.status(node).get("lease_s")) for node in NODES) == 1)


@pytest.mark.parametrize("fault", HARMLESS)
def test_a_single_fault_leaves_the_group_online_on_exactly_one_host(site: Kept, fault: str) -> None:
    before = epoch(site)
    try:
        HARMLESS[fault](site.lab)
        stays_online(site, "n1", before)
    finally:
        disk_of_both(site.lab, "ok")


def test_either_of_two_hosts_survives_the_other_by_the_vote_of_a_shared_partition(site: Kept) -> None:
    for dead, alive in (NODES, NODES[::-1]):
        site.lab.kill(dead)
        felt(site)
        assert carried(site) == alive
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
        assert holders(site) == [alive]


def test_a_host_cut_off_from_its_peer_and_without_the_majority_stops_before_the_other_starts(site: Kept) -> None:
    site.lab.cut("n1")
    felt(site)
    owner = carried(site)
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


def equipped(folder: Path) -> Path:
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
def whole(keeper: Keeper) -> Kept:
    site = keeper.site(equipped, Kept)
    site.until("every link is up", lambda: set(site.links("n2").values()) == {"up"}, 60.0)
    return site


#: For each fault by name, the functions that inject it and undo it.
EQUIPPED: dict[str, tuple[Callable[[Lab], None], Callable[[Lab], None]]] = {
    "private LAN": (lambda lab: lab.cut("n1", "private"), Lab.heal),
    "public LAN": (lambda lab: lab.cut("n1", "public"), Lab.heal),
    "all networks": (lambda lab: lab.cut("n1"), Lab.heal),
    "serial line": (lambda lab: lab.unplug("n1", f"term/{SERIAL}"), lambda lab: lab.plug("n1", f"term/{SERIAL}")),
    "disk of both": (disk_of_both, lambda lab: disk_of_both(lab, "ok")),
    "hanging disk of the owner": (lambda lab: lab.disk("n1", DISK, "hang"), lambda lab: lab.disk("n1", DISK, "ok")),
    "controller of the owner": (lambda lab: lab.unplug("n1", "bmc"), lambda lab: lab.plug("n1", "bmc")),
    "controller of the other": (lambda lab: lab.unplug("n2", "bmc"), lambda lab: lab.plug("n2", "bmc")),
}


@pytest.mark.parametrize("fault", EQUIPPED)
def test_with_every_path_no_single_one_of_them_is_missed(whole: Kept, fault: str) -> None:
    inject, undo = EQUIPPED[fault]
    before = epoch(whole)
    inject(whole.lab)
    try:
        stays_online(whole, "n1", before)
        assert whole.lab.init_pids() == whole.inits
    finally:
        undo(whole.lab)


@pytest.mark.parametrize("dead, alive", [("n2", "n1"), ("n1", "n2")])
def test_with_every_path_the_power_of_either_is_cut(whole: Kept, dead: str, alive: str) -> None:
    before = epoch(whole)
    whole.lab.kill(dead)
    whole.until(f"{alive} alone has the group", lambda: whole.owner(alive) == alive and holders(whole) == [alive], 60.0)
    whole.until(f"{alive} has declared {dead} down", lambda: whole.said("NODE-DOWN", alive), 60.0)
    assert epoch(whole, alive) == before + (dead == "n1")
