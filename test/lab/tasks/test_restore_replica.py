"""Both hosts of a replicated group lose their system disks after a failover, and are restored from an older backup."""

import json

import pytest

from lab.fresh_hosts import fresh_hosts
from lab.replica_site import LOCAL_DISKS, ReplicaSite
from lab.site import layout
from lab.tasks.test_restore import BACKUP, VOTES, commands, reinstall, type_in

pytestmark = [pytest.mark.lab, pytest.mark.timeout(900)]


def write_lab_file(folder):
    lab_file = layout(
        folder,
        "resr",
        171,
        tuple(LOCAL_DISKS),
        disks={**dict.fromkeys(LOCAL_DISKS.values(), {"size": "96M"}), "c0t3d0s0": {"size": "8M"}},
        timeout_s=10,
        quorum=f"quorum: {{holders: {{disk1: {{type: disk, device: {VOTES}}}}}}}",
        server="zfs-replica, dataset: tank/shop, every: 5s, max_loss: 120s",
    )
    plan = json.loads(lab_file.read_text())
    for node, disk in LOCAL_DISKS.items():
        plan["nodes"][node]["disks"] = [disk, "c0t3d0s0"]
    lab_file.write_text(json.dumps(plan))
    configuration = folder / "cluster.yaml"
    configuration.write_text(configuration.read_text().replace("  tcp:", "  shop:"))
    return lab_file


def test_consent_after_a_restore_starts_the_copy_that_took_over(tmp_path):
    with fresh_hosts(write_lab_file(tmp_path), "shop") as hosts:
        site = ReplicaSite(hosts.lab, hosts.nodes, "shop")
        hosts.configure(*site.nodes)
        for node, disk in LOCAL_DISKS.items():
            site.sh(node, f"zpool create tank {disk}")
        site.sh("n1", "zfs create tank/shop && echo 1 > /tank/shop/orders")
        site.start()
        site.until_in_step("n1")
        type_in(hosts, "n1", commands("Make a backup"))
        backup = hosts.inside("n1", BACKUP).read_bytes()
        reinstall(hosts, backup, "n1")
        site.until_owner("n2", "n2")
        site.sh("n2", "seq 100 | dd of=/tank/shop/orders conv=fsync")

        reinstall(hosts, backup, "n2")
        import_pool, _, consent = commands("A replicated group")
        for node in site.nodes:
            type_in(hosts, node, commands("Restore the hosts")[1:])
        for node in site.nodes:
            site.until(
                "the advice is to import", lambda node=node: import_pool in str(site.copy(node, node).get("cause"))
            )
            site.sh(node, import_pool)

        def read_order():
            order = {node: site.copy("n1", node).get("history", {}).get("order") for node in site.nodes}
            return all(order.values()) and order

        assert site.until("the copies are compared", read_order) == {"n1": "older", "n2": "newest"}
        assert site.entry("n1")["state"] == "offline"
        type_in(hosts, "n1", [consent])
        site.until_in_step("n2")
        assert len(site.sh("n2", "cat /tank/shop/orders").split()) == 100
