"""A quorum disk that takes writes, but cannot flush its cache, has no vote."""

from pathlib import Path

import pytest

from lab.site import Site, layout
from sunlab.lab import Lab

pytestmark = [pytest.mark.lab, pytest.mark.timeout(180)]

NODES = ("n1", "n2")
DISK = "c0t5d0s6"
QUORUM = f"quorum: {{holders: {{disk1: {{type: disk, device: /dev/rdsk/{DISK}}}}}}}"


def test_disk_votes_only_while_it_can_flush(tmp_path: Path) -> None:
    def set_fault(fault: str) -> None:
        for node in NODES:
            lab.disk(node, DISK, fault)

    def is_disk_voting() -> bool:
        return bool(site.control("n1").quorum()["holders"]["disk1"]["answers"])

    with Lab.up(layout(tmp_path, "flush", 82, NODES, QUORUM, disks={DISK: {"size": "8M", "faults": True}})) as lab:
        for node in NODES:
            lab.wait_booted(node, 60)
        site = Site(lab, NODES)
        site.start()
        owner = site.until("the group is online", lambda: site.owner("n1"), 60)
        site.until("the disk votes", is_disk_voting)
        booted = lab.init_pids()
        set_fault("fail-flush")
        site.until("the disk has lost its vote", lambda: not is_disk_voting())
        set_fault("ok")
        site.until("the disk votes again", is_disk_voting)
        assert (site.owner("n1"), lab.init_pids()) == (owner, booted)


def test_init_disk_reports_a_failed_flush(tmp_path: Path) -> None:
    with Lab.up(layout(tmp_path, "flush", 82, NODES, QUORUM, disks={DISK: {"size": "8M", "faults": True}})) as lab:
        lab.wait_booted("n1", 60)
        lab.disk("n1", DISK, "fail-flush")
        done = lab.exec("n1", ["sundog", "quorum", "init-disk", f"/dev/rdsk/{DISK}"], check=False, timeout=60)
        assert done.returncode == 1 and f"{DISK}: " in done.stderr, done
