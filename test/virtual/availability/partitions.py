"""Clusters of three to eight nodes with a group on each, and the judge of their partitions and failures.

A trouble is a coroutine that takes a `Room`, injects faults, and returns when they are to be repaired. The judge knows
only the cables and the power: it never asks Sundog which hosts could have been spared.
"""

import asyncio
import itertools
from collections.abc import Callable
from typing import NamedTuple

from sundog.config.model import NEW_CLUSTER_TIMEOUT_S
from virtual.cabling import Cabling
from virtual.cluster import run_cluster
from virtual.shapes import DISK, Shape, format_group

DISK_NAME = "disk1"
#: Longer than a lease and the wait for it, so that a trouble of this length reveals every reset.
LASTING_S = 4 * NEW_CLUSTER_TIMEOUT_S
_BOOT_S = 30.0
_SETTLE_S = 15.0
_RECOVERY_S = 120.0
_POLL_S = 0.25


class Case(NamedTuple):
    trouble: Callable
    size: int
    has_disk: bool = False
    spares_all: bool = False  # no host may be reset, even without a majority of the configured votes

    @property
    def name(self):
        return f"{self.trouble.__name__}-{self.size}{'-disk' if self.has_disk else ''}"


def row(trouble, sizes=(3, 4, 5, 8), disks=(False, True), **settings):
    """Return the cases of one trouble, for `matrix.with_tiers`."""
    return [Case(trouble, size, has_disk, **settings) for size in sizes for has_disk in disks]


def build_source(size, has_disk=False, has_fencing=False):
    """Return a cluster with the timeout of a new one. The group gN prefers the node nN."""
    shape = Shape(size, DISK if has_disk else "", has_fencing)
    groups = "\ngroups:\n"
    for index in range(size):
        resources = {
            "ip": f"type: floating-ip, address: 192.0.2.{101 + index}/24",
            "app": f"type: exec, start: /opt/app{index} start, stop: /opt/app{index} stop, needs: [ip]",
        }
        groups += format_group(f"g{index + 1}", shape.list_nodes(index), resources)
    return shape.build(groups, NEW_CLUSTER_TIMEOUT_S)


class Room:
    """The machines and their cables. `leader` and `members` are the names of the nodes when the trouble begins."""

    def __init__(self, cluster):
        self.cluster = cluster
        self.network = cluster.network
        self.cabling = Cabling(cluster)
        self.names = list(cluster.config.nodes)
        self.has_disk = DISK_NAME in cluster.config.source
        self.leader = ""
        self.members = []
        self.outvoted = set()  # the hosts that have been without a majority at some time
        for machine in cluster.machines:
            machine.reboot_s = _BOOT_S

    # ---- faults

    def cut(self, senders, receivers, link=None):
        """Drop what these nodes send to those, in one direction: on one link, or on all."""
        subnet = self.cluster.config.subnets[link][0] if link else None
        for sender, receiver in itertools.product(senders, receivers):
            self.network.cut(sender, receiver, subnet)

    def keep_only(self, pairs):
        """Cut every path between two nodes, except between these pairs."""
        kept = {frozenset(pair) for pair in pairs}
        for first, second in itertools.combinations(self.names, 2):
            if {first, second} not in kept:
                self.cluster.partition([first], [second])

    def repair(self):
        """End the faults of paths and devices, and switch every host on."""
        self.cluster.heal()
        self.network.restore_quality()
        for device in self.cluster.devices.values():
            device.repair()
        for machine in self.cluster.machines:
            if not machine.has_power:
                machine.power_on()

    # ---- what the cables allow

    def has_path(self, sender, receiver):
        """Return whether a network carries datagrams in that direction, although it may lose some."""
        addresses = self.cluster.config.nodes[receiver].addresses
        is_open = any(not self.network.is_cut(sender, receiver, address) for address in addresses)
        return is_open and self.cluster[sender].is_on and self.cluster[receiver].is_on

    def reaches_disk(self, name):
        if not self.has_disk or not self.cluster[name].is_on:
            return False
        disk = self.cluster.device(DISK_NAME)
        return not (disk.error or disk.is_hung or self.network.is_cut(name, DISK_NAME))

    def _can_send(self, sender, receiver):
        if self.has_path(sender, receiver) or (self.reaches_disk(sender) and self.reaches_disk(receiver)):
            return True
        return any(self.has_path(sender, other) and self.has_path(other, receiver) for other in self.names)

    def reaches_majority(self, name):
        """Return whether the host converses with most votes: directly, through one other node, or through the disk."""
        nodes = sum(self._can_send(name, other) and self._can_send(other, name) for other in self.names)
        return 2 * (nodes + self.reaches_disk(name)) > len(self.names) + self.has_disk

    def watch(self):
        """Note the hosts that have no majority, now and from then on."""
        self.outvoted.update(name for name in self.names if not self.reaches_majority(name))
        self.cluster.scheduler.call_later(_POLL_S, self.watch)

    # ---- what has happened

    def is_whole(self):
        """Return whether all nodes are members and all groups are online."""
        are_members = all(machine.is_member for machine in self.cluster.machines)
        return are_members and all(self.cluster.is_online(group) for group in self.cluster.config.groups)

    def list_needless_resets(self, spares_all=False):
        reset = [machine.name for machine in self.cluster.machines if machine.punishments]
        return [name for name in reset if spares_all or name not in self.outvoted]

    def has_kept_its_group(self, name):
        """Return whether the node's own group has run there since its first start."""
        group = f"g{name[1:]}"
        methods = [method for method, _ in self.cluster[name].resource(group, "app").runs]
        return self.cluster[name].runs(group) and methods == ["start"]


def run_room(tmp_path, size, scene, has_disk=False, has_fencing=False):
    """Return the result of `await scene(room)`, which begins when every node runs its group."""

    async def play(cluster):
        room = Room(cluster)
        cluster.boot()
        await cluster.until(room.is_whole, 60)
        await asyncio.sleep(_SETTLE_S)
        assert all(room.has_kept_its_group(name) for name in room.names)
        room.leader = cluster.machines[0].run.node.leader
        room.members = [name for name in room.names if name != room.leader]
        room.watch()
        cluster.note("test", f"the trouble begins; {room.leader} leads")
        return await scene(room)

    return run_cluster(tmp_path, build_source(size, has_disk, has_fencing), play, boots=False)


def check_no_healthy_host_is_reset(tmp_path, case):
    """Play a case, repair its faults, and wait for the recovery. The cluster itself fails if a group has two owners."""

    async def scene(room):
        await case.trouble(room)
        room.cluster.note("test", "the repair")
        room.repair()
        await room.cluster.until(room.is_whole, _RECOVERY_S)
        await asyncio.sleep(_SETTLE_S)
        assert room.list_needless_resets(case.spares_all) == []
        assert room.is_whole()

    run_room(tmp_path, case.size, scene, case.has_disk)
