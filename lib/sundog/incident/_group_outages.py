"""The parts that both readers of outages share: which node a group is on, and whether its outage is planned. Pure."""

from collections.abc import Mapping
from typing import Any, NamedTuple

from sundog.core.cause import codes
from sundog.incident import entry_fields
from sundog.incident.history_merge import CONSEQUENCES
from sundog.incident.owner_losses import OwnerLosses
from sundog.incident.quorum_losses import TimedRecord
from sundog.incident.timestamps import format_timestamp, parse_timestamp

#: A start that waits for a node is an outage only if it waits this long, by when an alert may have reported it.
REPORTED_AFTER_S = 55.0
#: The codes that begin with GROUP-ST, and GROUP-KEPT, occur only in journals. The first release kept no history.
STARTS = ("ASSIGNED", "TAKEOVER", "GROUP-STARTING")
#: The ledger knows only the health of the whole group. All of these mean that the group runs.
RUNNING_CODES = ("GROUP-ONLINE", "GROUP-ILL", "GROUP-WELL", "STAYS")


class Outage(NamedTuple):
    """One period in which a group did not serve. Times are in UTC."""

    group: str
    began: str
    ended: str  # "" while it lasts
    downtime_s: float  # up to now while it lasts
    is_lower_bound: bool = False  # no node saw all of it
    is_planned: bool = False
    failovers: int = 0
    source: str = ""  # the node that served before
    target: str = ""  # the node that serves afterwards; "" while it lasts, or if the group was taken offline
    failed_checks: frozenset[str] = frozenset()  # these must pass before it ends
    awaits_owner: bool = False  # the owner has yet to report that the group serves
    first: int = 0  # the positions of its first and last record in the history
    last: int = 0
    is_presumed: bool = False  # only a node without quorum reports it so far
    min_s: float | None = None  # the bounds of the downtime; None if there is none, as before format 6
    max_s: float | None = None

    @property
    def known_s(self) -> float | None:
        """The downtime, or None if no node saw any of it."""
        return None if self.is_lower_bound and not self.downtime_s else self.downtime_s

    def to_plain(self) -> dict[str, Any]:
        return {
            "began": self.began,
            "ended": self.ended or None,
            "away_s": self.downtime_s,
            "at_least": self.is_lower_bound,
            "planned": self.is_planned,
            "min_s": self.min_s,
            "max_s": self.max_s,
        }


class Step(TimedRecord):
    def timestamp(self, at: float) -> str:
        """Return the time of day of another instant, by this entry's clock."""
        return format_timestamp(round(parse_timestamp(self.entry["time"]) + at - self.at, 3))


class OpenOutage:
    def __init__(self, step: Step, source: str) -> None:
        self.first = step
        self.source = self.node = source
        self.moves = 0
        self.is_planned = True
        self.is_only_silent = False  # the owner is not heard, and may still serve
        self.failed_checks: dict[str, float] = {}  # with the `order` of the record that reported each

    def describe(self, group: str, began_at: float, downtime_s: float, is_lower_bound: bool, last: int) -> Outage:
        found = Outage(group, self.first.timestamp(began_at), "", round(max(downtime_s, 0.0), 3), is_lower_bound)
        found = found._replace(is_planned=self.is_planned, failovers=0 if self.is_planned else self.moves, last=last)
        checks = frozenset(self.failed_checks)
        return found._replace(source=self.source, failed_checks=checks, first=self.first.position)


class GroupOutages:
    """A group serves on `node`, or has an open outage, or else is offline on purpose."""

    open: Any = None

    def __init__(self, name: str, losses: OwnerLosses, groups: "Mapping[str, GroupOutages]") -> None:
        self.name = name
        self.losses = losses
        self.groups = groups
        self.closed: list[Outage] = []
        self.node = ""
        self.code = ""  # of its latest change in the ledger
        self.changed = -1  # the position of that change
        self.is_shut_down = False  # it has stopped without the ledger's knowledge

    def _end(self, step: Step, node: str) -> None:
        """Record that the group serves on `node`, or with "" that it is offline on purpose."""
        raise NotImplementedError

    def on_shutdown(self, step: Step) -> None:
        """Handle a clean shutdown. After the last node's, a group that waited for a node is off on purpose."""
        is_waiting = self.open is not None and self.open.is_planned and self.code == "OFFLINE"
        if self.name in entry_fields.names_in(step.entry, "stopped"):
            self.is_shut_down = True
            self._end(step, "")
        elif is_waiting and self.losses.is_last_to_leave(step.entry):
            self._end(step, "")

    def is_planned_cause(self, cause: codes.Cause) -> bool:
        if cause.code in CONSEQUENCES and cause.group in self.groups:
            other = self.groups[cause.group]
            if other.open is not None:
                return bool(other.open.is_planned)
            began = self.open.first.position if self.open else 0
            return any(outage.is_planned and outage.last > began for outage in other.closed[-1:])
        if cause.code == codes.FAILBACK:  # It concludes the outage that took the group off its node.
            return all(outage.is_planned for outage in self.closed[-1:])
        return cause.code in codes.PLANNED

    def record_arrival(self, outage: OpenOutage, node: str) -> None:
        outage.moves += bool(node) and outage.node not in ("", node)
        outage.node = self.node = node
