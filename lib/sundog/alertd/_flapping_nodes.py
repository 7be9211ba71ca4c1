"""Replaces the incidents of a node that keeps leaving the cluster with one problem, and so with one alert. Pure.

Only the history decides which losses are flaps, so all nodes agree, whichever messages they have sent.
"""

from typing import Any, Iterator, Mapping, Sequence

from sundog.health.problem import Problem
from sundog.incident.model import UNKNOWN, Incident
from sundog.incident.timestamps import parse_timestamp

#: A node flaps when it has been lost this often within FLAPS_WITHIN_S.
FLAPS = 3
FLAPS_WITHIN_S = 3600.0
#: The alert for flapping stays open until this time has passed without the failure.
FLAP_QUIET_S = 600.0


class FlappingNodes:
    """`flaps` has the IDs of the incidents whose lost nodes or lost quorum need no message of their own."""

    def __init__(self) -> None:
        self.flaps: set[str] = set()
        self._losses: dict[str, list[float]] = {}  # the times of day for each node
        self._changes: dict[tuple[str, str], float] = {}  # (node, its loss or return) -> when it was first seen

    def follow(self, incidents: Sequence[Incident], recent: Sequence[Incident], now: float) -> None:
        """`recent` has those of the incidents that have changed within FLAP_QUIET_S."""
        unplanned = [one for one in incidents if not one.asked]
        self._losses = {}
        for node, at in _list_losses(unplanned):
            self._losses.setdefault(node, []).append(at)
        self.flaps = {one.id for one in unplanned if self._is_flap(one)}
        changes = [(lost.node, lost.back or lost.since) for one in recent if one.id in self.flaps for lost in one.nodes]
        self._changes = {change: self._changes.get(change, now) for change in changes}

    def _is_flap(self, incident: Incident) -> bool:
        if incident.nodes:
            losses = _list_losses([incident])
            last_losses = dict(losses)
            is_failover = bool(incident.groups) and len(losses) == len(last_losses)
            counts = (self._count_losses(one.node, last_losses.get(one.node, 0.0)) for one in incident.nodes)
            return not is_failover and min(counts) >= FLAPS
        # A node that is cut off has no record of its present loss, and does not know the state of the groups.
        is_cut_off = not incident.finding and all(one.state == UNKNOWN for one in incident.groups)
        return is_cut_off and self._count_losses(incident.by, parse_timestamp(incident.began)) >= FLAPS - 1

    def _count_losses(self, node: str, until_at: float) -> int:
        return sum(until_at - FLAPS_WITHIN_S < at <= until_at for at in self._losses.get(node, ()))

    def list_problems(self, now: float) -> Iterator[Mapping[str, Any]]:
        """Yield a problem for each node that flaps, in the form of the status."""
        for node in sorted({node for (node, _), seen_at in self._changes.items() if now < seen_at + FLAP_QUIET_S}):
            since = max(self._losses[node])
            count = self._count_losses(node, since)
            message = f"{node} is flapping: it has left the cluster {count} times within an hour"
            remedy = (
                f"check the networks and the console of {node}. This alert stays open until {node} has been up for "
                f"{FLAP_QUIET_S / 60:g} minutes; 'sundog incident list' has the repetitions"
            )
            problem = Problem("node-down", node, node, message, remedy).as_json(since, 0.0)
            yield {**problem, "incident": False, "alert_after_s": 0, "flaps": count}


def _list_losses(incidents: Sequence[Incident]) -> list[tuple[str, float]]:
    entries = (entry for incident in incidents for entry in incident.entries)
    return [(entry["node"], parse_timestamp(entry["time"])) for entry in entries if entry["code"] == "NODE-DOWN"]
