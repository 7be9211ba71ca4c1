"""What this host lacks to be a node of a configured cluster. Nothing is changed, no fence device asked."""

import os
from typing import Optional

from sundog.config.model import Cluster, DiskHolder, LanLink, PassiveHolder, SerialLink, WitnessHolder
from sundog.config.sections.paths import Link, address_on

PARTITION = "check the disk's path with 'format', and run this as root"
PORT = "'ls -lL /dev/cua /dev/term' shows the ports and whose they are; run this as root"


def objections(cluster: Cluster) -> list[str]:
    """What this host lacks to be a node of `cluster`."""
    from sundog.errors import ConfigProblem
    from sundog.link.key import load_key, must_be_ours
    from sundog.solaris.watchdog import missing

    found = []
    try:
        if not cluster.single or os.path.lexists(cluster.key_file):
            load_key(cluster.key_file)
            must_be_ours(cluster.key_file)
    except ConfigProblem as error:
        found.append(str(error))
    name = cluster.name if cluster.single else os.uname().nodename.split(".")[0]
    if name not in cluster.nodes:
        found.append(f"its name {name} is not among the nodes; name it as 'hostname' prints it, without the domain")
    found += [text for holder in cluster.holders.values() for text in holder_objections(holder, name)]
    if name in cluster.nodes:
        found += [text for link in cluster.links.values() for text in link_objections(cluster, name, link)]
        found += type_objections(cluster, name)
    if cluster.protection.watchdog:
        found += missing(cluster.protection.watchdog)
    return found + fence_objections(cluster, name) + message_objections(cluster)


def message_objections(cluster: Cluster) -> list[str]:
    """What alerts and cluster links need on every host: their packages, passwords and keys."""
    from sundog import alert
    from sundog.errors import ConfigProblem
    from sundog.link.key import load_key

    found = [
        f"alert {name}: {text}" for name, one in cluster.alerts.items() for text in alert.lacks(one.type, one.params)
    ]
    for name, link in cluster.cluster_links.items():
        try:
            load_key(link.key_file)
        except ConfigProblem as error:
            found.append(f"cluster link {name}: {error}")
    return found


def type_objections(cluster: Cluster, name: str) -> list[str]:
    """What the resources that may come to this host need of it, as their types tell, and what their monitors need."""
    from sundog import monitor
    from sundog.resource import RESOURCES, hook

    found: list[object] = []
    for one in (one for group in cluster.groups.values() if name in group.nodes for one in group.resources):
        lacks = hook(one.type, "lacks")
        found += [*RESOURCES.lacking(one.type), *(lacks(one.params, cluster.files) if lacks is not None else ())]
    found += [
        text
        for group in cluster.groups.values()
        if name in group.nodes
        for one in group.monitors
        for text in monitor.lacks(one)
    ]
    found += [text for one in cluster.monitors for text in monitor.lacks(one)]
    return list(dict.fromkeys(map(str, found)))


def link_objections(cluster: Cluster, name: str, link: Link) -> list[str]:
    """What this host lacks to be `name` on a link."""
    if isinstance(link, LanLink):
        address = address_on(cluster.nodes[name], link)
        return [] if address is None else address_objections(link.name, address)
    if isinstance(link, SerialLink):
        return device_objections(f"link {link.name}", link.devices.get(name), PORT)
    beating = cluster.beating.get(link.name)
    return partition_objections(f"link {link.name}", beating.on(name)) if beating else []


def device_objections(what: str, device: Optional[str], remedy: str) -> list[str]:
    """None: there is nothing to look at."""
    if device is None or os.access(device, os.R_OK | os.W_OK):
        return []
    trouble = "cannot be read and written" if os.path.exists(device) else "is not there"
    return [f"{what}: {device} {trouble}; {remedy}"]


def partition_objections(what: str, device: str) -> list[str]:
    """Of a partition that votes or beats. No path: this host is no node, which is said already."""
    from sundog.link.partition import disklabel, label

    pool = "" if disklabel.seen(label.begins(device, disklabel.SIZE)) else label.pool_of_disk(device)
    if pool:
        return [
            f"{what}: all of the disk of {device} belongs to the ZFS pool {pool}, which leaves no slice for it; "
            "choose a partition of another disk"
        ]
    return device_objections(what, device or None, PARTITION)


def address_objections(link: str, address: str) -> list[str]:
    """An address that can be bound is this host's."""
    import socket

    with socket.socket(socket.AF_INET6 if ":" in address else socket.AF_INET, socket.SOCK_DGRAM) as sock:
        try:
            sock.bind((address, 0))
        except OSError as error:
            return [
                f"link {link}: {address} cannot be used here: {error.strerror}; 'ipadm show-addr' lists the "
                "addresses of this host"
            ]
    return []


def holder_objections(holder: PassiveHolder, node: str = "") -> list[str]:
    """What this host, `node`, lacks to use a vote holder."""
    from sundog.errors import ConfigProblem

    if isinstance(holder, DiskHolder):
        return partition_objections(f"holder {holder.name}", holder.on(node))
    if isinstance(holder, WitnessHolder):
        return [unreached("witness " + holder.name, holder.address, holder.port)] * (
            not reached(holder.address, holder.port)
        )
    from sundog.link.ensemble import login_of, tls_of
    from sundog.link.zookeeper import require_kazoo

    found = []
    try:
        require_kazoo()
        login_of(holder)
        tls_of(holder)
    except ConfigProblem as error:
        found.append(str(error))
    servers = [server.rpartition(":") for server in holder.servers]
    return found + [
        unreached("ZooKeeper server", host.strip("[]"), int(port))
        for host, _, port in servers
        if not reached(host.strip("[]"), int(port))
    ]


def reached(address: str, port: int) -> bool:
    import socket

    try:
        socket.create_connection((address, port), timeout=3).close()
    except OSError:
        return False
    return True


def unreached(what: str, address: str, port: int) -> str:
    return f"{what}: {address} port {port} takes no connection from here; does it run, and may this host reach it?"


def fence_objections(cluster: Cluster, name: str) -> list[str]:
    """What this host lacks to use the fence devices: password files, ipmitool, agents. No device is asked."""
    from sundog.fence.parts.device import FenceFailed
    from sundog.fence.parts.sequence import device_of

    found = []
    for node, levels in cluster.fence.items():
        for level in levels:
            try:
                device_of(level, node, name).ready()
            except FenceFailed as error:
                found.append(f"fence device of {node}: {error}")
    return list(dict.fromkeys(found)) + controller_objections(cluster, name)


def controller_objections(cluster: Cluster, name: str) -> list[str]:
    """Has another node's fence the address of this host's own controller? A test of the devices does not find that out,
    as all hosts are on."""
    from ipaddress import ip_address

    from sundog.joining.here import controller
    from sundog.solaris.run import run

    others = {
        ip_address(level.params.address): node
        for node, levels in cluster.fence.items()
        if node != name
        for level in levels
        if hasattr(level.params, "address") and name in cluster.nodes
    }
    own = controller(run) if others else ""
    node = others.get(ip_address(own)) if own else None
    return (
        [
            f"fence device of {node}: {own} is the controller of this host, {name}, which would be switched off in its "
            "place; exchange the addresses"
        ]
        if node
        else []
    )
