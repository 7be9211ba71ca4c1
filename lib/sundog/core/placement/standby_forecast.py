"""Forecasts which standbys could take each running group over, once its owner has been released.

A standby must pass the placement constraints. That is not enough for a group that is tied to others, because the
owner's groups are lost together: they compete for room, and one may wait for another that has nowhere to go. For those
groups, the leader's scheduler decides. survivor_forecast.py says whether the owner would be released at all.
"""

from collections.abc import Iterable
from dataclasses import replace
from itertools import takewhile

from sundog.config.model import Cluster, Group
from sundog.core.cause import codes
from sundog.core.cause.codes import Cause
from sundog.core.cause.message_splicing import one_line
from sundog.core.ledger.ledger import NEW_ENTRY, ONLINE, STARTING, Ledger
from sundog.core.ledger.maintenance import find_failover_block
from sundog.core.placement import constraints, manual_standbys, scheduler, state_transitions
from sundog.core.placement.constraints import NodeConditions
from sundog.core.placement.group_placement import Candidate, Placement, expected_standbys
from sundog.core.placement.node_load import reserved_node
from sundog.core.replica import data_placement
from sundog.json_types import Plain
from sundog.messages import msg

#: The leader's event loop computes this. Beyond so many nodes times groups, that would take too much of its lease.
_MAX_JOINT_SIZE = 4000


class StandbyForecast:
    """Runs the scheduler at most once for each owner."""

    def __init__(self, nodes: NodeConditions, ledger: Ledger) -> None:
        self._nodes = replace(nodes, tries_unchecked=False)
        self._ledger = ledger
        self._decisions: dict[str, dict[str, scheduler.PlacementDecision]] = {}  # by lost owner and group
        self._lacks_room: dict[str, bool] = {}  # by group

    def find_objection(self, group: Group, node: str) -> str | None:
        """Return why the node is no ready standby of the group, or None."""
        reason = constraints.standby_objection(group, node, self._nodes, self._ledger)
        entry = self._ledger.groups.get(group.name, NEW_ENTRY)
        is_tied = not group.rules.is_independent or group.pool_group or group.pool_users
        if not is_tied or self._nodes.load is None or entry.owner is None or entry.state not in (STARTING, ONLINE):
            return reason
        if manual_standbys.is_manual_standby(group, entry, node):
            return reason
        cluster = self._nodes.load.cluster
        if len(cluster.nodes) * len(cluster.groups) > _MAX_JOINT_SIZE and not (reason and self._may_displace(group)):
            return reason
        if entry.owner not in self._decisions:
            self._decisions[entry.owner] = self._place_without(cluster, entry.owner)
        decision = self._decisions[entry.owner].get(group.name)
        if decision is None:
            return reason
        target = decision.entry.owner if decision.entry.state == STARTING else reserved_node(decision.entry)
        if target is None:
            return reason or msg("without {owner}, {reason}", owner=entry.owner, reason=decision.reason)
        return None if node == target else reason

    def assess(self, group: Group) -> Plain:
        """Return the nodes, other than the owner, that could take the group over now, and why the others could not."""
        owner = self._ledger.groups.get(group.name, NEW_ENTRY).owner
        reasons = {node: self.find_objection(group, node) for node in group.nodes if node != owner}
        return {
            "ready": [node for node, reason in reasons.items() if not reason],
            "not_ready": {node: one_line(reason) for node, reason in reasons.items() if reason},
        }

    def _may_displace(self, group: Group) -> bool:
        if group.rules.priority and group.name not in self._lacks_room:
            self._lacks_room[group.name] = all(
                constraints.standby_objection(group, node, self._nodes, self._ledger)
                for node in expected_standbys(group, self._ledger.groups[group.name])
            )
        return self._lacks_room.get(group.name, False)

    def _place_without(self, cluster: Cluster, owner: str) -> dict[str, scheduler.PlacementDecision]:
        released = {}
        for name, entry in self._ledger.groups.items():
            if entry.owner == owner and entry.state in (STARTING, ONLINE):
                entry = state_transitions.release_from_owner(entry, Cause(codes.NODE_OFF, owner))
                # With `max_loss: 0s` no failover is automatic, so a standby only has to be ready for a switchover.
                fails_over = entry.replica is not None and any(map(entry.replica.max_loss_of, cluster.nodes))
                released[name] = data_placement.after_loss_of_source(entry) if fails_over else entry
        nodes = constraints.assume_down(self._nodes, {owner: msg("it has failed")})
        return scheduler.place_groups(cluster, nodes, self._ledger.with_groups(released), {})


def groups_without_standby(groups: Iterable[Group], nodes: NodeConditions, ledger: Ledger) -> dict[str, str]:
    """Return the running groups that no standby could take over now, each with the reasons."""
    forecast = StandbyForecast(nodes, ledger)
    reasons = {}
    for group in groups:
        entry = ledger.groups.get(group.name, NEW_ENTRY)
        if ledger.maintenance and find_failover_block(ledger.maintenance, group.name) is not None:
            continue  # an operator has suspended failover, which the status already shows
        standbys = expected_standbys(group, entry) if entry.state in (STARTING, ONLINE) else []
        candidates = (Candidate(node, forecast.find_objection(group, node) or "") for node in standbys)
        verdicts = tuple(takewhile(lambda candidate: candidate.verdict, candidates))
        if standbys and len(verdicts) == len(standbys):
            reasons[group.name] = one_line(Placement(None, verdicts).reasons)
    return reasons
