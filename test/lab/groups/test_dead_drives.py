"""Drives of a shared pool die. An operator who follows Sundog's advice ends with the right data in service."""

import json
import re

import pytest

from lab.groups.test_stale_mirror import PATIENCE_S, start_site
from lab.site import layout
from sunlab.disks import array
from sunlab.lab import Lab

pytestmark = [pytest.mark.lab, pytest.mark.timeout(900)]

NET = 164
NODES = ("n1", "n2")
VOTE = "c0t9d0s0"
DISKS = [f"c0t{number}d0s0" for number in range(1, 7)]


def write_lab_files(folder, name, disks, more=""):
    quorum = f"quorum: {{holders: {{disk: {{type: disk, device: /dev/rdsk/{VOTE}}}}}}}"
    disks = {**disks, VOTE: {"size": "16M"}}
    return layout(folder, name, NET, NODES, quorum, disks=disks, server="zpool, pool: tank", more=more, timeout_s=10)


def faulty(disks):
    return {disk: {"size": "72M", "faults": True} for disk in disks}


def start_with_orders(lab, vdevs):
    """Return the site, the owner and the standby, once five orders are on the pool's data disks."""
    site = start_site(lab, NODES, vdevs)
    owner = site.until("the group is online", lambda: site.owner("n1"))
    site.write(owner, "order", 5)
    site.sh(owner, "zfs snapshot tank@written")
    return site, owner, next(node for node in NODES if node != owner)


def run(site, node, line):
    done = site.sundog(node, line)
    assert done.returncode == 0, done.stdout + done.stderr + site.told(node)
    return done.stdout


def test_a_lost_lun_of_a_fenced_mirror_prevents_no_move_and_a_foreign_key_stops_nothing(tmp_path):
    kept, lost = DISKS[:2]
    level = {"type": "scsi", "disks": [f"/dev/rdsk/{kept}", f"/dev/rdsk/{lost}"], "method": "preempt"}
    disks = {disk: {"size": "72M", "array": "san"} for disk in (kept, lost)}
    file = write_lab_files(tmp_path, "lun", disks, f"fence: {json.dumps({node: [level] for node in NODES})}")
    clients = {"san": {"addresses": {"private": f"192.168.{NET}.60/24"}}}
    file.write_text(json.dumps({**json.loads(file.read_text()), "clients": clients}))
    with Lab.up(file) as lab:
        site, owner, standby = start_with_orders(lab, f"mirror {kept} {lost}")
        site.until("the disks are reserved", lambda: "SCSI-HELD" in site.codes(standby))
        array.delete_lun(lab.spec, lab.places, "san", lost)
        site.write(owner, "later", 2)
        site.until("the loss is seen", lambda: "no longer on" in site.codes(standby).get("SCSI-KEYLESS", ""))
        assert site.sundog(standby, f"fence test {owner}").returncode == 1
        run(site, standby, f"group move tcp --node {standby}")
        assert (site.count(standby, "order"), site.count(standby, "later")) == (5, 2)

        epoch = site.entry(standby)["epoch"]
        site.sh(owner, f"sg_persist --no-inquiry --out --register-ignore --param-sark=0xabc /dev/rdsk/{kept}")
        site.until("the node is unfit", lambda: "0xabc" in str(site.control(owner).ask(op="explain", group="tcp")))
        refused = site.sundog(standby, f"group move tcp --node {owner}")
        assert refused.returncode == 1 and "0xabc" in refused.stderr
        assert (site.owner(standby), site.entry(standby)["epoch"]) == (standby, epoch)


def test_a_dead_log_is_named_and_given_up_only_with_consent(tmp_path):
    data, log = DISKS[:2]
    with Lab.up(write_lab_files(tmp_path, "log", faulty((data, log)))) as lab:
        site, owner, standby = start_with_orders(lab, f"{data} log {log}")
        site.until_fit(standby, owner, PATIENCE_S)
        site.until_leases_are_short(owner)
        site.array(log, "fail")
        lab.kill(owner)
        site.until(
            "the group waits for its log",
            lambda: (entry := site.entry(standby)).get("state") == "offline" and f"log device {log}" in entry["why"],
        )
        advice = site.until(
            "explain names the way out",
            lambda: re.search(r"'sundog (group online tcp --accept-loss)'", site.sundog(standby, "explain tcp").stdout),
        )[1]
        assert json.loads(run(site, standby, f"{advice} --dry-run --json"))["missing_logs"] == {"tank": [log]}
        assert "tank" not in site.sh(standby, "zpool list -H -o name")
        assert log in run(site, standby, advice)
        assert log in site.codes(standby)["LOSS-ACCEPTED"]
        run(site, standby, "group offline tcp")
        run(site, standby, "group online tcp")
        assert site.count(standby, "order") == 5


def test_a_dead_raidz_member_log_half_and_spare_prevent_no_move(tmp_path):
    with Lab.up(write_lab_files(tmp_path, "rol", faulty(DISKS))) as lab:
        site, owner, standby = start_with_orders(lab, "raidz {} {} {} log mirror {} {} spare {}".format(*DISKS))
        for disk in (DISKS[0], *DISKS[4:]):
            site.array(disk, "fail")
        site.write(owner, "later", 2)
        run(site, standby, "preflight")
        run(site, standby, f"group move tcp --node {standby}")
        assert (site.count(standby, "order"), site.count(standby, "later")) == (5, 2)
