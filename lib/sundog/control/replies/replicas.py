"""Replies about replicated datasets."""

from typing import Annotated, NotRequired, TypedDict

from sundog.control.replies.common import Reply
from sundog.json_types import Plain


class ReplicaFaultInfo(TypedDict):
    """The reason why replication fails."""

    code: Annotated[
        str,
        "`unreachable`, `refused`, `no-pool`, `no-dataset`, `foreign-data`, `mixed-platforms`, `no-space`, `busy`, "
        "`given-up`, `property-rejected`, `differs`, `no-service` (the replication service does not report), "
        "`damaged` (the copy may have data errors) or `failed`.",
    ]
    detail: Annotated[str, "The problem, for people."]
    remedy: Annotated[str, "The next step; may be empty."]


class FullCopyInfo(TypedDict):
    """A full copy in progress."""

    sent_bytes: Annotated[int, "The bytes sent so far."]
    total_bytes: Annotated[int | None, "The estimated size; null if unknown."]


class KeptDatasetInfo(TypedDict):
    """Data that was set aside in place of being overwritten."""

    name: Annotated[str, "The dataset."]
    used_bytes: Annotated[int | None, "Its size; null if unknown."]
    created: Annotated[str | None, "Its last snapshot, in UTC; null if unknown."]
    diverged: NotRequired[Annotated[str | None, "The last snapshot that it shares with the replica; or null."]]


class NewerKeptDataset(KeptDatasetInfo):
    """Kept data that is newer than the data to be restored."""

    node: Annotated[str, "The node that keeps it."]


class CopyHistoryInfo(TypedDict):
    """How a complete copy compares with those of the other nodes that are up."""

    order: Annotated[str, "`newest`, `older`, or `unordered` if it and another copy may each have writes of their own."]
    was_source: Annotated[bool, "True if the group has run on it, so that it may have writes after its last round."]
    last_round: Annotated[str | None, "The time of its last round, in UTC; null if unknown."]
    last_start: Annotated[str | None, "For a former source: when the group last started on it, in UTC; or null."]


class ReplicaCopyStatus(TypedDict):
    """The copy of a replicated dataset on one node."""

    role: Annotated[str, "`source`, `standby`, or `none` while no source is known."]
    state: Annotated[str, "`complete`, `partial`, `none`, `foreign` (data that was never replicated) or `unknown`."]
    condition: Annotated[
        str,
        "A summary: `source`, `in-step`, `following` (up to date, but `max_loss` is 0 or not set), `behind`, "
        "`copying`, `no-copy`, `failing` or `unknown`.",
    ]
    in_step: Annotated[bool, "True if the group may start on this standby without an operator's consent."]
    lag_s: Annotated[
        float | None, "For a standby: the age of its newest data in seconds, 0 if it has all data; null if unknown."
    ]
    lag_bytes: Annotated[int | None, "For a standby: the bytes that it does not have; null if unknown."]
    full_copy: Annotated[FullCopyInfo | None, "The progress of a full copy to this standby; null without one."]
    cause: Annotated[ReplicaFaultInfo | None, "The reason why replication to or on this node fails; null if none."]
    skipped_properties: Annotated[
        ReplicaFaultInfo | None,
        "The tuning properties, quotas or reservations that this standby's pool rejects; null if there are none. "
        "They prevent no failover.",
    ]
    kept: Annotated[list[KeptDatasetInfo], "The datasets that this node keeps until an operator discards them."]
    age_s: Annotated[float | None, "The age of the node's own report (`state`, `kept`); null without one."]
    last_condition: NotRequired[Annotated[str, "Only if `condition` is `unknown`: the last known one, if any."]]
    last_round: NotRequired[Annotated[str, "The time of the last round that the node has reported, in UTC."]]
    manual: NotRequired[Annotated[bool, "For a standby: true if it takes over only on request."]]
    every_s: NotRequired[Annotated[float, "For a standby: the interval between its rounds."]]
    max_loss_s: NotRequired[Annotated[float, "For a standby: the most that it may lack while it is in step."]]
    tolerated_lag_s: NotRequired[
        Annotated[float, "For a standby: the highest lag at which it stays in step, with the owner's present lease."]
    ]
    history: NotRequired[
        Annotated[CopyHistoryInfo, "Only while the source is unknown or lost, and several copies are complete."]
    ]


class ReplicaInfo(TypedDict):
    """The replicated dataset of a group."""

    group: Annotated[str, "The group."]
    resource: Annotated[str, "The resource of type `zfs-replica`."]
    dataset: Annotated[str, "The dataset."]
    every_s: Annotated[float, "The interval between rounds."]
    max_loss_s: Annotated[
        float, "The most that an automatic failover may lose; 0 if only an operator may accept a loss."
    ]
    source: Annotated[str | None, "The node with the newest data; null if unknown."]
    active: Annotated[bool, "True if the group runs on the source, so that the data changes."]
    paused: Annotated[bool, "True if an operator has paused the rounds."]
    in_step: Annotated[list[str], "The standbys on which the group may start without an operator's consent."]
    copies: Annotated[dict[str, ReplicaCopyStatus], "The copy on each node of the group."]
    age_s: Annotated[
        float | None, "The age of the source's report (lags, full copies and their causes); null without one."
    ]
    has_quorum: NotRequired[Annotated[bool, "If false, `source`, `active` and `paused` are the last known values."]]
    last_restore: NotRequired[Annotated[str, "The `restore` of the last `replica-restore`, once it has succeeded."]]


class ReplicasReply(Reply):
    """Lists replicated datasets."""

    replicas: Annotated[list[ReplicaInfo], "The replicas."]
    unreached: Annotated[dict[str, str], "The error for each node that did not reply; its last report is used."]


class ReplicaOutcome(TypedDict):
    """The result of a request for the copy on one node."""

    node: Annotated[str, "The node."]
    cause: Annotated[ReplicaFaultInfo | None, "The reason for a failure; null after success."]
    differences: Annotated[list[str], "For `replica-verify`: the differences from the source, for people."]
    compared: Annotated[str, "For `replica-verify`: what was compared, for people."]


class ReplicaTaskReply(Reply):
    """The result of `replica-sync`, `replica-verify`, `replica-rebuild` or `replica-discard`."""

    node: Annotated[str, "The node that carried out the request."]
    result: Annotated[str, "`done`, `failed`, or `running` if `wait_s` has passed."]
    outcomes: Annotated[list[ReplicaOutcome], "The result for each node concerned; empty while it is running."]


class ReplicaRestoreReply(Reply):
    """The plan for a restore of kept data. Times are in UTC, and null if unknown."""

    node: Annotated[str, "The node that keeps the data, and starts the group."]
    dataset: Annotated[str, "The kept dataset."]
    kept_until: Annotated[str | None, "Its last snapshot. After a crash, that was taken when the host returned."]
    common_until: Annotated[str | None, "The last snapshot that it shares with the group's present data."]
    displaced_until: Annotated[str | None, "The last known round of the group's present data."]
    newer: NotRequired[Annotated[list[NewerKeptDataset], "The group's kept data with a later last snapshot."]]
    stops_on: Annotated[str | None, "The node on which the group is stopped first; null if it is offline."]
    unreached: Annotated[list[str], "The nodes that did not reply. They follow when they return."]
    plan: Annotated[str, "Identifies the kept dataset and the group's state, for the confirmed request."]
    restore: Annotated[str | None, "Identifies the restore that has begun; null with `dry_run`."]


class ReplicaDutiesReply(Reply):
    """The work of this node's replication service."""

    duties: Annotated[Plain, "The duties and tasks, in an internal format."]


class ReplicaExchangeReply(Reply):
    """This node's report on its replicas, for another node."""

    message: Annotated[str, "The report, as JSON."]
