"""Effects: the actions that a node's state machine asks its caller to carry out, in the order given.

A Store must be durable before any later effect begins. A reply that is sent before its Store is durable breaks Paxos.
"""

from collections.abc import Mapping
from dataclasses import field
from typing import Any, NamedTuple

from sundog.config.model import FenceLevel
from sundog.core.cause.codes import NO_CAUSE, Cause
from sundog.core.ledger import formats
from sundog.core.ledger.forced_quorum_generations import Abandonment
from sundog.core.ledger.ledger import Ledger
from sundog.core.messages.frames import Ballot, Block, Body
from sundog.core.messages.query_replies import Findings
from sundog.core.messages.replicas import ReplicaOrder, ReplicaPermit
from sundog.records import dataclass


@dataclass(frozen=True)
class FormerVote:
    """The vote with which a node has left its previous generation, and returns if the later one is abandoned."""

    blocks: Mapping[str, Block]
    highest_ballot: Ballot
    ledger: Ledger
    distrust: str
    config: str  # the digest of the node's configuration at that time
    contact: str = ""  # the first node or quorum device, other than a survivor, that may have seen the later generation
    # For each device at the survivors' site: the sum of the other nodes' write counters, when it was first read.
    foreign_writes: Mapping[str, int] = field(default_factory=dict)


@dataclass(frozen=True)
class VoteState:
    """The state that a node must recover after a crash, both as a voter and as a writer of blocks."""

    blocks: Mapping[str, Block] = field(default_factory=dict)  # this voter's blocks, by writer
    highest_ballot: Ballot = (0, "")  # this node never again begins a ballot at or below this one
    ledger: Ledger = field(default_factory=Ledger)  # the last chosen ledger that this node has learned
    store_id: str = ""  # random, created with the file; ends in voters.AFTER_LOSS_SUFFIX if an earlier file was lost
    incarnation: int = 0  # of the coordinator that wrote this state
    distrust: str = ""  # the reason why this store ID must never vote again; empty if it may vote
    former: FormerVote | None = field(default=None, metadata=formats.IN_FIFTH)
    abandoned: tuple[Abandonment, ...] = field(default=(), metadata=formats.IN_FIFTH)


@dataclass(frozen=True)
class Permit:
    """The right to start one group on one node (rule 7)."""

    group: str
    node: str
    epoch: int
    force: bool  # zpool import -f is allowed
    reason: str  # for the journal: the evidence that no other node runs the group
    # as in events.IdentitiesFound; a resource with another identity is refused
    identities: Mapping[str, str] = field(default_factory=dict)
    replica: ReplicaPermit | None = None  # None: no replicated dataset may be taken over


class Send(NamedTuple):
    """Send a frame to a node."""

    to: str  # a node; the frame is sent on every link that reaches it
    body: Body


@dataclass(frozen=True)
class SendEmptyFrame:
    """Show a node that this one is alive, by a frame without a body on every link that reaches it."""

    to: str


@dataclass(frozen=True)
class Store:
    """Write the node's vote file durably."""

    stored: VoteState


@dataclass(frozen=True)
class WriteDisk:
    """Write `block` into this node's slot on a quorum device, then read all slots. DiskReplied reports the result.

    If `block` is None, only read.
    """

    device: str
    request: int
    block: Block | None
    replaces: bool = False  # the slot's ballot was abandoned, so it is not preserved although it is higher


@dataclass(frozen=True)
class Activate:
    """Start a group. Activated reports the result."""

    group: str
    permit: Permit
    dispensable: tuple[str, ...] = ()  # the start may succeed without these resources (core/recovery/_applications.py)


@dataclass(frozen=True)
class Restart:
    """Restart a resource of an online group together with its dependents, which stop first.

    Restarted reports the result.
    """

    group: str
    epoch: int
    resource: str
    reason: str
    monitor: str = ""  # the monitor that detected the failure; empty for the resource's own health check
    group_resources: tuple[str, ...] = ()  # for the restart of the whole group: the resources to include


@dataclass(frozen=True)
class Deactivate:
    """Stop a group. Deactivated reports the result.

    A graceful stop is aborted if something blocks it. The group then stays online on this node.
    """

    group: str
    epoch: int
    reason: str
    graceful: bool = False
    # the cause in the ledger's entry, if the leader ordered the stop
    cause: Cause = field(default=NO_CAUSE, compare=False)


@dataclass(frozen=True)
class Fence:
    """Try the node's fence devices in order, to end this boot of the node. One FenceDone reports the result."""

    node: str
    boot_id: str
    reason: str


@dataclass(frozen=True)
class ReadPower:
    """Read the node's power state through this device, and switch nothing. One PowerRead reports the result."""

    request: int
    node: str
    level: FenceLevel


@dataclass(frozen=True)
class FindOwnController:
    """Ask this host's management controller for its address, through the local driver. OwnControllerFound follows."""


@dataclass(frozen=True)
class PingNeighbours:
    """Ping the routers of the watched networks, or all neighbours in one without any. NeighboursPinged may follow."""


@dataclass(frozen=True)
class AnnounceReset:
    """Give failfast a final deadline, `within_s` from now. Send the frames only if failfast has acknowledged it."""

    within_s: float
    frames: tuple[Send, ...]


@dataclass(frozen=True)
class SetDeadline:
    """Set the time at which failfast resets the host unless the deadline is extended. None disarms failfast."""

    at: float | None
    request_id: int = 0  # unless 0, a DeadlineAcknowledged follows when failfast has this deadline or a later one


@dataclass(frozen=True)
class AnswerPermit:
    """Reply to PermitAsked, with a permit or the reason for refusing one."""

    request_id: int
    permit: Permit | None
    refusal: str = ""


#: Reasons why a resource may not be restarted: it is suspended, has reached its restart limit, or runs elsewhere.
SUSPENDED = "suspended"
RESTART_LIMIT_REACHED = "used-up"
COPY_ELSEWHERE = "copy-elsewhere"


@dataclass(frozen=True)
class AnswerRestart:
    """Reply to RestartRequested.

    `refusal` is one of the two reasons above, or empty if the restart is allowed and counted.
    """

    group: str
    resource: str
    refusal: str = ""


@dataclass(frozen=True)
class AnswerRequest:
    """Reply to Requested with the leader's decision."""

    request_id: str
    ok: bool
    text: str
    remedy: str = ""
    findings: Findings | None = None
    code: str = ""  # of a refusal


@dataclass(frozen=True)
class FetchConfig:
    """Fetch the configuration that the ledger names from `source` and apply it. Configured reports success."""

    version: int
    digest: str
    source: str


@dataclass(frozen=True)
class JournalMessage:
    """Write one journal entry. `code` identifies the event and never changes (see docs/reference/events.md)."""

    code: str
    severity: str  # "info" | "notice" | "warning" | "error"
    text: str
    group: str = ""
    node: str = ""
    cause: Cause = NO_CAUSE  # the cause of the group's state, or the failure of a resource
    resource: str = ""  # the subject of an entry without a cause

    @property
    def fields(self) -> dict[str, Any]:
        """The `fields` of the journal entry: `cause`, and its `resource` and `monitor` if it has them."""
        if self.cause == NO_CAUSE:
            return {"resource": self.resource} if self.resource else {}
        subjects = {"resource": self.cause.resource, "monitor": self.cause.monitor}
        return {"cause": self.cause.as_json(), **{key: name for key, name in subjects.items() if name}}


@dataclass(frozen=True)
class ExitMisconfigured:
    """Stop the coordinator and exit as misconfigured, because the cluster refuses this node until an operator acts."""

    reason: str
    remedy: str


@dataclass(frozen=True)
class DiscardVoteFile:
    """Move the vote file aside and start again as a node that has lost it, because this node lost a split brain."""

    reason: str


@dataclass(frozen=True)
class RestartCoordinator:
    """Start again from the state that was stored last. This run of the core has no further effects."""

    reason: str


@dataclass(frozen=True)
class SetReplicaOrders:
    """Give the replication service its orders, which replace all earlier ones. ReplicasReported reports its state.

    A coordinator gives its first orders only when a leader has confirmed that its ledger is current.
    """

    orders: tuple[ReplicaOrder, ...]


Effect = (
    Send
    | SendEmptyFrame
    | Store
    | WriteDisk
    | Activate
    | Restart
    | Deactivate
    | Fence
    | ReadPower
    | FindOwnController
    | PingNeighbours
    | AnnounceReset
    | SetDeadline
    | AnswerPermit
    | AnswerRestart
    | AnswerRequest
    | FetchConfig
    | JournalMessage
    | ExitMisconfigured
    | DiscardVoteFile
    | RestartCoordinator
    | SetReplicaOrders
)
