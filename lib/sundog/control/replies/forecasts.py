"""Replies of operations that look ahead and change nothing."""

from typing import Annotated, NotRequired, TypedDict

from sundog.control.replies.common import Reply
from sundog.json_types import Plain


class StandbysReply(Reply):
    """The running groups that no other node could take over, as the leader sees them."""

    alone: Annotated[dict[str, str], "The reason for each such group."]


class NodeLoad(TypedDict):
    """The load of a node."""

    groups: Annotated[list[str], "Its groups."]
    used: Annotated[dict[str, float], "The capacity that they use, by name."]
    capacity: Annotated[dict[str, float], "Its configured capacity, by name."]


class SimulatedNode(NodeLoad):
    """A node after a simulated failure."""

    state: Annotated[str, "`up`, `failed`, `down`, `cut-off` or `no-quorum`."]


class SimulatedFailure(TypedDict):
    """An object that is assumed to fail."""

    name: Annotated[str, "Its name."]
    kind: Annotated[str, "The kind of object."]


class SimulatedQuorum(TypedDict):
    """The quorum after a simulated failure."""

    holds: Annotated[bool, "True if quorum remains."]
    votes: Annotated[int, "The votes left."]
    needed: Annotated[int, "The votes needed."]
    of: Annotated[int, "All votes."]


_SimulatedGroupEnds = TypedDict(
    "_SimulatedGroupEnds",
    {"from": Annotated[str | None, "The owner before."], "to": Annotated[str | None, "The owner afterwards."]},
)


class SimulatedGroup(_SimulatedGroupEnds):
    """A group after a simulated failure."""

    outcome: Annotated[str, "`stays`, `moves`, `starts`, `offline`, or `homeless` if no node can run it."]
    why: Annotated[str, "The reason."]


class FailureForecast(TypedDict):
    """The placement after a simulated failure."""

    failed: Annotated[list[SimulatedFailure], "The objects that fail."]
    quorum: Annotated[SimulatedQuorum, "The quorum afterwards."]
    nodes: Annotated[dict[str, SimulatedNode], "The nodes by name."]
    groups: Annotated[dict[str, SimulatedGroup], "The groups by name."]
    homeless: Annotated[list[str], "The groups that no node can run."]
    unconfirmed: NotRequired[Annotated[list[str], "The groups that a current network fault may hide from clients."]]
    notes: Annotated[list[str], "The assumptions made."]


class SimulateReply(Reply):
    """A forecast of the placement."""

    simulate: Annotated[FailureForecast, "The forecast."]


_ProposedMoveEnds = TypedDict(
    "_ProposedMoveEnds",
    {
        "with": Annotated[list[str], "The groups that move with it."],
        "from": Annotated[str, "The present owner."],
        "to": Annotated[str, "The target."],
    },
)


class ProposedMove(_ProposedMoveEnds):
    """A switchover that would even out the load."""

    group: Annotated[str, "The group."]
    why: Annotated[str, "The reason."]


class BalancePlan(TypedDict):
    """The switchovers that would even out the load."""

    moves: Annotated[list[ProposedMove], "The switchovers, in order."]
    left_out: NotRequired[Annotated[list[str], "The switchovers that would cost a serving application, and why."]]
    before: Annotated[dict[str, NodeLoad], "The present load, by node."]
    after: Annotated[dict[str, NodeLoad], "The load afterwards, by node."]


class BalanceReply(Reply):
    """A proposal for balancing the load."""

    balance: Annotated[BalancePlan, "The proposal."]


_GroupChangeEnds = TypedDict(
    "_GroupChangeEnds",
    {"from": Annotated[str | None, "The present owner."], "to": Annotated[str | None, "The owner afterwards."]},
)


class ApplicationOutlook(TypedDict):
    """Whether one application would start on a node."""

    name: Annotated[str, "Its main resource, or the group if that has no server."]
    answer: Annotated[str, "`yes`, `no` or `unknown`."]
    resource: Annotated[str, "The resource whose finding has decided. Empty for `yes`, or a finding about the node."]
    cause: Annotated[str, "The finding with its repair. Empty for `yes`."]


class GroupChange(_GroupChangeEnds):
    """The effect of a request or a drain on one group."""

    group: Annotated[str, "The group."]
    refusal: Annotated[str | None, "The reason why the group would not move or start; null otherwise."]
    stops: Annotated[list[str], "The resources that would stop, in order."]
    starts: Annotated[list[str], "The resources that would start, in order."]
    stop_s: Annotated[float | None, "The expected seconds for the stop, from earlier ones."]
    start_s: Annotated[float | None, "The expected seconds for the start, from earlier ones."]
    away_s: Annotated[float | None, "The expected downtime in seconds."]
    samples: Annotated[int, "The number of earlier starts behind these figures."]
    obstacles: Annotated[list[str], "The processes that could block the stop."]
    warnings: NotRequired[Annotated[list[str], "The findings that put the next start at risk, but block nothing."]]
    needs_consent: NotRequired[Annotated[bool, "Whether `accept_outage` would end the refusal."]]
    applications: NotRequired[Annotated[list[ApplicationOutlook], "For a move: what would start on the target."]]


class GroupPreview(GroupChange):
    """The effect on a group that moves because of a drain, or of a request for another group."""

    others: Annotated[list[Plain], "Always empty."]


class RequestPreview(GroupChange):
    """The effect of a request on its group and on others."""

    request: Annotated[str, "`move`, `online` or `offline`."]
    others: Annotated[list[GroupPreview], "The other groups that would stop, start or move."]


class PreviewReply(Reply):
    """A preview of a request."""

    preview: Annotated[RequestPreview, "The preview."]


class PreviewDrainReply(Reply):
    """A preview of a drain."""

    previews: Annotated[
        list[GroupPreview], "The node's groups in the order in which they would leave, then those that would stay."
    ]


class ObstaclesReply(Reply):
    """The processes that would block a stop on this node."""

    obstacles: Annotated[list[str], "A description of each."]


class ReadinessFinding(TypedDict):
    """One result of the check whether a group could start on a node."""

    code: Annotated[str, "The kind of finding, such as `storage-missing`."]
    resource: Annotated[str, "The resource. Empty if the finding concerns the node or the whole group."]
    severity: Annotated[str, "`error`, `unknown`, `warning` or `notice`."]
    text: Annotated[str, "A description."]
    remedy: Annotated[str, "The next step. It may be empty."]
    applies_to: Annotated[str, "The starts that it affects: `any`, `failover` or `switchover`."]
    resource_start: Annotated[
        str,
        "For a warning: `fails-here`, `fails-everywhere` or `doubtful`, if the start of its own resource is affected. "
        "Otherwise empty.",
    ]


class PreflightRow(TypedDict):
    """Whether one node could start one group."""

    group: Annotated[str, "The group."]
    node: Annotated[str, "The node."]
    state: Annotated[str, "`ready`, `unfit`, `active` or `unknown`."]
    problems: Annotated[list[str], "The missing prerequisites."]
    findings: NotRequired[Annotated[list[ReadinessFinding], "The same with codes, and the notices."]]


class PreflightReply(Reply):
    """The result of a preflight."""

    preflight: Annotated[list[PreflightRow], "A row for each group and node."]


class RehearsedFault(TypedDict):
    """A simulated fault, and the groups that it affected."""

    fault: Annotated[str, "The fault, or two joined by ` + `."]
    groups: Annotated[list[str], "The groups."]


class RehearsedGroup(TypedDict):
    """The simulated downtime of a group."""

    group: Annotated[str, "The group."]
    runs: Annotated[bool, "True if the group ran in the simulation."]
    outages: Annotated[int, "The number of its outages."]
    measured: Annotated[bool, "True if its start time comes from real starts."]
    expected_s: Annotated[float | None, "The mean downtime after a single fault."]
    worst_s: Annotated[float | None, "The longest downtime."]
    worst_fault: Annotated[str | None, "The fault behind the longest downtime."]


class RehearsalSummary(TypedDict):
    """The result of simulated faults, as in `sundog rehearse --json`."""

    faults: Annotated[int, "The number of faults injected."]
    trials: Annotated[int, "The number of simulation runs."]
    untried: Annotated[int, "The number of single faults that were left out."]
    seed: Annotated[int, "The seed of the simulation."]
    assumed_s: Annotated[float, "The seconds assumed where no duration was measured."]
    groups: Annotated[list[RehearsedGroup], "The downtime of each group."]
    single_points: Annotated[list[RehearsedFault], "Single faults after which a group stayed down."]
    pairs: Annotated[list[RehearsedFault], "Pairs of faults after which a group stayed down."]
    two_owners: Annotated[list[RehearsedFault], "Faults that led to a split brain."]


class RehearseReply(Reply):
    """The result of a rehearsal."""

    rehearsal: Annotated[RehearsalSummary, "The summary."]
