"""Finds the moves of groups that no operator has asked for, in the sequence of readings. Pure."""

from collections.abc import Mapping
from typing import NamedTuple

from sundog.messages import msg
from sundog.pacemaker import group_states
from sundog.pacemaker.group_states import GroupState, describe_failure
from sundog.pacemaker.model import PROMOTED, FailedAction, TopResource
from sundog.pacemaker.reader import Reading


class Failover(NamedTuple):
    """A move that Pacemaker has decided on. For a promotable clone, it is the move of the promoted role."""

    source: str
    target: str
    reason: str
    at: float  # on the monotonic clock
    time: float  # in seconds since 1970


class _Place(NamedTuple):
    """The node on which a group last ran, and what has happened since the cluster was last at rest there."""

    node: str
    old_failures: frozenset[FailedAction]
    fault: str = ""
    is_move_planned: bool = False


class FailoverFinder:
    """`latest` has the last failover of each group."""

    def __init__(self) -> None:
        self.latest: dict[str, Failover] = {}
        self._places: dict[str, _Place] = {}

    def is_moving_as_planned(self, group: str) -> bool:
        place = self._places.get(group)
        return place is not None and place.is_move_planned and not place.fault

    def follow(self, reading: Reading, groups: Mapping[str, GroupState], at: float, time: float) -> None:
        if not reading.report.is_reliable:
            return
        self.latest = {name: failover for name, failover in self.latest.items() if name in groups}
        self._places = {name: kept for name, kept in self._places.items() if name in groups}
        for name, group in groups.items():
            resource = reading.report.resources[name]
            node = find_serving_node(resource, group)
            place = self._places.get(name)
            if place is not None:
                place = self._places[name] = _add_evidence(place, reading, resource, group)
            if node is None:
                continue
            has_moved = place is not None and place.node != node
            if place is not None and has_moved and (place.fault or not place.is_move_planned):
                reason = place.fault or msg("Pacemaker has moved it because of its constraints or scores")
                self.latest[name] = Failover(place.node, node, reason, at, time)
            if place is None or has_moved or reading.is_idle:
                self._places[name] = _Place(node, frozenset(reading.report.failures_of(resource)))


def find_serving_node(resource: TopResource, group: GroupState) -> str | None:
    """Return the one node on which the group serves. A clone has one only if it has one promoted instance."""
    if group.condition != group_states.RUNNING:
        return None
    nodes = [node for node, role in group.active_on.items() if role == PROMOTED or not resource.is_cloned]
    return nodes[0] if len(nodes) == 1 else None


def is_move_planned(reading: Reading, resource: TopResource, group: GroupState, node: str) -> bool:
    """Return whether an operator has asked for something that takes the group off this node."""
    report = reading.report
    flags = report.nodes[node].flags if node in report.nodes else frozenset()
    return (
        group.wanted == "offline"
        or "shutdown" in flags
        or ("standby" in flags and "standby_onfail" not in flags)
        or reading.cib.preferred_node(resource.id) not in (None, node)
        or any(ban.node == node and ban.constraint.startswith(f"cli-ban-{resource.id}-on-") for ban in report.bans)
    )


def _add_evidence(place: _Place, reading: Reading, resource: TopResource, group: GroupState) -> _Place:
    report = reading.report
    if group.condition == group_states.DISABLED:
        return place._replace(fault="", is_move_planned=True)
    node = report.nodes.get(place.node)
    flags = frozenset() if node is None else node.flags
    is_planned = place.is_move_planned or is_move_planned(reading, resource, group, place.node)
    failures = [failure for failure in report.failures_of(resource) if failure not in place.old_failures]
    fault = place.fault
    if failures:
        fault = describe_failure(failures[0])
    elif node is not None and not node.is_up and ("unclean" in flags or not is_planned):
        fault = fault or msg("{node} has left the cluster", node=place.node)
    return place._replace(fault=fault, is_move_planned=is_planned)
