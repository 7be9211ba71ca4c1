"""Builds a cluster shape of simulation/cluster_shapes.py as a lab, and injects its four faults in turn.

Each group has an address, and either a process or a zone on its own pool. The addresses on the hosts' interfaces show
where each group runs.
"""

import json
import time
from collections import Counter
from pathlib import Path

import yaml

from lab.site import Site, layout
from simulation.cluster_shapes import FAULTS
from sunlab.lab import Lab

NET = 125
WITHIN_S = 150
_ZONE = "create -b\nset zonepath=/p{0}/z\nset brand=sparse\nset autoboot=false\nset ip-type=shared\n"
_QUORUM_DISK = "quorum: {holders: {disk1: {type: disk, device: /dev/rdsk/c0t0d0s0}}}"


def address(group):
    return f"10.{NET}.0.{100 + int(group[1:])}/24"


def resources(group, zones):
    ip = {"type": "floating-ip", "address": address(group)}
    if not zones:
        return {"app": {"type": "exec", "start": "/usr/bin/sleep 100000 &"}, "ip": ip}
    return {
        "data": {"type": "zpool", "pool": f"p{group}"},
        "zone": {"type": "zone", "zone": group, "config": f"zones/{group}.cfg", "needs": ["data"]},
        "ip": {**ip, "zone": group, "needs": ["zone"]},
    }


def write_lab_files(folder: Path, shape, timeout):
    zoned = shape.groups if shape.zones else ()
    tied = len(shape.nodes) % 2 == 0
    disks = {"c0t0d0s0": {"size": "8M"}, **{f"c0t{group[1:]}d0s0": {"size": "96M"} for group in zoned}}
    place = layout(
        folder,
        "shape",
        NET,
        shape.nodes,
        _QUORUM_DISK if tied else "",
        disks=disks,
        files={f"/etc/sundog/zones/{group}.cfg": _ZONE.format(group) for group in zoned},
    )
    config = yaml.safe_load((folder / "cluster.yaml").read_text())
    config.update(
        timing={"timeout": timeout},
        recovery={"restarts": 0},
        groups={group: {**keys, "resources": resources(group, shape.zones)} for group, keys in shape.groups.items()},
    )
    for node in config["nodes"].values():
        node["capacity"] = dict(shape.capacity)
    (folder / "cluster.yaml").write_text(json.dumps(config, indent=1))
    return place


class Scenario:
    def __init__(self, lab, shape):
        self.lab = lab
        self.shape = shape
        self.site = Site(lab, shape.nodes, "g1")

    def start(self):
        for node in self.shape.nodes:
            self.lab.wait_booted(node, WITHIN_S)
        for group in self.shape.groups if self.shape.zones else ():
            for line in (
                f"zpool create -o cachefile=none p{group} /dev/dsk/c0t{group[1:]}d0s0",
                f"zonecfg -z {group} -f /etc/sundog/zones/{group}.cfg",
                f"zoneadm -z {group} install",
                f"zoneadm -z {group} detach",
                f"zonecfg -z {group} delete -F",
                f"zpool export p{group}",
            ):
                self.site.sh("n1", line)
        self.site.start()

    def homes(self, ask):
        """Return the owner and epoch of each group, or {} unless all groups are online."""
        groups = self.site.status(ask).get("groups", {})
        online = all(one["state"] == "online" for one in groups.values())
        return {name: (one["owner"], one["epoch"]) for name, one in groups.items() if online}

    def is_whole(self):
        """Return whether all groups are online, all voters answer, and nothing but capacity rules out any node."""
        if not self.homes("n1") or not all(self.site.status(node).get("lease_s") for node in self.shape.nodes):
            return False
        control = self.site.control("n1")
        return all(one["state"] == "answers" for one in control.ask(op="quorum")["quorum"]["holders"].values()) and all(
            one["verdict"].startswith(("fits", "chosen", "not enough"))
            for group in self.shape.groups
            for one in control.explain(group)["candidates"]
        )

    def survive(self, fault):
        """Inject a fault, check the result and undo the fault.

        Return the number of groups that moved, and the seconds until all groups were online.
        """
        site = self.site
        site.until("the cluster is healthy", self.is_whole, WITHIN_S)
        before = self.homes("n1")
        node = before["g1"][0]
        counts = Counter(owner for owner, _ in before.values())
        if fault == "standby dies":
            standbys = [one["node"] for one in site.control("n1").explain("g1")["candidates"] if one["node"] != node]
            node = min(standbys, key=counts.__getitem__)
        ask = next(other for other in self.shape.nodes if other != node)
        hit = ["g1"] if fault == "resource fails" else [group for group in before if before[group][0] == node]
        forecast = site.control(ask).ask(op="simulate", fail=node)["simulate"]["groups"]
        began = time.monotonic()
        self.strike(fault, node, ask)
        site.until(
            f"{fault}: {hit} have left {node}",
            lambda: (now := self.homes(ask)) and all(now[group][0] != node for group in hit),
            WITHIN_S,
        )
        took_s = time.monotonic() - began
        after = self.homes(ask)
        owners = {group: owner for group, (owner, _) in after.items()}
        assert [group for group in before if after[group] != before[group]] == hit
        assert max(Counter(owners.values()).values()) <= self.shape.most, owners
        if fault.endswith("dies"):
            assert owners == {group: one["to"] for group, one in forecast.items()}
        self.mend(fault, node, ask)
        for host in self.shape.nodes:
            shown = site.sh(host, "ipadm show-addr")
            assert {group for group in owners if address(group) in shown} == {
                group for group in owners if owners[group] == host
            }, shown
        return len(hit), took_s

    def strike(self, fault, node, ask):
        if fault == "host drained":
            self.site.sh(ask, f"sundog node drain {node} --reason patching --no-wait")
        elif fault == "resource fails":
            self.site.sh(
                node,
                "svcadm mark maintenance svc:/system/sundog/resource/"
                + ("zone:g1,zone" if self.shape.zones else "exec:g1,app"),
            )
        else:
            self.lab.kill(node)
            self.site.until(f"{node} is out", lambda: self.site.status(ask)["nodes"][node]["state"] == "out", WITHIN_S)

    def mend(self, fault, node, ask):
        if fault == "host drained":
            self.site.sh(ask, f"sundog node resume {node}")
        elif fault == "resource fails":
            self.site.sh(ask, "sundog group clear g1")
        else:
            self.lab.boot(node)
            self.lab.wait_booted(node, WITHIN_S)


def run_faults(folder, shape, timeout="3s"):
    """Return the number of moved groups and the recovery time for each fault. Raise AssertionError if a check fails."""
    with Lab.up(write_lab_files(folder, shape, timeout)) as lab:
        scenario = Scenario(lab, shape)
        scenario.start()
        return {fault: scenario.survive(fault) for fault in FAULTS}
