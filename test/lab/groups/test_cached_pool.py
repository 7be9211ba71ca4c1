"""A pool that an administrator has created and left imported is in the cache file, so the next boot imports it."""

from pathlib import Path

import pytest

from lab.site import COORDINATOR, Site, layout
from sunlab.lab import Lab

pytestmark = [pytest.mark.lab, pytest.mark.timeout(180)]

NODES = ("n1", "n2", "n3")


def nodes_with_pool(site: Site) -> "list[str]":
    return [node for node in NODES if "tank" in site.sh(node, "zpool list -H -o name")]


def epoch(site: Site) -> int:
    """Return the group's epoch according to n2. After a boot, n2 first shows the ledger that it had stored."""
    return int(site.status("n2").get("groups", {}).get("tcp", {}).get("epoch", 0))


def test_cached_pool_is_adopted_and_never_imported_on_two_hosts_after_a_boot(tmp_path: Path) -> None:
    file = layout(tmp_path, "cache", 92, NODES, server="zpool, pool: tank", disks={"c0t1d0s0": {"size": "96M"}})
    with Lab.up(file) as lab:
        for node in NODES:
            lab.wait_booted(node, 60)
        site = Site(lab, NODES)
        site.sh("n1", "zpool create -f tank /dev/dsk/c0t1d0s0")
        site.start()
        owner = site.until("the group is online", lambda: site.owner("n2"))
        assert nodes_with_pool(site) == [owner]
        assert site.sh(owner, "zpool get cachefile tank").split()[-2:] == ["none", "local"]
        site.sh(owner, "zpool set cachefile= tank")
        before = epoch(site)
        # In this order the owner never loses quorum, and no quorum remains after the owner is gone.
        first, last = (node for node in NODES if node != owner)
        for node in (first, owner, last):
            lab.kill(node)
        for node in NODES:
            lab.boot(node)
        for node in NODES:
            lab.wait_booted(node, 60)
        site.until("the group is online again", lambda: epoch(site) > before and site.owner("n2"), 60)
        assert "adopts tcp (partial)" in site.sh(owner, f"cat $(svcs -L {COORDINATOR})").rpartition("start 2")[2]
        assert nodes_with_pool(site) == [site.owner("n2")]
