"""The bodies of the frames that nodes exchange. The link layer adds sender, boot ID, sequence and authentication.

Durations (`*_s`) are in seconds and are valid on every node. Times (`*_at`) are readings of the sender's monotonic
clock; a receiver only echoes them back. The names of the classes in `Body` are sent on the wire and never change.
"""

from collections.abc import Mapping
from dataclasses import field, replace
from typing import Literal, Optional

from sundog.core.cause import legacy, sentences
from sundog.core.cause.codes import Cause
from sundog.core.ledger import formats
from sundog.core.ledger._patch_run import PatchRun
from sundog.core.ledger._release import Release
from sundog.core.ledger.failure_causes import Recheck
from sundog.core.ledger.forced_quorum_generations import Abandonment
from sundog.core.ledger.ledger import Ledger
from sundog.core.ledger.pool_devices import PoolDevices
from sundog.core.messages.query_replies import Findings
from sundog.core.messages.query_replies import LostNetwork as LostNetwork
from sundog.core.messages.replicas import ReplicaBeat
from sundog.records import dataclass

Ballot = tuple[int, str]  # (number, node and store ID); ballots are ordered, and no two nodes share one
NO_BALLOT: Ballot = (0, "")
#: "kept" means that a stop was aborted; the group is online, and the report's `reason` says why.
ReportedState = Literal["starting", "online", "stopping", "stopped", "failed", "stop-failed", "kept"]


@dataclass(frozen=True)
class Block:
    """The record that one writer keeps at one voter (the dblock of Disk Paxos, by Gafni and Lamport)."""

    writer: str
    mbal: Ballot = NO_BALLOT  # the highest ballot this writer has begun
    bal: Ballot = NO_BALLOT  # the ballot under which `ledger` was written
    ledger: Ledger | None = None  # None in a Write: unchanged since the last write with this bal and version
    version: int = 0
    counter: int = 0  # grows with every write, and so serves as the writer's disk heartbeat
    committed: int = 0  # the highest version the writer knows to be chosen
    leads: bool = False  # the writer relies on this voter's promise, so a challenger must watch the counter
    led: int = 0  # the counter of the newest block that the writer wrote as leader, or the counter at its start
    timeout_s: float = 0.0  # `timing.timeout` of the leader that wrote `ledger`, which bounds its leases
    begun_timeout_s: float = 0.0  # `timing.timeout` of the node that began `mbal`
    note: Optional["DiskNote"] = field(default=None, metadata=formats.IN_FIFTH)  # only on a quorum device

    def with_ledger(self, ledger: Ledger | None) -> "Block":
        """Return a copy with another ledger.

        Every heartbeat needs several, and dataclasses.replace is three times slower.
        """
        return Block(
            self.writer,
            self.mbal,
            self.bal,
            ledger,
            self.version,
            self.counter,
            self.committed,
            self.leads,
            self.led,
            self.timeout_s,
            self.begun_timeout_s,
            self.note,
        )


@dataclass(frozen=True)
class GroupReport:
    """A node's report on one of its own groups."""

    group: str
    epoch: int
    state: ReportedState
    reason: str = ""  # `finding` as a sentence, for people only
    # The kinds.RecoveryAction that the owner proposes: RESTART while it has restarts left, MOVE, RESET or WAIT.
    action: str = field(default="", metadata=formats.IN_SECOND)
    # sent only if the ledger lacks them
    identities: Mapping[str, str] = field(default_factory=dict, metadata=formats.IN_SECOND)
    stored_finding: Cause | None = field(default=None, metadata=formats.IN_THIRD)  # read it as `finding`
    cause: str = field(default="", metadata=formats.IN_THIRD)  # failure_causes.HOST_FAULT or DEPENDENCY, or empty
    devices: Mapping[str, PoolDevices] = field(default_factory=dict, metadata=formats.IN_THIRD)  # as in GroupEntry
    is_interrupted: bool = field(default=False, metadata=formats.IN_FOURTH)  # as in GroupEntry
    outage: str = field(default="", metadata=formats.IN_FIFTH)  # retries.DOWN or IMPAIRED if restarts do not help
    has_served: bool = field(default=False, metadata=formats.IN_FIFTH)  # the failed resource has worked in this epoch
    # The state of core/group/service_verdict.py. To keep heartbeats short, only sent if it is FAILED or awaited.
    verdict: str = field(default="", metadata=formats.IN_FIFTH)
    # As in GroupEntry; None if the ledger has them.
    open_failures: tuple[Cause, ...] | None = field(default=None, metadata=formats.IN_SIXTH)
    unproven: tuple[str, ...] = field(default=(), metadata=formats.IN_EIGHTH)  # as in GroupEntry

    @property
    def finding(self) -> Cause:
        """The failure.

        For an online group, this is the health check that fails despite local restarts.
        """
        return self.stored_finding or legacy.finding_of(self.reason)

    def without_sentence(self) -> "GroupReport":
        """Return the report as it is sent. The receiver renders `reason` from the stored finding."""
        return self if self.stored_finding is None else replace(self, reason="")

    def with_sentence(self) -> "GroupReport":
        """Return the report with `reason` rendered from the stored finding."""
        return (
            self if self.stored_finding is None else replace(self, reason=sentences.render_cause(self.stored_finding))
        )


@dataclass(frozen=True)
class StrayReport:
    """Reports that resources of a group are active on the sender without a permit.

    The fields are as in ledger.Stray.
    """

    group: str
    adoptable: bool
    text: str = ""
    resources: tuple[str, ...] = field(default=(), metadata=formats.IN_SEVENTH)
    holds: tuple[str, ...] = field(default=(), metadata=formats.IN_EIGHTH)


@dataclass(frozen=True)
class Heartbeat:
    """A node's periodic message to the leader, which requests a lease and reports the node's state."""

    seq: int
    sent_at: float  # echoed in the Grant, because the lease counts from this time
    version: int  # the ledger version the sender acts on
    hostid: str
    groups: tuple[GroupReport, ...] = ()
    # What the sender cannot run, as core/ledger/_node_readiness.py encodes it. None is read as empty.
    not_ready: Mapping[str, str] = None  # type: ignore[assignment]
    config: str = ""  # the digest of the sender's active configuration
    vote: str = ""  # NONE, ALONE, LED_ALONE or GAVE_WAY of core/vote/ping_tie_breaker.py; empty in normal operation
    silent: Mapping[str, float] = None  # type: ignore[assignment]  # "peer/link" -> seconds, see core/lead/link_health.py (None: empty)
    split_brain_groups: tuple[
        str, ...
    ] = ()  # the groups that the sender found active on both nodes after a split brain
    ballot: Ballot = NO_BALLOT  # of the leader that it is addressed to; a heartbeat to an earlier leader is out of date
    succeeds: int = 0  # in a two-node cluster, the incarnation of the other node that lost a split brain to this one
    rechecks: Mapping[str, Recheck] = field(default_factory=dict, metadata=formats.IN_THIRD)  # by group
    strays: tuple[StrayReport, ...] | None = field(default=None, metadata=formats.IN_THIRD)  # None: not known yet
    generation: int = field(
        default=0, metadata=formats.IN_THIRD
    )  # of the sender's ledger (forced_quorum_generations.py)
    replicas: tuple[ReplicaBeat, ...] = field(default=(), metadata=formats.IN_THIRD)
    lost_networks: tuple[LostNetwork, ...] = field(default=(), metadata=formats.IN_FIFTH)
    # `LongLease.ended_in`, once failfast enforces a short lease on the sender (core/member/lease_shortening.py)
    lease_shortened_in: int = field(default=0, metadata=formats.IN_FIFTH)
    # As in core/member/quorum_continuity.py. Only sent in a cluster with sites.
    saw_succession: bool = field(default=False, metadata=formats.IN_FIFTH)
    # those that the sender's ledger lacks, or that the receiver does not seem to know
    abandoned: tuple[Abandonment, ...] = field(default=(), metadata=formats.IN_FIFTH)
    has_panicked: bool = field(default=False, metadata=formats.IN_SEVENTH)  # a kernel panic ended the previous boot


@dataclass(frozen=True)
class Grant:
    """The leader's reply to a heartbeat, which grants a lease until `sent_at` + `lease_s` - the guard time."""

    seq: int
    sent_at: float
    ballot: Ballot
    version: int
    # 0: use the `timing.timeout` that the receiver started with
    lease_s: float = field(default=0.0, metadata=formats.IN_SECOND)


@dataclass(frozen=True)
class Refused:
    """The leader does not admit the receiver, which must not run any group."""

    reason: str
    remedy: str
    fatal: bool  # an operator must act: a duplicate name or host ID, or an unclean rejoin
    boot_id: str = ""  # the boot that is refused; another host with the same name ignores the frame


@dataclass(frozen=True)
class Elected:
    """The sender has become the leader under this ballot, and asks for a heartbeat at once."""

    ballot: Ballot
    version: int


@dataclass(frozen=True)
class LedgerIs:
    """Distributes the newest ledger."""

    ledger: Ledger  # chosen by a majority
    ballot: Ballot


@dataclass(frozen=True)
class Write:
    """Asks a voter to write the sender's block, and to reply with the blocks of all writers."""

    request: int
    block: Block


@dataclass(frozen=True)
class Blocks:
    """A node's reply to a Write, as a voter. If `accepted` is false, nothing was written."""

    request: int
    accepted: bool
    blocks: tuple[Block, ...]
    need_ledger: bool = False  # the Write omitted the ledger, and this voter does not have it
    refused_for_s: float = 0.0  # the write was refused because of a promise to another leader; retry after this time
    leader_age_s: float | None = None  # the time since this voter last acknowledged a leader other than the writer
    store_id: str = ""  # the store ID of the voter's vote file, which was created with the file


@dataclass(frozen=True)
class Ask:
    """The wire form of a request to the leader. request_codec.py defines what its fields mean for each `op`."""

    ask: str  # the request's unique ID, as NODE:NUMBER
    op: str
    group: str = ""
    node: str = ""
    digest: str = ""
    voters: tuple[str, ...] = ()
    base: str = ""
    extends: Mapping[str, tuple[str, ...]] = field(default_factory=dict, metadata=formats.IN_SECOND)
    patch: PatchRun | None = field(default=None, metadata=formats.IN_SIXTH)
    release: Release | None = field(default=None, metadata=formats.IN_SEVENTH)


@dataclass(frozen=True)
class Told:
    """The leader's reply to an Ask. The request is either accepted and being carried out, or refused with a reason."""

    ask: str
    ok: bool
    text: str
    remedy: str = ""
    findings: Findings | None = field(default=None, metadata=formats.IN_SECOND)  # the reply to a query
    code: str = field(default="", metadata=formats.IN_THIRD)  # of a refusal


@dataclass(frozen=True)
class AskController:
    """Asks the receiver for the address of its own management controller."""


@dataclass(frozen=True)
class ControllerIs:
    """The reply to AskController."""

    address: str  # as the host's local driver reports it; empty if that cannot be read


@dataclass(frozen=True)
class Resetting:
    """Failfast resets the sender's host within this time, and nothing can prevent that."""

    within_s: float


@dataclass(frozen=True)
class AskLink:
    """Asks the receiver to show that the links work in both directions."""

    sent_at: float


@dataclass(frozen=True)
class LinkWorks:
    """The reply to AskLink."""

    asked_at: float  # on the receiver's clock
    store_id: str  # the sender's, or empty if it does not vote


Body = (
    Heartbeat
    | Grant
    | Refused
    | Elected
    | LedgerIs
    | Write
    | Blocks
    | Ask
    | Told
    | AskController
    | ControllerIs
    | Resetting
    | AskLink
    | LinkWorks
)


@dataclass(frozen=True)
class CarriedBlock:
    """A `Block` inside a note, where it cannot have a note of its own (core/_note_sections.py)."""

    writer: str
    mbal: Ballot
    bal: Ballot
    ledger: Ledger | None
    version: int
    counter: int
    committed: int
    leads: bool
    led: int
    timeout_s: float
    begun_timeout_s: float
    omits_ledger: bool  # it is that of a block on the device with the same `bal` and `version`


@dataclass(frozen=True)
class CarriedWrite:
    """A `Write` inside a note."""

    request: int
    block: CarriedBlock


@dataclass(frozen=True)
class CarriedVote:
    """The reply `Blocks` inside a note."""

    request: int
    accepted: bool
    blocks: tuple[CarriedBlock, ...]
    need_ledger: bool
    refused_for_s: float
    leader_age_s: float | None
    store_id: str


@dataclass(frozen=True)
class NoteSection:
    """The part of a `DiskNote` that is for one reader. While the links work, it has no frames."""

    echo_run: tuple[str, int] | None = None  # with `echo_at`: the same of the reader's newest note
    echo_at: float = 0.0
    hears_reader: bool = True  # the links bring the writer what it expects of the reader
    heartbeats: tuple[Heartbeat, ...] = field(default=(), metadata=formats.IN_SEVENTH)
    votes: tuple[CarriedVote, ...] = field(default=(), metadata=formats.IN_SEVENTH)
    writes: tuple[CarriedWrite, ...] = field(default=(), metadata=formats.IN_SEVENTH)
    elections: tuple[Elected, ...] = field(default=(), metadata=formats.IN_SEVENTH)
    grants: tuple[Grant, ...] = field(default=(), metadata=formats.IN_SEVENTH)
    refusals: tuple[Refused, ...] = field(default=(), metadata=formats.IN_SEVENTH)
    requests: tuple[Ask, ...] = field(default=(), metadata=formats.IN_SEVENTH)
    replies: tuple[Told, ...] = field(default=(), metadata=formats.IN_SEVENTH)

    @property
    def frames(self) -> tuple[Body, ...]:
        """The frames other than writes and votes."""
        return (*self.elections, *self.grants, *self.refusals, *self.heartbeats, *self.requests, *self.replies)

    @property
    def has_frames(self) -> bool:
        return bool(self.writes or self.votes or self.frames)


@dataclass(frozen=True)
class DiskNote:
    """A message to the other nodes, sent through a quorum device (core/disk_relay.py).

    `echo_run`, `echo_at`, `is_relaying`, `hears_reader`, the fields from `elections` to `replies`, and `link_ages_s`
    are dead. They keep their places, because the block of an absent node may have them for ever.
    """

    run: tuple[str, int]  # the writer's boot ID and incarnation
    written_at: float
    echo_run: tuple[str, int] | None
    echo_at: float
    is_asking: bool  # the writer misses its neighbours, and needs the reader's contacts
    is_relaying: bool
    hears_reader: bool
    contacts: Mapping[str, Mapping[str, tuple[float, float, bool, float]]]  # as in `ContactsListed`, without the last
    elections: tuple[Elected, ...] = ()
    grants: tuple[Grant, ...] = ()
    refusals: tuple[Refused, ...] = ()
    heartbeats: tuple[Heartbeat, ...] = ()
    requests: tuple[Ask, ...] = ()
    replies: tuple[Told, ...] = ()
    timeout_s: float = field(default=0.0, metadata=formats.IN_SIXTH)  # the writer's, unless its ledger has timeouts
    # The `changes_s` of each contact.
    changes: Mapping[str, Mapping[str, tuple[float, ...]]] = field(default_factory=dict, metadata=formats.IN_SIXTH)
    sections: Mapping[str, NoteSection] = field(default_factory=dict, metadata=formats.IN_SEVENTH)  # by reader
    link_ages_s: Mapping[str, float] = field(default_factory=dict, metadata=formats.IN_SEVENTH)
    side: tuple[str, ...] = field(default=(), metadata=formats.IN_EIGHTH)  # the nodes that answer the writer on a link
    has_quorum: bool = field(default=False, metadata=formats.IN_EIGHTH)  # the writer is in a linked quorum
    is_outside: bool = field(default=False, metadata=formats.IN_EIGHTH)  # the writer has made way for one
    has_network: bool = field(default=False, metadata=formats.IN_EIGHTH)  # a neighbour answers the writer's pings

    @property
    def frames(self) -> tuple[Body, ...]:
        """The frames for all readers, other than writes and votes."""
        return tuple(body for section in self.sections.values() for body in section.frames)
