"""Forecasts what happens to groups whose floating IP address or replication is on a failed link.

As in core/lead/failover.py, such a group fails over if another node could run it now, and otherwise stays where it is.
"""

from collections.abc import Collection, Mapping
from dataclasses import replace
from ipaddress import ip_address, ip_network

from sundog.config.fields import Cidr
from sundog.config.model import Cluster, LanLink
from sundog.core.cause import codes
from sundog.core.cause.codes import Cause
from sundog.core.ledger._node_readiness import (
    NO_OBJECTIONS,
    NodeReadiness,
)
from sundog.core.ledger.ledger import NEW_ENTRY, ONLINE, STARTING, GroupEntry, Ledger
from sundog.core.placement import group_placement, state_transitions
from sundog.core.placement.constraints import NodeConditions
from sundog.core.placement.node_load import LoadIndex
from sundog.messages import msg
from sundog.records import dataclass


@dataclass(frozen=True)
class LostAddress:
    """A group's address that a node can no longer serve."""

    reason: str
    fails_over: bool  # the resource has a health check, and its recovery settings allow a failover


LostAddresses = Mapping[str, Mapping[str, LostAddress]]  # node -> group -> the address that the group loses there


def find_lost_addresses(cluster: Cluster, failed: Collection[str]) -> LostAddresses:
    """Find the addresses that each node loses.

    `failed` lists links, and paths as NODE:LINK; other names are ignored.
    """
    configured = [
        (name, resource, site, value.address)
        for name, group in cluster.groups.items()
        for resource in group.resources
        for site in resource.site_params or ("",)
        for value in resource.at_site(site).param_values
        if isinstance(value, Cidr)
    ]
    cut: dict[str, dict[str, LostAddress]] = {}
    for link in cluster.links.values():
        affected = [node for node in cluster.nodes if link.name in failed or f"{node}:{link.name}" in failed]
        if not affected or not isinstance(link, LanLink):
            continue
        for name, resource, site, address in configured:
            if any(ip_address(address) in ip_network(subnet) for subnet in link.networks):
                lost = LostAddress(
                    msg("its address {address} is on link {link}, which has failed", address=address, link=link.name),
                    resource.watch.on and resource.steps.moves > 0,
                )
                for node in (node for node in affected if site in ("", cluster.nodes[node].site)):
                    if lost.fails_over or name not in cut.get(node, ()):
                        cut.setdefault(node, {})[name] = lost
    return cut


def find_cut_standbys(
    cluster: Cluster, ledger: Ledger, failed: Collection[str], down: Collection[str]
) -> dict[str, list[str]]:
    """Return the standbys that the owner of each running replicated group can no longer send rounds to."""
    lans = [link.name for link in cluster.links.values() if isinstance(link, LanLink)]
    cut: dict[str, list[str]] = {}
    for name, group in cluster.groups.items():
        entry = ledger.groups.get(name, NEW_ENTRY)
        if group.replica is None or entry.state not in (STARTING, ONLINE) or entry.owner in down:
            continue
        for node in entry.replica.copy_nodes(group.nodes) if entry.replica else group.nodes:
            route = group.replica.route(entry.owner or "", node)
            links = [route.link] if route.link else lans
            paths = [(link, f"{entry.owner}:{link}", f"{node}:{link}") for link in links]
            if node != entry.owner and node not in down and all(any(part in failed for part in path) for path in paths):
                cut.setdefault(name, []).append(node)
    return cut


def without_rounds_to(cut: Mapping[str, Collection[str]], ledger: Ledger) -> Ledger:
    """Return the ledger in which the standbys from `find_cut_standbys` get no final round."""
    entries = {}
    for name, standbys in cut.items():
        entry = ledger.groups[name]
        if entry.replica is not None:
            following = tuple(node for node in entry.replica.following if node not in standbys)
            entries[name] = replace(entry, replica=replace(entry.replica, following=following))
    return ledger.with_groups(entries)


def not_ready_nodes(nodes: NodeConditions, cut: LostAddresses) -> Mapping[str, NodeReadiness]:
    """Return `NodeConditions.not_ready`, extended by the nodes that have lost a group's address."""
    not_ready = dict(nodes.not_ready)
    for node, lost in cut.items():
        reasons = {name: address.reason for name, address in lost.items()}
        not_ready[node] = not_ready.get(node, NO_OBJECTIONS).with_reasons(reasons)
    return not_ready


def failover_entries(
    cluster: Cluster, nodes: NodeConditions, ledger: Ledger, cut: LostAddresses
) -> dict[str, GroupEntry]:
    """Return the new entries of the running groups that stop in order to fail over."""
    nodes = replace(nodes, load=LoadIndex(cluster))
    entries = {}
    for name, group in cluster.groups.items():
        entry = ledger.groups.get(name, NEW_ENTRY)
        lost = cut.get(entry.owner or "", {}).get(name)
        if lost is None or not lost.fails_over or entry.state not in (STARTING, ONLINE):
            continue
        target = group_placement.choose_target(group, nodes, ledger)
        if target is not None:
            entries[name] = state_transitions.begin_stop(
                entry,
                Cause(codes.OTHER, detail=msg("on {owner} {reason}", owner=entry.owner, reason=lost.reason)),
                target,
            )
            ledger = ledger.with_groups({name: entries[name]})
    return entries
