"""Replies from the journal and the cluster history."""

from typing import Annotated, NotRequired, TypedDict

from sundog.control.replies.common import Reply
from sundog.control.replies.groups import MethodLog
from sundog.control.replies.status import HealthProblem
from sundog.json_types import Plain


class JournalEntry(TypedDict):
    """One entry of a journal."""

    time: Annotated[str, "The wall clock, in UTC."]
    code: Annotated[str, "The event code."]
    severity: Annotated[str, "`notice`, `warning` or `error`."]
    group: Annotated[str, "The group concerned; may be empty."]
    node: Annotated[str, "The node concerned; may be empty."]
    text: Annotated[str, "One line for people."]
    at: NotRequired[Annotated[float, "The monotonic clock of the host, in seconds."]]
    seq: NotRequired[Annotated[int, "The number of the entry on its host."]]
    fields: NotRequired[Annotated[Plain, "Data for programs, such as `cause`, `resource` or `user`."]]
    steps: NotRequired[
        Annotated[dict[str, list[float]], "For each step of a start or stop: how many seconds ago it began and ended."]
    ]
    deferred: NotRequired[Annotated[int, "Present if the entry was written some time after its event."]]
    host: NotRequired[Annotated[str, "The node that wrote the entry."]]
    remedy: NotRequired[Annotated[str, "The next step, if the request asked for `advice`."]]


class LogLine(TypedDict):
    """One line before the final reply to `log`. It has no `ok`."""

    entry: Annotated[JournalEntry, "The entry."]


class LogReply(Reply):
    """The end of the reply to `log`."""

    entries: NotRequired[Annotated[list[JournalEntry], "Only in the web API: the entries of the lines before."]]


class JournalReply(Reply):
    """The merged journal of all nodes."""

    entries: Annotated[list[JournalEntry], "The entries by time, 10000 at most."]
    missing: Annotated[dict[str, str], "The error for each node that did not reply."]
    cursors: Annotated[dict[str, str], "The end of each node's journal. A follower sends them back."]
    hosts: NotRequired[Annotated[list[str], "The nodes that were asked. Absent with `here`."]]
    truncated: NotRequired[Annotated[bool, "True if older entries were left out. Absent with `here`."]]
    clock: NotRequired[Annotated[float, "Only with `here`: the node's wall clock, in seconds since 1970."]]
    at: NotRequired[Annotated[float, "Only with `here`: the node's monotonic clock."]]


class HistoryRecord(JournalEntry):
    """A record of the cluster history: a journal entry with further fields for internal use."""


class LostWrites(TypedDict):
    """A start on a replica, or on a half of a mirror, that may lack the last writes."""

    node: Annotated[str, "The node of the start."]
    max_s: Annotated[float | None, "The most seconds of writes that are lost; null if no bound is known."]
    pools: NotRequired[Annotated[list[str], "The pools that have started without a half; absent for a replica."]]
    last_round: NotRequired[Annotated[str, "The time of the replica's last round, in UTC by the source's clock."]]


class IncidentDoubleRun(TypedDict):
    """A period in which a group ran on several nodes at once."""

    group: Annotated[str, "The group."]
    nodes: Annotated[list[str], "The nodes."]
    since: Annotated[str, "The start of the second copy, in UTC."]
    until: Annotated[str, "The last evidence that both copies ran, in UTC."]


class IncidentTakeover(TypedDict):
    """A takeover from a lost site."""

    user: Annotated[str, "Its author."]
    site: Annotated[str, "The site that took over."]
    time: Annotated[str, "Its time, in UTC."]
    lost_sites: Annotated[list[str], "The sites that did not answer."]
    abandoned: Annotated[str | None, "When it was abandoned, in UTC; null if it stands."]
    double_runs: Annotated[list[IncidentDoubleRun], "The groups that ran at both sites."]
    returned: Annotated[list[str], "The groups that have since been started at a lost site."]


class IncidentGroup(TypedDict):
    """The outcome of an incident for one group."""

    group: Annotated[str, "The group."]
    state: Annotated[
        str, "`serves`, `starting`, `stopping`, `down`, `nowhere`, `waits`, `blocked`, `ill`, `off` or `unknown`."
    ]
    was: Annotated[str, "The node on which it served before; may be empty."]
    node: Annotated[str, "The node on which it runs, or is about to."]
    since: Annotated[str, "The time at which this state began, in UTC."]
    away_s: Annotated[float | None, "The downtime so far; null if no node saw any of it."]
    at_least: NotRequired[Annotated[bool, "True if the downtime is a lower bound."]]
    min_s: NotRequired[Annotated[float | None, "The proven downtime; null in the history of 0.4.0 or earlier."]]
    max_s: NotRequired[Annotated[float | None, "The upper bound of the downtime; null if none is known."]]
    outages: NotRequired[Annotated[int, "The number of outages whose sum is the downtime."]]
    why: Annotated[str, "The reason for the state."]
    code: Annotated[str, "The journal code that reported the state."]
    cause: NotRequired[Annotated[str, "Why this group became unavailable."]]
    output: NotRequired[Annotated[list[MethodLog], "The last log lines of its failed resources. Empty in alerts."]]
    lost_writes: NotRequired[Annotated[list[LostWrites], "Its starts that may have lost writes."]]
    double_runs: NotRequired[Annotated[list[IncidentDoubleRun], "The periods in which it then ran twice."]]


class IncidentApplication(TypedDict):
    """The outcome of an incident for one application of a group that has several."""

    group: Annotated[str, "Its group."]
    application: Annotated[str, "Its name."]
    state: Annotated[str, "`serves`, `down`, or `off` if it was stopped on request or removed."]
    began: Annotated[str, "The start of its outage, in UTC."]
    ended: Annotated[str | None, "The end of its outage, in UTC; null while it lasts."]
    away_s: Annotated[float, "Its downtime so far."]
    at_least: Annotated[bool, "True if the downtime is a lower bound."]
    cause: Annotated[str, "Its first failure, for people; empty if it only stopped with something else."]
    with_group: Annotated[bool, "True if the whole group stopped or moved in this incident."]


class IncidentNode(TypedDict):
    """A node that was lost in an incident."""

    node: Annotated[str, "The node."]
    since: Annotated[str, "The time of the loss, in UTC."]
    back: Annotated[str | None, "The time at which it joined again or was removed; null until then."]
    removed: Annotated[bool, "True if it was removed from the cluster."]
    cut_off_leader: NotRequired[Annotated[str, "The leader that did not hear it while another node did; may be empty."]]


class IncidentCheck(TypedDict):
    """A failed host monitor or a warning, which moves no group."""

    node: Annotated[str, "The node."]
    group: Annotated[str, "The group; empty for a host monitor."]
    name: Annotated[str, "The monitor or resource."]
    warning: Annotated[bool, "True for a warning."]


class IncidentProblem(HealthProblem):
    """A root cause of an incident, as the status has it now."""

    consequences: NotRequired[Annotated[list[str], "The messages of the problems that follow from it."]]


class IncidentReport(TypedDict):
    """One incident."""

    id: Annotated[str, "Its ID."]
    began: Annotated[str, "Its start, in UTC."]
    ended: Annotated[str | None, "Its end, in UTC; null while it lasts."]
    open: NotRequired[Annotated[bool, "True until it has ended and its lost nodes are back."]]
    changed: Annotated[str, "The time of its last event, in UTC."]
    asked: Annotated[bool, "True for planned work that succeeded."]
    late: Annotated[bool, "True if the history has its result but not its duration."]
    headline: Annotated[str, "A summary in one line."]
    severity: Annotated[str, "`notice`, `warning` or `error`."]
    kinds: Annotated[list[str], "The kinds of event, as in the `when` of an alert."]
    cause: Annotated[str, "The cause, for people."]
    leaderless: Annotated[str, "The node that has no leader; empty otherwise."]
    missing_votes: NotRequired[Annotated[list[str], "The voters for lack of which quorum was lost."]]
    lasted: Annotated[str, "The duration, for people."]
    lasted_s: Annotated[float | None, "The duration in seconds; null if unknown."]
    text: Annotated[str, "The full report, for people."]
    todo: Annotated[list[str], "The next steps."]
    problems: NotRequired[Annotated[list[IncidentProblem], "Its root causes that the status still has."]]
    data_risks: NotRequired[Annotated[list[str], "A sentence for each possible loss of writes and each double run."]]
    double_run: NotRequired[Annotated[IncidentDoubleRun | None, "The double run that it is about, or null."]]
    takeover: NotRequired[Annotated[IncidentTakeover | None, "The takeover that it is about, or null."]]
    groups: Annotated[list[IncidentGroup], "The groups affected."]
    applications: NotRequired[Annotated[list[IncidentApplication], "The applications affected."]]
    nodes: Annotated[list[IncidentNode], "The nodes lost."]
    finding: Annotated[IncidentCheck | None, "The health check that it is about, or null."]
    entries: Annotated[list[HistoryRecord], "The records that belong to it."]


class IncidentsReply(Reply):
    """Lists incidents."""

    incidents: Annotated[list[IncidentReport], "The incidents, the oldest first."]
    skipped: Annotated[list[str], "A message for a gap in the history, and one for each damaged file."]
    incomplete_since: NotRequired[Annotated[str | None, "The time after which records are missing, in UTC, or null."]]


class MoveStep(TypedDict):
    """One timed step of a move."""

    text: Annotated[str, "A description."]
    at_s: Annotated[float, "Its start, in seconds after the start of the move."]
    took_s: Annotated[float, "Its duration in seconds."]


class MovePhase(MoveStep):
    """One phase of a move."""

    kind: Annotated[str, "`noticed`, `stopped`, `passed on`, `started` or `first answer`."]
    steps: Annotated[list[MoveStep], "The steps of single resources."]


_GroupMoveEnds = TypedDict(
    "_GroupMoveEnds",
    {"from": Annotated[str | None, "The owner before."], "to": Annotated[str | None, "The owner afterwards."]},
)


class GroupMove(_GroupMoveEnds):
    """A start, stop, switchover or failover of a group."""

    begin: Annotated[float, "Its start, in seconds since 1970."]
    why: Annotated[str, "The reason."]
    away_s: Annotated[float | None, "The downtime of the outage whose last move this is, or null."]
    at_least: NotRequired[Annotated[bool, "True if the downtime is a lower bound."]]
    phases: Annotated[list[MovePhase], "The phases, in order."]


class GroupOutage(TypedDict):
    """One period in which a group did not serve."""

    began: Annotated[str, "Its start, in UTC."]
    ended: Annotated[str | None, "Its end, in UTC; null while it lasts."]
    away_s: Annotated[float, "The downtime so far, in seconds."]
    at_least: Annotated[bool, "True if the downtime is a lower bound."]
    planned: Annotated[bool, "True for planned work in which nothing failed."]
    min_s: NotRequired[Annotated[float | None, "The proven downtime; null in the history of 0.4.0 or earlier."]]
    max_s: NotRequired[Annotated[float | None, "The upper bound of the downtime; null if none is known."]]


class UnprovenTime(TypedDict):
    """A period without an outage, in which no health check showed that the group served."""

    ended: Annotated[str, "Its end, in UTC."]
    max_s: Annotated[float, "Its length, which is the longest downtime that clients can have had."]


class TimelineReply(Reply):
    """The last moves of a group."""

    outages: NotRequired[Annotated[list[GroupOutage], "The last outages, also those without a move."]]
    unproven: NotRequired[Annotated[list[UnprovenTime], "The last periods without proof of service."]]
    group: Annotated[str, "The group."]
    moves: Annotated[list[GroupMove], "The moves, the oldest first."]
    missing: Annotated[dict[str, str], "The error for each node that did not reply."]
    skipped: Annotated[list[str], "A message for each damaged file."]


class OutageTotals(TypedDict):
    """The outages of one group in one period."""

    failovers: Annotated[int, "The number of failovers."]
    planned_s: Annotated[float, "Planned downtime in seconds."]
    unplanned_s: Annotated[float, "Unplanned downtime in seconds."]
    at_least: NotRequired[Annotated[bool, "True if the downtime is a lower bound."]]


class OutagesReply(Reply):
    """Failovers and downtime."""

    outages: Annotated[dict[str, dict[str, OutageTotals]], "The totals by period (`1d` and `30d`), then by group."]
    percent_at_most: NotRequired[
        Annotated[dict[str, float], "The availability of each group in `30d`; an upper bound with `at_least`."]
    ]
