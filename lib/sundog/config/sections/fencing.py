"""The section `fence`: for each node, an ordered list of devices that can power it off or block its disk access.

This module has the keys, validation and model building that all device types share, and describes the protection that
results. The types are in sundog/fence/.
"""

from dataclasses import replace
from typing import Any

from sundog._interfaces.fence_type import FenceType, load_fence_type, load_fence_type_or_defaults
from sundog.config.fields import Boolean, Duration, Word, quoted
from sundog.config.model import Cluster, FenceLevel
from sundog.config.schema_shapes import Key, ParsedSection, ProblemCollector, Scalar, closest_match
from sundog.config.sections import fence_agents, ping_tie_breaker, scsi_fencing
from sundog.config.validation_errors import WARNING
from sundog.messages import join, msg

#: Keys that every type of device has.
COMMON = ("type", "timeout", "delay", "after", "early_failover")
#: With a ping tie-breaker, two nodes may fence each other. Fencing of the first node by name is delayed by this time.
HEAD_START_S = 5.0


class FenceTimeout(Duration):
    """The time that a device may take until it reports "off"."""

    kind = msg("a timeout")
    example = msg("5s, 20s or 1m; from 1s to 10m")
    least_s = 1
    most_s = 600


class Delay(Duration):
    kind = msg("a delay")
    example = msg("2s or 500ms; at most 1m")
    most_s = 60


class After(Word):
    allowed = ("start", "stay-off")


class Fencing(Word):
    """The value of `recovery.fencing`: whether a failover requires confirmation from a fence device."""

    allowed = ("required", "tried")


class UnfencedVms(Word):
    """The value of `unfenced_vms`: whether shared storage leaves a virtual machine that nobody has fenced."""

    allowed = ("warn", "notice", "wait", "accept")
    values_since = {"wait": 9}


def common_keys(kind: str) -> dict[str, Key]:
    """Return the keys that a device type has in addition to its own."""
    if load_fence_type_or_defaults(kind).IS_MANUAL:
        return {}
    keys = {"timeout": Key(Scalar(FenceTimeout)), "delay": Key(Scalar(Delay))}
    if load_fence_type_or_defaults(kind).BLOCKS_DISK_ACCESS:
        return keys
    keys["after"] = Key(Scalar(After))
    return keys if load_fence_type_or_defaults(kind).IS_HYPERVISOR else {**keys, "early_failover": Key(Scalar(Boolean))}


def check(top: ParsedSection, report: ProblemCollector) -> None:
    """Check that devices belong to existing nodes, that no two nodes share one, and that all levels can be reached."""
    nodes = top.record("nodes")
    owners: dict[tuple[str, ...], str] = {}
    hosts = {address.value.identity: name for name, spec in nodes.records() for address in spec.value("addresses", ())}
    for node, mark in top.record("fence").names.items():
        if nodes.names and node not in nodes.names:
            near = closest_match(node, nodes.names)
            report.say(
                mark,
                msg("fence names node {node}, which does not exist", node=quoted(node)),
                (msg("did you mean '{near}'? ", near=near) if near else "")
                + msg("nodes are {nodes}", nodes=", ".join(nodes.names)),
            )
    for node, found in top.record("fence").items():
        levels = [level.value for level in found.value]
        for position, level in enumerate(levels):
            kind = level.value("type")
            load_fence_type(kind).validate_keys(node, level, report)
            if load_fence_type_or_defaults(kind).IS_MANUAL and position < len(levels) - 1:
                report.say(
                    level.mark,
                    msg(
                        "fence.{node}: {kind} is not the last level, so the levels after it are never tried",
                        node=node,
                        kind=kind,
                    ),
                    msg("move it to the end of the list"),
                )
            device = _device_identity(level)
            other = owners.setdefault(device, node) if device else node
            mark = next((level[key].mark for key in ("address", "agent") if key in level), level.mark)
            if other != node:
                report.refuse(
                    mark,
                    msg(
                        "device {device} of node {node} is already used by node {other}",
                        device=device[0],
                        node=node,
                        other=other,
                    ),
                    msg("give every node its own device, or the wrong host is powered off"),
                )
            if device and device[0] in hosts:
                report.refuse(
                    mark,
                    msg(
                        "fence.{node}: {device} is an address of node {other} itself, which does not answer when "
                        "that node is down",
                        node=node,
                        device=device[0],
                        other=hosts[device[0]],
                    ),
                    msg("use the address of its controller, which 'ipmitool lan print' shows on that host"),
                )
        if len(levels) == 1 and load_fence_type(levels[0].value("type")).IS_MANUAL:
            report.say(
                levels[0].mark,
                msg(
                    "node {node} has only manual fencing: its groups wait for 'sundog fence confirm {node}'", node=node
                ),
                msg("add a fence device before it"),
                WARNING,
            )
    scsi_fencing.check(top, report)


def _device_identity(level: ParsedSection) -> tuple[str, ...]:
    """Return the device's identity, independent of the protocol.

    It is empty if the device is not specific to one host.
    """
    return tuple(load_fence_type(level.value("type")).identify_device(level))


def build_levels(top: ParsedSection) -> dict[str, tuple[FenceLevel, ...]]:
    """Build each node's fence levels from a section that has no errors."""
    cluster = str(top.value("cluster"))
    levels = {
        node: tuple(
            scsi_fencing.limit_to_attached(top, node, item.value, _build_level(item.value, cluster))
            for item in found.value
        )
        for node, found in top.record("fence").items()
    }
    delayed = any(level.delay_s for node_levels in levels.values() for level in node_levels)
    if delayed or len(levels) < 2 or not ping_tie_breaker.is_configured(top.record("quorum")):
        return levels
    first = min(levels)
    return {**levels, first: (replace(levels[first][0], delay_s=HEAD_START_S), *levels[first][1:])}


def _build_level(spec: ParsedSection, cluster: str) -> FenceLevel:
    kind = str(spec.value("type"))
    fence_type = load_fence_type(kind)
    if fence_type.defines(FenceType.read_params):
        params = fence_type.read_params(spec, cluster)
    else:
        params = fence_type.Params(**_type_params(spec))
    timeout_s = max(FenceLevel.timeout_s, fence_type.get_needed_time_s(params))
    return FenceLevel(
        kind,
        params,
        spec.value("timeout").seconds if "timeout" in spec else timeout_s,
        spec.value("delay").seconds if "delay" in spec else FenceLevel.delay_s,
        str(spec.value("after", FenceLevel.after)),
        _controller_address(spec),
        spec.value("early_failover") == "true" if "early_failover" in spec else None,
    )


def _controller_address(spec: ParsedSection) -> str:
    """Return the device's address if it has `early_failover: true`, serves one host and has a reliable "off"."""
    if spec.value("agent", "") in fence_agents.UNCERTAIN_OFF or spec.value("early_failover", "") != "true":
        return ""
    identity = _device_identity(spec)
    return identity[0] if identity[1:] == ("",) else ""


def _type_params(spec: ParsedSection) -> dict[str, Any]:
    return {name: _plain_value(found.value) for name, found in spec.items() if name not in COMMON}


def _plain_value(value: Any) -> Any:
    if isinstance(value, (list, tuple)):
        return tuple(_plain_value(item.value) for item in value)
    return value if isinstance(value, int) else str(value)


def level_label(level: FenceLevel) -> str:
    """Return a level's name in messages, such as "ipmi 10.9.0.1", "fence_ipmilan", "scsi c0t3d0, c0t4d0" or
    "manual".
    """
    label = load_fence_type(level.type).describe_device(level.params)
    return str(label or f"{level.type} {getattr(level.params, 'address', '')}").rstrip()


def must_reach(cluster: Cluster, me: str, node: str, level: FenceLevel) -> bool:
    """Return whether node `me` is expected to reach this fence device of `node`.

    Another site needs it only if the node has no neighbour to fence it, or if groups fail over between sites.
    """
    if not cluster.sites or me not in cluster.nodes:
        return True
    if isinstance(level.params, scsi_fencing.Scsi):
        return bool(level.params.on(me))
    site_nodes = cluster.sites[cluster.nodes[node].site]
    return me in site_nodes or len(site_nodes) == 1 or cluster.site_failover == "automatic"


def cuts_power(level: FenceLevel) -> bool:
    return (
        not load_fence_type_or_defaults(level.type).BLOCKS_DISK_ACCESS
        and not load_fence_type_or_defaults(level.type).IS_MANUAL
    )


def describe_protection(cluster: Cluster) -> list[str]:
    """Return one sentence for each node that says how it is fenced and what that protects against."""
    lines = []
    for node in cluster.nodes:
        levels = cluster.fence.get(node)
        if not levels:
            lines.append(
                msg(
                    "node {node}: no fence device; it resets itself when its lease expires, but a host that is "
                    "paused with its clock can corrupt its pools when it resumes",
                    node=node,
                )
            )
            continue
        names = join(msg(", then "), map(level_label, levels))
        lines.append(
            msg(
                "node {node}: {names}; {guarantee}",
                node=node,
                names=names,
                guarantee=_describe_guarantee(cluster, levels),
            )
        )
    return lines


def summarise_protection(cluster: Cluster) -> list[str]:
    """Like `describe_protection`, with one line for all nodes without a device.

    That line omits the danger to pools, which config/risks.py reports where it exists.
    """
    lines = [line for node, line in zip(cluster.nodes, describe_protection(cluster)) if cluster.fence.get(node)]
    unfenced = ", ".join(node for node in cluster.nodes if not cluster.fence.get(node))
    if unfenced:
        lines.append(
            msg("no fence device for {nodes}: such a node resets itself when its lease expires", nodes=unfenced)
        )
    return lines


def _describe_guarantee(cluster: Cluster, levels: tuple[FenceLevel, ...]) -> str:
    if cluster.recovery.fencing != "required":
        return msg("its groups fail over when its lease expires, even if fencing fails (recovery.fencing: tried)")
    barred = next((level.params for level in levels if isinstance(level.params, scsi_fencing.Scsi)), None)
    if barred is None:
        return msg("its groups fail over only when it is known to be off: a paused or hung host cannot write")
    protection = scsi_fencing.describe_protection(barred)
    if any(map(cuts_power, levels)):
        return msg(
            "its groups fail over only when its lease has expired and its key is removed from these "
            "disks, or it is known to be off: {protection}",
            protection=protection,
        )
    return msg(
        "its groups fail over only when its lease has expired and its key is removed from these disks: {protection}",
        protection=protection,
    )
