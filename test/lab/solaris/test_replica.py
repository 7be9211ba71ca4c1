"""Replicas and pools on Solaris's ZFS: encrypted datasets, temporary mount points, and a zone's boot environment."""

import json

import pytest

from lab.replica_site import SHARED_DISK, replica_lab
from lab.witness_site import NODES

pytestmark = [pytest.mark.lab, pytest.mark.timeout(1200)]

GROUPS = """  shop:
    nodes: [n1, n2]
    resources:
      data: {type: zfs-replica, dataset: tank/shop, link: data, every: 20s, max_loss: 10m}
      zone: {type: zone, zone: web, config: web.cfg, needs: [data]}
      read: {type: exec, oneshot: true, start: /bin/true, zone: web, needs: [zone], drill: /bin/cat /etc/note}
  vault:
    nodes: [n1, n2]
    resources:
      pool: {type: zpool, pool: vault}
"""
FILES = {
    "/etc/sundog/web.cfg": "create -b\nset zonepath=/tank/shop/web\nset brand=solaris\nset autoboot=false\n",
    "/etc/shop.key": "the key of the shop",
    "/etc/cards.key": "the key of the cards",
    "/etc/vault.key": "the key of the vault",
}
ROOT = "tank/shop/web/rpool/ROOT/solaris"
ENCRYPTED = "zfs create -o encryption=on -o keysource=passphrase,file:///etc"
PREPARE = f"""set -e
{ENCRYPTED}/shop.key tank/shop
{ENCRYPTED}/cards.key tank/shop/cards
zfs create -o mountpoint=/srv/x tank/shop/x
echo one > /tank/shop/cards/note
echo one > /srv/x/note
zonecfg -z web -f /etc/sundog/web.cfg
zoneadm -z web install
zoneadm -z web detach
zonecfg -z web delete -F
zpool create -o cachefile=none vault {SHARED_DISK}
{ENCRYPTED}/vault.key vault/data
echo one > /vault/data/note
SUNLAB_PASSPHRASE=unspoken zfs create -o encryption=on vault/asked
zpool export vault
"""


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    """The tests run in this order."""
    folder = tmp_path_factory.mktemp("lab")
    options = {"disk_size": "256M", "files": FILES, "has_shared_disk": True, "platform": "solaris11.4"}
    with replica_lab(folder, "srz", 203, GROUPS, timeout_s=15, **options) as site:
        site.sh("n1", PREPARE)
        site.run("n1", "check")
        site.start()
        site.until_in_step("n1")
        site.sh("n1", "zlogin web 'echo one > /etc/note'")
        yield site


def read_mountpoint(site, node, dataset):
    return site.sh(node, f"zfs get -H -o value,source mountpoint {dataset}").split()


def test_pool_loads_its_key_and_reports_the_dataset_that_stays_locked(site):
    site.until("the key is loaded", lambda: site.sh("n1", "cat /vault/data/note", False), 30)

    def read_health():
        return " ".join(site.sundog("n1", "health").stdout.split())

    site.until("health names the locked dataset", lambda: "vault/asked is locked" in read_health(), 60)
    site.sh("n1", "SUNLAB_PASSPHRASE=unspoken zfs mount vault/asked")
    site.until("the dataset is no longer called locked", lambda: "vault/asked is locked" not in read_health())
    site.until("the next start is at risk", lambda: "the key of vault/asked needs a prompt" in read_health())
    site.run("n1", "group offline vault")


def test_standby_has_the_mount_points_that_temporary_ones_hide(site):
    site.sh("n1", "zfs unmount tank/shop/x && zfs mount -o mountpoint=/mnt/x tank/shop/x")
    assert read_mountpoint(site, "n1", ROOT) == ["/tank/shop/web/root", "temporary"]
    assert site.sh("n1", f"zfs set canmount=off {ROOT} || echo refused") == "refused\n"
    site.sync("n1")
    assert read_mountpoint(site, "n2", "tank/shop/x") == ["/srv/x", "local"]
    assert read_mountpoint(site, "n2", ROOT) == ["/", "local"]
    site.run("n1", "replica verify shop")


def test_verification_reports_a_mount_point_that_was_never_visible(site):
    """As after an upgrade, the host has not seen the datasets without their temporary mount points."""
    site.sh("n1", "rm -f /var/run/sundog/private/stored-properties/*")
    site.sync("n1")
    verified = site.sundog("n1", "replica verify shop")
    assert verified.returncode == 1 and "tank/shop/x" in verified.stdout and ROOT not in verified.stdout
    assert read_mountpoint(site, "n2", ROOT) == ["/", "local"]
    site.sh("n1", "zfs unmount tank/shop/x && zfs mount tank/shop/x")
    site.sync("n1")
    site.run("n1", "replica verify shop")
    site.sh("n1", "zfs unmount tank/shop/x && zfs mount -o mountpoint=/mnt/x tank/shop/x")


def test_drill_boots_the_zone_and_leaves_the_copy_unmounted(site):
    site.sync("n1")
    result = json.loads(site.sundog("n2", "drill shop --json").stdout)
    assert result["outcome"] == "passed", result
    assert [step["text"] for step in result["steps"] if step["step"] == "command"] == ["one"]
    assert site.mounts("n2", "tank/shop") == []


def test_power_cut_brings_up_all_data_in_its_place(site):
    site.sync("n1")
    site.until_in_step("n1")
    site.lab.kill("n1")
    site.until_owner("n2", "n2")
    assert site.sh("n2", "cat /tank/shop/cards/note /srv/x/note; zlogin web cat /etc/note").split() == ["one"] * 3
    site.boot("n1")


def test_switchover_to_the_old_owner_needs_its_key_file(site):
    site.sh("n2", "echo two | tee /tank/shop/cards/note /srv/x/note; zlogin web 'echo two > /etc/note'")
    site.until_in_step("n2")
    assert site.mounts("n1", "tank/shop") == []
    site.sh("n1", "mv /etc/cards.key /etc/away")
    assert "/etc/cards.key" in site.sundog("n1", "preflight shop").stdout
    site.sh("n1", "mv /etc/away /etc/cards.key")
    site.sync("n2")
    site.move("n2")
    assert site.sh("n1", "cat /tank/shop/cards/note /srv/x/note; zlogin web cat /etc/note").split() == ["two"] * 3
    assert [site.mounts(node, "tank/shop") != [] for node in NODES] == [True, False]
