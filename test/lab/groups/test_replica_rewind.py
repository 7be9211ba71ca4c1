"""The disk of a replica's source is reverted to an image from before its takeover, while the standby is down."""

import pytest

from lab.replica_site import LOCAL_DISKS, replica_lab

pytestmark = [pytest.mark.lab, pytest.mark.timeout(900)]

NET = 239
GROUPS = "  shop: {nodes: [n1, n2], resources: {data: {type: zfs-replica, dataset: tank/shop, max_loss: 90s}}}\n"


def test_a_reverted_disk_starts_only_with_consent(tmp_path):
    with replica_lab(tmp_path, "rew", NET, GROUPS) as site:
        site.sh("n2", "zfs create tank/shop && touch /tank/shop/old")
        site.start()
        site.until_in_step("n2")
        (disk,) = site.lab.places.disks.glob(f"{LOCAL_DISKS['n1']}*")
        site.lab.kill("n1")
        image = disk.read_bytes()
        site.boot("n1")
        site.until("n1 has joined", lambda: site.status("n1").get("lease_s"))
        site.until("n1 follows", lambda: site.sundog("n2", "replica sync shop").returncode == 0)
        site.move("n2")
        site.sh("n1", "touch /tank/shop/new")
        site.sync("n1")
        site.until_in_step("n1")
        site.lab.kill("n2")
        site.until("n1 leads", lambda: site.status("n1").get("leader") == "n1")
        site.lab.kill("n1")
        with disk.open("r+b") as file:
            file.write(image)

        site.boot("n1")
        advice = "group online shop --node n1 --accept-loss"
        site.until("consent is advised", lambda: "--accept-loss" in site.sundog("n1", "explain shop").stdout)
        site.until("the start has ended", lambda: site.entry("n1").get("state") == "offline")
        assert site.mounts("n1", "tank/shop") == []
        site.run("n1", advice)
        assert site.sh("n1", "ls /tank/shop").split() == ["old"]
        site.boot("n2")
        site.until("n2 keeps the later writes", lambda: site.copy("n1", "n2").get("kept"))
