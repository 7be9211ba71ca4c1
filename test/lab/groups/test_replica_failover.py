"""A group on a replicated dataset, from its first start on existing data to the removal of the resource."""

import json
import subprocess
import time
from contextlib import contextmanager

import pytest

from lab.replica_site import PATIENCE_S, other_node, replica_lab

pytestmark = [pytest.mark.lab, pytest.mark.timeout(1500)]

NET = 141
MAX_LOSS_S = 90
TIMING = f"every: 4s, max_loss: {MAX_LOSS_S}s"
TIGHT_TIMING = "max_loss: 10s"
DATA = f"""      data: {{type: zfs-replica, dataset: tank/shop, link: data, {TIMING}}}
      files: {{type: nfs-share, path: /tank/shop/public, access: all, needs: [data]}}
"""
GROUPS = f"""  shop:
    nodes: [n1, n2]
    resources:
{DATA}      ip: {{type: floating-ip, address: 10.{NET}.0.100/24}}
"""
#: Appends numbered lines to a file, and prints the time at which each one is on disk.
WRITER = """
import os, sys, time
file = os.open(sys.argv[1], os.O_CREAT | os.O_WRONLY | os.O_APPEND, 0o644)
for number in range(10**6):
    os.write(file, b"%d\\n" % number)
    os.fsync(file)
    print(time.time(), flush=True)
    time.sleep(0.1)
"""


def test_life_of_a_replicated_group(tmp_path):
    with replica_lab(tmp_path, "rep", NET, GROUPS) as site:
        first_start_uses_the_node_that_has_the_data(site)
        switchover_loses_nothing(site, "n2")
        commands_work_from_the_standby(site, "n1")
        power_cut_loses_only_unsent_writes(site, "n1")
        old_owner_keeps_its_unsent_writes(site, "n1")
        reboot_of_the_owner_loses_and_mounts_nothing(site, "n2")
        owner = stalled_standby_starts_only_with_consent(site, "n1")
        removal_leaves_the_data_and_no_snapshot(site, owner)


def write(site, node, name):
    site.sh(node, f"echo {name} | dd of=/tank/shop/db/{name} conv=fsync 2>/dev/null")


def files(site, node):
    return site.sh(node, "ls /tank/shop/db").split()


def first_start_uses_the_node_that_has_the_data(site):
    site.sh("n2", "zfs create tank/shop && zfs create -o compression=on tank/shop/db")
    site.sh("n2", "zfs create -o sharenfs=on tank/shop/home && mkdir /tank/shop/public")
    write(site, "n2", "original")
    site.sh("n2", "zfs snapshot tank/shop/db@mine")
    site.start()
    site.until_in_step("n2")
    assert files(site, "n2") == ["original"]
    assert site.mounts("n1", "tank/shop") == []
    replica = site.until(
        "n1 shows both copies", lambda: (one := site.entry("n1")["replica"])["age_s"] is not None and one
    )
    assert (replica["source"], replica["copies"]["n1"]["role"]) == ("n2", "standby")


def switchover_loses_nothing(site, owner):
    with running_writer(site, owner, "held"):
        refused = site.sundog(owner, "group move shop")
        assert refused.returncode == 1 and "/tank/shop/db" in refused.stdout + refused.stderr
    site.until_in_step(owner)
    site.ask(owner, op="replica-pause", group="shop")
    write(site, owner, "last")
    site.run(owner, "group move shop")
    target = other_node(owner)
    site.until_owner(target, target)
    site.ask(target, op="replica-resume", group="shop")
    assert files(site, target) == ["held", "last", "original"]
    assert site.sh(target, "zfs get -H -o value compression tank/shop/db").strip() == "on"
    assert "tank/shop/db@mine" in site.sh(target, "zfs list -H -t snapshot -o name")
    site.until_in_step(target)
    assert site.mounts(owner, "tank/shop") == []
    assert "/tank/shop" not in site.sh(owner, "share")
    assert site.copy(owner, owner)["kept"] == []


def commands_work_from_the_standby(site, owner):
    standby = other_node(owner)
    for op in ("replica-sync", "replica-verify"):
        reply = site.ask(standby, op=op, group="shop", wait_s=int(PATIENCE_S), by="ann")
        assert (reply["node"], reply["result"]) == (owner, "done"), reply
        assert [outcome["node"] for outcome in reply["outcomes"]] == [standby]
    assert "ann asks: replica verify shop" in site.run(standby, "log -n 20")
    (replica,) = site.ask(standby, op="replicas")["replicas"]
    assert replica["in_step"] == [standby] and replica["copies"][standby]["state"] == "complete"
    assert f"{standby} is up to date" in site.run(standby, "replica sync shop")
    assert "tank/shop" in site.run(standby, "explain shop")
    site.until("no replica has a problem", lambda: not replica_problems(site, standby))


def replica_problems(site, ask):
    return {(one["code"], one["node"]) for one in site.status(ask)["problems"] if one["code"].startswith("replica")}


@contextmanager
def running_writer(site, node, name):
    """Yield a process that writes to a file of the replica, once its first write is acknowledged."""
    argv = ["/usr/bin/python3", "-IS", "-c", WRITER, f"/tank/shop/db/{name}"]
    with site.lab.popen(node, argv, stdout=subprocess.PIPE, text=True) as writer:
        try:
            yield writer, float(writer.stdout.readline())
        finally:
            writer.terminate()


def power_cut_loses_only_unsent_writes(site, owner):
    standby = other_node(owner)
    with running_writer(site, owner, "orders") as (writer, first_at):
        acknowledged = [first_at, *(float(writer.stdout.readline()) for _ in range(10))]
        synced = len(acknowledged)
        site.sync(owner)
        site.until_in_step(owner)
        site.lab.cut(owner, "data")
        write(site, owner, "unsent")
        site.sh(owner, "echo letter | dd of=/tank/shop/home/unsent conv=fsync 2>/dev/null")
        site.lab.kill(owner)
        site.lab.heal()
        acknowledged += map(float, writer.stdout)
    site.until_owner(standby, standby)
    survivors = site.sh(standby, "cat /tank/shop/db/orders").split()
    assert len(survivors) >= synced and survivors == [str(number) for number in range(len(survivors))]
    assert all(at > acknowledged[-1] - MAX_LOSS_S for at in acknowledged[len(survivors) :])
    assert "unsent" not in files(site, standby)


def old_owner_keeps_its_unsent_writes(site, owner):
    standby = other_node(owner)
    write(site, standby, "later")
    site.boot(owner)
    site.until_in_step(standby)
    (kept,) = site.until("the new owner shows the kept data", lambda: site.copy(standby, owner)["kept"])
    assert site.mounts(owner, "tank/shop") == []
    assert read_kept(site, owner, f"{kept['name']}/db", "unsent") == "unsent\n"
    assert read_kept(site, owner, f"{kept['name']}/home", "unsent") == "letter\n"
    assert "/tank/shop" not in site.sh(owner, "share")
    assert {"/tank/shop/home", "/tank/shop/public"} <= set(site.sh(standby, "share").split())
    assert kept["name"] in site.run(standby, "replica list")
    site.until("health reports the kept data", lambda: ("replica-kept-data", owner) in replica_problems(site, standby))
    site.run(standby, f"replica discard shop {kept['name']} --yes")
    assert kept["name"] not in site.sh(owner, "zfs list -H -o name")


def read_kept(site, node, dataset, name):
    """Read a file of a kept dataset, as the manual describes."""
    return site.sh(
        node, f"zfs mount {dataset} && cat $(zfs get -H -o value mountpoint {dataset})/{name} && zfs unmount {dataset}"
    )


def reboot_of_the_owner_loses_and_mounts_nothing(site, owner):
    standby = other_node(owner)
    site.until_in_step(owner)
    boot_id = site.status(owner)["nodes"][owner]["boot_id"]
    site.ask(owner, op="replica-pause", group="shop")
    write(site, owner, "before-reboot")
    site.sh(owner, "init 6", check=False)
    site.until_owner(standby, standby)
    assert "before-reboot" in files(site, standby)
    site.ask(standby, op="replica-resume", group="shop")
    site.until(
        "the host is back",
        lambda: site.status(owner).get("nodes", {}).get(owner, {}).get("boot_id") not in (None, boot_id),
    )
    site.until_in_step(standby)
    assert site.mounts(owner, "tank/shop") == []
    assert "/tank/shop" not in site.sh(owner, "share")
    assert "kept-" not in site.sh(owner, "zfs list -H -o name"), site.told(owner)


def stalled_standby_starts_only_with_consent(site, owner):
    if site.status(owner)["leader"] != owner:
        owner = site.move(owner)
    standby = other_node(owner)
    site.until_in_step(owner)
    site.lab.cut(owner, "data")
    cut_at = time.time()
    epoch = site.entry(owner)["epoch"]
    site.apply(owner, TIMING, TIGHT_TIMING)
    site.until("the standby has left", lambda: site.entry(standby)["replica"]["in_step"] == [])
    assert site.entry(owner)["epoch"] == epoch, "a new max_loss restarted the group"
    site.until("health reports the lag", lambda: ("replica-behind", standby) in replica_problems(site, standby))
    write(site, owner, "stalled")
    site.lab.kill(owner)
    killed_at = time.time()
    site.lab.heal()
    site.until("the group is blocked", lambda: site.entry(standby).get("state") == "offline")
    refused = site.sundog(standby, "group online shop")
    assert refused.returncode == 1 and "--accept-loss" in refused.stdout + refused.stderr
    assert site.mounts(standby, "tank/shop") == []
    preview = site.ask(standby, op="accept-loss", group="shop", dry_run=True)
    assert (preview["node"], preview["replica"]["source"]) == (standby, owner)
    assert preview["replica"]["at_most_s"] >= killed_at - cut_at
    assert site.entry(standby)["state"] == "offline"
    assert json.loads(site.run(standby, "group online shop --accept-loss --json"))["owner"] == standby
    assert "stalled" not in files(site, standby) and "before-reboot" in files(site, standby)
    assert "accepts the loss of data" in site.run(standby, "log -n 30")
    site.apply(standby, TIGHT_TIMING, TIMING)
    site.boot(owner)
    site.until_in_step(standby)
    (kept,) = site.until("the new owner shows the kept data", lambda: site.copy(standby, owner)["kept"])
    assert read_kept(site, owner, f"{kept['name']}/db", "stalled") == "stalled\n"
    site.run(standby, f"replica discard shop {kept['name']} --yes")
    return standby


def removal_leaves_the_data_and_no_snapshot(site, owner):
    assert "zfs mount tank/shop" in site.apply(owner, DATA, "")
    for node in site.nodes:
        site.until_retained(node, "tank/shop")
        site.sh(node, "zfs destroy tank/shop.sundog")
    for node in site.nodes:
        site.until(
            "the replication service is disabled",
            lambda node=node: site.state(node, "sundog/replication") == "disabled",
        )
        snapshots = site.sh(node, "zfs list -H -r -t snapshot -o name,userrefs tank/shop").splitlines()
        assert snapshots == ["tank/shop/db@mine\t0"], site.told(node)
    site.sh(owner, "zfs mount tank/shop && zfs mount tank/shop/db && touch /tank/shop/db/free")
    assert "before-reboot" in files(site, owner)
