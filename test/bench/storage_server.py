"""Compares the switchover of a storage server with a plain script's. usage: test/bench/storage_server.py [OPTIONS]

Run it as root. One lab has a pool with volumes behind an iSCSI target, and with file systems that have sharenfs. The
script moves it first, and then Sundog. Both times run from the command until the address is up on the other node.
There are no NFSv4 clients, so Sundog does not restart the NFS server.
"""

import argparse
import json
import statistics
import sys
import tempfile
import time
from pathlib import Path

TOP = Path(__file__).parents[2]
sys.path[0:1] = [str(TOP / "lib"), str(TOP / "test")]

from lab.example_hosts import describe_host, describe_lab, install_cluster  # noqa: E402
from lab.site import Site  # noqa: E402
from sunlab.lab import Lab  # noqa: E402

NODES = ("n1", "n2")
DISKS = {"c0t1d0s0": "1G", "c0t5d0s6": "8M"}
TARGET = "iqn.2026-01.com.example:bench"
ADDRESS = "10.0.0.100"
WITHIN_S = 1800
GOAL = 1.5

CREATE_VOLUMES = """zfs create tank/disks
for lun in $(seq 0 {last}); do
    zfs create -s -V 1M -o sync=always tank/disks/vm-$lun-disk-0
    echo $lun $(stmfadm create-lu /dev/zvol/rdsk/tank/disks/vm-$lun-disk-0 | cut -d: -f2) >> /var/tmp/luns
done"""
CREATE_SHARES = """zfs create tank/home
for number in $(seq {count}); do zfs create tank/home/user$number; done
zfs set sharenfs=on tank/home"""
#: The script has a fixed table of LUNs. It checks nothing, and deletes all units with one command.
SERVE_VOLUMES = f"""while read lun guid; do
    [ -n "$IS_IMPORTED" ] || stmfadm import-lu /dev/zvol/rdsk/tank/disks/vm-$lun-disk-0
    stmfadm add-view -n $lun -t {TARGET} $guid
done < /var/tmp/luns
itadm create-target -n {TARGET}"""
RELEASE_VOLUMES = f"itadm delete-target -f {TARGET}; stmfadm delete-lu $(cut -d' ' -f2 /var/tmp/luns)"
PREPARE_TARGET = f"""svcadm enable -s stmf iscsi/target
stmfadm create-tg {TARGET}; stmfadm add-tg-member -g {TARGET} {TARGET}"""
ADD_ADDRESS = f"ipadm create-addr -t -T static -a {ADDRESS}/24 net0/bench"
DELETE_ADDRESS = "ipadm delete-addr net0/bench"


def sh(site, node, *lines):
    return site.lab.exec(node, ["/bin/sh", "-ec", "\n".join(filter(None, lines))], timeout=WITHIN_S).stdout


def build_config(options):
    resources = {"data": {"type": "zpool", "pool": "tank"}}
    if options.volumes:
        names = [f"tank/disks/vm-{lun}-disk-0" for lun in range(options.volumes)]
        volumes = {"volumes": names} if options.listed else {"volumes_below": "tank/disks"}
        resources["target"] = {"type": "iscsi-target", "target": TARGET, **volumes, "needs": ["data"]}
    if options.shares:
        resources["shares"] = {"type": "nfs-share", "dataset": "tank/home", "needs": ["data"]}
    resources["ip"] = {"type": "floating-ip", "address": f"{ADDRESS}/24", "needs": list(resources)}
    return {
        "cluster": "bench",
        "timing": {"timeout": "20s"},
        "nodes": {node: {"addresses": [f"10.0.0.{node[1]}", f"192.168.7.{node[1]}"]} for node in NODES},
        "links": {
            "lan1": {"type": "lan", "network": "10.0.0.0/24"},
            "lan2": {"type": "lan", "network": "192.168.7.0/24"},
        },
        "quorum": {"holders": {"disk1": {"type": "disk", "device": "/dev/rdsk/c0t5d0s6"}}},
        "groups": {"storage": {"nodes": list(NODES), "resources": resources}},
    }


def create_storage(site, options):
    """Create the pool, and serve it on n1 as the script does."""
    sh(site, "n1", "zpool create -o cachefile=none tank c0t1d0")
    if options.shares:
        sh(site, "n1", CREATE_SHARES.format(count=options.shares - 1))
    if options.volumes:
        for node in NODES:
            sh(site, node, PREPARE_TARGET)
        sh(site, "n1", CREATE_VOLUMES.format(last=options.volumes - 1), "IS_IMPORTED=yes", SERVE_VOLUMES)
        site.lab.exec("n2", ["/bin/sh", "-c", "cat > /var/tmp/luns"], input=sh(site, "n1", "cat /var/tmp/luns"))
    sh(site, "n1", ADD_ADDRESS)


def release_by_script(site, options, node):
    sh(site, node, DELETE_ADDRESS, options.volumes and RELEASE_VOLUMES, "zpool export tank")


def move_by_script(site, options, away, to):
    release_by_script(site, options, away)
    sh(site, to, "zpool import -o cachefile=none tank", options.volumes and SERVE_VOLUMES, ADD_ADDRESS)


def move_by_sundog(site, options, away, to):
    sh(site, away, f"sundog group move storage --node {to} --no-wait")
    site.until(f"the group is online on {to}", lambda: site.owner(to) == to, WITHIN_S)


def check_served(site, options, node):
    if options.volumes:
        assert sh(site, node, "stmfadm list-lu -v").count("View Entry Count  : 1") == options.volumes
        lun, guid = sh(site, node, "tail -1 /var/tmp/luns").split()
        assert sh(site, node, f"stmfadm list-view -l {guid}").split()[-1] == lun
    if options.shares:
        assert sh(site, node, "cat /etc/dfs/sharetab").count("/tank/home") == options.shares


def measure(site, options, move, wait_until_ready):
    """Return the seconds of each switchover, from n1 to n2 and back."""
    durations_s = []
    for away, to in [NODES, NODES[::-1]] * options.rounds:
        wait_until_ready(to, away)
        began = time.monotonic()
        move(site, options, away, to)
        durations_s.append(time.monotonic() - began)
        check_served(site, options, to)
    print(f"{move.__name__}: {', '.join(f'{one:.1f}' for one in durations_s)} s", flush=True)
    return statistics.median(durations_s)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--volumes", type=int, default=200, help="the number of volumes, or 0")
    parser.add_argument("--shares", type=int, default=500, help="the number of shared file systems, or 0")
    parser.add_argument("--listed", action="store_true", help="list the volumes in cluster.yaml")
    parser.add_argument("--rounds", type=int, default=1, help="how often to move there and back")
    options = parser.parse_args()
    plan = describe_lab("store", {node: describe_host(int(node[1]), DISKS) for node in NODES}, DISKS)
    with tempfile.TemporaryDirectory() as folder:
        Path(folder, "lab.yaml").write_text(json.dumps(plan))
        with Lab.up(Path(folder, "lab.yaml")) as lab:
            site = Site(lab, NODES, "storage")
            site.asks_each_s = 0.25
            install_cluster(site, build_config(options))
            create_storage(site, options)
            plain_s = measure(site, options, move_by_script, lambda to, away: None)
            # The cluster adopts the pool and its units, and so records their LUNs.
            sh(site, "n1", DELETE_ADDRESS)
            site.start()
            site.until("the group is online on n1", lambda: site.owner("n1") == "n1", WITHIN_S)
            sundog_s = measure(site, options, move_by_sundog, lambda to, away: site.until_fit(to, away, WITHIN_S))
    ratio = sundog_s / plain_s
    print(f"{options.volumes} volumes, {options.shares} shares: {ratio:.2f} times the script's time (goal: {GOAL})")
    return 0 if ratio <= GOAL else 1


if __name__ == "__main__":
    sys.exit(main())
