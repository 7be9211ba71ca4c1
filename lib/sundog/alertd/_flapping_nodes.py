"""Replaces the incidents of a node or host monitor that keeps failing with one problem, and so with one alert. Pure.

Only the history decides which losses are flaps, so all nodes agree, whichever messages they have sent.
"""

from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from sundog.health.problem import Problem
from sundog.incident.entry_fields import entry_check_result
from sundog.incident.model import UNKNOWN, Incident
from sundog.incident.timestamps import parse_timestamp

#: A node or host monitor flaps when it has failed this often within FLAPS_WITHIN_S.
FLAPS = 3
FLAPS_WITHIN_S = 3600.0
#: The alert for flapping stays open until this time has passed without the failure.
FLAP_QUIET_S = 600.0
#: A shorter failure of a host monitor opens no alert, and is left to the rate limit.
_LONG_FAILURE_S = 60.0
#: A loss of quorum is no flap if it outlasts the node's recent absences by this time.
_OUTLASTS_S = 30.0

#: A node and one of its host monitors, or "" for the node itself.
Subject = tuple[str, str]


class FlappingNodes:
    """`flaps` has the IDs of the incidents whose lost nodes, lost quorum or failed monitor need no message."""

    def __init__(self) -> None:
        self.flaps: set[str] = set()
        self._losses: dict[Subject, list[float]] = {}  # the times of day
        self._changes: dict[tuple[Subject, str], float] = {}  # (subject, its loss or return) -> when it was first seen
        self._long_failures: list[tuple[Subject, float]] = []  # of host monitors
        self._absences: list[tuple[str, float, float]] = []  # a node, and the times of its loss and its return

    def follow(self, incidents: Sequence[Incident], recent: Sequence[Incident], now: float) -> None:
        """`recent` has those of the incidents that have changed within FLAP_QUIET_S."""
        unplanned = [incident for incident in incidents if not incident.asked]
        self._losses = {}
        for subject, at in _list_losses(unplanned):
            self._losses.setdefault(subject, []).append(at)
        self._long_failures = _list_losses(
            [incident for incident in unplanned if incident.finding and (incident.lasted_s or 0.0) >= _LONG_FAILURE_S]
        )
        self._absences = list(_list_absences(unplanned))
        self.flaps = {incident.id for incident in unplanned if self._is_flap(incident)}
        changes = [change for incident in recent if incident.id in self.flaps for change in _list_changes(incident)]
        self._changes = {change: self._changes.get(change, now) for change in changes}

    def _is_flap(self, incident: Incident) -> bool:
        began = parse_timestamp(incident.began)
        if incident.finding:
            subjects = dict(_list_changes(incident))
            earlier = (
                subject in subjects and began - FLAPS_WITHIN_S < at < began for subject, at in self._long_failures
            )
            return sum(earlier) >= FLAPS - 1
        if incident.nodes:
            losses = _list_losses([incident])
            last_losses = dict(losses)
            is_failover = bool(incident.groups) and len(losses) == len(last_losses)
            counts = (
                self._count_losses(subject, last_losses.get(subject, 0.0)) for subject, _ in _list_changes(incident)
            )
            return not is_failover and min(counts) >= FLAPS
        # A node that is cut off has no record of its present loss, and does not know the state of the groups.
        is_cut_off = all(outcome.state == UNKNOWN for outcome in incident.groups)
        return is_cut_off and self._count_losses((incident.by, ""), began) >= FLAPS - 1

    def _count_losses(self, subject: Subject, until_at: float) -> int:
        return sum(until_at - FLAPS_WITHIN_S < at <= until_at for at in self._losses.get(subject, ()))

    def find_longest_flap_s(self, incident: Incident) -> float:
        """Return the duration after which an incident in `flaps` is news.

        A node without quorum can tell the loss of all other voters from one of its own flaps only by the duration.
        """
        if not incident.leaderless:
            return FLAP_QUIET_S
        since = parse_timestamp(incident.began) - FLAPS_WITHIN_S
        usual = [back - lost for node, lost, back in self._absences if node == incident.by and lost > since]
        return min(max([0.0, *usual]) + _OUTLASTS_S, FLAP_QUIET_S)

    def list_problems(self, now: float) -> Iterator[Mapping[str, Any]]:
        """Yield a problem for each node and host monitor that flaps, in the form of the status."""
        for subject in sorted(
            {changed for (changed, _), seen_at in self._changes.items() if now < seen_at + FLAP_QUIET_S}
        ):
            node, monitor = subject
            since = max(self._losses[subject])
            count = self._count_losses(subject, since)
            if monitor:
                code = "host-monitor-failed"
                message = f"host monitor '{monitor}' is flapping on {node}: it has failed {count} times within an hour"
                remedy = f"check {node}. This alert stays open until the monitor has passed"
            else:
                code = "node-down"
                message = f"{node} is flapping: it has left the cluster {count} times within an hour"
                remedy = f"check the networks and the console of {node}. This alert stays open until {node} has been up"
            remedy += f" for {FLAP_QUIET_S / 60:g} minutes; 'sundog incident list' has the repetitions"
            problem = Problem(code, monitor or node, node, message, remedy).as_json(since, 0.0)
            yield {**problem, "incident": False, "alert_after_s": 0, "flaps": count}


def _list_changes(incident: Incident) -> list[tuple[Subject, str]]:
    """Return each subject of the incident, with the time of its latest loss or return."""
    first = incident.entries[0]
    if incident.finding and first["code"] == "HOST-MONITOR-BAD":
        return [((incident.finding.node, entry_check_result(first).monitor), incident.changed)]
    return [((lost.node, ""), lost.back or lost.since) for lost in incident.nodes]


def _list_losses(incidents: Sequence[Incident]) -> list[tuple[Subject, float]]:
    entries = [entry for incident in incidents for entry in incident.entries if entry["code"] == "NODE-DOWN"]
    losses = [((entry["node"], ""), entry["time"]) for entry in entries]
    losses += [
        (subject, incident.began)
        for incident in incidents
        if incident.finding
        for subject, _ in _list_changes(incident)
    ]
    # A node that has just returned has its own loss in two incidents.
    return [(subject, parse_timestamp(time)) for subject, time in dict.fromkeys(losses)]


def _list_absences(incidents: Sequence[Incident]) -> Iterator[tuple[str, float, float]]:
    lost_at = {}
    for entry in (entry for incident in incidents for entry in incident.entries):
        if entry["code"] == "NODE-DOWN":
            lost_at[entry["node"]] = parse_timestamp(entry["time"])
        elif entry["code"] == "JOINED" and entry["node"] in lost_at:
            yield entry["node"], lost_at.pop(entry["node"]), parse_timestamp(entry["time"])
