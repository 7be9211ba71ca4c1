"""Quorum disks are labelled, added and removed while a group runs."""

from pathlib import Path

import pytest

from lab.manual import commands
from lab.reusable_site import LabCache, ReusableSite
from lab.site import layout

pytestmark = [pytest.mark.lab, pytest.mark.timeout(360)]

NODES = ("n1", "n2")
DISKS = {"c0t5d0s6": {"size": "8M"}, "c0t6d0s6": {"size": "8M"}, "c0t7d0s6": {"size": "96M"}}


def change_voters(site: ReusableSite, node: str, words: str) -> str:
    """Run `sundog quorum add` or `remove`, and return all output. These commands need a longer timeout than others."""
    done = site.lab.exec(node, ["/bin/sh", "-c", f"sundog quorum {words} 2>&1"], check=False, timeout=90)
    return str(done.stdout)


def pid_of_server(site: ReusableSite, node: str) -> str:
    return site.sh(node, "svcs -Hp svc:/system/sundog/resource/exec:tcp,server", check=False).split("\n")[1].split()[1]


def two_with_disks(folder: Path) -> Path:
    return layout(folder, "votes", 84, NODES, disks=DISKS)


@pytest.fixture
def pair(keeper: LabCache) -> ReusableSite:
    return keeper.site(two_with_disks, ReusableSite)


def wait_for_new_store_id(site: ReusableSite, name: str, store_id: str) -> str:
    """Wait until the voter answers with a store ID other than `store_id`, and return the new one."""
    return str(
        site.until(
            f"{name} is accepted with a new store ID",
            lambda: next(
                (
                    one["life"]
                    for one in [site.holder("n1", name)]
                    if one.get("life") not in (None, "", store_id) and one["state"] == "answers"
                ),
                None,
            ),
        )
    )


def test_quorum_disk_is_added_replaced_and_removed_online_and_breaks_a_tie(pair: ReusableSite) -> None:
    server = pid_of_server(pair, "n1")
    output = change_voters(pair, "n2", "add disk1 --disk /dev/rdsk/c0t5d0s6")
    assert "the voters are disk1, n1, n2" in output
    pair.until("the disk answers", lambda: pair.holder("n1", "disk1").get("state") == "answers")
    assert "disk1" in pair.sh("n1", "cat /etc/sundog/cluster.yaml")
    add, remove = (line.removeprefix("sundog quorum ") for line in commands("Replace a quorum disk"))
    assert "the voters are disk1, disk2, n1, n2" in change_voters(pair, "n2", add)
    assert "the voters are disk2, n1, n2" in change_voters(pair, "n1", remove)
    pair.until("the new disk answers", lambda: pair.holder("n1", "disk2").get("state") == "answers")
    assert pid_of_server(pair, "n1") == server
    pair.lab.kill("n1")
    pair.until("the group is online on n2", lambda: pair.owner("n2") == "n2")
    assert "silent: n1" in change_voters(pair, "n2", "remove disk2")
    pair.lab.boot("n1")
    pair.lab.wait_booted("n1", 60)
    pair.until("n1 answers", lambda: pair.holder("n2", "n1").get("state") == "answers")
    server = pid_of_server(pair, "n2")
    assert "the voters are n1, n2" in change_voters(pair, "n1", "remove disk2")
    pair.until("the disk votes no more", lambda: set(pair.quorum("n2").get("holders", ())) == {"n1", "n2"})
    assert pair.owner("n1") == "n2" and pid_of_server(pair, "n2") == server


def test_partition_is_labelled_only_if_it_is_empty_or_force_names_its_contents(pair: ReusableSite) -> None:
    pair.spent = True
    device = "/dev/rdsk/c0t7d0s6"
    pair.sh("n1", "zpool create -o cachefile=none scratch /dev/dsk/c0t7d0s6 && zpool export scratch")
    refused = pair.sh("n1", f"sundog quorum init-disk {device} 2>&1 || true")
    assert "the ZFS pool scratch" in refused and "--force zfs" in refused
    assert "labelled" in pair.sh("n1", f"sundog quorum init-disk {device} --force zfs")
    assert "the voters are disk3, n1, n2" in change_voters(pair, "n1", f"add disk3 --disk {device}")
    store_id = pair.holder("n1", "disk3")["life"]
    pair.sh("n1", f"sundog quorum init-disk {device} --force sundog")
    wait_for_new_store_id(pair, "disk3", store_id)
