"""Quorum disks as real hosts have them: with different controller numbers, a volatile cache, or a pool beside them."""

import json
from collections.abc import Iterator

import pytest

from lab.site import Site, layout
from sunlab.lab import Lab

pytestmark = [pytest.mark.lab, pytest.mark.timeout(170), pytest.mark.xdist_group("vote-disks")]

NODES = ("n1", "n2")
DISKS = {
    "c0t4d0s6": {"size": "8M", "faults": True},
    "c0t5d0s6": {"size": "8M"},
    "c0t6d0s0": {"size": "64M"},
    "c0t6d0s6": {"size": "8M"},
}
PATH_OPTIONS = "--disk n1=/dev/rdsk/c0t5d0s6 --disk n2=/dev/rdsk/c3t5d0s6"


@pytest.fixture(scope="module")
def site(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Site]:
    file = layout(tmp_path_factory.mktemp("disks"), "vd", 88, NODES, disks=DISKS)
    facts = json.loads(file.read_text())
    facts["nodes"]["n2"]["controllers"] = {"c0": "c3"}
    file.write_text(json.dumps(facts))
    with Lab.up(file) as lab:
        for node in NODES:
            lab.wait_booted(node, 60)
        yield Site(lab, NODES)


def test_label_survives_a_power_failure_of_the_disk(site: Site) -> None:
    site.lab.disk("n1", "c0t4d0s6", "volatile")
    assert "is labelled for cluster site" in site.sh("n1", "sundog quorum init-disk /dev/rdsk/c0t4d0s6")
    site.lab.disk("n1", "c0t4d0s6", "lose")
    output = site.sh("n2", "sundog quorum init-disk /dev/rdsk/c3t4d0s6 2>&1 || :")
    assert "the votes of the Sundog cluster site" in output


def test_disk_that_belongs_wholly_to_a_pool_is_refused(site: Site) -> None:
    site.sh("n1", "zpool create -o cachefile=none whole c0t6d0")
    for node, device in (("n1", "/dev/rdsk/c0t6d0s6"), ("n2", "/dev/rdsk/c3t6d0s6")):
        output = site.sh(node, f"sundog quorum init-disk {device} 2>&1 || :")
        assert f"{device}: the whole disk belongs to the ZFS pool whole" in output


@pytest.mark.spoils_lab
def test_quorum_disk_may_have_a_different_path_on_each_host(site: Site) -> None:
    site.sh("n1", "sundog quorum init-disk /dev/rdsk/c0t5d0s6")
    site.start()
    site.until("the group is online", lambda: site.owner("n1") and site.owner("n2"), 90)
    add = ["/bin/sh", "-c", f"sundog quorum add disk1 {PATH_OPTIONS} 2>&1"]
    assert "the voters are disk1, n1, n2" in site.lab.exec("n1", add, check=False, timeout=90).stdout
    for node in NODES:
        assert "rdsk" not in site.sh(node, "sundog check --here 2>&1 || :").replace("cluster.yaml", "")
    old = str(site.owner("n1"))
    new = next(node for node in NODES if node != old)
    site.lab.kill(old)
    site.until(f"{new} continues with the disk's vote", lambda: site.owner(new) == new, 30)
