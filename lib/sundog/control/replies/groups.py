"""Replies about single groups and their resources."""

from typing import Annotated, NotRequired, TypedDict

from sundog.control.replies.availability import GroupStandbys, PeriodFigures
from sundog.control.replies.common import CheckStatus, MonitorStatus, Reply, StateCause, TextReply, UnsupportedOperation
from sundog.control.replies.drills import NodeDrillInfo
from sundog.control.replies.replicas import CopyHistoryInfo, ReplicaInfo


class GroupTimes(TypedDict):
    """The timestamps of a group's state."""

    since_s: Annotated[float | None, "Seconds in this state; null if unknown."]
    since: Annotated[str | None, "The time at which this state began, in UTC."]
    why_since: Annotated[str | None, "The time since which `why` has applied, in UTC."]
    earlier: NotRequired[Annotated[bool, "True if the state may have begun before `since`."]]
    why_earlier: NotRequired[Annotated[bool, "True if the reason may have applied before `why_since`."]]


class AwaitedService(TypedDict):
    """A service of the owner's host that a start waits for."""

    code: Annotated[str, "`host-service-pending`."]
    resource: Annotated[str, "The resource that uses the service."]
    service: Annotated[str, "The FMRI or systemd unit of the service."]
    blocker: Annotated[str, "The service whose start is in progress: `service`, or one that must start before it."]


class GroupProgress(TypedDict):
    """A start or stop in progress."""

    doing: NotRequired[
        Annotated[str, "`starting`, `stopping`, `restarting` or `starting again`; only on the node that does it."]
    ]
    waits_for: NotRequired[Annotated[str, "The step that `doing` waits for. Other nodes name only host services."]]
    waits_for_services: NotRequired[Annotated[list[AwaitedService], "The host services that delay the start."]]


class StrayStatus(TypedDict):
    """Resources of a group that are active without a permit."""

    node: Annotated[str, "The node on which they are active."]
    adoptable: Annotated[bool, "True if the group can take them over by starting there."]
    text: Annotated[str, "A description, for people."]


class StalePool(TypedDict):
    """A pool that has a stale device."""

    pool: Annotated[str, "The pool."]
    since: Annotated[str, "The time since which a device has been stale, in UTC."]
    since_s: Annotated[int, "Seconds since then."]
    loss_accepted: Annotated[bool, "True if an operator has accepted the loss of data for the next start."]


class GroupStalePools(TypedDict):
    """The stale pools of a group."""

    stale_pools: NotRequired[Annotated[list[StalePool], "Pools with a stale device; absent if there are none."]]
    mirrored_pools: NotRequired[Annotated[list[str], "Pools that need the key `lost_half`; absent if there are none."]]


class LastKnownService(TypedDict):
    """The last known state of a service whose present state is unknown."""

    state: Annotated[str, "The state then."]
    label: Annotated[str, "Its label."]
    node: Annotated[str | None, "The owner then; null if the group was offline."]
    time: Annotated[str | None, "The time of the last evidence, in UTC; null if this node has no record."]


class ServiceStatus(TypedDict):
    """The state of the service that a group provides."""

    state: Annotated[str, "`serving`, `unverified`, `interrupted`, `failed`, `stopped` or `unknown`."]
    label: Annotated[str, "The word in the column STATE, such as `online`, `verifying` or `unhealthy`."]
    code: Annotated[str, "The present cause, for programs; `none` while the group serves."]
    reason: Annotated[str, "The present cause, for people; empty while the group serves."]
    resource: Annotated[str, "The resource that the cause is about; empty if it is about the whole group."]
    planned: Annotated[bool, "True if the state follows from an operator's request or from an ordinary start."]
    since: Annotated[str, "The time since which the replying coordinator has seen this state, in UTC."]
    since_s: Annotated[float, "Seconds since then."]
    applications: NotRequired[
        Annotated[
            dict[str, str],
            "Only while an online group with several applications does not serve as a whole: "
            "`serving`, `down` or `unverified` for each application.",
        ]
    ]
    only_reports: NotRequired[
        Annotated[bool, "Only for an application: true if the cause is a monitor that has no recovery action."]
    ]
    resumed: NotRequired[Annotated[str, "While it serves: when this coordinator last saw an interruption end, in UTC."]]
    resumed_s: NotRequired[Annotated[float, "Seconds since then."]]
    last_known: NotRequired[Annotated[LastKnownService, "Only if the state is `unknown`."]]


class RecentAvailability(PeriodFigures):
    """The availability of an application over 30 days. It is renewed within about a minute of a change."""

    until: Annotated[float, "The end of the period, in seconds since 1970."]


class ApplicationStatus(ServiceStatus):
    """The state of one of the independent applications of a group, such as a zone."""

    type: Annotated[str, "The type of its main resource, whose name it has."]
    node: Annotated[str | None, "The owner of its group; null while the group is offline."]
    resources: Annotated[list[str], "Its resources, and all that they need."]
    availability: Annotated[RecentAvailability | None, "Null until this coordinator has read the history."]


class GroupService(TypedDict):
    """The service of a group."""

    service: NotRequired[Annotated[ServiceStatus, "Whether clients are served. Absent under Pacemaker."]]


class GroupPlacement(GroupTimes, GroupProgress, GroupStalePools, GroupService):
    """The state and owner of a group."""

    state: Annotated[str, "The state in the ledger: `offline`, `starting`, `online`, `stopping` or `stop-failed`."]
    owner: Annotated[str | None, "The node that the ledger assigns the group to, or null."]
    why: Annotated[str, "The reason for the state, for people."]
    cause: Annotated[StateCause, "The reason for the state, for programs."]
    waits_for_groups: Annotated[list[str], "Groups that must start or stop first."]
    strays: Annotated[list[StrayStatus], "Resources that are active without a permit."]


class GroupFailure(TypedDict):
    """The recorded failures of a group on one node."""

    node: Annotated[str, "The node."]
    count: Annotated[int, "The fail count."]
    reason: Annotated[str, "The last failure, for people."]
    cause: Annotated[StateCause, "The last failure, for programs."]


class GroupFailover(TypedDict):
    """A move of a group that no operator has asked for."""

    source: Annotated[str, "The node on which the group ran before."]
    target: Annotated[str, "The node to which it moved."]
    reason: Annotated[str, "The reason, for people."]
    time: Annotated[float, "The time at which it was first seen running there, in seconds since 1970."]
    age_s: Annotated[float, "Seconds since then, by a monotonic clock."]


class StoppedResource(TypedDict):
    """The request that keeps a resource off. The resource's state shows whether it has stopped."""

    resource: Annotated[str, "The resource that the request names: this one, or one that it needs."]
    by: Annotated[str, "The operator, or `svcadm on NODE`."]
    reason: Annotated[str, "The operator's reason; may be empty."]
    since: Annotated[int, "The time of the request, in seconds since 1970."]
    halted: Annotated[bool, "True for a zone that was halted during its suspension. It starts when that ends."]


class ZoneFacts(TypedDict):
    """A zone, as the configuration describes it."""

    zone: Annotated[str, "The zone's name."]
    brand: Annotated[str, "Its brand; empty if its file leaves that to the host."]
    addresses: Annotated[list[str], "The numeric addresses in its file, and its floating addresses."]
    memory_bytes: Annotated[int | None, "A virtual machine's RAM, or the cap on physical memory; null if unset."]


class GroupExtras(TypedDict):
    """Fields that only some groups have."""

    limits_s: NotRequired[
        Annotated[float, "The configured timeouts for one stop and one start, added up; absent if zero."]
    ]
    applications: NotRequired[
        Annotated[dict[str, ApplicationStatus], "The independent applications by name; absent unless it has several."]
    ]
    zones: NotRequired[Annotated[dict[str, ZoneFacts], "The zones by resource; absent if there are none."]]
    critical_service: NotRequired[
        Annotated[
            ServiceStatus,
            "Like `service`, without resources that are not critical and monitors that only report. "
            "Absent if the group has neither, and no critical resource is off on request.",
        ]
    ]
    awaited_sites: NotRequired[Annotated[list[str], "The silent sites that it waits for; absent if there are none."]]
    host_loss: NotRequired[Annotated[str, "Only after the group has cost a host: how, and what Sundog does now."]]
    stopped_resources: NotRequired[
        Annotated[dict[str, StoppedResource], "The resources that are off on request; absent if there are none."]
    ]
    start_error: NotRequired[Annotated[str, "The reason why a resource of the running group is in SMF maintenance."]]
    replica: NotRequired[Annotated[ReplicaInfo, "The group's replicated dataset; absent if it has none."]]
    drills: NotRequired[Annotated[dict[str, NodeDrillInfo], "The drills by node; absent if no node reports one."]]
    active_on: NotRequired[
        Annotated[
            dict[str, str],
            "Only for a group that is, or may be, active on several nodes, such as a clone: its role on each of them, "
            "`started`, `promoted` or `unpromoted`. `owner` is then a promoted node, or else the first.",
        ]
    ]
    last_failover: NotRequired[
        Annotated[GroupFailover, "Only under Pacemaker: the last failover since the agent has started."]
    ]
    unsupported: NotRequired[
        Annotated[dict[str, UnsupportedOperation], "Like `unsupported` of the cluster, but for this group only."]
    ]


class GroupStatus(GroupPlacement, GroupExtras):
    """A group in the status."""

    epoch: Annotated[int, "The number of the group's current assignment to a node."]
    wanted: Annotated[str, "The target state: `online` or `offline`."]
    ill: Annotated[str, "The failure of a group that stays online; empty if it is healthy."]
    misplaced: Annotated[str, "The placement rule that the present owner violates; empty if none."]
    watch: Annotated[dict[str, CheckStatus], "Health states by resource. Only the owner has results."]
    monitors: Annotated[dict[str, MonitorStatus], "Health states by monitor. Only the owner has results."]
    failures: Annotated[list[GroupFailure], "Failures that have not been cleared."]
    untrusted_probes: Annotated[list[str], "Resources whose probe reports them active where they are stopped."]
    resources: Annotated[dict[str, str], "The SMF state of each resource, or `unknown`; under Pacemaker also `failed`."]
    serving: Annotated[bool | None, "Whether the group serves its users; null if unverified or unknown."]


class CandidateNode(TypedDict):
    """A node on which a group may run."""

    node: Annotated[str, "The node."]
    verdict: Annotated[str, "`chosen`, `fits`, or the reason against the node."]


class LocalRestarts(TypedDict):
    """The restarts of a failed resource on one node."""

    node: Annotated[str, "The node."]
    resource: Annotated[str, "The resource."]
    count: Annotated[int, "The restarts within `recovery.restart_window`, by Sundog or the service manager."]


class GroupSuspension(TypedDict):
    """A suspension that applies to a group, or to a part of it."""

    what: Annotated[str, "The cluster, the group, a resource or a monitor, for people."]
    name: Annotated[str, "The resource or monitor; empty if the whole group is suspended."]
    reason: Annotated[str, "The operator's reason."]
    by: Annotated[str, "The operator."]


class ExplanationExtras(TypedDict):
    """Fields that only the explanations of some groups have."""

    standbys: NotRequired[Annotated[GroupStandbys, "Only for an online group: the forecast for the loss of its owner."]]
    host_loss: NotRequired[Annotated[str, "Only after the group has cost a host: how, and what Sundog does now."]]
    local_failure: NotRequired[Annotated[str, "Only while the owner recovers the group by itself: what has failed."]]
    restarts: NotRequired[Annotated[list[LocalRestarts], "Only after recent local restarts."]]
    stopped_resources: NotRequired[
        Annotated[dict[str, StoppedResource], "The resources that are off on request; absent if there are none."]
    ]
    suspensions: NotRequired[Annotated[list[GroupSuspension], "Only while something is suspended or frozen."]]
    replica: NotRequired[Annotated[ReplicaInfo, "Only for a group with a `zfs-replica`: the state of its copies."]]


class GroupExplanation(GroupPlacement, ExplanationExtras):
    """The placement of a group, as the leader sees it."""

    group: Annotated[str, "The group."]
    seen_by: Annotated[str | None, "The leader; null if none replied, so that this is the node's own view."]
    waits: Annotated[str, "The votes that a cluster without a leader waits for; empty otherwise."]
    todo: NotRequired[Annotated[list[str], "After a failure or without quorum: the next steps, as in the status."]]
    candidates: Annotated[list[CandidateNode], "The group's nodes."]
    verdict_codes: NotRequired[
        Annotated[
            dict[str, str], "By node: `chosen`, `fits`, `fits-later`, `on-request` or `excluded`. Not under Pacemaker."
        ]
    ]


class ExplainReply(Reply):
    """Explains a group's placement."""

    explain: Annotated[GroupExplanation, "The explanation."]


class NodeInstances(TypedDict):
    """The SMF instances of a group on one node."""

    resources: Annotated[dict[str, str], "The SMF state of each resource."]
    ill: Annotated[dict[str, str], "The check output of each unhealthy resource."]
    explanation: Annotated[str, "The output of `svcs -x` for the instances that are not disabled."]


class InstancesReply(Reply):
    """The SMF instances of a group."""

    instances: Annotated[dict[str, NodeInstances], "The instances by node."]
    missing: Annotated[dict[str, str], "The error for each node that did not reply."]


class MethodLog(TypedDict):
    """The last failed run of a resource's method on one node, unless a later run there has succeeded."""

    node: Annotated[str, "The node."]
    resource: Annotated[str, "The resource."]
    method: Annotated[
        str,
        "`start`; `stop`; `process` if the processes ended after a successful start; or `output` for the "
        "application's own log, without `logged` and `result`.",
    ]
    logged: Annotated[str, "The time of the failure, as SMF wrote it in the node's time zone."]
    logged_at: NotRequired[Annotated[float, "Only in `method-logs`: that time in seconds since 1970, or 0."]]
    result: Annotated[str, "SMF's message on how the run ended."]
    lines: Annotated[list[str], "The last 20 lines of its output, without control characters and known secrets."]
    file: Annotated[str, "The complete log on that node."]


class MethodLogsReply(Reply):
    """The log lines of a group's failed methods."""

    logs: Annotated[list[MethodLog], "The failed runs."]
    missing: Annotated[dict[str, str], "The error for each node that did not reply."]


class ResourceRow(GroupService):
    """A resource, as the owner of its group sees it."""

    group: Annotated[str, "The group."]
    resource: Annotated[str, "The resource."]
    type: Annotated[str, "The resource type."]
    settings: Annotated[
        dict[str, str],
        "Its main keys, such as `address`, `pool` or `zone`; of a command only the `program`.",
    ]
    needs: Annotated[list[str], "The resources that it depends on."]
    node: Annotated[str | None, "The owner; null if the group is offline."]
    state: Annotated[str, "The SMF state, or `unknown`."]
    health: Annotated[str | None, "The health state; null without a current result."]
    said: Annotated[str, "The output of the last health check."]
    suspended: Annotated[bool, "True if the resource or its group is in maintenance."]
    stopped: NotRequired[Annotated[StoppedResource, "Only if the resource is off on request."]]
    can_stop: NotRequired[Annotated[bool, "False if the group cannot run without it, as with a pool."]]


class ResourcesReply(Reply):
    """Lists resources."""

    resources: Annotated[list[ResourceRow], "The resources."]
    unreached: Annotated[dict[str, str], "The error for each owner that did not reply."]


class RestartPreviewReply(Reply):
    """What is known against a restart."""

    outage: Annotated[str | None, "The serving applications that would not start again, and why; null if none."]


class ResourceRestartReply(Reply):
    """The result of a restart of one resource."""

    node: Annotated[str, "The owner."]
    resources: Annotated[list[str], "The resource and its dependents."]
    result: Annotated[str, "`done`, `failed`, or `running` if `wait_s` has passed."]
    reason: Annotated[str, "The reason for a failure; empty otherwise."]


class StopConfirmationReply(Reply):
    """The result of an operator's confirmation of a stop."""

    node: Annotated[str | None, "The owner; null if the group is offline."]
    changed: Annotated[bool, "False if the stop needs no confirmation."]
    is_retried: Annotated[bool, "In a dry run: the resource is retried, so a confirmation would be refused."]


class ResourceSwitchReply(Reply):
    """The result of a stop or start of one resource."""

    node: Annotated[str | None, "The owner; null if the group is offline, so that only the record has changed."]
    resources: Annotated[list[str], "The resource and the dependents that stop or start with it, in that order."]
    result: Annotated[str, "`done`, `failed`, `running` if `wait_s` has passed, or `planned` in a preview."]
    reason: Annotated[str, "The reason for a failure, or why the owner did not reply; empty otherwise."]
    changed: NotRequired[Annotated[bool, "False if the resource was already stopped on request, or was not."]]


class GroupRequestReply(TextReply):
    """Confirms that the leader has accepted a request."""

    changed: NotRequired[
        Annotated[bool, "False if `accept` had nothing to accept, or `resume` found only others' suspensions."]
    ]
    zone_faults: NotRequired[Annotated[str, "For a drain: the non-critical zones that will start on no node, and why."]]


class StaleDevices(TypedDict):
    """The stale devices of a pool."""

    pool: Annotated[str, "The pool."]
    devices: Annotated[list[str], "The stale disks that the node sees."]
    last_written: Annotated[str, "The time of their last write, in UTC."]
    is_unconfirmed: NotRequired[
        Annotated[bool, "True if they are not known to be stale, but their other half has vanished with the owner."]
    ]


class ReplicaLoss(TypedDict):
    """The writes that a start on an outdated replica loses."""

    dataset: Annotated[str, "The replicated dataset."]
    source: Annotated[str | None, "The node that has newer data; null if unknown."]
    at_most_s: Annotated[float | None, "An upper bound on the lost period, in seconds; null if unknown."]
    copies: NotRequired[Annotated[dict[str, CopyHistoryInfo], "Only if several copies are complete: each, by node."]]
    warning: NotRequired[
        Annotated[str, "Only if the copy may hold data that an operator has given up, or the source was rolled back."]
    ]


class AcceptLossReply(Reply):
    """The data loss that was accepted, or would be."""

    node: Annotated[str | None, "The node on which the group starts; null if there is no loss to accept."]
    stale: Annotated[
        list[StaleDevices], "The devices on which it starts. Without these or another loss, nothing was changed."
    ]
    replica: NotRequired[Annotated[ReplicaLoss, "Only if it starts on a replica that is not in step: the loss."]]
    missing_logs: NotRequired[Annotated[dict[str, list[str]], "Only if logs are given up: their devices, by pool."]]
