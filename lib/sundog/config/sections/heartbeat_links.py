"""The section `links`: validates and builds the heartbeat links, and finds the links that connect two nodes."""

import ipaddress
from collections.abc import Mapping, Sequence
from functools import lru_cache
from typing import Any, ClassVar

from sundog.config.fields import AbsPath, Name, Network
from sundog.config.model import Cluster, DiskHolder, DiskLink, LanLink, NodeSpec, SerialLink
from sundog.config.schema_shapes import (
    Integer,
    Key,
    ListOf,
    Named,
    ParsedSection,
    ProblemCollector,
    Scalar,
    ScalarOrList,
    Section,
    Typed,
)
from sundog.config.sections import disk_paths, sites
from sundog.config.validation_errors import RISK, SourcePosition
from sundog.messages import join, msg

Link = LanLink | SerialLink | DiskLink


class SerialSpeed(Integer):
    """The speed of a serial line in bits per second, as termio(4I) supports it."""

    known: ClassVar[tuple[int, ...]] = (9600, 19200, 38400, 57600, 115200, 230400, 460800)

    def read(self, node: Any, report: ProblemCollector, path: str) -> Any:
        value = super().read(node, report, path)
        if value is not None and value not in self.known:
            report.say(
                SourcePosition(node.start_mark.line + 1, node.start_mark.column + 1),
                msg("{path} is {value}", path=path, value=value),
                msg("write one of {known}", known=", ".join(map(str, self.known))),
            )
            return None
        return value


LINK = Typed(
    {
        "lan": Section(
            {
                "type": Key(Scalar(Name), required=True),
                "network": Key(ScalarOrList(Network), required=True),
                "port": Key(Integer(1, 65535)),
            }
        ),
        "serial": Section(
            {
                "type": Key(Scalar(Name), required=True),
                "nodes": Key(ListOf(Scalar(Name), least=1), required=True),
                "device": Key(Scalar(AbsPath)),
                "devices": Key(Named(Scalar(AbsPath), least=1)),
                "speed": Key(SerialSpeed()),
            }
        ),
        "disk": Section(
            {"type": Key(Scalar(Name), required=True), **disk_paths.KEYS, "site": Key(Scalar(sites.SiteName))}
        ),
    }
)


def check(top: ParsedSection, report: ProblemCollector) -> None:
    """Check that serial and disk links conflict neither with each other nor with the rest of the configuration."""
    lines: dict[tuple[str, str], tuple[str, SourcePosition]] = {}
    disks: dict[tuple[str, str], tuple[str, SourcePosition]] = {}
    nodes = top.record("nodes").names
    holders = {
        place: name
        for name, holder in top.record("quorum").record("holders").records()
        for place in disk_paths.node_devices(holder, sites.disk_nodes(top, name))
    }
    for name, link in top.record("links").records():
        kind = str(link.value("type", ""))
        if kind == "serial":
            _check_serial(name, link, top, lines, report)
        elif kind == "disk":
            disk_paths.check(f"links.{name}", link, nodes, report, attached=sites.disk_nodes(top, name))
            for place, found in disk_paths.node_devices(link, sites.disk_nodes(top, name)).items():
                if _report_if_taken(disks, place, name, found.mark, report):
                    break  # the other nodes would report the same error
            _check_name(name, link, holders, top, report)


def _check_name(
    name: str,
    link: ParsedSection,
    holders: dict[disk_paths.NodeDevice, str],
    top: ParsedSection,
    report: ProblemCollector,
) -> None:
    """Check a disk link's name.

    Partitions are identified by name, so a link must not be mistaken for a voter or node.
    """
    mark = top.record("links").names[name]
    overlapping = {holders.get(place) for place in disk_paths.node_devices(link, sites.disk_nodes(top, name))}
    holder = next(
        (candidate for candidate in overlapping if candidate not in (None, name)), name if name in overlapping else None
    )
    if holder not in (None, name):
        report.say(
            mark,
            msg(
                "device {device} of link {name} is already used by quorum disk {holder}",
                device=disk_paths.describe_device(link),
                name=name,
                holder=holder,
            ),
            msg(
                "give both the same name, or remove the link: quorum disk {holder} already carries the disk heartbeat",
                holder=holder,
            ),
        )
    elif holder and None in overlapping:
        report.say(
            mark,
            msg(
                "link {name} and quorum disk {name} are the same partition on some nodes, but not on others", name=name
            ),
            msg("use the same devices, or remove the link: the quorum disk already carries the disk heartbeat"),
        )
    elif name in top.record("nodes").names or holder is None and name in top.record("quorum").record("holders").names:
        if name in top.record("nodes").names:
            problem = msg("link {name} has the same name as an unrelated node", name=name)
        else:
            problem = msg("link {name} has the same name as an unrelated quorum device", name=name)
        report.say(
            mark,
            problem,
            msg("choose another name"),
        )


def _report_if_taken(
    known: dict[disk_paths.NodeDevice, tuple[str, SourcePosition]],
    at: disk_paths.NodeDevice,
    name: str,
    mark: SourcePosition,
    report: ProblemCollector,
) -> bool:
    """Report an error if another link already uses the device. Return whether one does."""
    before = known.get(at)
    if before is not None:
        report.say(
            mark,
            msg(
                "device {device} of link {name} is already used by link {other} on line {line}",
                device=at[1],
                name=name,
                other=before[0],
                line=before[1].line,
            ),
            msg("give every link its own device"),
        )
    known[at] = (name, mark)
    return before is not None


def _check_serial(
    name: str,
    link: ParsedSection,
    top: ParsedSection,
    lines: dict[Any, tuple[str, SourcePosition]],
    report: ProblemCollector,
) -> None:
    ends = _serial_ends(name, link, top, report)
    devices = link.record("devices")
    if ("device" in link) == ("devices" in link):
        report.say(
            link.mark,
            msg("link {name} has both device and devices", name=name)
            if "device" in link
            else msg("link {name} has no device", name=name),
            msg("write 'device: /dev/cua/a', or 'devices: {n1: /dev/cua/a, n2: /dev/cua/b}'"),
        )
        return
    for node, mark in devices.names.items():
        if ends and node not in ends:
            report.say(
                mark,
                msg("node {node} is not at an end of link {name}", node=node, name=name),
                msg("it joins {ends}", ends=join(msg(" and "), ends)),
            )
    for node in ends:
        found = link["device"] if "device" in link else devices.get(node)
        if found is None:
            report.say(
                link.mark,
                msg("link {name} has no device on node {node}", name=name, node=node),
                msg("add {node} to its devices", node=node),
            )
        else:
            _report_if_taken(lines, (node, str(found.value)), name, found.mark, report)


def _serial_ends(name: str, link: ParsedSection, top: ParsedSection, report: ProblemCollector) -> list[str]:
    """Return the two nodes that a serial line connects. If they are not two valid nodes, report that and return []."""
    if "nodes" not in link:
        return []
    nodes, mark, _ = link["nodes"]
    ends = [str(node.value) for node in nodes]
    for node in nodes:
        if str(node.value) not in top.record("nodes").names:
            report.say(
                node.mark,
                msg("link {name}: there is no node {node}", name=name, node=node.value),
                msg("name two of {nodes}", nodes=", ".join(top.record("nodes").names)),
            )
            return []
    if len(ends) != 2 or ends[0] == ends[1]:
        report.say(
            mark,
            msg("serial link {name} joins {count} nodes", name=name, count=len(set(ends))),
            msg("name the two nodes at its ends"),
        )
        return []
    return ends


def check_redundancy(top: ParsedSection, report: ProblemCollector, lans: int) -> None:
    """Check that there is a LAN link, and that the failure of one link does not look like the failure of a node."""
    links = top.record("links")
    node_count = len(top.record("nodes").names)
    if len(links.names) == 1 and node_count > 1:
        # A witness is probably reached over that link too.
        has_disk = any(holder.value("type") == "disk" for _, holder in top.record("quorum").record("holders").records())
        template = (
            msg("link {link} is the only heartbeat link: when it fails, only the quorum disk connects the nodes")
            if node_count == 2 and has_disk
            else msg("link {link} is the only heartbeat link: when it fails, nodes reset themselves")
        )
        report.say(
            top["links"].key,
            template.format(link=next(iter(links.names))),
            msg("add a second link over other switches, or a serial line"),
            RISK,
        )
    elif not lans and links.names:
        report.say(
            top["links"].key,
            msg("no link is a LAN: a serial line is slow, and a disk carries no configuration"),
            msg("add a link of type lan"),
        )


def build(links: ParsedSection, top: ParsedSection | None = None) -> Mapping[str, Link]:
    """Build the links from a configuration that has no errors. With `top`, disks are limited to their sites."""
    return {name: _build_link(name, link, top) for name, link in links.records()}


def _build_link(name: str, link: ParsedSection, top: ParsedSection | None) -> Link:
    kind = str(link.value("type"))
    if kind == "disk":
        paths = disk_paths.build_attached_paths(top, name, link) if top else disk_paths.build_paths(link)
        return DiskLink(name, *paths)
    if kind == "serial":
        ends = [str(node.value) for node in link.value("nodes")]
        devices = {node: str(found.value) for node, found in link.record("devices").items()}
        return SerialLink(
            name,
            {node: devices.get(node) or str(link.value("device")) for node in ends},
            link.value("speed", SerialLink.speed),
        )
    first, *routed = (str(found.value) for found in link.value("network"))
    return LanLink(name, first, link.value("port", LanLink.port), tuple(routed))


def is_in_subnets(address: str, subnets: Sequence[str]) -> bool:
    return any(_is_in_subnet(address, subnet) for subnet in subnets)


@lru_cache(maxsize=4096)  # each forecast of an outage asks this for every node and link
def _is_in_subnet(address: str, network: str) -> bool:
    return ipaddress.ip_address(address) in ipaddress.ip_network(network)


def address_on(node: NodeSpec, link: LanLink) -> str | None:
    """Return the node's address in the link's network, or None if it has none."""
    return next((address for address in node.addresses if is_in_subnets(address, link.networks)), None)


def lan_endpoints(cluster: Cluster, node: str) -> Mapping[str, tuple[str, int]]:
    """Return the node's address and the port for each LAN link to which the node is connected."""
    endpoints = {}
    for name, link in cluster.links.items():
        address = address_on(cluster.nodes[node], link) if isinstance(link, LanLink) else None
        if isinstance(link, LanLink) and address is not None:
            endpoints[name] = (address, link.port)
    return endpoints


def links_between(cluster: Cluster, one: str, other: str) -> tuple[str, ...]:
    """Return the links that carry frames between two nodes: their common networks, and serial lines that
    connect them.
    """
    lans = lan_endpoints(cluster, one).keys() & lan_endpoints(cluster, other).keys()
    return tuple(
        name
        for name, link in cluster.links.items()
        if name in lans or (isinstance(link, SerialLink) and link.devices.keys() == {one, other})
    )


def disk_heartbeat_names(cluster: Cluster) -> tuple[str, ...]:
    """Return the names of all partitions that carry disk heartbeats: quorum disks and disk links."""
    votes = {name for name, holder in cluster.holders.items() if isinstance(holder, DiskHolder)}
    return tuple(sorted({*votes, *cluster.heartbeat_disks}))
