"""The loss and the return of a serial line or a disk heartbeat are logged."""

import pytest

from virtual.site import VirtualSite, scenario

pytestmark = pytest.mark.slow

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


def boot_site(folder):
    site = VirtualSite(folder, NODES, quorum=QUORUM, links=LINKS).boot()
    site.until("every link is up", lambda: all(list(site.links(ask).values()) == ["up"] * 10 for ask in NODES), 60)
    site.remember()
    return site


@scenario
def test_pulled_serial_cable_and_its_return_are_logged_on_both_nodes(tmp_path):
    site = boot_site(tmp_path)
    site.lab.unplug("n1", "term/a")
    site.until("the loss is reported", lambda: all(site.said("LINK-LOST", node) for node in NODES))
    site.until(
        "the line is lost in both directions",
        lambda: {state for way, state in site.links("n2").items() if way.endswith("com1")} == {"lost"},
    )
    site.remember()
    site.lab.plug("n1", "term/a")
    site.until("the return is reported", lambda: all(site.said("LINK-BACK", node) for node in NODES))
    assert site.owner("n2") == "n1"


@pytest.mark.parametrize("disk", DISKS)
@scenario
def test_peer_logs_the_loss_of_a_disk_heartbeat_once_and_then_its_return(tmp_path, disk):
    site = boot_site(tmp_path)
    site.lab.disk("n1", DISKS[disk], "fail")
    site.until("n2 logs the loss", lambda: site.said("LINK-LOST", "n2"))
    site.until(
        "both nodes list the disk link as lost",
        lambda: all(
            [site.links(ask).get(f"{to} {frm} disk:{disk}") for to, frm in (NODES, NODES[::-1])] == ["lost"] * 2
            for ask in NODES
        ),
    )
    site.lab.disk("n1", DISKS[disk], "ok")
    site.until("n2 logs the return", lambda: site.said("LINK-BACK", "n2"))
    site.until("n1 receives the disk heartbeat of n2", lambda: site.links("n1").get(f"n1 n2 disk:{disk}") == "up")
    assert not site.said("LINK-LOST", "n1") and site.said("DISK-FAILED", "n1")
    assert len(site.said("LINK-LOST", "n2")) == 1
    assert site.owner("n2") == "n1"
