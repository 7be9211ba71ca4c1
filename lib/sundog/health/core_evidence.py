"""Collects health evidence from a node's core. Both the coordinator and the simulator use this module."""

from collections.abc import Callable, Mapping

from sundog.config.model import Cluster
from sundog.core.cause.message_splicing import one_line
from sundog.core.lead import ledger_planner, link_health
from sundog.core.ledger.ledger import NEW_ENTRY, ONLINE, Ledger
from sundog.core.member.membership import NEVER
from sundog.core.node import Node
from sundog.core.placement import cut_off_nodes, standby_forecast
from sundog.core.placement.constraints import NodeConditions
from sundog.core.vote import device_polling, site_votes, voters
from sundog.health.evidence import DISTRUSTED, NOT_ADMITTED, REINITIALISED, SILENT, ClusterView, NodeReport

# Multiples of timing.timeout, the time after which the leader counts a vote as lost. At that moment no report lists a
# dead device as reached, and none lists it as unreached yet, so no single node is blamed for the failure.
_REACHED_WITHIN = 0.5
_UNREACHED_AFTER = 1.5
#: The view travels in one message. Beyond this many unready standbys, it names only one for each group.
_MAX_UNREADY = 200


def has_quorum(node: Node, now: float) -> bool:
    """Return whether there is a leader, or the lease from the last leader is still valid.

    A lone owner's long lease outlasts the quorum, so it counts only for one timeout.
    """
    if node.leader is not None:
        return True
    if node.name in node.ledger.long_leases and now >= node.leased_from + node.cluster.timing.timeout_s:
        return False
    return node.lease_until is not None and now < node.lease_until


def heard_nodes(node: Node, now: float) -> list[str]:
    """Return the node itself and the others that it exchanges frames with, in the order of the configuration."""
    since = now - node.links.patience_s
    return [
        name
        for name in node.cluster.nodes
        if name == node.name
        or any(
            at > since
            and (link in node.links.links_by_peer.get(name, ()) or link.startswith(link_health.INDIRECT_PREFIX))
            for link, at in node.last_heard_by_link(name).items()
        )
    ]


def groups_without_standby(cluster: Cluster, nodes: NodeConditions, ledger: Ledger) -> Mapping[str, str]:
    """Return the running groups that no other node could take over, each with the reasons."""
    return standby_forecast.groups_without_standby(cluster.groups.values(), nodes, ledger)


def cluster_view(
    node: Node,
    now: float,
    search: Callable[[Cluster, NodeConditions, Ledger], Mapping[str, str]] = groups_without_standby,
) -> ClusterView:
    """Return the leader's view of the cluster, or the part of it that another node knows."""
    cluster = node.cluster
    ledger = node.ledger
    view = node.leader_view(now)
    if view is None:
        heard = heard_nodes(node, now)
        return ClusterView(silent=tuple(name for name in cluster.nodes if name not in heard))
    silent = []
    old_configuration = []
    for name, member in ledger.members.items():
        if not member.joined:
            continue  # the ledger already shows this, and shows the node's return sooner
        heard_at = view.peers.heard_at(name, member.boot_id)
        if heard_at == NEVER:  # this coordinator may have started a moment ago
            heard_at = view.elected_at
        beat = view.peers.peers[name].beat
        if name != node.name and now - heard_at > cluster.timing.timeout_s:
            silent.append(name)
        elif beat is not None and beat.config != ledger.config_digest:
            old_configuration.append(name)
    nodes = ledger_planner.node_availability(view, ledger)
    no_standby = search(cluster, nodes, ledger)
    unready = _find_unready_standbys(cluster, nodes, ledger)
    losses = [(name, loss) for name, lost in sorted(nodes.lost_networks.items()) for loss in lost]
    cut_off = tuple((name, loss.subnet) for name, loss in losses), tuple(loss.groups for _, loss in losses)
    return ClusterView(tuple(silent), _lost_votes(node, now), no_standby, tuple(old_configuration), unready, *cut_off)


def _find_unready_standbys(cluster: Cluster, nodes: NodeConditions, ledger: Ledger) -> dict[str, dict[str, str]]:
    """Return the reasons by group and node. A node that is down, drained or shutting down is no standby."""
    unready: dict[str, dict[str, str]] = {}
    count = 0
    for node, readiness in sorted(nodes.not_ready.items()):
        lost = nodes.lost_networks.get(node, ())
        reasons = {name: cut_off_nodes.describe_loss(loss) for loss in lost for name in loss.groups}
        reasons.update(readiness.objections)
        if node in nodes.down or readiness.is_leaving:
            continue
        for name in sorted(reasons.keys() & cluster.groups.keys()):
            entry = ledger.groups.get(name, NEW_ENTRY)
            is_standby = entry.state == ONLINE and node != entry.owner and node in cluster.groups[name].nodes
            if is_standby and (count < _MAX_UNREADY or name not in unready):
                unready.setdefault(name, {})[node] = one_line(reasons[name])
                count += 1
    return unready


def _lost_votes(node: Node, now: float) -> dict[str, str]:
    ledger = node.ledger
    ages = node.voting.roll.acknowledgement_ages(now)
    if node.voting.leads_itself_only:
        ages = {node.name: 0.0}  # however late its coordinator is
    lost = {}
    for name in sorted({*ledger.voters, *site_votes.wanted_names(node.cluster, ledger)}):
        named = ledger.voters.get(name)
        seen = node.voting.store_id if name == node.name else node.voting.store_ids.by_voter.get(name, "")
        if name == voters.ARBITER and named is not None:
            continue  # each node pings the targets itself, and reports the result
        if name in ledger.distrusted and ledger.distrusted[name] == (seen or named):
            lost[name] = DISTRUSTED
        elif name in node.list_relayed_nodes(now):
            continue  # it has a problem of its own, and would still vote if this node failed
        elif name != voters.ARBITER and ages.get(name, float("inf")) > node.cluster.timing.timeout_s:
            lost[name] = SILENT
        elif not named:
            lost[name] = NOT_ADMITTED
        elif seen and not voters.is_valid_store(named, seen):
            lost[name] = REINITIALISED
    return lost


def core_report(node: Node, now: float) -> NodeReport:
    """Return the part of a node's report that its core knows: its quorum devices and heartbeat links."""
    timeout_s = node.cluster.timing.timeout_s
    reached = []
    unreached = []
    for name, disk in node.voting.disks.by_name.items():
        if node.voting.roll.idle.get(name) == device_polling.WAIT and node.leader != node.name:
            continue  # this node does not read the device while another node is the leader
        age_s = now - (NEVER if disk.read_at is None else disk.read_at)
        if age_s <= _REACHED_WITHIN * timeout_s:
            reached.append(name)
        elif age_s > _UNREACHED_AFTER * timeout_s:
            unreached.append(name)
    return NodeReport(
        reached=tuple(reached),
        unreached=tuple(unreached),
        silent_links=_silent_links(node, now),
        is_distrusted=bool(node.voting.roll.distrust),
        restarts=node.count_restarts(now),
        carriers={peer: carrier for peer in node.links.links_by_peer if (carrier := node.find_carrier(now, peer))},
    )


def _silent_links(node: Node, now: float) -> tuple[tuple[str, str], ...]:
    silent = []
    for peer, shared in node.links.links_by_peer.items():
        member = node.ledger.members.get(peer)
        if member is not None and member.joined:
            states = node.link_states(now, peer)
            is_indirect = node.find_carrier(now, peer) is not None
            silent += [(peer, link) for link in shared if is_indirect or states.get(link) != link_health.UP]
    return (*silent, *sorted(node.links.lost_disk_heartbeats))
