"""Heartbeat links of two hosts: an IPv4 and an IPv6 LAN, a serial line, and two disks, one of which also votes."""

import os
from pathlib import Path

import pytest

from lab.reusable_site import LabCache, ReusableSite
from lab.site import layout

pytestmark = [pytest.mark.lab, pytest.mark.timeout(240)]

NODES = ("n1", "n2")
LINKS = (
    "com1: {type: serial, nodes: [n1, n2], device: /dev/cua/a}",
    "disk1: {type: disk, device: /dev/rdsk/c0t5d0s6}",
    "disk2: {type: disk, device: /dev/rdsk/c0t6d0s6}",
)
QUORUM = """quorum:
  holders:
    disk1: {type: disk, device: /dev/rdsk/c0t5d0s6}
"""
DISKS = {"disk1": "c0t5d0s6", "disk2": "c0t6d0s6"}
NOISE = """
import os, sys, time
line = os.open("/dev/cua/a", os.O_RDWR | os.O_NOCTTY)
for burst in sys.argv[1:]:
    os.write(line, bytes.fromhex(burst))
    time.sleep(0.05)
"""


def write_lab_files(folder: Path) -> Path:
    return layout(
        folder,
        "lk",
        89,
        NODES,
        quorum=QUORUM,
        links=LINKS,
        serial=({"n1": "a", "n2": "a"},),
        ipv6=True,
        disks={disk: {"size": "8M", "faults": "true"} for disk in DISKS.values()},
    )


@pytest.fixture
def whole(keeper: LabCache) -> ReusableSite:
    site = keeper.site(write_lab_files, ReusableSite)
    site.until("every link is up", lambda: all(list(site.links(ask).values()) == ["up"] * 10 for ask in NODES), 60)
    site.remember()
    return site


def listed_links(site: ReusableSite, ask: str) -> dict[str, str]:
    """Return the states that `sundog link list` prints on `ask`, under the key "TO FROM LINK"."""
    rows: list[list[str]] = [line.split() for line in site.sh(ask, "sundog link list").splitlines()[1:]]
    return {" ".join(row[:3]): row[3] for row in rows if len(row) > 3 and row[0] in NODES}


def test_a_serial_line_alone_keeps_both_hosts_in_the_cluster(whole: ReusableSite) -> None:
    whole.lab.cut("n1")
    whole.until(
        "both nodes show the LANs as lost",
        lambda: all(
            [
                whole.links(ask).get(f"{to} {frm} {lan}")
                for lan in ("private", "public")
                for to, frm in (NODES, NODES[::-1])
            ]
            == ["lost"] * 4
            for ask in NODES
        ),
    )
    # By then the LANs have been silent for longer than a lease lasts.
    for node in NODES:
        status = whole.status(node)
        assert status["lease_s"] and status["nodes"]["n1"]["state"] == status["nodes"]["n2"]["state"] == "up"
    assert whole.owner("n2") == "n1"
    assert whole.lab.init_pids() == whole.inits
    ways = listed_links(whole, "n2")
    assert len(ways) == 10 and (ways["n1 n2 com1"], ways["n1 n2 private"]) == ("up", "lost")


def test_noise_on_the_serial_line_does_no_harm(whole: ReusableSite) -> None:
    before = whole.status("n1")["counters"]["damaged"]
    bursts = [os.urandom(300).hex() + "7e7d7e" for _ in range(20)]
    whole.lab.exec("n2", ["/usr/bin/python3", "-IS", "-c", NOISE, *bursts])
    whole.until("n1 has counted damaged frames", lambda: whole.status("n1")["counters"]["damaged"] > before)
    whole.until("the serial line still works", lambda: whole.links("n1").get("n1 n2 com1") == "up")
    assert whole.owner("n2") == "n1"


def test_pulled_serial_cable_and_its_return_are_logged_on_both_nodes(whole: ReusableSite) -> None:
    whole.lab.unplug("n1", "term/a")
    whole.until("the loss is reported", lambda: all(whole.said("LINK-LOST", node) for node in NODES))
    whole.until(
        "the line is lost in both directions",
        lambda: {state for way, state in whole.links("n2").items() if way.endswith("com1")} == {"lost"},
    )
    whole.remember()
    whole.lab.plug("n1", "term/a")
    whole.until("the return is reported", lambda: all(whole.said("LINK-BACK", node) for node in NODES))
    assert whole.owner("n2") == "n1"


def test_peer_logs_the_loss_of_a_disk_heartbeat_once_and_then_its_return(whole: ReusableSite) -> None:
    disk = "disk1"
    whole.lab.disk("n1", DISKS[disk], "fail")
    whole.until("n2 logs the loss", lambda: whole.said("LINK-LOST", "n2"))
    whole.until(
        "both nodes list the disk link as lost",
        lambda: all(
            [whole.links(ask).get(f"{to} {frm} disk:{disk}") for to, frm in (NODES, NODES[::-1])] == ["lost"] * 2
            for ask in NODES
        ),
    )
    whole.lab.disk("n1", DISKS[disk], "ok")
    whole.until("n2 logs the return", lambda: whole.said("LINK-BACK", "n2"))
    whole.until("n1 receives the disk heartbeat of n2", lambda: whole.links("n1").get(f"n1 n2 disk:{disk}") == "up")
    assert not whole.said("LINK-LOST", "n1") and whole.said("DISK-FAILED", "n1")
    assert len(whole.said("LINK-LOST", "n2")) == 1
    assert whole.owner("n2") == "n1"


def test_link_recovers_when_its_deleted_address_is_recreated(whole: ReusableSite) -> None:
    address = whole.sh("n2", "ipadm show-addr -p -o addrobj,addr | grep fd00").split(":")[0]
    whole.sh("n2", f"ipadm delete-addr {address}")
    whole.until("the loss is reported", lambda: whole.links("n1").get("n1 n2 private") == "lost")
    assert whole.owner("n2") == "n1"
    whole.sh("n2", f"ipadm create-addr -T static -a fd00:89::2/64 {address}")
    whole.until("the link works again", lambda: whole.links("n1").get("n1 n2 private") == "up")


def test_configuration_is_distributed_over_ipv6(whole: ReusableSite) -> None:
    whole.lab.cut("n1", "public")
    whole.sh(
        "n1",
        "sed 's/^groups:/recovery: {window: 30m}\\ngroups:/' /etc/sundog/cluster.yaml > /tmp/new.yaml"
        " && sundog apply /tmp/new.yaml",
    )
    whole.until("n2 has the new configuration", lambda: "window: 30m" in whole.sh("n2", "cat /etc/sundog/cluster.yaml"))
