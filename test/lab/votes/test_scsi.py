"""SCSI fencing with real tools: sg_persist of sg3-utils, iSCSI, and the persistent reservations of tgtd.

tgtd does not support PREEMPT AND ABORT, so these tests fence with `method: preempt`.
"""

import json
import re
from pathlib import Path
from typing import Any

import pytest
import yaml

from lab.reusable_site import PATIENCE_S, LabCache, ReusableSite
from lab.site import COORDINATOR, FAILFAST, Site, layout
from lab.two_hosts import FSYNCED, write_fsynced
from lab.votes.test_fencing import PASSWORD
from sundog.config.sections.scsi_fencing import reservation_key
from sunlab.lab import CommandFailed

pytestmark = [pytest.mark.lab, pytest.mark.timeout(900), pytest.mark.xdist_group("scsi")]

NODES = ("n1", "n2", "n3")
NET = 88
POOL = "c0t3d0s0"
OTHER = "c0t4d0s0"
DISKS = [f"/dev/rdsk/{POOL}", f"/dev/rdsk/{OTHER}"]
KEYS = {node: reservation_key("site", node) for node in NODES}
MANUAL = {"type": "manual"}


def scsi(**more: Any) -> dict[str, Any]:
    return {"type": "scsi", "disks": DISKS, "method": "preempt", "timeout": "8s", **more}


def ipmi(node: str) -> dict[str, Any]:
    return {
        "type": "ipmi",
        "address": f"192.168.{NET}.10{node[1:]}",
        "user": "admin",
        "password_file": PASSWORD,
        "cipher": 3,
        "timeout": "10s",
    }


def fence_section(**more: Any) -> dict[str, list[dict[str, Any]]]:
    """Return the section `fence`: SCSI fencing first, then manual confirmation."""
    return {node: [scsi(**more), MANUAL] for node in NODES}


def write_lab_files(folder: Path) -> Path:
    """Write the files of a lab of three nodes with BMCs, an array with two disks, and a pool on one of the disks."""
    disks = {disk: {"size": "64M", "array": "san"} for disk in (POOL, OTHER)}
    file = layout(folder, "scs", NET, NODES, disks=disks)
    lab = json.loads(file.read_text())
    lab["clients"] = {"san": {"addresses": {"private": f"192.168.{NET}.60/24"}}}
    (folder / "bmc").write_text("s3cret\n")
    lab["files"][PASSWORD] = {"from": "bmc", "mode": "0600"}
    for node in NODES:
        lab["nodes"][node]["bmc"] = {"address": {"private": f"{ipmi(node)['address']}/24"}, "password": "s3cret"}
    file.write_text(json.dumps(lab))
    cluster = yaml.safe_load((folder / "cluster.yaml").read_text())
    cluster["fence"] = fence_section()
    cluster["groups"]["tcp"]["resources"]["data"] = {"type": "zpool", "pool": "tank"}
    # JSON is YAML too.
    (folder / "cluster.yaml").write_text(json.dumps(cluster))
    return file


class ScsiSite(ReusableSite):
    def prepare(self) -> None:
        self.sh("n1", f"zpool create -f -o cachefile=none tank /dev/dsk/{POOL} && zpool export tank")

    def home(self) -> None:
        self.until(
            "every disk has every key and is reserved",
            lambda: all(keys(self, disk) == set(KEYS.values()) and is_reserved(self, disk) for disk in DISKS),
            PATIENCE_S,
        )
        super().home()


@pytest.fixture
def site(keeper: LabCache) -> ReusableSite:
    site = keeper.site(write_lab_files, ScsiSite)
    site.configure(fence=fence_section())
    return site


def keys(site: Site, disk: str, ask: str = "n2") -> set[int]:
    text = site.sh(ask, f"sg_persist --no-inquiry --in --read-keys {disk}", check=False)
    return {int(one, 16) for one in re.findall(r"^ +0x([0-9a-f]+)$", text, re.MULTILINE)}


def is_reserved(site: Site, disk: str) -> bool:
    text = site.sh("n2", f"sg_persist --no-inquiry --in --read-reservation {disk}", check=False)
    return "type: Write Exclusive, registrants only" in text


def wait_for_reset_and_keys(site: ReusableSite) -> None:
    site.until("n1 has reset itself", lambda: site.was_reset("n1"), PATIENCE_S)
    site.until("n1 has its keys again", lambda: all(KEYS["n1"] in keys(site, disk) for disk in DISKS), PATIENCE_S)


def set_peer_disk_fault(site: Site, fault: str) -> None:
    """Set a fault of the second disk on n1's peers."""
    for node in ("n2", "n3"):
        site.lab.disk(node, OTHER, fault)


def group_reason(site: Site) -> str:
    return str(site.status("n2").get("groups", {}).get("tcp", {}).get("why", ""))


def has_failed_over(site: Site) -> bool:
    return site.owner("n2") in ("n2", "n3")


def refusal(site: Site, line: str) -> str:
    """Run a command on n1 that must fail, and return its output."""
    with pytest.raises(CommandFailed) as raised:
        site.lab.exec("n1", ["/bin/sh", "-c", line], timeout=30)
    return str(raised.value.stderr) + str(raised.value.stdout)


def test_dead_owner_loses_its_keys_on_every_disk_before_failover_and_registers_again_at_boot(
    site: ReusableSite,
) -> None:
    """The group waits while the array does not support the method, and while one of the disks is unreachable."""
    tested = json.loads(site.sh("n2", "sundog fence test n1 --json"))
    assert [one["state"] for one in tested["n1"]] == ["on", "operator"]
    write_fsynced(site.lab, "n1", "/tank/order", "paid")
    site.configure(fence=fence_section(method="preempt-abort"))
    site.lab.kill("n1")
    site.until(
        "the status gives the reason for the wait",
        lambda: "does not support preempt-abort" in group_reason(site),
        PATIENCE_S,
    )
    assert all(KEYS["n1"] in keys(site, disk) for disk in DISKS)
    set_peer_disk_fault(site, "fail")
    site.configure(fence=fence_section())
    site.until(
        "the disk is named",
        lambda: f"/dev/rdsk/{OTHER}" in group_reason(site) and "preempt-abort" not in group_reason(site),
        PATIENCE_S,
    )
    assert group_reason(site).startswith("waits for fencing of n1") and not site.said("FENCED")
    assert site.status("n2")["groups"]["tcp"]["owner"] == "n1"
    set_peer_disk_fault(site, "ok")
    site.until("the group is online elsewhere", lambda: has_failed_over(site), PATIENCE_S)
    assert all(keys(site, disk) == {KEYS["n2"], KEYS["n3"]} and is_reserved(site, disk) for disk in DISKS)
    assert ["removed the node's key from every disk" in text for text in site.said("FENCED")] == [True]
    assert "n1 is fenced from its disks" in group_reason(site)
    assert site.sh(str(site.owner("n2")), "cat /tank/order") == "paid"
    site.lab.boot("n1")
    wait_for_reset_and_keys(site)
    site.bring("n1", "n2", PATIENCE_S)


def test_an_idle_node_whose_power_is_cut_writes_again_after_its_next_boot(site: ReusableSite) -> None:
    idle = "n3" if site.status("n1").get("leader") == "n2" else "n2"
    ask = "n2" if idle == "n3" else "n3"
    site.lab.kill(idle)
    site.until("the node is out", lambda: site.status(ask)["nodes"][idle]["state"] == "out", PATIENCE_S)
    site.lab.boot(idle)
    site.lab.wait_booted(idle, PATIENCE_S)
    site.until("the node has rejoined", lambda: site.status(idle).get("lease_s"), PATIENCE_S)
    site.bring(idle, ask, PATIENCE_S)
    write_fsynced(site.lab, idle, "/tank/idle", "paid")


def test_fenced_owner_that_resumes_resets_itself_and_rejoins(site: ReusableSite) -> None:
    site.lab.freeze("n1")
    site.until("the group is online elsewhere", lambda: has_failed_over(site), PATIENCE_S)
    site.lab.thaw("n1")
    wait_for_reset_and_keys(site)


def test_live_node_fenced_by_an_operator_resets_itself_and_rejoins(site: ReusableSite) -> None:
    site.led_by_others()
    assert "is being fenced" in site.sh("n3", "sundog fence n1 --yes")
    site.until("the group is online elsewhere", lambda: has_failed_over(site), PATIENCE_S)
    assert not site.said("FENCE-WRONG")
    wait_for_reset_and_keys(site)
    assert site.state("n2", COORDINATOR) == site.state("n2", FAILFAST) == "online"


def test_next_fence_level_is_tried_when_the_disks_fail(site: ReusableSite) -> None:
    site.configure(fence={node: [scsi(), ipmi(node)] for node in NODES})
    set_peer_disk_fault(site, "fail")
    site.lab.freeze("n1")
    site.until("the group is online elsewhere", lambda: has_failed_over(site), PATIENCE_S)
    assert site.lab.init_pids().get("n1") != site.inits["n1"]
    assert f"/dev/rdsk/{OTHER}" in site.said("FENCE-LEVEL")[0] and "confirmed it" in site.said("FENCED")[0]
    set_peer_disk_fault(site, "ok")
    site.until("n1 is on again", lambda: site.was_reset("n1"), PATIENCE_S)


def test_disks_refuse_writes_from_a_fenced_owner_that_cannot_reset_itself(site: ReusableSite) -> None:
    # Pause the daemons that would reset the host, so that only the disks protect the data.
    stalled = (
        "svcs -Hp svc:/system/sundog/failfast:default svc:/system/sundog/coordinator:default | "
        "awk '$2 ~ /^[0-9]+$/ {print $2}'"
    )
    site.sh("n1", f"for pid in $({stalled}); do kill -STOP $pid || test ! -d /proc/$pid; done")  # a child may end
    site.lab.freeze("n1")
    site.until("the group is online elsewhere", lambda: has_failed_over(site), PATIENCE_S)
    owner = str(site.owner("n2"))
    write_fsynced(site.lab, owner, "/tank/stock", "new")
    site.lab.thaw("n1")
    assert site.lab.init_pids()["n1"] == site.inits["n1"]
    write = f"dd if=/dev/zero of=/dev/rdsk/{OTHER} bs=512 seek=64 count=1 conv=notrunc oflag=direct"
    command = (
        f"head -c 512 /dev/zero > /tmp/zero; sg_raw -s 512 -i /tmp/zero /dev/rdsk/{OTHER} 2a 00 00 00 00 40 00 00 01 00"
    )
    # A disk reports the preemption only once, in place of a result. On the pool's disk, ZFS may have consumed that
    # report.
    assert "Reservations preempted" in refusal(site, command)
    assert "Reservation Conflict" in refusal(site, command)
    assert "Permission denied" in refusal(site, write)
    site.sh("n1", f"dd if=/dev/rdsk/{OTHER} of=/dev/null bs=512 count=1")
    site.sh(owner, write)
    with site.lab.popen("n1", ["/usr/bin/python3", "-IS", "-c", FSYNCED, "/tank/stock", "old"]):
        site.until(
            "n1's pool has failed",
            lambda: "faulted in response to IO failures" in site.sh("n1", "zpool status tank", check=False),
            PATIENCE_S,
        )
        site.lab.kill("n1")
    assert site.sh(owner, "cat /tank/stock; zpool scrub tank") == "new"
    site.until("the pool is scrubbed", lambda: "with 0 errors" in site.sh(owner, "zpool status tank"), PATIENCE_S)


def test_node_is_not_ready_for_a_pool_on_a_disk_that_its_fence_does_not_list(site: ReusableSite) -> None:
    site.spent = True
    site.request("n2", "offline")
    site.until("the pool is free", lambda: site.status("n2")["groups"]["tcp"]["state"] == "offline", PATIENCE_S)
    site.configure(fence=fence_section(disks=DISKS[1:]))
    site.sh("n3", f"svcadm restart {COORDINATOR}")  # the preflight runs at the start, and then only periodically
    expected = f"pool tank is on {POOL}, which the scsi fence of n3 does not list"
    site.until("explain reports the unlisted disk", lambda: expected in site.explained("n2"), PATIENCE_S)
    assert expected in site.sh("n2", "sundog explain tcp", check=False)
