"""Fence levels of type `scsi`: shared disks whose SCSI-3 persistent reservations keep a node's writes out.

Shapes, checks, and the keys that nodes register (SPC-4, 5.13, Reservations).
"""

import re
from binascii import crc32
from typing import Any, Mapping, NamedTuple, Sequence

from sundog.config.fields import AbsPath, Word, quoted
from sundog.config.model import Cluster, FenceLevel
from sundog.config.sections import devices
from sundog.config.shape import Found, Key, ListOf, Named, Record, Report, Scalar
from sundog.kinds import FENCES

PREEMPT_ABORT = "preempt-abort"
PREEMPT = "preempt"
#: The slice or partition at the end of a Solaris disk's name: one reservation is for all of them.
_SLICE = re.compile(r"(?<=\d)[sp]\d+$")


class Method(Word):
    """How a key is taken off a disk: PREEMPT also leaves to the disk what it has of the node's commands already."""

    allowed = (PREEMPT_ABORT, PREEMPT)


class Scsi(NamedTuple):
    """Disks from which a node is kept by taking its key off them, through sg_persist(8)."""

    disks: tuple[str, ...]  # on every node that `devices` does not name
    cluster: str  # its name is half of every key
    method: str = PREEMPT_ABORT
    devices: tuple[tuple[str, tuple[str, ...]], ...] = ()  # of each node, where the paths differ

    def on(self, node: str) -> tuple[str, ...]:
        """Their paths there."""
        return dict(self.devices).get(node, self.disks)


_DISKS = ListOf(Scalar(AbsPath), least=1)
KEYS: Mapping[str, Key] = {
    "disks": Key(_DISKS, False, "raw devices, with the same paths on every node", "`devices` must be there"),
    "devices": Key(Named(_DISKS, least=1), False, "the raw devices of each node", "`disks` must be there"),
    "method": Key(Scalar(Method), False, "`preempt` is for disks that do not know the other", "`preempt-abort`"),
}


def key(cluster: str, node: str) -> int:
    """The reservation key of a node: 64 bits, never 0, the same after every boot."""
    return crc32(cluster.encode()) << 32 | (crc32(node.encode()) or 1)


def is_of(cluster: str, one: int) -> bool:
    """Is this the key of a node of the cluster?"""
    return one >> 32 == crc32(cluster.encode())


def whole(path: str) -> str:
    """The disk of a slice, block or raw: what one reservation is for."""
    return _SLICE.sub("", path.rpartition("/")[2])


def _bars(level: FenceLevel) -> bool:
    return isinstance(level.params, Scsi)


def disks_of(cluster: Cluster, node: str) -> tuple[str, ...]:
    """Those on which the node's own key must be before anything starts there."""
    return tuple(
        dict.fromkeys(disk for level in cluster.fence.get(node, ()) if _bars(level) for disk in level.params.on(node))
    )


def all_disks(cluster: Cluster, me: str) -> tuple[str, ...]:
    """Those of all nodes, as `me` has them: whoever leads must have its key there to take another's away."""
    return tuple(
        dict.fromkeys(
            disk
            for levels in cluster.fence.values()
            for level in levels
            if _bars(level)
            for disk in level.params.on(me)
        )
    )


def unnamed(cluster: Cluster, node: str, disks: Sequence[str]) -> list[str]:
    """Those of a pool's disks to which the node could write though its key is taken off all that a level names.

    Each level is a proof by itself, so each must name them all; without a level of type scsi there is none to name.
    """
    named = [{whole(disk) for disk in level.params.on(node)} for level in cluster.fence.get(node, ()) if _bars(level)]
    return [disk for disk in disks if any(whole(disk) not in one for one in named)]


def check(top: Record, report: Report) -> None:
    """Is every disk named once, is none of them needed by who has no key yet, and is no key shared?"""
    levels = [
        (node, item.value)
        for node, found in top.record("fence").items()
        for item in found.value
        if FENCES.trait(item.value.value("type"), "BARS")
    ]
    nodes = top.record("nodes").names
    votes = _without_a_key(top)
    for node, level in levels:
        devices.check(f"fence.{node}", level, nodes, report, "disks")
        own = level.record("devices")
        if len({len(found.value) for found in own.values()}) > 1:
            report.say(
                own.mark,
                f"fence.{node} names more disks on one node than on another",
                "name the same disks on each, by the paths that it has",
            )
        if "disks" in level:
            _check_disks(node, "", level["disks"], votes, report)
        for where, found in own.items():
            _check_disks(node, where, found, votes, report)
    if levels:
        _check_keys(top, report)


def _check_disks(node: str, where: str, disks: Found, votes: dict[devices.Place, str], report: Report) -> None:
    """The disks of a level, as `where` has them; "": all nodes."""
    seen: set[str] = set()
    for found in disks.value:
        disk = whole(str(found.value))
        if disk in seen:
            report.say(found.mark, f"fence.{node}: disk {disk} is there twice", "name each disk once")
        seen.add(disk)
        vote = next((name for (at, one), name in votes.items() if one == disk and where in ("", at)), "")
        if vote:
            report.say(
                found.mark,
                f"fence.{node}: {found.value} is on the disk of {vote}, which every node "
                "must be able to write to before it has a key there",
                "keep it on a disk that no fence device of type scsi names",
            )


def _without_a_key(top: Record) -> dict[devices.Place, str]:
    """Node and disk -> the holder or link that is on it."""
    found: dict[devices.Place, str] = {}
    holders = top.record("quorum").record("holders")
    links = top.record("links")
    for section, records in (("quorum.holders", holders), ("links", links)):
        for name, record in records.records():
            if record.value("type") == "disk":
                for node, device in devices.places(record, top.record("nodes").names):
                    found.setdefault((node, whole(device)), f"{section}.{name}")
    return found


def _check_keys(top: Record, report: Report) -> None:
    owners: dict[int, str] = {}
    for node, mark in top.record("nodes").names.items():
        other = owners.setdefault(key("", node), node)
        if other != node:
            report.say(
                mark,
                f"nodes {other} and {node} would have the same reservation key",
                f"call one of them otherwise than {quoted(node)}",
            )


def level_of(spec: Record, cluster: str) -> Scsi:
    """The parameters of a level without errors."""
    own: dict[str, Any] = {"method": str(spec.value("method"))} if "method" in spec else {}
    if "devices" in spec:
        own["devices"] = tuple((node, _paths(found)) for node, found in sorted(spec.record("devices").items()))
    return Scsi(_paths(spec["disks"]) if "disks" in spec else (), cluster, **own)


def _paths(disks: Found) -> tuple[str, ...]:
    return tuple(str(found.value) for found in disks.value)


def protection(level: Scsi) -> str:
    """What a guard by reservations does and does not do, for `sundog check`."""
    said = "paused, it cannot write to these disks, but to all others: name those of all its pools"
    if level.method == PREEMPT:
        said += "; by method preempt a disk may still carry out what it had of the node's commands before"
    return said
