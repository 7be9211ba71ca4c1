"""Decides which nodes of a group are manual standbys, which take it over only on an operator's request.

A group's home is the node where it was last online. Every other node is a manual standby if it is in `manual_nodes`, or
if it is at another site and `site_failover` is manual. The home changes only when a start has succeeded, so a move that
fails returns to where it came from.

A request that names a manual standby is recorded in the group's entry, and allows one start there.
core/lead/takeover_requests.py withdraws a request that cannot be carried out promptly.
"""

from collections.abc import Container, Mapping
from dataclasses import replace

from sundog.config.model import Group
from sundog.core.cause import codes
from sundog.core.ledger.ledger import NEW_ENTRY, OFFLINE, ONLINE, STARTING, STOP_FAILED, GroupEntry, Ledger
from sundog.messages import msg

#: The verdict on a manual standby that is ready begins with this. Programs compare it, so it never changes.
ON_REQUEST = msg("it takes over only on request")


def is_manual_standby(group: Group, entry: GroupEntry, node: str) -> bool:
    """Return whether the group starts on this node only if a request names the node.

    If the home has left the cluster, its site is unknown, and every node needs a request.
    """
    if not group.has_manual_standbys or (node == entry.owner and entry.state in (STARTING, ONLINE)):
        return False
    home = home_node(group, entry)
    return node != home and (node in group.manual_nodes or group.node_sites.get(node) != group.node_sites.get(home))


def automatic_nodes(group: Group, entry: GroupEntry) -> list[str]:
    """Return the group's nodes that are not manual standbys now."""
    return [node for node in group.nodes if not is_manual_standby(group, entry, node)]


def home_node(group: Group, entry: GroupEntry) -> str:
    """Return the node where the group was last online. A new group's is its first node, at the site of its data."""
    known = entry.origin or entry.owner
    if known:
        return known
    data_site = group.node_sites.get(entry.replica.source) if entry.replica else None
    return min(group.nodes, key=lambda node: (node in group.manual_nodes, group.node_sites.get(node) != data_site))


def request_objection(group: Group, entry: GroupEntry, node: str) -> str:
    """Return the verdict on a manual standby that no open request names, or an empty string."""
    if not is_manual_standby(group, entry, node) or node == entry.requested_node == entry.target:
        return ""
    if entry.state == OFFLINE:
        return ON_REQUEST + "; " + msg("run 'sundog group online {group} --node {node}'", group=group.name, node=node)
    return ON_REQUEST + "; " + msg("run 'sundog group move {group} --node {node}'", group=group.name, node=node)


def is_home_site_lost(group: Group, entry: GroupEntry, up: Container[str]) -> bool:
    home_site = group.node_sites.get(home_node(group, entry))
    return bool(home_site) and not any(node in up for node, site in group.node_sites.items() if site == home_site)


def takeover_remedy(group: Group, entry: GroupEntry, up: Container[str]) -> str:
    """Name the command that starts a group that is down on a manual standby, or return "" if none is `up`.

    The command names no site or outdated copy if there are several, because only their data can tell which is better.
    """
    automatic = automatic_nodes(group, entry)
    nodes = [node for node in group.nodes if node in up and node not in automatic]
    if not nodes:
        return ""
    if is_home_site_lost(group, entry, up):
        sites = {group.node_sites[node] for node in nodes}
        return msg("to take over, run 'sundog site takeover {site}'", site=sites.pop() if len(sites) == 1 else "SITE")
    record = entry.replica
    current = [node for node in nodes if record is None or record.has_every_write(node)]
    current += [node for node in nodes if record is not None and node in record.in_step]
    if current:
        return msg("to take over, run 'sundog group online {group} --node {node}'", group=group.name, node=current[0])
    return msg(
        "to take over, run 'sundog group online {group} --node {node} --accept-loss'",
        group=group.name,
        node=nodes[0] if len(nodes) == 1 else "NODE",
    )


def with_request(group: Group, entry: GroupEntry, node: str) -> GroupEntry:
    """Return the entry of a group for which an operator has named this node as the target."""
    is_needed = entry.target == node and is_manual_standby(group, entry, node)
    return replace(entry, requested_node=node) if is_needed else entry


def with_origin(group: Group, entry: GroupEntry) -> GroupEntry:
    """Return the entry of a group that is about to start, and keeps its home until that has succeeded."""
    return replace(entry, origin=home_node(group, entry)) if group.has_manual_standbys else entry


def record_arrivals(groups: Mapping[str, Group], ledger: Ledger) -> Ledger:
    """Return the ledger in which each group that has come online has its owner as its home."""
    arrived = {
        name: replace(entry, origin="")
        for name, entry in ledger.groups.items()
        if entry.origin and entry.state == ONLINE and not (name in groups and _awaits_partner(groups[name], ledger))
    }
    return ledger.with_groups(arrived) if arrived else ledger


def _awaits_partner(group: Group, ledger: Ledger) -> bool:
    """Return whether the group was moved with a partner that has yet to start. If that fails, both must return."""
    partners = (ledger.groups.get(name, NEW_ENTRY) for name in group.rules.together)
    return ledger.groups[group.name].cause.code == codes.MOVED and any(
        entry.wanted == ONLINE
        and entry.state not in (ONLINE, STOP_FAILED)
        and entry.cause.code not in codes.WITHOUT_NODE
        for entry in partners
    )
