"""Translates the core's orders into the service's duties, and the service's reports into the core's. Pure."""

from collections.abc import Mapping

from sundog.config.model import Cluster, LanLink, ReplicaSpec
from sundog.config.sections.heartbeat_links import is_in_subnets, lan_endpoints
from sundog.core.messages import replicas
from sundog.replication.duties import (
    CopyReport,
    Duty,
    FinalRequest,
    ReplicaPeer,
    ReplicaReport,
    ReplicaRole,
    ReplicationFault,
    StandbyPace,
)

#: The service listens on the port of the heartbeat link plus this offset, so 3126 by default.
PORT_OFFSET = 5
_MAX_PORT = 65535
#: The interval between rounds while a switchover waits for a standby.
_CATCH_UP_EVERY_S = 0.05


def build_duty(cluster: Cluster, node: str, order: replicas.ReplicaOrder) -> Duty | None:
    """Return the duty for an order, or None if the group is no longer replicated or its pool is elsewhere."""
    group = cluster.groups.get(order.group)
    if group is None or group.replica is None or node not in cluster.nodes or order.lacks_pool:
        return None
    spec = group.replica
    port = service_port(cluster, spec)
    peers = []
    addresses: list[str] = []
    for peer in (peer for peer in order.peers if peer in cluster.nodes):
        link = (spec.route(peer, node) if peer == order.source else spec.route(node, peer)).link
        own = _addresses_by_network(cluster, link, node)
        theirs = _addresses_by_network(cluster, link, peer)
        peers.append(ReplicaPeer(peer, tuple(address for name, address in theirs.items() if name in own), port))
        addresses += own.values()
    return Duty(
        order.group,
        spec.resource,
        spec.dataset,
        ReplicaRole(order.role),
        order.source,
        order.epoch,
        peers=tuple(peers),
        addresses=tuple(dict.fromkeys(addresses or _addresses_by_network(cluster, spec.link, node).values())),
        port=port,
        base=order.base,
        every_s=_CATCH_UP_EVERY_S if order.is_catching_up else spec.every_s,
        max_loss_s=spec.max_loss_s,
        limit=spec.limit,
        active=order.is_active,
        final=FinalRequest(order.final_token, order.final_nodes, order.final_name) if order.final_token else None,
        paused=order.is_paused and not order.is_catching_up,
        paces=_list_paces(spec, node, order),
    )


def service_port(cluster: Cluster, spec: ReplicaSpec) -> int:
    lans = {name: link for name, link in cluster.links.items() if isinstance(link, LanLink)}
    port = (lans.get(spec.link) or next(iter(lans.values()), LanLink("", ""))).port
    return port + PORT_OFFSET if port + PORT_OFFSET <= _MAX_PORT else port - PORT_OFFSET


def _list_paces(spec: ReplicaSpec, node: str, order: replicas.ReplicaOrder) -> tuple[StandbyPace, ...]:
    """Only the target of a switchover is hurried, so that a local switchover adds no traffic to a WAN."""
    paces = []
    for peer in order.peers if spec.routes else ():
        route = spec.route(node, peer)
        every_s = _CATCH_UP_EVERY_S if peer == order.target else route.every_s
        paces.append(StandbyPace(peer, every_s, route.limit, route.limit_entry))
    return tuple(paces)


def _addresses_by_network(cluster: Cluster, link: str, node: str) -> dict[str, str]:
    """Return the node's address on `link`, or if that is empty on each LAN link, in the file's order."""
    if link in cluster.networks:
        inside = [address for address in cluster.nodes[node].addresses if is_in_subnets(address, cluster.subnets[link])]
        return {link: inside[0]} if inside else {}
    return {name: address for name, (address, _) in lan_endpoints(cluster, node).items() if link in ("", name)}


def report_for_core(report: ReplicaReport) -> replicas.ReplicaStatus:
    copy = report.copy
    final = report.final
    return replicas.ReplicaStatus(
        report.group,
        report.dataset,
        report.source,
        report.epoch,
        _copy_for_core(copy),
        {
            standby.node: replicas.AcknowledgedRound(
                standby.taken_at,
                standby.epoch,
                standby.bytes_behind,
                _fault_code(standby.fault),
                standby.suspended_s,
                standby.is_outdated,
            )
            for standby in report.standbys
        },
        None
        if final is None
        else replicas.FinalOutcome(final.token, final.round, final.nodes, _fault_code(final.fault)),
        copy.read_at,
        is_suspended=report.is_suspended,
    )


def copies_for_core(reports: Mapping[str, CopyReport]) -> dict[str, replicas.LocalCopy]:
    return {node: _copy_for_core(report) for node, report in reports.items()}


def _copy_for_core(copy: CopyReport) -> replicas.LocalCopy:
    return replicas.LocalCopy(
        copy.state.value,
        copy.round,
        copy.was_source,
        copy.created,
        copy.ancestors[: replicas.MAX_ANCESTORS],
        history=tuple((end.timeline, end.txg) for end in copy.history),
        started_txg=copy.started_txg,
    )


def _fault_code(fault: ReplicationFault | None) -> str:
    return "" if fault is None else fault.code.value
