"""Fence levels of type `scsi`, which block a node's writes to shared disks with SCSI-3 persistent reservations.

This module has their shapes and validation, and derives the keys that nodes register (SPC-4, 5.13, Reservations).
"""

import re
from binascii import crc32
from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Any, NamedTuple

from sundog._interfaces.fence_type import load_fence_type_or_defaults
from sundog.config.fields import AbsPath, Word, quoted
from sundog.config.model import Cluster, FenceLevel
from sundog.config.schema_shapes import Key, ListOf, LocatedValue, Named, ParsedSection, ProblemCollector, Scalar
from sundog.config.sections import disk_paths, sites
from sundog.messages import join, msg

PREEMPT_ABORT = "preempt-abort"
PREEMPT = "preempt"
#: The slice or partition at the end of a Solaris disk name. A reservation covers the whole disk.
_SLICE = re.compile(r"(?<=\d)[sp]\d+$")


class PreemptMethod(Word):
    """How a key is removed from a disk.

    With PREEMPT, the disk still runs the commands that the node has already queued.
    """

    allowed = (PREEMPT_ABORT, PREEMPT)


class Scsi(NamedTuple):
    """The disks from which a node is fenced by removing its key with sg_persist(8)."""

    disks: tuple[str, ...]  # the paths on every node that is not in `devices`
    cluster: str  # the cluster's name, from which half of every key is derived
    method: str = PREEMPT_ABORT
    devices: tuple[tuple[str, tuple[str, ...]], ...] = ()  # the paths on each node, if they differ

    def on(self, node: str) -> tuple[str, ...]:
        """Return the disks' paths on `node`."""
        return dict(self.devices).get(node, self.disks)


_DISKS = ListOf(Scalar(AbsPath), least=1)
KEYS: Mapping[str, Key] = {
    "disks": Key(_DISKS, False, msg("raw devices, with the same paths on every node"), msg("`devices` is required")),
    "devices": Key(Named(_DISKS, least=1), False, msg("the raw devices of each node"), msg("`disks` is required")),
    "method": Key(
        Scalar(PreemptMethod),
        False,
        msg("`preempt` is for disks that do not support `preempt-abort`"),
        "`preempt-abort`",
    ),
}


def reservation_key(cluster: str, node: str) -> int:
    """Return a node's reservation key: 64 bits, never 0, and the same after every boot."""
    return crc32(cluster.encode()) << 32 | (crc32(node.encode()) or 1)


def is_cluster_key(cluster: str, one: int) -> bool:
    """Return whether a reservation key belongs to a node of the cluster."""
    return one >> 32 == crc32(cluster.encode())


def whole_disk(path: str) -> str:
    """Return the name of the disk that contains a block or raw slice. A reservation covers that disk."""
    return _SLICE.sub("", path.rpartition("/")[2])


def _is_scsi_level(level: FenceLevel) -> bool:
    return isinstance(level.params, Scsi)


def disks_to_register(cluster: Cluster, node: str) -> tuple[str, ...]:
    """Return the disks on which the node must register its key before it starts any group."""
    return tuple(
        dict.fromkeys(
            disk for level in cluster.fence.get(node, ()) if _is_scsi_level(level) for disk in level.params.on(node)
        )
    )


def all_fence_disks(cluster: Cluster, me: str) -> tuple[str, ...]:
    """Return the fence disks of all nodes, by their paths on node `me`.

    The leader needs its own key on a disk in order to remove another node's key.
    """
    return tuple(
        dict.fromkeys(
            disk
            for levels in cluster.fence.values()
            for level in levels
            if _is_scsi_level(level)
            for disk in level.params.on(me)
        )
    )


def shares_fence_disks(cluster: Cluster, one: str, other: str) -> bool:
    """Return whether both nodes are attached to the disks of some SCSI level. An unknown node may be."""
    return other not in cluster.nodes or any(
        _is_scsi_level(level) and level.params.on(one) and level.params.on(other)
        for levels in cluster.fence.values()
        for level in levels
    )


def limit_to_attached(top: ParsedSection, node: str, spec: ParsedSection, level: FenceLevel) -> FenceLevel:
    """Return a fence level of `node` without disk paths on the nodes that do not see its disks."""
    if not _is_scsi_level(level):
        return level
    attached = sorted(sites.fence_disk_nodes(top, node, spec))
    if len(attached) == len(top.record("nodes")):
        return level
    devices = tuple((name, level.params.on(name)) for name in attached)
    return replace(level, params=level.params._replace(disks=(), devices=devices))


def unfenced_disks(cluster: Cluster, node: str, disks: Sequence[str]) -> list[str]:
    """Return the disks of a pool to which the node could still write after a SCSI level has fenced it.

    Each level counts as proof by itself, so each must list all the disks. The result is empty if the node has no SCSI
    level.
    """
    named = [
        {whole_disk(disk) for disk in level.params.on(node)}
        for level in cluster.fence.get(node, ())
        if _is_scsi_level(level)
    ]
    return [disk for disk in disks if any(whole_disk(disk) not in level_disks for level_disks in named)]


def check(top: ParsedSection, report: ProblemCollector) -> None:
    """Check that no disk is listed twice or is needed before a node has registered, and that no two nodes
    share a key.
    """
    levels = [
        (node, item.value)
        for node, found in top.record("fence").items()
        for item in found.value
        if load_fence_type_or_defaults(item.value.value("type")).BLOCKS_DISK_ACCESS
    ]
    nodes = top.record("nodes").names
    unfenceable = _quorum_and_link_disks(top)
    for node, level in levels:
        disk_paths.check(f"fence.{node}", level, nodes, report, "disks", sites.fence_disk_nodes(top, node, level))
        by_node = level.record("devices")
        if len({len(found.value) for found in by_node.values()}) > 1:
            report.say(
                by_node.mark,
                msg("fence.{node} lists more disks on one node than on another", node=node),
                msg("list the same disks for every node, by their paths on that node"),
            )
        if "disks" in level:
            attached = sites.fence_disk_nodes(top, node, level)
            nearby = {place: user for place, user in unfenceable.items() if place[0] in attached}
            _check_disks(node, "", level["disks"], nearby, report)
        for where, found in by_node.items():
            _check_disks(node, where, found, unfenceable, report)
    if levels:
        _check_keys(top, report)


def _check_disks(
    node: str, where: str, disks: LocatedValue, unfenceable: dict[disk_paths.NodeDevice, str], report: ProblemCollector
) -> None:
    """Check a level's disks by their paths on node `where`, or on all nodes if `where` is empty."""
    seen: set[str] = set()
    for found in disks.value:
        disk = whole_disk(str(found.value))
        if disk in seen:
            report.say(
                found.mark,
                msg("fence.{node}: disk {disk} is listed twice", node=node, disk=disk),
                msg("remove the duplicate"),
            )
        seen.add(disk)
        user = next(
            (name for (at, other_disk), name in unfenceable.items() if other_disk == disk and where in ("", at)), ""
        )
        if user:
            report.say(
                found.mark,
                msg(
                    "fence.{node}: {device} is on the disk of {other}, which every node must be able to write "
                    "to before it has a key there",
                    node=node,
                    device=found.value,
                    other=user,
                ),
                msg("move that partition to a disk that no fence device of type scsi lists"),
            )


def _quorum_and_link_disks(top: ParsedSection) -> dict[disk_paths.NodeDevice, str]:
    """Return the quorum device or link that uses each disk, by node and disk."""
    users: dict[disk_paths.NodeDevice, str] = {}
    holders = top.record("quorum").record("holders")
    links = top.record("links")
    for section, records in (("quorum.holders", holders), ("links", links)):
        for name, record in records.records():
            if record.value("type") == "disk":
                for node, device in disk_paths.node_devices(record, sites.disk_nodes(top, name)):
                    users.setdefault((node, whole_disk(device)), f"{section}.{name}")
    return users


def _check_keys(top: ParsedSection, report: ProblemCollector) -> None:
    owners: dict[int, str] = {}
    for node, mark in top.record("nodes").names.items():
        other = owners.setdefault(reservation_key("", node), node)
        if other != node:
            report.say(
                mark,
                msg("nodes {other} and {node} would have the same reservation key", other=other, node=node),
                msg("rename one of them, for example {node}", node=quoted(node)),
            )


def build_params(spec: ParsedSection, cluster: str) -> Scsi:
    """Build the parameters of a fence level that has no errors."""
    options: dict[str, Any] = {"method": str(spec.value("method"))} if "method" in spec else {}
    if "devices" in spec:
        options["devices"] = tuple((node, _paths(found)) for node, found in sorted(spec.record("devices").items()))
    return Scsi(_paths(spec["disks"]) if "disks" in spec else (), cluster, **options)


def _paths(disks: LocatedValue) -> tuple[str, ...]:
    return tuple(str(found.value) for found in disks.value)


def describe_protection(level: Scsi) -> str:
    """Describe for `sundog check` what SCSI fencing protects against, and what it does not."""
    text = msg(
        "a paused host cannot write to these disks, but can write to all others: list the disks of all its pools"
    )
    if level.method == PREEMPT:
        text = join(
            "; ", (text, msg("with method preempt, a disk may still run commands that the node had already queued"))
        )
    return text
