"""The data model of an incident, which commands, the console and alerts share."""

from collections.abc import Mapping, Sequence
from typing import Any, NamedTuple

Entry = Mapping[str, Any]

#: The states of a group in an incident. In all but SERVES and OFF, the group is wholly or partly unavailable.
SERVES = "serves"
STARTING = "starting"
STOPPING = "stopping"
DOWN = "down"
NOWHERE = "nowhere"
WAITS = "waits"
BLOCKED = "blocked"
ILL = "ill"
OFF = "off"
#: The group may be unavailable: a node without quorum does not hear its owner.
UNKNOWN = "unknown"


class GroupOutcome(NamedTuple):
    """The outcome of an incident for one group.

    `away_s` is the downtime, up to now if the group is still down. It is None if no node saw any of it.
    """

    group: str
    state: str
    was: str  # the node where it was online before; "" if none
    node: str  # the node where it is, or to which it is moving
    since: str  # when it entered this state, in UTC
    away_s: float | None
    why: str  # the reason for this state
    code: str  # the journal code that reported this state
    cause: str = ""  # why this group became unavailable
    at_least: bool = False  # `away_s` is a lower bound
    # These hold JSON objects, which control/replies/history.py describes.
    output: Sequence[Mapping[str, Any]] = ()
    lost_writes: Sequence[Mapping[str, Any]] = ()
    double_runs: Sequence[Mapping[str, Any]] = ()
    outages: int = 1  # `away_s` is the sum of this many
    min_s: float | None = None  # the bounds of `away_s`, if the history gives them
    max_s: float | None = None

    @property
    def has_replica_loss(self) -> bool:
        return any("pools" not in loss for loss in self.lost_writes)


class LostNode(NamedTuple):
    """A node that left the cluster during an incident."""

    node: str
    since: str
    back: str  # when it rejoined or was removed; "" until then
    removed: bool = False
    cut_off_leader: str = ""  # the leader that could not hear it, if another node still could


class NodeFinding(NamedTuple):
    """An event that moves no group: a failed host monitor, or a warning from any monitor or resource."""

    node: str
    group: str
    name: str
    warning: bool


class DoubleRun(NamedTuple):
    """A period in which a group ran on several nodes at once. `until` is the last evidence of it."""

    group: str
    nodes: list[str]
    since: str
    until: str

    def overlaps(self, other: "DoubleRun") -> bool:
        return self.group == other.group and self.since <= other.until and other.since <= self.until


class Takeover(NamedTuple):
    """An operator's start of a lost site's groups at another site."""

    user: str
    site: str
    time: str
    lost_sites: list[str]
    abandoned: str  # the time; "" if the takeover stands
    double_runs: list[DoubleRun]
    returned: list[str]  # the groups that have since been started at a lost site


class Incident(NamedTuple):
    """A failure and its consequences.

    `ended` is empty until its groups are available again. A lost node may rejoin after the end.
    """

    id: str
    began: str
    ended: str
    changed: str  # the time of the last entry
    asked: bool  # it is planned work, and nothing went wrong
    cause: str
    groups: tuple[GroupOutcome, ...]
    nodes: tuple[LostNode, ...]
    leaderless: str  # the node that has no quorum; "" if none
    late: bool  # no node saw it happen, only its result
    own: bool  # it changed nothing in the ledger, so the node `by` reports it instead of the leader
    entries: tuple[Entry, ...]
    finding: NodeFinding | None = None  # set if the incident is only about this finding
    by: str = ""  # the node that has opened an `own` incident
    lasted_s: float | None = None  # by a monotonic clock; None while it lasts
    double_run: DoubleRun | None = None  # set if the finding, or a takeover, has a group that ran twice
    missing_votes: tuple[str, ...] = ()  # set if the cause is a loss of quorum
    silent_sites: tuple[str, ...] = ()  # the sites with missing votes from which no node was heard
    takeover: Takeover | None = None
    applications: Sequence[Mapping[str, Any]] = ()  # JSON objects: `IncidentApplication` in control/replies/history.py

    def list_named_groups(self) -> set[str]:
        runs = self.takeover.double_runs if self.takeover else [self.double_run]
        return {outcome.group for outcome in self.groups}.union(run.group for run in runs if run)

    @property
    def is_open(self) -> bool:
        """Whether the incident has not ended, or a node that it has lost is still away."""
        return not self.ended or (not self.asked and any(not node.back for node in self.nodes))
