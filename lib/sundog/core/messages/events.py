"""Events: the inputs of a node's state machine. Times are seconds on this node's monotonic clock."""

from collections.abc import Mapping
from dataclasses import field
from typing import NamedTuple

from sundog.config.model import Cluster
from sundog.core.ledger.failure_causes import Recheck
from sundog.core.ledger.ledger import Ledger
from sundog.core.ledger.pool_devices import PoolDevices
from sundog.core.messages.check_result import CheckResult
from sundog.core.messages.frames import Block, Body, LostNetwork, StrayReport
from sundog.core.messages.replicas import ReplicaStatus
from sundog.core.messages.requests import LeaderRequest
from sundog.core.messages.service_assessment import ServiceAssessment
from sundog.records import dataclass


@dataclass(frozen=True)
class Boot:
    """Identifies the host, its boot, and the run of its coordinator. Nothing from an earlier boot is still running."""

    boot_id: str  # random, and lost at power-off (/var/run/sundog/boot_id)
    incarnation: int  # grows with every start of the coordinator
    hostid: str
    distrust: str = ""  # the reason why this host's stored votes cannot be trusted
    traits: tuple[str, ...] = ()  # of the host (config/lease_doubts.py), until `HostIdentified` replaces them


@dataclass(frozen=True)
class Tick:
    """Time has passed. The coordinator sends a Tick at least once per heartbeat interval, and at `Node.wake_at`."""


class FrameReceived(NamedTuple):
    """A complete, authentic and new frame has arrived. A duplicate on a second link is reported with `body` None."""

    link: str
    sender: str
    boot_id: str
    incarnation: int
    body: Body | None


@dataclass(frozen=True)
class DiskReplied:
    """A quorum device has written this node's block and read all blocks.

    On failure `blocks` is None and `error` is set.
    """

    device: str
    request: int
    blocks: tuple[Block, ...] | None
    error: str = ""
    store_id: str = ""  # the store ID of the device, which was created with its store


@dataclass(frozen=True)
class Activated:
    """An Activate has finished."""

    group: str
    epoch: int
    ok: bool
    reason: str = ""
    resource: str = field(default="", compare=False)  # the resource that `reason` is about, if there is one
    detail: str = field(default="", compare=False)  # `reason` without the name of that resource, if it begins with it
    #: Some applications run, and a critical resource is still starting. Another event follows when that has ended.
    is_partial: bool = False


@dataclass(frozen=True)
class ServiceAssessed:
    """The verdict on a group of this node, or one of its findings, has changed."""

    group: str
    epoch: int
    assessment: ServiceAssessment


@dataclass(frozen=True)
class InterruptionChanged:
    """Sets `GroupEntry.is_interrupted` directly. A released event; the coordinator sends ServiceAssessed."""

    group: str
    is_interrupted: bool


@dataclass(frozen=True)
class Restarted:
    """A Restart has finished. If it has failed because of a `neighbour` of the resource's zone, `reason` omits that."""

    group: str
    epoch: int
    resource: str
    ok: bool
    reason: str = ""
    neighbour: str = ""
    neighbour_reason: str = ""


@dataclass(frozen=True)
class IdentitiesFound:
    """Reports the identities of a group's resources on this node, such as "pool tank" -> GUID."""

    group: str
    identities: Mapping[str, str]


@dataclass(frozen=True)
class DevicesChecked:
    """Reports which devices of a locally imported pool are current. The pool is named as in "pool tank"."""

    group: str
    epoch: int
    pool: str
    devices: PoolDevices


@dataclass(frozen=True)
class Deactivated:
    """A Deactivate has finished. `ok` is true only if every unit was seen stopped.

    If a graceful stop was blocked and aborted, the whole group runs on this node as before.
    """

    group: str
    epoch: int
    ok: bool
    reason: str = ""
    aborted: bool = False
    is_unproven: bool = False  # the stop has failed only because the resources in `ProofsMissing` lack their proof


@dataclass(frozen=True)
class ProofsMissing:
    """The resources of a group whose last stop on this host was unproven. It replaces the previous such event."""

    group: str
    resources: tuple[str, ...]


@dataclass(frozen=True)
class HostFaultChecked:
    """Whether this host has a fault that a group with an unproven stop should leave. It replaces the previous event."""

    group: str
    has_fault: bool


@dataclass(frozen=True)
class Adopted:
    """The groups that already run when the coordinator starts: group -> "online", "partial" or "stop-failed"."""

    groups: Mapping[str, str]
    deadline: float | None = None  # the end of an earlier run's lease, if failfast still enforces it


@dataclass(frozen=True)
class GroupFailed:
    """The service manager has given up on a resource of an active group, or it was found to have failed."""

    group: str
    resource: str
    reason: str
    at_start: bool = field(default=False, compare=False)  # the group has gone online without the resource


@dataclass(frozen=True)
class ResourceUnhealthy:
    """A health check has confirmed that a resource of an active group is unhealthy.

    The event is repeated after each Restarted if the resource is still unhealthy. That repetition marks the restart as
    unsuccessful.
    """

    group: str
    resource: str
    result: CheckResult
    monitor: str = ""  # the monitor that detected the failure; empty for the resource's own health check
    has_passed: bool = field(default=False, compare=False)  # that check has had a good result in this epoch


@dataclass(frozen=True)
class ResourceHealthy:
    """An unhealthy resource needs no further restart. Only ServiceAssessed says whether its group serves."""

    group: str
    resource: str


@dataclass(frozen=True)
class OperatorDisabled:
    """An operator has stopped the group's unit on this node, which takes the group offline
    everywhere.
    """

    group: str


@dataclass(frozen=True)
class OperatorEnabled:
    """An operator has started the group's unit on this node, which brings the group online here."""

    group: str


@dataclass(frozen=True)
class PermitRequested:
    """A start method requests a permit. AnswerPermit replies at once, or when the first lease arrives."""

    request_id: int
    group: str
    resource: str


@dataclass(frozen=True)
class RestartRequested:
    """The service manager is about to restart a resource whose processes have exited. AnswerRestart replies at once."""

    group: str
    resource: str


@dataclass(frozen=True)
class Requested:
    """A request to the leader was made on this node. AnswerRequest carries the reply."""

    request_id: str  # as RequestEnvelope.id
    request: LeaderRequest


@dataclass(frozen=True)
class Configured:
    """This node has validated the configuration that the ledger names, and has defined its units."""

    cluster: Cluster
    version: int


@dataclass(frozen=True)
class FenceDone:
    """The devices of a Fence have replied. Only `ok` proves that the node was off and that this boot has ended.

    `barred` means that the node may still run, but can no longer write to its disks. Its boot counts as ended when its
    lease expires.
    """

    node: str
    boot_id: str
    ok: bool
    reason: str = ""
    barred: bool = False


@dataclass(frozen=True)
class PowerRead:
    """The result of a ReadPower. `is_on` is None if the device failed, or if its "off" may mean suspended."""

    request: int
    node: str
    is_on: bool | None
    reason: str  # what the device has reported, as a sentence that names it


@dataclass(frozen=True)
class DeadlineAcknowledged:
    """Failfast has acknowledged the SetDeadline with this ID, or a later one."""

    request_id: int


@dataclass(frozen=True)
class OwnControllerFound:
    """The result of a FindOwnController. `address` is empty if it cannot be read."""

    address: str


@dataclass(frozen=True)
class PanicFound:
    """A kernel panic has ended this host's previous boot."""


@dataclass(frozen=True)
class RolloutFailed:
    """This node could not install configuration `version`, which changes groups. It keeps trying."""

    version: int


@dataclass(frozen=True)
class HostIdentified:
    """The traits of this host (config/lease_doubts.py) are known."""

    traits: tuple[str, ...]


@dataclass(frozen=True)
class PreflightChecked:
    """The groups that this node is not ready to run, each with the reason. The node is ready for all other groups."""

    not_ready: Mapping[str, str]


@dataclass(frozen=True)
class Rechecked:
    """The results of this node's rechecks for the groups that failed here, by group
    (core/group/failure_rechecks.py).
    """

    results: Mapping[str, Recheck]


@dataclass(frozen=True)
class ContactsListed:
    """This node's contacts by subnet and neighbour, each with the fields of `reachability.Contact`."""

    contacts: Mapping[str, Mapping[str, tuple[float, float, bool, float, tuple[float, ...]]]]


@dataclass(frozen=True)
class NetworksChecked:
    """All networks from which this node is cut off. Replaces the previous list."""

    lost: tuple[LostNetwork, ...]


@dataclass(frozen=True)
class StraysFound:
    """All groups that have resources active on this node without a permit. Replaces the previous list."""

    reports: tuple[StrayReport, ...]


@dataclass(frozen=True)
class PingTargetsReached:
    """A round of pings has reached enough of the tie-breaker's ping targets. `began_at` precedes the first ping.

    `answering` maps each group to one of its addresses that has replied recently. These addresses are probed while the
    other node is silent.
    """

    began_at: float
    answering: Mapping[str, str] = field(default_factory=dict)


@dataclass(frozen=True)
class NeighboursPinged:
    """A neighbour has answered a PingNeighbours, or else the host knows none that would. Silence causes no event."""

    has_answer: bool


@dataclass(frozen=True)
class ClockJumped:
    """The wall clock has moved by `by_s` relative to the monotonic clock, because the host paused or the
    clock was set.
    """

    by_s: float


@dataclass(frozen=True)
class QuorumForced:
    """An operator has forced quorum on this node. `ledger` begins a new generation (core/lead/forced_quorum.py)."""

    ledger: Ledger


@dataclass(frozen=True)
class ReplicasReported:
    """The replication service's report on all its groups, which replaces the previous one."""

    statuses: tuple[ReplicaStatus, ...]


Event = (
    Tick
    | FrameReceived
    | DiskReplied
    | Activated
    | Restarted
    | ServiceAssessed
    | InterruptionChanged
    | IdentitiesFound
    | Deactivated
    | ProofsMissing
    | HostFaultChecked
    | Adopted
    | GroupFailed
    | ResourceUnhealthy
    | ResourceHealthy
    | OperatorDisabled
    | OperatorEnabled
    | PermitRequested
    | Requested
    | Configured
    | RestartRequested
    | FenceDone
    | PowerRead
    | OwnControllerFound
    | PanicFound
    | DeadlineAcknowledged
    | RolloutFailed
    | HostIdentified
    | PreflightChecked
    | Rechecked
    | ContactsListed
    | NetworksChecked
    | StraysFound
    | ClockJumped
    | PingTargetsReached
    | NeighboursPinged
    | DevicesChecked
    | QuorumForced
    | ReplicasReported
)
