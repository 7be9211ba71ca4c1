"""The status of the cluster."""

from typing import Annotated, NotRequired, TypedDict

from sundog.control.replies._patching import PatchStatus
from sundog.control.replies.common import FenceDeviceStatus, LayoutFailure, MonitorStatus, Reply, UnsupportedOperation
from sundog.control.replies.groups import GroupStatus


class NodeLiveness(TypedDict):
    """Whether a node is up."""

    state: Annotated[str, "`up`, `down`, `out` (not a member now) or `unknown`."]
    boot_id: Annotated[str, "The ID of the node's current boot; empty if unknown."]
    hostid: Annotated[str, "The host ID; empty if unknown."]
    links: Annotated[
        dict[str, str],
        "The state of each heartbeat link to the node, and of `via:NAME` while the node is heard "
        "only that way; empty for the replying node.",
    ]
    since_s: Annotated[float, "Seconds in this state."]
    earlier: NotRequired[Annotated[bool, "True if the state may have begun before the replying node joined."]]


class NodeSoftware(TypedDict):
    """The coordinator of a node."""

    version: Annotated[str | None, "The version of Sundog; null if unknown."]
    run: Annotated[int | None, "Changes with each start of the coordinator that the leader knows of."]
    detached: Annotated[bool, "True if the node runs its groups without a coordinator."]


class StandbyGroup(TypedDict):
    """A group for which a node stands by."""

    group: Annotated[str, "The group."]
    manual: Annotated[bool, "True if the node takes over only on request."]
    ready: Annotated[bool, "False if the node is not ready for the group. The problems say why."]
    lag_s: NotRequired[Annotated[float | None, "Only with a replica on the node: its lag; null if unknown."]]


class StandbyRole(TypedDict):
    """The groups of other nodes that may run on a node."""

    count: Annotated[int, "Their number."]
    groups: Annotated[list[StandbyGroup], "The first five, beginning with the replicated ones."]


class NodeStatus(NodeLiveness, NodeSoftware):
    """A node in the status."""

    site: NotRequired[Annotated[str, "Only in a cluster with sites: the node's site."]]
    votes: NotRequired[Annotated[int, "1 if the node is a voter now, else 0."]]
    standby_for: NotRequired[Annotated[StandbyRole, "The groups for which it stands by."]]
    unused: NotRequired[Annotated[bool, "True if there are groups, and none may run on this node; otherwise absent."]]
    kind: NotRequired[Annotated[str, "Only for a node that has no vote: `remote` or `guest`."]]
    condition: NotRequired[
        Annotated[str, "Only under another cluster manager: `unclean`, `pending` or `shutdown`, if one applies."]
    ]


class MaintenanceScope(TypedDict):
    """The object of a maintenance entry. All fields are empty for the whole cluster."""

    node: Annotated[str, "The drained node."]
    group: Annotated[str, "The group."]
    name: Annotated[str, "The resource or monitor."]


class MaintenanceEntry(TypedDict):
    """A suspension, a drain or a timeout multiplier."""

    what: Annotated[str, "The object, for people."]
    done: Annotated[str, "`suspended`, `drained` or `stretched N times`."]
    reason: Annotated[str, "The operator's reason."]
    by: Annotated[str, "The operator."]
    since: Annotated[float, "The start, in seconds since 1970."]
    until: Annotated[float | None, "The expiry, in seconds since 1970; null if it lasts until it is resumed."]
    fail_over: Annotated[bool, "True if groups still fail over when their node is lost."]
    scope: Annotated[MaintenanceScope, "The object, for programs."]
    groups_left: NotRequired[Annotated[int, "Only for a drain that is not complete: the groups still on the node."]]
    factor: NotRequired[Annotated[float, "Only for a timeout multiplier: its value."]]
    group: NotRequired[Annotated[str, "Only for a timeout multiplier: its group; empty for the cluster."]]


class ActiveTimeouts(TypedDict):
    """The timeouts that apply now, in seconds."""

    timeout_s: Annotated[float, "The configured `timing.timeout`."]
    lease_s: Annotated[float, "The length of a lease; the longest, if they differ."]
    wait_s: Annotated[float, "The wait before the groups of a silent node start elsewhere; the longest."]
    long_leases: NotRequired[
        Annotated[list[str], "The nodes that may hold a long lease, which outlasts a brief loss of quorum."]
    ]


class ArbiterTarget(TypedDict):
    """One ping target of the tie-breaker."""

    answers: Annotated[bool, "True if it has replied within `timing.timeout`."]
    answered_s: Annotated[float | None, "Seconds since its last reply; null if it has never replied."]


class ArbiterStatus(TypedDict):
    """The tie-breaker, as this node sees it. Empty if the cluster has none."""

    threshold: NotRequired[Annotated[int, "The number of targets that must reply."]]
    reached: NotRequired[Annotated[bool, "True if enough targets reply."]]
    targets: NotRequired[Annotated[dict[str, ArbiterTarget], "The targets by address."]]


class FrameCounters(TypedDict):
    """Counts of network frames since the coordinator started."""

    frames: Annotated[int, "Frames received."]
    sent: Annotated[int, "Frames sent."]
    dropped: Annotated[dict[str, int], "Frames dropped, by reason."]
    damaged: Annotated[int, "Frames that arrived damaged."]
    unsent: Annotated[dict[str, int], "Frames that could not be sent, by error."]


class ProblemSubject(TypedDict):
    """The object of a problem."""

    kind: Annotated[str, "The kind of object, such as `cluster`, `node` or `group`."]
    name: Annotated[str, "Its name. A health check is named GROUP.NAME, or NAME for a host monitor."]


class SurvivingCopy(TypedDict):
    """The newest copy of a group's data outside a silent site."""

    group: Annotated[str, "The group."]
    node: Annotated[str, "The node that has the copy."]
    site: Annotated[str, "That node's site."]
    last_round: Annotated[str, "The time of its data, in UTC."]


class SilentSite(TypedDict):
    """The groups of a site that does not answer."""

    groups: Annotated[list[str], "The groups that should be online, and last ran there."]
    copies: Annotated[list[SurvivingCopy], "Their known copies."]
    waiting: Annotated[list[str], "The groups that stay down because the site may have taken them over."]
    takeover: NotRequired[Annotated[str, "After a takeover without it: `reversible`, `final` or `abandoned`."]]


class ProblemCommand(TypedDict):
    """A command of a problem's next step."""

    action: Annotated[str, "`inspect` if it only shows the cause; otherwise the `action` of `next_step`."]
    command: Annotated[str, "The command line, for root."]
    node: Annotated[str | None, "The node on which to run it; null for any node."]


class ProblemExtras(TypedDict):
    """Fields that only some problems have."""

    count: NotRequired[Annotated[int, "The number of kept datasets, or under Pacemaker the fail count."]]
    id: NotRequired[Annotated[str, "The problem's ID."]]
    caused_by: NotRequired[Annotated[str | None, "The `id` of its root cause; null for a root cause."]]
    next_step: NotRequired[Annotated[dict[str, str] | None, "For a root cause: an `action` with its fields."]]
    commands: NotRequired[Annotated[list[ProblemCommand], "For a root cause: the commands of its remedy, in order."]]
    resource: NotRequired[Annotated[str, "Only if the problem concerns one resource of `group` alone: its name."]]
    site: NotRequired[Annotated[SilentSite, "Only for `site-unreachable`."]]


class HealthProblem(ProblemExtras):
    """One problem of the cluster."""

    code: Annotated[str, "The problem code. With `subject` and `node` it identifies the problem."]
    severity: Annotated[str, "`critical`, `warning` or `unknown`."]
    subject: Annotated[ProblemSubject, "The object."]
    node: Annotated[str | None, "The node concerned."]
    group: Annotated[str | None, "The group concerned."]
    since: Annotated[float, "The time at which the cluster first saw it, in seconds since 1970."]
    since_s: Annotated[float, "Its age in seconds, by a monotonic clock."]
    message: Annotated[str, "The problem, for people."]
    remedy: Annotated[str, "The next step, for people."]
    planned: Annotated[bool, "True if it follows from an operator's request."]
    incident: Annotated[bool, "True if the incident history reports the same event."]
    alert_after_s: Annotated[float, "Seconds that it must last before an alert is sent."]


class DaemonReportAge(TypedDict):
    """The age of a daemon's last sign of life."""

    age_s: Annotated[float | None, "The age in seconds; null if there was none."]


class NodeReportAge(TypedDict):
    """The age of a node's health report."""

    age_s: Annotated[float | None, "The age in seconds; null without a report."]
    daemons: Annotated[dict[str, DaemonReportAge], "The node's other daemons, by name."]
    unchecked_groups: NotRequired[
        Annotated[list[str], "The node's groups for which the absence of `next-start-at-risk` proves nothing yet."]
    ]


class ClusterManager(TypedDict):
    """The software that makes the cluster's decisions in place of Sundog."""

    name: Annotated[str, "Its name: `pacemaker`."]
    version: Annotated[str, "Its version; empty if unknown."]


class VoteTotals(TypedDict):
    """The votes, as the replying node counts them."""

    present: Annotated[int, "The votes that count now."]
    total: Annotated[int, "All votes."]
    needed: Annotated[int, "The votes that make a quorum."]
    missing: Annotated[list[str], "The voters that do not count now."]
    set_aside: NotRequired[
        Annotated[list[str], "The voters that are set aside, and left out of `total`, if there are any."]
    ]


class ClusterExtras(TypedDict):
    """Fields that only some clusters have."""

    platform: NotRequired[Annotated[str, "The replying node's system: `solaris`, which includes illumos, or `linux`."]]
    manager: NotRequired[Annotated[ClusterManager, "Absent if Sundog manages the cluster."]]
    unsupported: NotRequired[
        Annotated[
            dict[str, UnsupportedOperation],
            "The operations that are not offered. A key is OPERATION, or OPERATION:DETAIL with a value of the field "
            "`request` or the name of another field, as in `request:restart` and `maintain:fail_over`.",
        ]
    ]
    votes: NotRequired[Annotated[VoteTotals, "Absent under another cluster manager."]]
    patch: NotRequired[Annotated[PatchStatus, "The last run of `sundog upgrade --os`; absent if there was none."]]
    missing_votes: NotRequired[
        Annotated[list[str], "Without a leader: the nodes and quorum devices whose votes this node cannot get."]
    ]


class ClusterState(ClusterExtras):
    """The nodes and groups of the cluster."""

    cluster: Annotated[str, "The cluster's name."]
    node: Annotated[str, "The replying node."]
    mode: Annotated[str, "`cluster` or `single`."]
    leader: Annotated[str | None, "The leader; null if this node knows none."]
    version: Annotated[int, "The version of the ledger."]
    config_version: Annotated[int, "The version of the active configuration."]
    waits: Annotated[str, "The votes that a cluster without a leader waits for; empty otherwise."]
    maintenance: Annotated[list[MaintenanceEntry], "Suspensions, drains and timeout multipliers."]
    timeouts: Annotated[ActiveTimeouts, "The timeouts that apply now."]
    lease_s: Annotated[float | None, "Seconds left of this node's lease; null without one."]
    nodes: Annotated[dict[str, NodeStatus], "The nodes by name."]
    groups: Annotated[dict[str, GroupStatus], "The groups by name."]
    arbiter: Annotated[ArbiterStatus, "The tie-breaker."]
    host: Annotated[
        dict[str, str | dict[str, str]],
        "Self-checks of this host, each `well` or the problem. `failfast` is an object with `pid`, `expiry` and "
        "`watchdog`, once failfast has replied.",
    ]
    monitors: Annotated[dict[str, MonitorStatus], "The host monitors of this node, by name."]
    layout_failures: Annotated[list[LayoutFailure], "Nodes that cannot set up SMF instances."]
    fence: Annotated[dict[str, list[FenceDeviceStatus]], "The fence devices of each node, in order."]
    counters: Annotated[FrameCounters, "Network counters of this node."]


class HealthNotice(TypedDict):
    """A risk that does not change the health."""

    code: Annotated[str, "`failover-blocked`. Releases before 0.8.0 also have `vm-unfenced`."]
    message: Annotated[str, "The risk."]
    remedy: Annotated[str, "The next step."]


class VirtualNode(TypedDict):
    """A node that is a virtual machine."""

    hypervisor: Annotated[str, "Its kind, such as `KVM` or `VMware`."]
    uuid: Annotated[str, "The UUID that the guest sees; empty if unknown."]
    fence_offers: Annotated[
        list[dict[str, str]], "Fence devices that may fit, without the keys that only the operator knows."
    ]


class ClusterHealth(TypedDict):
    """The health of the cluster."""

    health: Annotated[str, "`ok`, `degraded`, `critical` or `stopped`."]
    problems: Annotated[list[HealthProblem], "The problems, the worst first."]
    reports: Annotated[dict[str, NodeReportAge], "The age of the evidence, by node."]
    notices: NotRequired[Annotated[list[HealthNotice], "Absent if there are none."]]
    virtual_machines: NotRequired[Annotated[dict[str, VirtualNode], "By node; absent if none is known."]]


class ClusterStatus(ClusterState, ClusterHealth):
    """The cluster as one node knows it; also the output of `sundog status --json`."""


class StatusReply(Reply):
    """The status."""

    status: Annotated[ClusterStatus, "The status."]
