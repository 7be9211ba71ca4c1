"""Placement constraints. Each check returns the reason why a node cannot run a group, or None.

`objection` alone says whether a node may take a group. A start, failover, failback, move or forecast differs only in
the conditions that it passes, which the functions `assume_*` derive from the leader's.

The checks run in this order: the node is among the group's nodes; the group waits for no silent site, has not cost
too many hosts, and has not failed there; the node is up and ready, and has the group's replicated data; it is no manual
standby, or a request names it; ordering, affinity and anti-affinity allow it; the node has enough capacity. A
planned move must also leave every serving application able to start (_start_outlook.py).
"""

from collections.abc import Container, Mapping, Sequence
from dataclasses import field, replace

from sundog.config.model import Cluster, Group
from sundog.core.cause import codes, sentences
from sundog.core.cause.codes import Cause
from sundog.core.ledger._features import Feature, supports
from sundog.core.ledger._node_readiness import (
    NO_FACTS,
    NO_OBJECTIONS,
    NodeReadiness,
)
from sundog.core.ledger._start_facts import StartFacts
from sundog.core.ledger.ledger import NEW_ENTRY, OFFLINE, ONLINE, STARTING, STOP_FAILED, STOPPING, GroupEntry, Ledger
from sundog.core.ledger.maintenance import find_drain, find_suspension
from sundog.core.placement import _start_outlook, cut_off_nodes, manual_standbys, pool_ties
from sundog.core.placement.node_load import LoadIndex
from sundog.core.recovery import _host_losses, failure_records
from sundog.core.replica import data_placement
from sundog.core.replica.copy_comparison import Copies
from sundog.messages import join, msg
from sundog.records import dataclass


@dataclass(frozen=True)
class NodeConditions:
    """The state of the nodes, as placement sees it.

    `awaited` means that a new cluster still waits for nodes to join.
    """

    down: Mapping[str, str] = field(default_factory=dict)  # node -> the reason why it cannot run any group now
    not_ready: Mapping[str, NodeReadiness] = field(default_factory=dict)  # by node
    awaited: bool = False
    blocked_groups: Mapping[str, str] = field(default_factory=dict)  # group -> the reason why no node may run it now
    load: LoadIndex | None = None  # None: each group is placed without regard to the others
    copies: Mapping[str, Copies] = field(default_factory=dict)  # of each offline replicated group, as reported
    drained: tuple[str, ...] = ()  # the nodes in `down` that are up, and only being emptied
    newcomers: tuple[str, ...] = ()  # the nodes that have just come up, so that their reports on copies may be due
    named: str = ""  # the manual standby that the request under consideration names
    lost_networks: cut_off_nodes.LostNetworks = field(default_factory=dict)
    is_switchover: bool = False  # the group under consideration could as well stay where it is
    tries_unchecked: bool = True  # a forecast promises nothing of a node that could not be checked
    last_arrivals: tuple[str, ...] = ()  # the node that has joined last, and those that joined at about that time
    last_resort: tuple[str, ...] = ()  # a group, and the node on which its failures and failed checks do not count
    relayed: tuple[str, ...] = ()  # the nodes that the leader hears, or last heard, only through a quorum device
    failing_copies: tuple[tuple[str, str], ...] = ()  # each running group with a node that no final round would reach
    accepts_outage: bool = False  # an operator lets planned work stop an application that would not start again
    is_drain: bool = False  # the move is part of a drain that the ledger does not have yet

    def are_separated(self, node: str, other: str | None) -> bool:
        """Return whether the leader has a link to only one of the two, so that neither can check the other."""
        return (node in self.relayed) != (other in self.relayed)

    def find_start_facts(self, group: str, node: str) -> StartFacts:
        return self.not_ready.get(node, NO_OBJECTIONS).starts.get(group, NO_FACTS)

    def find_owner_facts(self, group: str) -> StartFacts:
        """Return the facts that only the group's owner reports. They also hold after a forecast has moved the group."""
        reported = (report.starts[group] for report in self.not_ready.values() if group in report.starts)
        return next((facts for facts in reported if facts.down or facts.fails_everywhere), NO_FACTS)


def assume_switchover(nodes: NodeConditions) -> NodeConditions:
    """Return the conditions under which a planned move is judged."""
    return replace(nodes, is_switchover=True)


def assume_consent(nodes: NodeConditions, accepts_outage: bool = True) -> NodeConditions:
    """Return the conditions for planned work of which an operator has said whether it may cause an outage."""
    return nodes if accepts_outage == nodes.accepts_outage else replace(nodes, accepts_outage=accepts_outage)


def assume_down(nodes: NodeConditions, reasons: Mapping[str, str]) -> NodeConditions:
    """Return the conditions in which these nodes take no group, each for the given reason."""
    return replace(nodes, down={**nodes.down, **reasons})


def assume_drained(nodes: NodeConditions, node: str) -> NodeConditions:
    drained = nodes.drained if node in nodes.down else (*nodes.drained, node)
    return replace(assume_down(nodes, {node: msg("it is drained")}), drained=drained, is_drain=True)


def assume_available(nodes: NodeConditions, names: Container[str | None]) -> NodeConditions:
    """Return the conditions in which these nodes are neither down nor drained."""
    return replace(nodes, down={node: reason for node, reason in nodes.down.items() if node not in names})


def assume_repaired(nodes: NodeConditions, groups: Container[str]) -> NodeConditions:
    """Return the conditions in which every node is ready for these groups."""
    return replace(nodes, not_ready={node: report.without_reasons(groups) for node, report in nodes.not_ready.items()})


def assume_last_resort(group: Group, nodes: NodeConditions) -> NodeConditions:
    """Return the conditions in which a check without a result counts as passed, or the same object if there is none."""
    names = (group.name, *group.rules.together, group.pool_group)
    unchecked = {
        node: readiness.without_reasons(readiness.unchecked)
        for node, readiness in nodes.not_ready.items()
        if nodes.tries_unchecked and any(name in readiness.objections and name in readiness.unchecked for name in names)
    }
    return replace(nodes, not_ready={**nodes.not_ready, **unchecked}) if unchecked else nodes


def assume_failover(group: Group, nodes: NodeConditions, ledger: Ledger, cluster: Cluster) -> NodeConditions:
    """Return the conditions under which an automatic failover of the running group is judged."""
    if not nodes.lost_networks:
        return nodes
    owner = ledger.groups.get(group.name, NEW_ENTRY).owner
    not_ready = dict(nodes.not_ready)
    for node, reason in cut_off_nodes.find_unproven_targets(group, owner, nodes.lost_networks, cluster.sites).items():
        readiness = not_ready.get(node, NO_OBJECTIONS)
        if group.name not in readiness.objections:
            not_ready[node] = readiness.with_reasons({group.name: reason})
    return replace(nodes, not_ready=not_ready)


def assume_request(group: Group, node: str, nodes: NodeConditions, ledger: Ledger) -> NodeConditions:
    """Return the conditions under which a request that names this node is judged."""
    is_manual = manual_standbys.is_manual_standby(group, ledger.groups.get(group.name, NEW_ENTRY), node)
    return replace(nodes, named=node) if is_manual else nodes


def objection(group: Group, node: str, nodes: NodeConditions, ledger: Ledger) -> str | None:
    """Return the first reason why `node` cannot run the group, or None if it can."""
    return node_objection(group, node, nodes, ledger) or constraint_objection(group, node, nodes, ledger)


def node_objection(group: Group, node: str, nodes: NodeConditions, ledger: Ledger) -> str | None:
    """Return a reason why the node cannot run the group that does not depend on where other groups run, or None."""
    entry = ledger.groups.get(group.name, NEW_ENTRY)
    return (
        (_host_losses.start_objection(group, node, ledger) if entry.host_loss and node not in nodes.down else None)
        or _host_objection(group, node, nodes, entry)
        or storage_objection(group, node, nodes, ledger)
        or manual_objection(group, node, nodes, entry)
        or (outage_objection(group, node, nodes, ledger) if nodes.is_switchover and node != entry.owner else None)
    )


def outage_objection(group: Group, node: str, nodes: NodeConditions, ledger: Ledger) -> str | None:
    """Return the serving applications that a planned stop would cost, because they would not start on the node."""
    entry = ledger.groups.get(group.name, NEW_ENTRY)
    of_node = nodes.find_start_facts(group.name, node)
    of_owner = nodes.find_owner_facts(group.name)
    if (of_node is NO_FACTS and of_owner is NO_FACTS) or entry.state != ONLINE:
        return None
    if nodes.accepts_outage or is_outage_accepted(entry, ledger):
        return None
    is_drain = nodes.is_drain or has_drained_owner(entry, ledger)
    return _start_outlook.describe_outages(list_obstacles(group, of_node, of_owner, ledger, is_drain)) or None


def has_drained_owner(entry: GroupEntry, ledger: Ledger) -> bool:
    return find_drain(ledger.maintenance, entry.owner or "") is not None


def list_obstacles(
    group: Group, of_node: StartFacts, of_owner: StartFacts, ledger: Ledger, is_drain: bool
) -> dict[str, _start_outlook.Outlook]:
    """Return the outages that prevent a planned move. 0.7.0 would abort the stop for any outage."""
    if is_drain and supports(ledger.format, Feature.ZONE_FAULTS):
        return _start_outlook.split_outages(group, of_node, of_owner)[0]
    return _start_outlook.list_outages(group, of_node, of_owner)


def is_outage_accepted(entry: GroupEntry, ledger: Ledger) -> bool:
    """Return whether the group may move without some applications."""
    drain = find_drain(ledger.maintenance, entry.owner or "")
    return (entry.state == STOPPING and entry.accepts_outage) or (drain is not None and drain.accepts_outage)


def manual_objection(group: Group, node: str, nodes: NodeConditions, entry: GroupEntry) -> str | None:
    """Return the command that takes over, if the node is a manual standby that no request names. Otherwise None."""
    if not group.has_manual_standbys or node == nodes.named:
        return None
    return manual_standbys.request_objection(group, entry, node) or None


def only_awaits_request(group: Group, node: str, nodes: NodeConditions, ledger: Ledger) -> bool:
    """Return whether the node's first objection is that it is a manual standby."""
    entry = ledger.groups.get(group.name, NEW_ENTRY)
    return bool(manual_objection(group, node, nodes, entry)) and not (
        _host_objection(group, node, nodes, entry) or storage_objection(group, node, nodes, ledger)
    )


def only_awaits_reports(group: Group, node: str, nodes: NodeConditions, ledger: Ledger) -> bool:
    """Return whether the node's first objection is that the replication services have yet to report."""
    entry = ledger.groups.get(group.name, NEW_ENTRY)
    return not _host_objection(group, node, nodes, entry) and data_placement.awaits_reports(
        group, entry, node, nodes.copies.get(group.name, {}), nodes.down
    )


def absence_objection(node: str, nodes: NodeConditions) -> str | None:
    """Return why the node gets no group at all, or None. No consent and no last resort overrides a shutdown."""
    return nodes.down.get(node) or nodes.not_ready.get(node, NO_OBJECTIONS).shutdown_reason


def _host_objection(group: Group, node: str, nodes: NodeConditions, entry: GroupEntry) -> str | None:
    if node not in group.nodes:
        return msg("not among the nodes of {group}: {nodes}", group=group.name, nodes=", ".join(group.nodes))
    readiness = nodes.not_ready.get(node, NO_OBJECTIONS)
    is_strict = nodes.last_resort != (group.name, node)
    return (
        absence_objection(node, nodes)
        or silent_site_objection(group, entry)
        or (failure_records.failure_objection(group.name, node, entry) if entry.failures and is_strict else None)
        or nodes.blocked_groups.get(group.name)
        or stray_objection(entry, node)
        or (readiness.objections.get(group.name) if is_strict else None)
        or (readiness.switchover_reasons.get(group.name) if nodes.is_switchover else None)
        or (cut_off_nodes.move_objection(group, node, entry, nodes.lost_networks) if nodes.lost_networks else None)
    )


def silent_site_objection(group: Group, entry: GroupEntry) -> str | None:
    """Return why the group starts on no node while another site may be running it, or None (rule 24)."""
    if not entry.awaited_sites:
        return None
    return join("; ", [describe_site_wait(entry), describe_site_consent(group.name)])


def describe_site_wait(entry: GroupEntry) -> str:
    return msg("site {sites} is silent, and may have taken it over", sites=", ".join(entry.awaited_sites))


def describe_site_consent(group: str) -> str:
    return msg("if you are sure that it has not, run 'sundog group online {group} --despite-silent-site'", group=group)


def storage_objection(group: Group, node: str, nodes: NodeConditions, ledger: Ledger) -> str | None:
    """Return why a replicated dataset, or the shared pool under one, keeps the group off the node, or None."""
    entry = ledger.groups.get(group.name, NEW_ENTRY)
    if group.pool_users and entry.state in (STARTING, ONLINE) and entry.owner != node:
        return _follower_objection(pool_ties.list_present_users(group, ledger), node, nodes, ledger)
    reason = _pool_objection(group, node, nodes, ledger) if node in group.pool_nodes else None
    return reason or replica_objection(group, node, nodes, entry, ledger)


def _pool_objection(user: Group, node: str, nodes: NodeConditions, ledger: Ledger) -> str | None:
    """Return why the group's shared pool cannot be on this node of the pool's group, or None."""
    name = user.pool_group
    entry = ledger.groups.get(user.name, NEW_ENTRY)
    if ledger.groups.get(name, NEW_ENTRY).wanted != ONLINE:
        return msg("it starts after {name}, which is down", name=name)
    location = pool_ties.locate_pool(user, ledger)
    if node == location or nodes.load is None:
        return None
    pool = nodes.load.groups[name]
    others = [other for other in pool_ties.list_present_users(pool, ledger) if other != user.name] if location else []
    if entry.state != OFFLINE:
        may_fetch = pool_ties.is_on_pool(user, entry)
    else:
        # Other users are interrupted only for a group that cannot run beside them, and has not failed repeatedly.
        may_fetch = not others or (
            len(failure_records.counted_failures(entry)) < 2
            and _host_objection(user, location or "", nodes, entry) is not None
        )
    if not may_fetch:
        if location is None:
            return msg("it starts after {name}, which is down", name=name)
        return join(
            "; ",
            [
                msg("its pool is on {location}", location=location),
                msg("run 'sundog group move {name} --node {node}' first", name=name, node=node),
            ],
        )
    return _follower_objection([name, *others], node, nodes, ledger) or constraint_objection(pool, node, nodes, ledger)


def _follower_objection(names: Sequence[str], node: str, nodes: NodeConditions, ledger: Ledger) -> str | None:
    """Return why one of these groups, which a shared pool ties together, cannot move to the node, or None."""
    for group in (nodes.load.groups[name] for name in names) if nodes.load is not None else ():
        entry = ledger.groups.get(group.name, NEW_ENTRY)
        reason = (
            _host_objection(group, node, nodes, entry)
            or manual_objection(group, node, nodes, entry)
            or (msg("it is suspended") if find_suspension(ledger.maintenance, group.name) else None)
            or (msg("its stop has failed") if entry.state == STOP_FAILED else None)
            or (outage_objection(group, node, nodes, ledger) if nodes.is_switchover and node != entry.owner else None)
        )
        if reason:
            return msg("it runs together with {group}: {reason}", group=group.name, reason=reason)
    return None


def replica_objection(
    group: Group, node: str, nodes: NodeConditions, entry: GroupEntry, ledger: Ledger | None = None
) -> str | None:
    """Return why the node's copy of a replicated dataset keeps the group off it, or None (rule 18)."""
    if group.replica is None:
        return None
    is_source_able = _is_source_able(group, nodes, entry, ledger)
    copies = nodes.copies.get(group.name, {})
    reason = data_placement.data_objection(group, entry, node, is_source_able, copies, nodes.down)
    if reason or entry.state != ONLINE or entry.replica is None or node == entry.replica.accepted:
        return reason
    # A standby that is not in step needs a final round. Without one, the group would only restart on its source.
    is_unreachable = (group.name, node) in nodes.failing_copies or nodes.are_separated(node, entry.owner)
    return data_placement.failover_objection(entry, node) if is_unreachable and not nodes.is_switchover else None


def _is_source_able(group: Group, nodes: NodeConditions, entry: GroupEntry, ledger: Ledger | None) -> bool:
    """Return whether a node with the source's copy has no fault of its own. A stray, for one, justifies no loss."""
    source = "" if entry.replica is None else entry.replica.source
    is_shared = source in group.pool_nodes
    return any(
        node in group.nodes
        and not absence_objection(node, nodes)
        and group.name not in nodes.not_ready.get(node, NO_OBJECTIONS).objections
        and all(failure.node != node for failure in failure_records.without_retried(entry).failures)
        and not manual_objection(group, node, nodes, entry)
        and not (is_shared and ledger is not None and _pool_objection(group, node, nodes, ledger))
        for node in (group.pool_nodes if is_shared else [source])
    )


def takeover_objection(group: Group, node: str, nodes: NodeConditions, ledger: Ledger) -> str | None:
    """Return why the node could not take a running group over if its owner failed now, or None."""
    return objection(group, node, nodes, ledger) or data_placement.failover_objection(
        ledger.groups.get(group.name, NEW_ENTRY), node
    )


def standby_objection(group: Group, node: str, nodes: NodeConditions, ledger: Ledger) -> str | None:
    """Return why the node is not a ready standby of the group, or None. A manual standby can be ready too."""
    replica = ledger.groups.get(group.name, NEW_ENTRY).replica
    # With `max_loss: 0s` no failover is automatic, so a standby only has to be ready for a switchover.
    check = objection if replica is None or not replica.max_loss_of(node) else takeover_objection
    return check(group, node, assume_request(group, node, nodes, ledger), ledger)


def stray_objection(entry: GroupEntry, node: str) -> str | None:
    """Return the stray that keeps the group off this node, or None (rule 14).

    Strays keep a group off every node, with two exceptions. An offline group may start on a node where it can adopt all
    its strays, and a running group stays on its owner.
    """
    if not entry.strays or (entry.state != OFFLINE and entry.owner == node):
        return None
    for stray in entry.strays:
        if stray.node != node or not stray.adoptable or entry.state != OFFLINE:
            return str(stray)
    return None


def constraint_objection(group: Group, node: str, nodes: NodeConditions, ledger: Ledger) -> str | None:
    """Return the reason why ordering, affinity, anti-affinity or capacity rules out the node, or None.

    A running group takes its affinity partners along, so the node must be able to run them too.
    """
    entry = ledger.groups.get(group.name, NEW_ENTRY)
    if nodes.load is None or group.rules.is_independent or (entry.state != OFFLINE and entry.owner == node):
        return None
    load = nodes.load.update(ledger.groups)
    if not group.rules.together:
        return dependency_objection(group, ledger) or load.objection((group,), node)
    partners = placed_partners(group, load, ledger)
    away = [partner for partner in partners if load.entries[partner.name].owner != node]
    if entry.state == OFFLINE:
        if partners and len(away) == len(partners):
            return msg(
                "it runs together with {partner}, which is on {owner}",
                partner=away[0].name,
                owner=load.entries[away[0].name].owner,
            )
        away = []
    return (
        dependency_objection(group, ledger)
        or partner_objection(away, node, nodes, ledger)
        or load.objection([group, *away], node)
    )


def placed_partners(group: Group, load: LoadIndex, ledger: Ledger) -> list[Group]:
    """Return the group's affinity partners (`together`) that are on a node and not about to leave it."""
    return [
        load.groups[name]
        for name in group.rules.together
        if load.entries[name].state != OFFLINE and not _is_leaving_node(load.entries[name], ledger)
    ]


def partner_objection(partners: Sequence[Group], node: str, nodes: NodeConditions, ledger: Ledger) -> str | None:
    """Return the reason why one of these affinity partners cannot move to the node, or None."""
    for partner in partners:
        reason = (
            node_objection(partner, node, nodes, ledger)
            or dependency_objection(partner, ledger, partner.rules.together)
            or (msg("it is suspended") if find_suspension(ledger.maintenance, partner.name) else None)
            or (msg("its stop has failed") if ledger.groups.get(partner.name, NEW_ENTRY).state == STOP_FAILED else None)
        )
        if reason:
            return msg("it runs together with {partner}: {reason}", partner=partner.name, reason=reason)
    return None


def dependency_objection(group: Group, ledger: Ledger, placed_with: Sequence[str] = ()) -> str | None:
    """Return a reason if the group can start nowhere because a dependency (`after`) is down and not about to start."""
    for name in group.rules.after:
        entry = ledger.groups.get(name, NEW_ENTRY)
        is_unplaced = entry.state == OFFLINE and name not in placed_with and entry.cause.code in codes.WITHOUT_NODE
        if is_unplaced or entry.wanted != ONLINE or entry.state == STOP_FAILED:
            return msg("it starts after {name}, which is down", name=name)
    return None


def groups_to_wait_for(group: Group, ledger: Ledger) -> list[str]:
    """Return the groups that must come online, or leave their node, before this one starts."""
    if not (group.rules.after or group.rules.together):
        return []
    entries = ledger.groups
    first = [
        name
        for name in group.rules.after
        if entries.get(name, NEW_ENTRY).state != ONLINE or is_owner_lost(entries[name], ledger)
    ]
    return first + [
        name
        for name in group.rules.together
        if name not in first and _is_leaving_node(entries.get(name, NEW_ENTRY), ledger)
    ]


def is_owner_lost(entry: GroupEntry, ledger: Ledger) -> bool:
    """Return whether the group's owner has left the cluster.

    The group stays assigned to it until that node is fenced.
    """
    member = ledger.members.get(entry.owner or "")
    return (
        entry.state != OFFLINE
        and member is not None
        and not member.joined
        and not ledger.is_detached(entry.owner or "", entry.boot_id)
    )


def _is_leaving_node(entry: GroupEntry, ledger: Ledger) -> bool:
    return entry.state == STOPPING or is_owner_lost(entry, ledger)


def violated_constraint(group: Group, load: LoadIndex) -> str:
    """Describe the constraint that a running group violates after a configuration change, or return an empty string."""
    entry = load.entries[group.name]
    node = entry.owner or ""
    if entry.state != ONLINE:
        return ""
    if node not in group.nodes:
        return sentences.render_cause(Cause(codes.NODE_REMOVED, node))
    if group.rules.is_independent:
        return ""
    for name in group.rules.together:
        if load.entries[name].state == ONLINE and load.entries[name].owner != node:
            return msg(
                "it should run together with {name}, which is on {owner}", name=name, owner=load.entries[name].owner
            )
    if load.objection([group], node) is None:
        return ""
    transient = [name for name in load.groups_on[node] if load.entries[name].state in (OFFLINE, STOPPING)]
    reason = load.objection([group], node, transient)
    return msg("it should not run on {node}: {reason}", node=node, reason=reason) if reason else ""
