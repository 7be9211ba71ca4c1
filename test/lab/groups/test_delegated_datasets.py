"""Nothing that a zone's root sets on its datasets keeps its pool from moving, or makes the host touch another path.

Only the options of zfs differ between the platforms, so the other tests run on illumos.
"""

import shlex

import pytest

from lab.groups.zone_site import ROOT, ZONE, zone_site

pytestmark = [pytest.mark.lab, pytest.mark.timeout(280), pytest.mark.xdist_group("lab-delegated-datasets")]
DATASET = "tank/delegated"


@pytest.fixture(scope="module", params=["illumos", "solaris11.4"])
def built(request):
    with zone_site("dd", request.param) as site:
        site.run(f"zfs create -o mountpoint=/data {DATASET}; zfs create -o canmount=off tank/spare")
        site.configure(zone=f"{ZONE}add dataset; set name={DATASET}; end\n")
        restart(site)
        yield site


@pytest.fixture
def site(built):
    yield built
    built.run(f"zlogin web1 zfs set mountpoint=/data {DATASET}", check=False)


def restart(site):
    site.run("sundog group offline web")
    assert "tank" not in site.run("zpool list -H -o name")
    site.run("sundog group online web || { sundog log >&2; exit 1; }")
    site.wait_online()


def run_in_zone(site, *argv):
    site.run(f"zlogin web1 {shlex.quote(shlex.join(argv))}")


@pytest.mark.parametrize("forged", ["tank/x", "tank/spare"])
def test_mount_point_forges_no_row_of_zfs_list(site, forged):
    run_in_zone(site, "zfs", "set", f"mountpoint=/a\n{forged}\tno\ton\toff\t/etc/sundog", DATASET)
    assert f"\n{forged}\tno\t" in site.run("zfs list -H -o mountpoint")
    restart(site)
    site.run("test -f /etc/sundog/cluster.yaml")


@pytest.mark.only_on("illumos")
def test_mount_point_forges_no_row_of_the_mount_table(site):
    """The forged mount would keep the pool from being stopped."""
    row = "swap - /tank/www/nested tmpfs - no rw"
    run_in_zone(site, "zfs", "set", f"mountpoint=/a\n{row}\nb", DATASET)
    assert row in site.run("mount -p").split("\n")
    restart(site)


@pytest.mark.only_on("illumos")
def test_host_mounts_nothing_that_the_zone_has_created_below_its_root(site):
    """Only the detach of illumos clears the property zoned."""
    root = site.run(f"zfs list -H -o name {ROOT}")
    # The lab does not delegate a zone's root datasets, so the host acts for the zone.
    site.run(f"zfs create -o zoned=off -o canmount=noauto {root}/planted")
    for change in ("set mountpoint=/etc/planted", "inherit zoned", "set canmount=on"):
        site.run(f"zfs {change} {root}/planted")
    restart(site)
    site.run("test ! -e /etc/planted")
