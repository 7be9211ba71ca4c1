"""A standby's own dataset is renamed as Sundog advises, and does not take the replica's mount point at boot."""

import re

import pytest

from lab.replica_site import replica_lab

pytestmark = [pytest.mark.lab, pytest.mark.timeout(900)]

NET = 165
GROUPS = """  shop:
    nodes: [n1, n2]
    resources:
      data: {type: zfs-replica, dataset: tank/shop, max_loss: 60s}
"""


def test_a_copy_that_is_renamed_as_advised_does_not_block_the_failover(tmp_path):
    with replica_lab(tmp_path, "old", NET, GROUPS, timeout_s=10) as site:
        for node in site.nodes:
            site.sh(node, f"zfs create -o mountpoint=/shop tank/shop && echo {node} > /shop/orders")
        site.sh("n2", "zpool set cachefile=none tank")
        site.start()
        advice = site.until(
            "a rename is advised", lambda: re.search("'(zfs rename [^.']*)'", site.sundog("n1", "explain shop").stdout)
        )
        site.sh("n2", advice[1])
        site.until_in_step("n1")

        site.sh("n2", "zfs create -o mountpoint=/shop tank/other && zfs unmount tank/other")
        refused = site.sundog("n2", "preflight --json")
        assert refused.returncode == 1, refused.stdout
        site.sh("n2", re.search(r"zfs set mountpoint=\w+ tank/other", refused.stdout)[0])

        site.lab.kill("n2")
        site.boot("n2")
        site.until_in_step("n1")
        site.until_leases_are_short("n1")
        site.lab.kill("n1")
        site.until_owner("n2", "n2")
        assert site.sh("n2", "cat /shop/orders /tank/shop-old/orders") == "n1\nn2\n"
