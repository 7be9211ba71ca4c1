"""The changing state of an incident and its groups, while correlate.py reads the history."""

from collections.abc import Sequence
from typing import Any

from sundog.incident.failure_origins import NODE, FailureOrigin, has_same_origin
from sundog.incident.model import OFF, SERVES, UNKNOWN, Entry, GroupOutcome, Incident, LostNode
from sundog.incident.node_incidents import end_time
from sundog.incident.outage_record import REPORTED_AFTER_S, Outage
from sundog.incident.timestamps import format_timestamp, parse_timestamp


def _add_bounds(outages: Sequence[Outage], name: str) -> Any:
    """Return the sum of the bound `name`, or None unless every outage has one."""
    bounds = [getattr(outage, name) for outage in outages]
    return None if None in bounds or not bounds else round(sum(filter(None, bounds), 0.0), 3)


class OutcomeDraft:
    """Tracks one group within an incident."""

    def __init__(self, name: str, was: str) -> None:
        self.name = name
        self.was = was
        self.outages: list[Outage] = []
        self.state = SERVES
        self.node = was
        self.since = ""
        self.why = ""
        self.code = ""

    def snapshot(self) -> GroupOutcome:
        away_s = sum((outage.downtime_s for outage in self.outages), 0.0)
        at_least = any(outage.is_lower_bound for outage in self.outages)
        return GroupOutcome(
            self.name,
            self.state,
            self.was,
            self.node,
            self.since,
            None if (at_least or self.state == UNKNOWN) and not away_s else round(away_s, 1),
            self.why,
            self.code,
            at_least=at_least,
            outages=len(self.outages),
            **{name: total for name in ("min_s", "max_s") if (total := _add_bounds(self.outages, name)) is not None},
        )

    @property
    def is_settled(self) -> bool:
        return self.state in (SERVES, OFF)

    def change_state(self, state: str, entry: Entry, why: str) -> None:
        self.state = state
        self.node = str(entry["node"])
        self.since = str(entry["time"])
        self.why = why
        self.code = str(entry["code"])
        self.was = self.was or str(entry.get("was", ""))  # a group's first start may have come before


class IncidentDraft:
    def __init__(self, position: int, at: float, entry: Entry, name: str, asked: bool, cause: str) -> None:
        self.place = position
        self.id = name
        self.asked = asked
        self.cause = cause
        self.began = str(entry["time"])
        self.began_at = at
        self.ended = ""
        self.ended_at = at
        self.active_at = at
        self.groups: dict[str, OutcomeDraft] = {}
        self.away: set[str] = set()
        self.nodes: dict[str, LostNode] = {}
        self.leaderless = ""
        self.missing_votes: tuple[str, ...] = ()
        self.silent_sites: tuple[str, ...] = ()
        self.by = str(entry["node"])
        self.own = bool(entry.get("own"))
        self.entries: list[Entry] = []
        self.origins: dict[tuple[str, ...], FailureOrigin] = {}  # the latest of each kind, node, group and resource
        self.group_causes: dict[str, str] = {}  # group -> its first failure, or else the reason for the planned work
        # For each lost node, two forms of its cause: without its last log line, and with it. That line may be about any
        # group.
        self.node_causes: dict[str, tuple[str, str]] = {}
        self._failed_groups: set[str] = set()

    def add_origin(self, origin: FailureOrigin) -> None:
        self.origins[origin.kind, origin.node, origin.group, origin.cause.resource] = origin

    def add_group_failure(self, origin: FailureOrigin, reason: str) -> None:
        """Record a failure of a group. The first one is the group's cause."""
        self.add_origin(origin)
        if origin.group in self._failed_groups:
            return
        if origin.kind == NODE and self.missing_votes:
            reason = self.cause
        elif origin.kind == NODE:
            reason, in_full = self.node_causes.get(origin.node, (reason, reason))
            if not self._failed_groups and not self.leaderless:
                self.cause = in_full  # and not a standby that was lost a moment earlier
        self._failed_groups.add(origin.group)
        self.group_causes[origin.group] = reason

    def is_continued_by(self, origin: FailureOrigin) -> bool:
        """Return whether a failure has the same origin, or is the loss of a node on which a group is recovering."""
        if origin.kind == NODE and any(self.groups[name].node == origin.node for name in self.away):
            return True
        return any(has_same_origin(earlier, origin) for earlier in self.origins.values())

    def is_reportable(self) -> bool:
        """Return whether this is a real incident, and not a group's first start that waited for the nodes to boot."""
        if self.missing_votes:  # a brief loss of quorum may have had no effect
            return bool(self.groups or self.nodes) or any(entry["code"] == "NO-LEADER" for entry in self.entries)
        return (
            bool(self.nodes or self.leaderless)
            or not self.ended
            or any(draft.was for draft in self.groups.values())
            or self.ended_at - self.began_at >= REPORTED_AFTER_S
        )

    def _is_late(self) -> bool:
        """Return whether no node saw it. A leader that has inherited only its beginning has seen the rest."""
        changes = [entry for entry in self.entries if entry.get("group") and not entry.get("own")]
        has_seen_result = bool(changes) and not changes[-1].get("late")
        return any(entry.get("late") and not (entry.get("leads") and has_seen_result) for entry in self.entries)

    def begin_earlier(self, seconds: float) -> None:
        if seconds > 0:
            self.began_at -= seconds
            self.began = format_timestamp(parse_timestamp(self.began) - seconds)

    def update_end(self, at: float, entry: Entry) -> None:
        """End the incident with this entry if nothing is unresolved; otherwise keep it open or reopen it."""
        self.active_at = self.ended_at = at
        self.ended = "" if self.away or self.leaderless else str(entry["time"])

    def snapshot(self) -> Incident:
        lasted_s = max(self.ended_at - self.began_at, 0.0)
        return Incident(
            self.id,
            self.began,
            self.ended and end_time(self.began, lasted_s, self.ended),
            str(self.entries[-1]["time"]),
            self.asked,
            self.cause,
            tuple(
                draft.snapshot()._replace(cause=self.group_causes.get(name, "")) for name, draft in self.groups.items()
            ),
            tuple(self.nodes.values()),
            self.leaderless,
            self._is_late(),
            self.own,
            tuple(self.entries),
            missing_votes=self.missing_votes,
            silent_sites=self.silent_sites,
            by=self.by if self.own else "",
            lasted_s=round(lasted_s, 3) if self.ended else None,
        )
