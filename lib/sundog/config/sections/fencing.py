"""The section `fence`: for each node an ordered list of devices that can end or bar it, and what it protects from.

What all types share: keys, checks, and the way into the model. The types are in sundog/fence/.
"""

from dataclasses import replace
from typing import Any

from sundog.config.fields import Duration, Word, quoted
from sundog.config.model import Cluster, FenceLevel
from sundog.config.problems import WARNING
from sundog.config.sections import arbiter, scsi
from sundog.config.shape import Key, Record, Report, Scalar, nearest
from sundog.kinds import FENCES

#: Keys that every type of device has.
COMMON = ("type", "timeout", "delay", "after")
#: Two nodes with a ping arbiter may each have the other switched off: the first by name is asked for so much later.
HEAD_START_S = 5.0


class Patience(Duration):
    """How long a device may take until it reads back "off"."""

    kind = "a timeout"
    example = "5s, 20s or 1m; from 1s to 10m"
    least_s = 1
    most_s = 600


class Delay(Duration):
    kind = "a delay"
    example = "2s or 500ms; at most 1m"
    most_s = 60


class After(Word):
    allowed = ("start", "stay-off")


class Fencing(Word):
    """recovery.fencing: does a takeover need the device's word?"""

    allowed = ("required", "tried")


def common(kind: str) -> dict[str, Key]:
    """The keys that a type of device has besides its own."""
    if FENCES.trait(kind, "BY_HAND"):
        return {}
    keys = {"timeout": Key(Scalar(Patience)), "delay": Key(Scalar(Delay))}
    return keys if FENCES.trait(kind, "BARS") else {**keys, "after": Key(Scalar(After))}


def check(top: Record, report: Report) -> None:
    """Do devices belong to nodes, each to one; does an order make sense?"""
    nodes = top.record("nodes")
    owners: dict[tuple[str, ...], str] = {}
    hosts = {one.value.identity: name for name, spec in nodes.records() for one in spec.value("addresses", ())}
    for node, mark in top.record("fence").names.items():
        if nodes.names and node not in nodes.names:
            near = nearest(node, nodes.names)
            report.say(
                mark,
                f"fence names node {quoted(node)}, which there is not",
                (f"did you mean '{near}'? " if near else "") + f"nodes are {', '.join(nodes.names)}",
            )
    for node, found in top.record("fence").items():
        levels = [level.value for level in found.value]
        for position, level in enumerate(levels):
            kind = level.value("type")
            own = FENCES.hook(kind, "check")
            if own:
                own(node, level, report)
            if FENCES.trait(kind, "BY_HAND") and position < len(levels) - 1:
                report.say(
                    level.mark,
                    f"fence.{node}: {kind} is not the last, and nothing after it is tried",
                    "write it as the last of the list",
                )
            device = _identity(level)
            other = owners.setdefault(device, node) if device else node
            mark = next((level[key].mark for key in ("address", "agent") if key in level), level.mark)
            if other != node:
                report.refuse(
                    mark,
                    f"device {device[0]} of node {node} is node {other}'s already",
                    "give every node its own, or it switches off the wrong host",
                )
            if device and device[0] in hosts:
                report.refuse(
                    mark,
                    f"fence.{node}: {device[0]} is an address of node {hosts[device[0]]} itself, which "
                    "does not answer when that is dead",
                    "write the address of its controller: ipmitool lan print, on that host",
                )
        if len(levels) == 1 and FENCES.trait(levels[0].value("type"), "BY_HAND"):
            report.say(
                levels[0].mark,
                f"node {node} has no device but an operator: its groups wait for 'sundog fence confirm {node}'",
                "add a device before it",
                WARNING,
            )
    scsi.check(top, report)


def _identity(level: Record) -> tuple[str, ...]:
    """What a device is known by, whatever way it is spoken to; empty: it is no device for one host alone."""
    own = FENCES.hook(level.value("type"), "identity")
    if own:
        return tuple(own(level))
    return (level.value("address").identity, str(level.value("system", ""))) if "address" in level else ()


def levels_of(top: Record) -> dict[str, tuple[FenceLevel, ...]]:
    """The model of a section without errors."""
    cluster = str(top.value("cluster"))
    levels = {
        node: tuple(_level(item.value, cluster) for item in found.value) for node, found in top.record("fence").items()
    }
    delayed = any(level.delay_s for own in levels.values() for level in own)
    if delayed or len(levels) < 2 or not arbiter.is_asked(top.record("quorum")):
        return levels
    first = min(levels)
    return {**levels, first: (replace(levels[first][0], delay_s=HEAD_START_S), *levels[first][1:])}


def _level(spec: Record, cluster: str) -> FenceLevel:
    kind = str(spec.value("type"))
    build = FENCES.hook(kind, "build")
    takes_s = FENCES.hook(kind, "takes_s")
    params = build(spec, cluster) if build else FENCES.module(kind).Params(**_own(spec))
    timeout_s = max(FenceLevel.timeout_s, takes_s(params) if takes_s else 0)
    return FenceLevel(
        kind,
        params,
        spec.value("timeout").seconds if "timeout" in spec else timeout_s,
        spec.value("delay").seconds if "delay" in spec else FenceLevel.delay_s,
        str(spec.value("after", FenceLevel.after)),
    )


def _own(spec: Record) -> dict[str, Any]:
    return {
        name: found.value if isinstance(found.value, int) else str(found.value)
        for name, found in spec.items()
        if name not in COMMON
    }


def name_of(level: FenceLevel) -> str:
    """What messages call a level: "ipmi 10.9.0.1", "fence_ipmilan", "scsi c0t3d0, c0t4d0", "manual"."""
    label = FENCES.hook(level.type, "label")
    return str(label(level.params) if label else f"{level.type} {getattr(level.params, 'address', '')}").rstrip()


def cuts_power(level: FenceLevel) -> bool:
    return not FENCES.trait(level.type, "BARS") and not FENCES.trait(level.type, "BY_HAND")


def protection(cluster: Cluster) -> list[str]:
    """One sentence for each node: what makes sure that it is off, and what that protects from."""
    told = []
    for node in cluster.nodes:
        levels = cluster.fence.get(node)
        if not levels:
            told.append(
                f"node {node}: no fence device; it resets itself at the end of its lease, but a host that is "
                "paused with its clock may write when it wakes up"
            )
            continue
        names = ", then ".join(map(name_of, levels))
        told.append(f"node {node}: {names}; {_how(cluster, levels)}")
    return told


def _how(cluster: Cluster, levels: tuple[FenceLevel, ...]) -> str:
    if cluster.recovery.fencing != "required":
        return "its groups start elsewhere at the end of its lease all the same (recovery.fencing: tried)"
    barred = next((level.params for level in levels if isinstance(level.params, scsi.Scsi)), None)
    if barred is None:
        return "its groups start elsewhere only when it is known to be off: a paused or hanging host cannot write"
    others = any(map(cuts_power, levels))
    return (
        f"its groups start elsewhere only when its lease is over and its key is off these disks"
        f"{', or it is known to be off' if others else ''}: {scsi.protection(barred)}"
    )
