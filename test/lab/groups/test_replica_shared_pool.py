"""Two hosts share the pool of a replicated dataset, and a third has a copy on a local pool."""

import json
import os

import pytest

from lab.replica_site import PATIENCE_S, ReplicaSite
from sunlab.demo.shop import write_key
from sunlab.lab import Lab

pytestmark = [pytest.mark.lab, pytest.mark.timeout(1500)]

STEM = "10.187.0"
DISKS = {"n1": "c0t1d0s0", "n2": "c0t1d0s0", "n3": "c0t2d0s0"}
CLUSTER = f"""cluster: site
timing: {{timeout: 10s}}
nodes:
  n1: {{addresses: [{STEM}.1], site: east}}
  n2: {{addresses: [{STEM}.2], site: east}}
  n3: {{addresses: [{STEM}.3], site: west}}
links:
  public: {{type: lan, network: {STEM}.0/24}}
groups:
"""
UNREPLICATED = "  shop: {nodes: [n1, n2], resources: {data: {type: zpool, pool: tank}}}\n"
REPLICATED = """  storage:
    nodes: [n1, n2]
    resources:
      pool: {type: zpool, pool: tank}
  shop:
    nodes: [n1, n2, n3]
    resources:
      data: {type: zfs-replica, dataset: tank/shop, every: 10s, max_loss: 3m, limit: 100K}
"""


@pytest.fixture
def site(tmp_path):
    write_key(tmp_path)
    (tmp_path / "cluster.yaml").write_text(CLUSTER + UNREPLICATED)
    plan = {
        "lab": f"shp{os.getpid() % 100000}",
        "networks": {"public": {"subnet": f"{STEM}.0/24"}},
        "disks": {disk: {"size": "128M"} for disk in DISKS.values()},
        "nodes": {
            node: {"addresses": {"public": f"{STEM}.{node[1]}/24"}, "disks": [disk]} for node, disk in DISKS.items()
        },
        "files": {"/etc/sundog/cluster.yaml": "cluster.yaml", "/etc/sundog/key": {"from": "key", "mode": "0600"}},
    }
    (tmp_path / "lab.yaml").write_text(json.dumps(plan))
    with Lab.up(tmp_path / "lab.yaml") as lab:
        for node in DISKS:
            lab.wait_booted(node, PATIENCE_S)
        yield ReplicaSite(lab, tuple(DISKS), "shop")


def test_the_copy_follows_the_shared_pool_without_loss_or_a_full_copy(site):
    site.sh("n1", f"zpool create tank {DISKS['n1']} && zfs create tank/other && zfs create -o sharenfs=on tank/shop")
    site.start()
    site.until_owner("n1", "n1")
    site.sh("n3", f"zpool create tank {DISKS['n3']}")
    site.apply("n1", UNREPLICATED, REPLICATED)
    await_rounds(site, "n1", "n3")
    identities = [dataset_identity(site, node) for node in ("n1", "n3")]

    assert "runs on the pool" in site.sundog("n1", "resource restart storage.pool").stderr
    write(site, "n1", "1-before-power-cut")
    site.lab.kill("n1")
    await_rounds(site, "n2", "n3")
    site.boot("n1")
    site.until_fit("n1", "n2", PATIENCE_S)
    assert not has_pool(site, "n1")

    # At the limit, this stream would keep the pool busy for five minutes.
    site.sh("n2", "dd if=/dev/urandom of=/tank/shop/large bs=1M count=30 conv=fsync 2>/dev/null")
    site.until("a stream is under way", lambda: site.sh("n2", "pgrep -f 'zf[s].* send '", check=False))
    site.sh("n2", "rm /tank/shop/large")
    write(site, "n2", "2-before-move")
    site.run("n2", "group move shop --node n1")
    assert not has_pool(site, "n2")
    site.apply("n1", ", limit: 100K", "")
    await_rounds(site, "n1", "n3")

    write(site, "n1", "3-before-switchover")
    site.run("n1", "site switchover west --yes")
    await_rounds(site, "n3", "n1")
    site.sh("n1", "kill -STOP $(cat /var/run/sundog/private/replicas/shared/receiver/tank+shop)")
    site.run("n1", "group move storage --node n2")
    await_rounds(site, "n3", "n2")
    assert not has_pool(site, "n1")
    assert site.mounts("n2", "tank") == ["tank", "tank/other"]
    assert "/tank/shop" not in site.sh("n2", "cat /etc/dfs/sharetab", check=False)

    write(site, "n3", "4-before-failback")
    site.run("n3", "site switchover east --yes")
    await_rounds(site, "n2", "n3")
    assert [name[0] for name in site.sh("n2", "ls /tank/shop").split()] == list("1234")
    assert "/tank/shop" in site.sh("n2", "cat /etc/dfs/sharetab")
    assert not any(site.copy(node, node)["kept"] for node in ("n2", "n3"))
    assert [dataset_identity(site, node) for node in ("n2", "n3")] == identities

    site.lab.kill("n1")
    site.lab.kill("n2")
    site.run("n3", "site takeover west --yes")
    write(site, "n3", "5-after-takeover")
    site.boot("n1")
    await_rounds(site, "n3", "n1")
    assert site.mounts("n1", "tank/shop") == []
    site.run("n3", "site switchover east --yes")
    assert [name[0] for name in site.sh("n1", "ls /tank/shop").split()] == list("12345")


def await_rounds(site, source, standby):
    def is_in_step():
        copy = site.copy(source, standby)
        return site.owner(source) == source and copy.get("in_step") and copy["lag_s"] is not None and not copy["cause"]

    site.until(f"{standby} is in step with {source}", is_in_step)
    assert site.entry(source)["replica"]["copies"].keys() == {source, standby}


def write(site, node, name):
    site.sh(node, f"echo {name} | dd of=/tank/shop/{name} conv=fsync 2>/dev/null")


def has_pool(site, node):
    return "tank" in site.sh(node, "zpool list -H -o name", check=False).split()


def dataset_identity(site, node):
    """A full copy creates another dataset."""
    return int(site.sh(node, "zfs get -Hp -o value creation tank/shop"))
