"""The requests that a node sends to the leader, one class for each.

request_codec.py converts them to and from `frames.Ask`, their form on the wire. core/lead/request_handlers.py has the
leader's handler for each class. An empty string or tuple means that the field is not set.
"""

from collections.abc import Mapping
from dataclasses import field

from sundog.core.ledger._patch_run import PatchRun
from sundog.core.ledger._release import Release
from sundog.core.ledger._resource_stops import StopRecord
from sundog.core.ledger.fence_records import FenceRecord
from sundog.core.ledger.maintenance import MaintenanceRecord
from sundog.core.ledger.right_records import RightRecord
from sundog.core.ledger.timeouts import TimeoutMultiplier
from sundog.records import dataclass

# ---- one group


@dataclass(frozen=True)
class OnlineGroup:
    """Start a group. If it runs on another node than `node`, switch it over."""

    group: str
    node: str = ""  # empty: placement chooses
    restarter: str = ""  # the node whose restart for a configuration change this request ends
    avoids_manual_standby: bool = False  # refuse it if `node` is a manual standby
    accepts_outage: bool = False  # even if a serving application would not start again


@dataclass(frozen=True)
class StartDespiteSilentSite:
    """OnlineGroup, with an operator's word that no silent site has taken the group over (rule 24)."""

    group: str
    node: str = ""


@dataclass(frozen=True)
class OfflineGroup:
    """Stop a group, and keep it offline."""

    group: str
    force: bool = False  # stop it even if it is in use
    restarter: str = ""  # the node that restarts it for a configuration change


@dataclass(frozen=True)
class MoveGroup:
    """Switch a running group over to another node."""

    group: str
    node: str = ""  # empty: the first other node that can run it
    force: bool = False  # stop it even if it is in use
    accepts_outage: bool = False  # even if a serving application would not start again


@dataclass(frozen=True)
class HandOverGroup:
    """Move a group because its owner's coordinator shuts down, or stop it if no other node can run it."""

    group: str
    node: str = ""  # empty: the first other node that can run it
    force: bool = False  # stop it even if it is in use


@dataclass(frozen=True)
class RestartGroup:
    """Stop an online group, and start it again."""

    group: str
    accepts_outage: bool = False  # even if a serving application would not start again


@dataclass(frozen=True)
class ClearFailures:
    """Forget the failures of a group, and retry its stop if that has failed."""

    group: str
    node: str = ""  # empty: the failures on all nodes


@dataclass(frozen=True)
class AcceptIdentity:
    """Forget the recorded identities of a group's resources, such as the GUID of a pool."""

    group: str


@dataclass(frozen=True)
class AcceptDataLoss:
    """Start a group once on stale devices, without a pool's log, or on a replica that may lack more than `max_loss`."""

    group: str
    node: str  # the node that sees the devices
    epoch: int  # the group's epoch at which they were found stale
    device_tags: Mapping[str, tuple[str, ...]]  # "pool NAME" -> the tags of the accepted devices
    replica: bool = False  # the consent covers the node's copy of the replicated dataset
    without_logs: tuple[str, ...] = ()  # each "pool NAME" whose missing logs are given up


@dataclass(frozen=True)
class RestoreKeptData:
    """Stop a replicated group, and start it on data that `node` has kept aside."""

    group: str
    node: str
    epoch: int  # the group's epoch when the operator saw the plan
    kept_guid: int
    timeline: int  # a new random number
    dry_run: bool = False


@dataclass(frozen=True)
class PauseReplica:
    """Stop the scheduled rounds of a replicated group, or resume them."""

    group: str
    paused: bool = True


@dataclass(frozen=True)
class SwitchResource:
    """Keep one resource stopped, or let it start again."""

    group: str
    resource: str
    is_stop: bool
    record: StopRecord | None  # for a start, it names the author; None if it is unreadable
    may_overrule: bool = False  # the author may replace or remove the record of another user


# ---- many groups, in one change of the ledger


@dataclass(frozen=True)
class OnlineGroups:
    """OnlineGroup for each group in turn."""

    nodes: Mapping[str, str]  # group -> OnlineGroup.node
    restarter: str = ""
    accepts_outage: bool = False  # even if a serving application would not start again


@dataclass(frozen=True)
class OfflineGroups:
    """OfflineGroup for each group in turn."""

    groups: tuple[str, ...]
    restarter: str = ""


@dataclass(frozen=True)
class ClearGroups:
    """ClearFailures for each group in turn."""

    nodes: Mapping[str, str]  # group -> ClearFailures.node
    restarter: str = ""  # the node that restarts them for a configuration change; the leader ignores this


@dataclass(frozen=True)
class StopCluster:
    """Stop all groups until StartCluster."""

    force: bool = False  # also those that are in use


@dataclass(frozen=True)
class StartCluster:
    """Start the groups that StopCluster has stopped."""


@dataclass(frozen=True)
class MoveVotes:
    """Give this site a quorum of its own (core/vote/site_votes.py)."""

    site: str


@dataclass(frozen=True)
class AbandonTakeover:
    """End this generation of the ledger in favour of the one before it (core/lead/abandoned_takeover.py)."""

    generation: int


@dataclass(frozen=True)
class OpenFailbackWindow:
    """Report that the failback window of these groups is open now. The core has no wall clock."""

    groups: tuple[str, ...]


# ---- the configuration


@dataclass(frozen=True)
class ApplyConfiguration:
    """Activate another configuration."""

    digest: str  # of the new configuration
    changed_groups: tuple[str, ...] = ()  # the groups that are removed, or whose resources change
    nodes: tuple[str, ...] = ()  # all nodes of the new configuration; empty: the same as before
    voters: tuple[str, ...] = ()  # all voters of the new configuration; empty: the same as before
    # The changed groups that stay online, each with all the exclusive resources that it has afterwards.
    live_groups: Mapping[str, tuple[str, ...]] = field(default_factory=dict)
    # Nodes are added or removed.
    changes_members: bool = False
    release: Release | None = None  # the removed resources that keep running


@dataclass(frozen=True)
class BeginProbation:
    """Hold back the recovery of these groups while a configuration change is verified."""

    groups: tuple[str, ...]
    mark: str  # identifies the change: config_change_probation.make_mark


@dataclass(frozen=True)
class EndProbation:
    """Resume the ordinary recovery of these groups."""

    groups: tuple[str, ...]
    mark: str  # as in BeginProbation


# ---- nodes


@dataclass(frozen=True)
class PrepareRemoval:
    """Take the next step to empty nodes of their groups and votes. The reply's text says what they still have."""

    leaving: tuple[str, ...]
    remaining: tuple[str, ...]  # all nodes of the configuration without them
    voters: tuple[str, ...]  # all voters of that configuration
    stopped_groups: tuple[str, ...] = ()  # the groups that the configuration change stops anyway


@dataclass(frozen=True)
class CancelRemoval:
    """Let nodes take groups and votes again at once, after PrepareRemoval."""

    nodes: tuple[str, ...] = ()


@dataclass(frozen=True)
class ReplaceNode:
    """Let a reinstalled host take the place of a node."""

    node: str
    config_version: int  # the configuration version that the sender knows
    dry_run: bool = False


@dataclass(frozen=True)
class DetachNode:
    """Let a node's suspended groups run on while its coordinator is stopped."""

    node: str
    boot_id: str
    incarnation: int | None  # of the coordinator that asks; None: missing or unreadable on the wire


@dataclass(frozen=True)
class AttachNode:
    """Report that a later run of a detached node's coordinator has armed failfast again."""

    node: str
    boot_id: str
    incarnation: int | None  # as in DetachNode


@dataclass(frozen=True)
class FenceNode:
    """Fence one boot of a node."""

    node: str
    boot_id: str
    force: bool = False  # even if the cluster loses quorum by it


@dataclass(frozen=True)
class ConfirmFence:
    """Report an operator's confirmation that one boot of a node is over."""

    node: str
    boot_id: str


@dataclass(frozen=True)
class RecordFenceFindings:
    """Apply the difference between two records to a node's fence record."""

    node: str
    before: FenceRecord
    after: FenceRecord


# ---- maintenance and timeouts


@dataclass(frozen=True)
class ChangeRights:
    """Record grants and revocations. An adoption adds only rights that have no record."""

    records: tuple[RightRecord, ...]
    is_adoption: bool = False


@dataclass(frozen=True)
class RecordPatchRun:
    """Replace the previous revision of the ledger's patch run."""

    run: PatchRun | None


@dataclass(frozen=True)
class BeginMaintenance:
    """Drain `node` if it is set, else suspend `group` if it is set, else suspend the cluster."""

    record: MaintenanceRecord | None  # None: missing or unreadable on the wire
    group: str = ""  # or one resource or monitor, as in Cluster.parts
    node: str = ""
    accepts_outage: bool = False  # even if a serving application would not start again


@dataclass(frozen=True)
class EndMaintenance:
    """End what BeginMaintenance began for the same `group` and `node`."""

    group: str = ""
    node: str = ""
    expired_at: int | None = None  # end it only if this is its `until`; None: end it in any case
    record: MaintenanceRecord | None = None  # who ends it, and when
    which: str = "own"  # the suspensions to end, as in ledger/_suspensions.py
    may_overrule: bool = True  # the author may end the suspensions of other users


@dataclass(frozen=True)
class StretchTimeouts:
    """Multiply the timeouts of a group or of the cluster for a while."""

    stretch: TimeoutMultiplier | None  # None: missing or unreadable on the wire
    group: str = ""  # empty: the cluster


@dataclass(frozen=True)
class ResetTimeouts:
    """End what StretchTimeouts began."""

    group: str = ""  # empty: the cluster
    expired_at: int | None = None  # end it only if this is its `until`; None: end it in any case


# ---- queries, which change nothing


@dataclass(frozen=True)
class QueryPlacement:
    """Ask for each node's placement verdict for a group."""

    group: str


@dataclass(frozen=True)
class QueryQuorum:
    """Ask when each voter last answered the leader."""


@dataclass(frozen=True)
class QueryLinks:
    """Ask which heartbeat links are silent on each node."""


@dataclass(frozen=True)
class QueryFitness:
    """Ask which nodes can run which groups."""

    group: str = ""  # the reply may omit what cannot affect this group


@dataclass(frozen=True)
class QueryStandbys:
    """Ask which groups have no standby node."""


@dataclass(frozen=True)
class QueryShutdown:
    """Ask whether a node's coordinator may end now. The reply's text says what it must wait for, or is empty."""

    node: str


@dataclass(frozen=True)
class UnknownRequest:
    """A request that this version does not know. The leader refuses it."""

    name: str
    group: str = ""


GroupRequest = (
    OnlineGroup
    | StartDespiteSilentSite
    | OfflineGroup
    | MoveGroup
    | HandOverGroup
    | RestartGroup
    | ClearFailures
    | AcceptIdentity
    | QueryPlacement
    | UnknownRequest
)
PlannedRequest = OnlineGroup | MoveGroup | RestartGroup | OnlineGroups | BeginMaintenance
BatchRequest = OnlineGroups | OfflineGroups | ClearGroups
LeaderRequest = (
    GroupRequest
    | BatchRequest
    | AcceptDataLoss
    | PauseReplica
    | SwitchResource
    | RestoreKeptData
    | StopCluster
    | StartCluster
    | MoveVotes
    | AbandonTakeover
    | OpenFailbackWindow
    | ApplyConfiguration
    | BeginProbation
    | EndProbation
    | PrepareRemoval
    | CancelRemoval
    | ReplaceNode
    | DetachNode
    | AttachNode
    | FenceNode
    | ConfirmFence
    | RecordFenceFindings
    | RecordPatchRun
    | ChangeRights
    | BeginMaintenance
    | EndMaintenance
    | StretchTimeouts
    | ResetTimeouts
    | QueryQuorum
    | QueryLinks
    | QueryFitness
    | QueryStandbys
    | QueryShutdown
)


@dataclass(frozen=True)
class RequestEnvelope:
    """A request with the fields that all requests have."""

    id: str  # unique in the cluster; a request that is sent again keeps it
    request: LeaderRequest
    base_digest: str = ""  # of the configuration that is active on the sender; empty for external requests
