"""A pool is mirrored over two arrays, and one half misses writes: no host serves that half without consent."""

import hashlib
import json
from datetime import UTC, datetime
from pathlib import Path

import pytest
import yaml

from lab.site import Site, layout
from sunlab.lab import Lab

pytestmark = [pytest.mark.lab, pytest.mark.timeout(900)]

NET = 163
A = "c0t1d0s0"
B = "c0t2d0s0"
PATIENCE_S = 180.0
WRITE = """
import os, sys
for number in range(int(sys.argv[2])):
    file = os.open(f"/tank/{sys.argv[1]}{number}", os.O_CREAT | os.O_WRONLY, 0o644)
    os.write(file, b"paid")
    os.fsync(file)
    os.close(file)
"""


class MirrorSite(Site):
    asks_each_s = 0.3

    def until(self, what, claim, within_s=PATIENCE_S):
        return super().until(what, claim, within_s)

    def sundog(self, node, line):
        return self.lab.exec(node, ["/bin/sh", "-c", f"sundog {line}"], check=False, timeout=PATIENCE_S)

    def entry(self, ask):
        return self.status(ask).get("groups", {}).get("tcp", {})

    def write(self, node, name, count):
        self.lab.exec(node, ["/usr/bin/python3", "-IS", "-c", WRITE, name, str(count)], timeout=PATIENCE_S)

    def count(self, node, name):
        return sum(file.startswith(name) for file in self.sh(node, "ls /tank").split())

    def array(self, disk, fault):
        for node in self.nodes:
            self.lab.disk(node, disk, fault)

    def digest(self, disk):
        (image,) = Path(f"/run/sunlab/{self.lab.spec.lab}/disks").glob(f"{disk}*")
        return hashlib.sha256(image.read_bytes()).hexdigest()

    def codes(self, node):
        return {entry["code"]: entry["text"] for entry in self.control(node).ask(op="journal", lines=2000)["entries"]}

    def until_refused(self, ask, epoch):
        """Wait until the start after `epoch` is refused, and return the reason."""

        def settled():
            entry = self.entry(ask)
            is_served = entry.get("state") == "online" and entry["epoch"] > epoch
            return entry if is_served or entry.get("state") == "offline" and "stale" in entry["why"] else None

        entry = self.until("the start is refused", settled)
        assert entry["state"] == "offline", f"the stale half is served: {self.count(entry['owner'], 'order')} orders"
        return entry["why"]


def write_lab_files(folder, name, nodes, disks, clients=(), timeout_s=6):
    file = layout(folder, name, NET, nodes, server="zpool, pool: tank", disks=disks, timeout_s=timeout_s)
    lab = json.loads(file.read_text())
    lab["clients"] = {
        client: {"addresses": {"private": f"192.168.{NET}.{60 + number}/24"}} for number, client in enumerate(clients)
    }
    file.write_text(json.dumps(lab))
    return file


def start_site(lab, nodes, vdevs):
    for node in nodes:
        lab.wait_booted(node, PATIENCE_S)
    site = MirrorSite(lab, nodes)
    site.sh("n1", f"zpool create -f tank {vdevs} && zpool export tank")
    site.start()
    site.until("the group is online", lambda: site.owner("n1"))
    return site


def test_acknowledged_writes_are_kept_unless_an_operator_accepts_their_loss(tmp_path):
    nodes = ("n1", "n2", "n3")
    disks = {A: {"size": "80M", "array": "east"}, B: {"size": "80M", "array": "west"}}
    with Lab.up(write_lab_files(tmp_path, "mir", nodes, disks, ("east", "west"))) as lab:
        site = start_site(lab, nodes, f"mirror {A} {B}")
        dead = site.owner("n1")
        first, second = (node for node in nodes if node != dead)
        site.until("the standbys know the pool", lambda: site.owner(first) == site.owner(second) == dead)

        # The owner loses one half, continues to write, and then fails together with the other half.
        lab.disk(dead, B, "fail")
        site.write(dead, "order", 100)
        site.until("the ledger has the stale half", lambda: site.entry(first).get("stale_pools"))
        epoch = site.entry(first)["epoch"]
        lab.kill(dead)
        site.array(A, "fail")
        untouched = site.digest(B)
        site.until_refused(first, epoch)
        journal = site.until("the journal has the failure", lambda: site.codes(first).get("GROUP-FAILED"))
        assert "only stale devices here, last written 20" in journal and f"stale: {B}, " in journal
        assert "sundog group online tcp --accept-loss" in journal
        assert "pool tank has had a stale device for" in site.sundog(first, "status").stdout
        explained = site.sundog(first, "explain tcp").stdout
        assert "only stale devices" in explained and "--accept-loss" in explained
        assert site.sundog(first, "group accept tcp").returncode == 0
        assert site.sundog(first, "group clear tcp").returncode == 0
        refused = site.sundog(first, "group online tcp")
        assert refused.returncode == 1 and "only stale devices" in refused.stderr
        preview = json.loads(site.sundog(first, "group online tcp --accept-loss --dry-run --json").stdout)
        assert preview["changed"] is False and preview["stale"][0]["devices"] == [B]
        written_at = datetime.fromisoformat(preview["stale"][0]["last_written"])
        assert 0 <= (datetime.now(UTC) - written_at).total_seconds() < 900
        assert site.digest(B) == untouched

        # The current half is back: the group starts by itself, and the stale half counts again after its resilver.
        site.array(A, "ok")
        owner = site.until("the group starts by itself", lambda: site.owner(first))
        assert site.count(owner, "order") == 100
        site.sh(owner, "zpool clear tank")
        site.until("both halves are current", lambda: "stale_pools" not in site.entry(owner))

        # One half is taken offline just before an orderly stop, and the other half is lost permanently.
        site.sh(owner, f"zpool offline tank {B}")
        site.write(owner, "refund", 3)
        assert site.sundog(owner, "group offline tcp").returncode == 0
        site.array(A, "fail")
        newer = site.digest(A)
        refused = site.sundog(owner, f"group online tcp --node {owner}")
        assert refused.returncode == 1 and "only stale devices" in refused.stderr
        accepted = site.sundog(first, f"group online tcp --accept-loss --node {second} --json")
        answer = json.loads(accepted.stdout)
        assert (answer["ok"], answer["changed"], answer.get("owner")) == (True, True, second), (
            accepted.stdout + site.told(second)
        )
        assert (site.count(second, "order"), site.count(second, "refund")) == (100, 0)
        assert "root" in site.codes(first)["LOSS-ACCEPTED"]
        site.write(second, "later", 2)

        # The newer half returns. It is neither written to nor preferred, wherever the group goes.
        site.array(A, "ok")
        site.sh(second, f"zpool clear tank; zpool online tank {A}", check=False)
        site.bring(first, second, PATIENCE_S)
        assert (site.count(first, "later"), site.count(first, "refund")) == (2, 0)
        assert site.digest(A) == newer

        # The consent applies only once: the half that was abandoned is now refused too.
        assert site.sundog(first, "group offline tcp").returncode == 0
        site.array(B, "fail")
        refused = site.sundog(first, "group online tcp")
        assert refused.returncode == 1 and "only stale devices" in refused.stderr


@pytest.mark.parametrize("lost_half", ["wait", "accept"])
def test_a_half_that_vanishes_with_the_owner_is_given_up_only_with_consent_and_never_overwritten(tmp_path, lost_half):
    nodes = ("n1", "n2", "n3")
    disks = {disk: {"size": "80M", "faults": True} for disk in (A, B)}
    with Lab.up(write_lab_files(tmp_path, "mic", nodes, disks, timeout_s=15)) as lab:
        site = start_site(lab, nodes, f"mirror {A} {B}")
        dead = site.owner("n1")
        first, second = (node for node in nodes if node != dead)

        def problems():
            return {item["code"] for item in json.loads(site.sundog(first, "health --json").stdout)["problems"]}

        site.until("health asks for the choice", lambda: "lost-half-unset" in problems())
        epoch = site.entry(first)["epoch"]
        edit = f"s/pool: tank/pool: tank, lost_half: {lost_half}/"
        site.sh(first, f"sed '{edit}' /etc/sundog/cluster.yaml > /tmp/new.yaml && sundog apply --yes /tmp/new.yaml")
        site.until("the choice is made", lambda: "lost-half-unset" not in problems())
        assert site.entry(first)["epoch"] == epoch

        # One cut separates the network and the arrays. The owner writes to its own half while its lease lasts.
        site.write(dead, "order", 5)
        for node in (first, second):
            lab.disk(node, A, "fail")
        lab.cut(dead)
        lab.disk(dead, B, "fail")
        site.write(dead, "refund", 20)
        lab.kill(dead)
        newer = site.digest(A)

        if lost_half == "wait":
            untouched = site.digest(B)
            site.until("the start is refused", lambda: "lacks a half" in site.entry(first).get("why", ""))
            site.until("health names the command", lambda: "--accept-loss" in site.sundog(first, "health").stdout)
            site.until("health names the device", lambda: f"({A})" in site.sundog(first, "health").stdout)
            assert "group clear" not in site.sundog(first, "health").stdout
            assert site.digest(B) == untouched
            accepted = site.sundog(first, "group online tcp --accept-loss")
            assert accepted.returncode == 0 and "stale" not in accepted.stdout, accepted.stdout + accepted.stderr
        owner = site.until("the group is online", lambda: site.owner(first) not in (None, dead) and site.owner(first))
        assert site.count(owner, "order") == 5 and site.count(owner, "refund") < 20
        site.until("health reports the half", lambda: "half-detached" in problems())
        assert "stale-mirror" not in problems()
        site.until("the incident has the loss", lambda: "half of a" in site.sundog(first, "incident show").stdout)

        # The half returns, and stays as it is until an operator attaches it.
        site.array(A, "ok")
        site.sh(owner, "zpool clear tank")
        other = first if owner == second else second
        assert site.sundog(first, "group clear tcp").returncode == 0
        site.bring(other, owner, PATIENCE_S)
        assert site.digest(A) == newer and "half-detached" in problems()
        site.sh(other, f"zpool attach -f tank {B} {A}")
        site.until("the mirror is whole", lambda: "half-detached" not in problems())


def test_a_single_host_that_reboots_with_the_stale_half_of_its_log_mirror_waits(tmp_path):
    logs = ("c0t3d0s0", "c0t4d0s0")
    file = write_lab_files(tmp_path, "mis", ("n1",), {disk: {"size": "72M", "faults": True} for disk in (A, *logs)})
    group = yaml.safe_load((tmp_path / "cluster.yaml").read_text())["groups"]["tcp"]
    (tmp_path / "cluster.yaml").write_text(
        yaml.safe_dump(
            {
                "cluster": "site",
                "mode": "single",
                "groups": {"tcp": {"resources": {"server": group["resources"]["server"]}}},
            }
        )
    )
    with Lab.up(file) as lab:
        site = start_site(lab, ("n1",), f"{A} log mirror {' '.join(logs)}")
        site.sh("n1", f"zpool offline tank {logs[1]}")
        site.write("n1", "order", 5)
        site.until("the ledger has the stale half", lambda: site.entry("n1").get("stale_pools"))
        epoch = site.entry("n1")["epoch"]
        lab.kill("n1")
        site.array(logs[0], "fail")
        lab.boot("n1")
        lab.wait_booted("n1", PATIENCE_S)
        assert "only stale devices" in site.until_refused("n1", epoch)
        assert "tank" not in site.sh("n1", "zpool list -H -o name")
