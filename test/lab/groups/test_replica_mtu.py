"""Replication between hosts that use jumbo frames on a link whose switch does not."""

import subprocess

import pytest

from lab.replica_site import replica_lab
from lab.witness_site import NODES
from sunlab.network import cable_name

pytestmark = [pytest.mark.lab, pytest.mark.timeout(900)]

NET = 141
GROUPS = """  shop:
    nodes: [n1, n2]
    resources:
      data: {type: zfs-replica, dataset: tank/shop, every: 4s, max_loss: 90s}
"""
PRIVATE = 1


def set_switch_mtu(lab, mtu):
    for node in NODES:
        port = cable_name(node, PRIVATE)
        subprocess.run(["ip", "-n", lab.places.netns, "link", "set", port, "mtu", str(mtu)], check=True)


def test_replication_takes_the_other_link_and_health_names_the_first_until_it_is_repaired(tmp_path):
    def list_lossy_links():
        return {one["subject"]["name"] for one in site.status("n1")["problems"] if one["code"] == "link-loses-data"}

    with replica_lab(tmp_path, "mtu", NET, GROUPS, timeout_s=10) as site:
        for node in NODES:
            # Linux does not compare a packet with the MTU while it is still to be segmented.
            settings = ["ip", "link", "set", f"net{PRIVATE}", "mtu", "9000", "gso_max_segs", "1"]
            subprocess.run(["nsenter", "-t", str(site.lab.pid(node)), "-n", *settings], check=True)
        set_switch_mtu(site.lab, 9000)
        site.sh("n1", "zfs create tank/shop")
        site.start()
        site.until_in_step("n1")

        set_switch_mtu(site.lab, 1500)
        site.sh("n1", "dd if=/dev/urandom of=/tank/shop/file bs=1024 count=512 conv=fsync 2>/dev/null")
        site.until("health names the link", lambda: list_lossy_links() == {"private"})
        site.until("a round is complete", lambda: site.sundog("n1", "replica sync shop").returncode == 0)
        assert list_lossy_links() == {"private"}

        set_switch_mtu(site.lab, 9000)
        site.until("the warning ends", lambda: not list_lossy_links())
