"""Finds the prerequisites that this host is missing to be a node. It changes nothing, and contacts no fence device."""

import os
import socket
from ipaddress import ip_address

from sundog.config.model import Cluster, DiskHolder, LanLink, PassiveHolder, SerialLink, WitnessHolder
from sundog.config.sections.heartbeat_links import Link, address_on
from sundog.errors import ConfigProblem
from sundog.messages import msg, strerror
from sundog.net.key_files import load_key, require_trusted_owner
from sundog.resource._callers.check_kinds import CheckKind

PARTITION_REMEDY = msg("check the disk's path with 'format', and run this as root")
SERIAL_PORT_REMEDY = msg("'ls -lL /dev/cua /dev/term' shows the ports and their owners; run this as root")


def find_missing_prerequisites(cluster: Cluster) -> list[str]:
    """Return the prerequisites that this host is missing to be a node of `cluster`."""
    from sundog.resource._callers.needed_facets import list_missing_facets
    from sundog.solaris.ipmitool import missing_prerequisites

    problems = []
    try:
        if not cluster.single or os.path.lexists(cluster.key_file):
            load_key(cluster.key_file)
            require_trusted_owner(cluster.key_file)
    except ConfigProblem as error:
        problems.append(str(error))
    name = cluster.name if cluster.single else os.uname().nodename.split(".")[0]
    if name not in cluster.nodes:
        problems.append(
            msg(
                "its name {name} is not among the nodes; name it as 'hostname' prints it, without the domain", name=name
            )
        )
    problems += [text for holder in cluster.holders.values() for text in check_quorum_device(holder, name)]
    if name in cluster.nodes:
        problems += [text for link in cluster.links.values() for text in check_link(cluster, name, link)]
        problems += check_resources_and_monitors(cluster, name)
    if cluster.protection.watchdog:
        problems += missing_prerequisites(cluster.protection.watchdog)
    problems += check_fence_devices(cluster, name) + check_alerts_and_remote_clusters(cluster)
    checked = [monitor for group in cluster.groups.values() if name in group.nodes for monitor in group.monitors]
    checked += cluster.monitors if name in cluster.nodes else ()
    return [*problems, *map(str, list_missing_facets(cluster, name, checked))]


def check_alerts_and_remote_clusters(cluster: Cluster) -> list[str]:
    """Return the missing packages, passwords and keys that alerts and remote clusters need on every node."""
    from sundog import alert

    problems = [
        msg("alert {name}: {text}", name=name, text=text)
        for name, config in cluster.alerts.items()
        for text in alert.lacks(config.type, config.params)
    ]
    for name, link in cluster.cluster_links.items():
        try:
            load_key(link.key_file)
        except ConfigProblem as error:
            problems.append(msg("cluster link {name}: {error}", name=name, error=error))
    return problems


def check_resources_and_monitors(cluster: Cluster, name: str) -> list[str]:
    """Return the missing prerequisites of the resources and monitors that may run on this node."""
    from sundog import monitor
    from sundog.resource._callers.preflight import GroupCheck, run_check
    from sundog.solaris.host import Host

    checks = [
        GroupCheck(group, (CheckKind.STATIC_PREREQUISITES, CheckKind.MONITORS))
        for group in cluster.groups.values()
        if name in group.nodes
    ]
    problems = [finding.advice for check in checks for finding in run_check(Host(), check, cluster.files)]
    problems += [text for config in cluster.monitors for text in monitor.lacks(config)]
    return list(dict.fromkeys(map(str, problems)))


def check_link(cluster: Cluster, name: str, link: Link) -> list[str]:
    """Return the problems that keep this host from using a heartbeat link as node `name`."""
    if isinstance(link, LanLink):
        address = address_on(cluster.nodes[name], link)
        return [] if address is None else check_address(link.name, address)
    if isinstance(link, SerialLink):
        return check_device(msg("link {link}", link=link.name), link.devices.get(name), SERIAL_PORT_REMEDY)
    beating = cluster.heartbeat_disks.get(link.name)
    return check_partition(msg("link {link}", link=link.name), beating.on(name)) if beating else []


def check_device(label: str, device: str | None, remedy: str) -> list[str]:
    """Return the problem with a device, if any. If `device` is None, there is nothing to check."""
    if device is None or os.access(device, os.R_OK | os.W_OK):
        return []
    problem = (
        msg("{device} cannot be read and written", device=device)
        if os.path.exists(device)
        else msg("{device} does not exist", device=device)
    )
    return [msg("{label}: {problem}; {remedy}", label=label, problem=problem, remedy=remedy)]


def check_partition(what: str, device: str) -> list[str]:
    """Return the problems with a quorum or heartbeat partition.

    An empty `device` means that this host is at another site, or is not a node, which is reported separately.
    """
    from sundog.quorum.disk import disk_label, signatures

    pool = (
        ""
        if disk_label.parse_label(signatures.read_first_bytes(device, disk_label.SIZE))
        else signatures.find_whole_disk_pool(device)
    )
    if pool:
        return [
            msg(
                "{what}: all of the disk of {device} belongs to the ZFS pool {pool}, which leaves no slice for "
                "it; choose a partition of another disk",
                what=what,
                device=device,
                pool=pool,
            )
        ]
    return check_device(what, device or None, PARTITION_REMEDY)


def check_address(link: str, address: str) -> list[str]:
    """Return a problem unless this host has the address, which is tested by binding to it."""
    with socket.socket(socket.AF_INET6 if ":" in address else socket.AF_INET, socket.SOCK_DGRAM) as sock:
        try:
            sock.bind((address, 0))
        except OSError as error:
            return [
                msg(
                    "link {link}: {address} cannot be used here: {error}; 'ipadm show-addr' lists the "
                    "addresses of this host",
                    link=link,
                    address=address,
                    error=strerror(error),
                )
            ]
    return []


def check_quorum_device(holder: PassiveHolder, node: str = "") -> list[str]:
    """Return the problems that keep this host, `node`, from using a quorum device."""
    if isinstance(holder, DiskHolder):
        return check_partition(msg("quorum disk {holder}", holder=holder.name), holder.on(node))
    if isinstance(holder, WitnessHolder):
        return [describe_unreachable(msg("witness {name}", name=holder.name), holder.address, holder.port)] * (
            not can_connect(holder.address, holder.port)
        )
    from sundog.quorum.zookeeper import require_kazoo
    from sundog.quorum.zookeeper_sessions import load_auth_data, load_tls_context

    problems = []
    try:
        require_kazoo()
        load_auth_data(holder)
        load_tls_context(holder)
    except ConfigProblem as error:
        problems.append(str(error))
    servers = [server.rpartition(":") for server in holder.servers]
    return problems + [
        describe_unreachable(msg("ZooKeeper server"), host.strip("[]"), int(port))
        for host, _, port in servers
        if not can_connect(host.strip("[]"), int(port))
    ]


def can_connect(address: str, port: int) -> bool:
    try:
        socket.create_connection((address, port), timeout=3).close()
    except OSError:
        return False
    return True


def describe_unreachable(what: str, address: str, port: int) -> str:
    return msg(
        "{what}: cannot connect to {host} port {port} from this host; check that it is running and reachable",
        what=what,
        host=address,
        port=port,
    )


def check_fence_devices(cluster: Cluster, name: str) -> list[str]:
    """Return the missing password files, ipmitool and agents that the fence devices need. No device is contacted."""
    from sundog.fence.parts.required_files import check_fence_files

    return check_fence_files(cluster, name) + check_controller_address(cluster, name)


def check_controller_address(cluster: Cluster, name: str) -> list[str]:
    """Return a problem if another node's fence device has the address of this host's own controller.

    A test of the devices cannot detect that mistake, because all hosts are powered on.
    """
    from sundog.joining.host_discovery import find_bmc_address
    from sundog.system.run import run

    others = {
        ip_address(level.params.address): node
        for node, levels in cluster.fence.items()
        if node != name
        for level in levels
        if hasattr(level.params, "address") and name in cluster.nodes
    }
    own = find_bmc_address(run) if others else ""
    node = others.get(ip_address(own)) if own else None
    return (
        [
            msg(
                "fence device of {node}: {own} is the controller of this host, {name}, which would be powered "
                "off in its place; correct the addresses",
                node=node,
                own=own,
                name=name,
            )
        ]
        if node
        else []
    )
