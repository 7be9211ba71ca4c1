"""Plans the switchover or takeover that brings all groups to one site.

The leader has no request for a whole site. A plan tries its requests for single groups on a copy of the ledger, in the
order in which the groups start. So it obeys every placement rule, and counts the room that earlier groups have taken.
"""

from collections.abc import Collection, Iterable, Mapping
from dataclasses import replace

from sundog.config.model import Cluster, Group
from sundog.core.cause import codes
from sundog.core.cause.codes import Cause
from sundog.core.lead import forgotten_copies, operator_requests, replica_requests
from sundog.core.lead.operator_requests import describe_entry
from sundog.core.ledger._node_readiness import (
    NO_OBJECTIONS,
)
from sundog.core.ledger.ledger import NEW_ENTRY, OFFLINE, ONLINE, STARTING, STOP_FAILED, STOPPING, GroupEntry, Ledger
from sundog.core.messages.replicas import COMPLETE, LocalCopy
from sundog.core.messages.requests import AcceptDataLoss, OnlineGroup
from sundog.core.placement import constraints, dependent_stops, ranking
from sundog.core.placement.constraints import NodeConditions
from sundog.core.placement.node_load import LoadIndex
from sundog.core.replica import copy_order, data_placement
from sundog.messages import join, msg
from sundog.records import dataclass

# The values of `SiteStep.action`.
MOVE = "move"
START = "start"
RUNS = "runs"  # it is at the site already, or on its way there
LEFT_OFFLINE = "offline"
STAYS = "stays"  # the command does not apply to it
BLOCKED = "blocked"


@dataclass(frozen=True)
class SiteStep:
    """The planned action for one group."""

    group: str
    action: str
    target: str | None = None
    reason: str = ""
    # If writes may be lost: the time of the last round that is kept, in seconds since 1970, or 0 if that is unknown.
    loses_after: int | None = None


def plan_switchover(cluster: Cluster, site: str, nodes: NodeConditions, ledger: Ledger) -> list[SiteStep]:
    """Return a step for each group. No step loses a write."""
    planner = _SitePlanner(cluster, site, nodes, ledger)
    return [planner.switch_over(group) for group in _in_start_order(cluster)]


def plan_takeover(
    cluster: Cluster, site: str, nodes: NodeConditions, ledger: Ledger, lost: Collection[str], has_quorum: bool
) -> list[SiteStep]:
    """Return a step for each group, once the groups of the `lost` nodes have been released."""
    entries = {name: ledger.groups.get(name, NEW_ENTRY) for name in cluster.groups}
    released = {
        name: _release(entry, ledger.members, lost, has_quorum)
        for name, entry in entries.items()
        if not (has_quorum and _has_live_owner(entry, ledger))
    }
    planner = _SitePlanner(cluster, site, nodes, _assume(ledger, released))
    answering = [name for name, members in cluster.sites.items() if name != site and not set(members) <= set(lost)]
    return [planner.take_over(group, answering) for group in _in_start_order(cluster)]


def _in_start_order(cluster: Cluster) -> list[Group]:
    """Among equals, replicated groups and their pools go first, because they decide where their partners run."""
    return sorted(
        cluster.groups.values(),
        key=lambda each: (-each.rules.priority, each.rules.depth, not each.pool_users, not each.replica),
    )


def _assume(ledger: Ledger, entries: Mapping[str, GroupEntry]) -> Ledger:
    """Return the ledger with these entries. Unlike `Ledger.with_groups`, this may skip states."""
    return replace(ledger, groups={**ledger.groups, **entries})


def _has_live_owner(entry: GroupEntry, ledger: Ledger) -> bool:
    member = ledger.members.get(entry.owner or "")
    if member is None or entry.state == OFFLINE or entry.cause.code == codes.SOURCE_UNKNOWN:
        return False
    return member.joined and member.boot_id == entry.boot_id


def _release(entry: GroupEntry, nodes: Collection[str], lost: Collection[str], has_quorum: bool) -> GroupEntry:
    """Return the entry of a group that is down, and has no node until it is requested."""
    # A group with `start: manual` is set offline if the survivors have rebooted, although nobody has stopped it.
    if entry.restarter or (entry.cause.code == codes.MANUAL_START and entry.epoch):
        entry = replace(entry, wanted=ONLINE)
    if not has_quorum:
        entry = forgotten_copies.after_forced_quorum(entry, False, nodes)
    if entry.replica is not None and entry.replica.source in lost:
        entry = data_placement.after_loss_of_source(entry)
    return replace(entry, state=OFFLINE, target=None, waits_for=(), awaited_sites=()).with_causes(Cause(codes.NO_NODE))


class _SitePlanner:
    """Plans one group after another, and keeps the ledger as it would be after the steps so far."""

    def __init__(self, cluster: Cluster, site: str, nodes: NodeConditions, ledger: Ledger) -> None:
        self._cluster = cluster
        self._site = site
        self._members = cluster.sites[site]
        self._nodes = replace(nodes, load=LoadIndex(cluster))
        self._initial = ledger
        self._ledger = ledger

    def switch_over(self, group: Group) -> SiteStep:
        name = group.name
        entry = self._initial.groups.get(name, NEW_ENTRY)
        is_restarting = bool(entry.restarter)
        if entry.wanted != ONLINE and not is_restarting:
            return SiteStep(name, LEFT_OFFLINE)
        if not self._candidates(group):
            return self._without_node(group)
        if constraints.is_owner_lost(entry, self._initial):
            return SiteStep(name, BLOCKED, reason=msg("its owner {owner} is down", owner=entry.owner))
        destination = entry.owner if entry.state in (STARTING, ONLINE) else entry.target
        if destination in self._members and entry.state != STOP_FAILED and entry.cause.code not in codes.WITHOUT_NODE:
            return SiteStep(name, RUNS, destination)
        if is_restarting or entry.state in (STOPPING, STOP_FAILED):
            return SiteStep(name, BLOCKED, reason=describe_entry(name, entry))
        refusals = []
        for node in self._candidates(group):
            if entry.state == OFFLINE and self._lacks_writes(group, node):
                refusals.append(msg("the copy on {node} may lack writes", node=node))
                refusals.append(
                    msg(
                        "to start it there, run 'sundog group online {name} --node {node} --accept-loss'",
                        name=name,
                        node=node,
                    )
                )
                continue
            refusal = self._request_online(group, node)
            if not refusal:
                return SiteStep(name, START if entry.state == OFFLINE else MOVE, node)
            refusals.append(refusal)
        return _blocked(name, refusals)

    def take_over(self, group: Group, answering_sites: Collection[str]) -> SiteStep:
        name = group.name
        entry = self._entry(name)
        if entry.wanted != ONLINE:
            return SiteStep(name, LEFT_OFFLINE)
        last_node = self._cluster.nodes.get(entry.owner or group.nodes[0])
        if last_node is not None and last_node.site in answering_sites:
            return SiteStep(name, STAYS, reason=msg("site {site} still answers", site=last_node.site))
        if not self._candidates(group):
            return self._without_node(group)
        if entry.state in (STARTING, ONLINE):
            return SiteStep(name, RUNS, entry.owner)
        if entry.state != OFFLINE:
            return SiteStep(name, BLOCKED, reason=describe_entry(name, entry))
        refusals = []
        for node in sorted(self._candidates(group), key=lambda node: self._takeover_cost(group, node)):
            # The consent of a takeover covers lost writes, but is no choice between two histories.
            has_changed_source = data_placement.has_changed_source(entry, self._nodes.copies.get(name, {}))
            is_lossy = self._lacks_writes(group, node) and not has_changed_source
            refusal = self._accept_loss(group, node) if is_lossy else self._request_online(group, node)
            if not refusal:
                self._ledger = _assume(self._ledger, {name: replace(entry, state=ONLINE, owner=node)})
                return self._start_with_loss(name, node) if is_lossy else SiteStep(name, START, node)
            refusals.append(refusal)
        return _blocked(name, refusals)

    def _entry(self, name: str) -> GroupEntry:
        return self._ledger.groups.get(name, NEW_ENTRY)

    def _candidates(self, group: Group) -> list[str]:
        """Return the group's nodes at the site, best first."""
        return [node for node in ranking.rank_nodes(group, self._nodes, self._ledger) if node in self._members]

    def _without_node(self, group: Group) -> SiteStep:
        return SiteStep(group.name, STAYS, reason=msg("it has no node at site {site}", site=self._site))

    def _lacks_writes(self, group: Group, node: str) -> bool:
        entry = self._entry(group.name)
        if group.replica is None:
            return False
        return entry.replica is None or not entry.replica.has_every_write(node)

    def _takeover_cost(self, group: Group, node: str) -> tuple[int, int, int]:
        """Count, over the group and its partners: those that the node cannot run, rejected copies, and newer ones."""
        unable = 0
        rejected = 0
        newer = 0
        for name in (group.name, *group.rules.together):
            member = self._cluster.groups[name]
            if self._entry(name).wanted == ONLINE:
                is_ready = (
                    node in member.nodes and name not in self._nodes.not_ready.get(node, NO_OBJECTIONS).objections
                )
                unable += not is_ready or (member.replica is not None and not self._has_copy(name, node))
                rejected += self._is_rejected(name, node)
                newer += len(copy_order.newer_nodes(node, self._comparable_copies(name, node)))
        return unable, rejected, newer

    def _is_rejected(self, name: str, node: str) -> bool:
        record = self._entry(name).replica
        return record is not None and node in record.rejected

    def _comparable_copies(self, name: str, node: str) -> Mapping[str, LocalCopy]:
        return data_placement.comparable_copies(node, self._entry(name).replica, self._nodes.copies.get(name, {}))

    def _has_copy(self, name: str, node: str) -> bool:
        return self._nodes.copies.get(name, {}).get(node, LocalCopy()).state == COMPLETE

    def _request_online(self, group: Group, node: str) -> str:
        """Move or start the group in the plan's ledger. Return the refusal, or an empty string."""
        before = self._ledger
        outcome = operator_requests.handle_group_request(OnlineGroup(group.name, node), before, group, self._nodes)
        self._ledger = dependent_stops.propagate_stops(self._cluster.groups, before, outcome.ledger)
        if outcome.code == codes.OUTAGE_FORESEEN:
            return join("; ", [outcome.text, outcome.remedy])
        return "" if outcome.ok else outcome.text

    def _accept_loss(self, group: Group, node: str) -> str:
        """Return why the group cannot start on the node's copy, or an empty string."""
        name = group.name
        if node not in self._nodes.down and not self._has_copy(name, node):
            if node in group.pool_nodes and self._initial.groups.get(group.pool_group, NEW_ENTRY).state != ONLINE:
                return msg(
                    "its copy cannot be read until {pool_group} is online, so it needs a second takeover",
                    pool_group=group.pool_group,
                )
            return msg("{node} reports no complete copy", node=node)
        copies = {other: copy for other, copy in self._comparable_copies(name, node).items() if other in self._members}
        if copy_order.unordered_nodes(copies):
            return msg("its copies cannot be ordered; see 'sundog replica list {name}'", name=name)
        request = AcceptDataLoss(name, node, self._entry(name).epoch, {}, replica=True)
        outcome = replica_requests.accept_replica_loss(request, self._ledger, group, self._nodes)
        return "" if outcome.ok else outcome.text

    def _start_with_loss(self, name: str, node: str) -> SiteStep:
        if self._is_rejected(name, node):
            return SiteStep(name, START, node, data_placement.REJECTED_COPY, 0)
        copies = self._comparable_copies(name, node)
        newer = copy_order.newer_nodes(node, copies)
        # A copy that took over from this one may have done so at an earlier round than this one's last.
        created = min(copies[other].created for other in (node, *newer))
        reason = msg("its copy is older than that of {newer}", newer=", ".join(newer)) if newer else ""
        return SiteStep(name, START, node, reason, created)


def _blocked(name: str, refusals: Iterable[str]) -> SiteStep:
    return SiteStep(name, BLOCKED, reason=join("; ", dict.fromkeys(refusals)))
