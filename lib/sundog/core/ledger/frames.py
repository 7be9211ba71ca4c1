"""What nodes say to each other. Bodies only: the link floor adds sender, boot, sequence and authentication.

Durations (`*_s`) are seconds and travel; instants (`*_at`) are the sender's own monotonic clock and never leave it,
except to come back as they were sent.
"""

from dataclasses import dataclass, field, replace
from typing import Literal, Mapping, Optional, Union

from sundog.core.cause import legacy, sentences
from sundog.core.cause.codes import Cause
from sundog.core.ledger import formats
from sundog.core.ledger.causes import Recheck
from sundog.core.ledger.devices import PoolDevices
from sundog.core.ledger.findings import Findings
from sundog.core.ledger.ledger import Ledger

Ballot = tuple[int, str]  # (number, node and life): ordered, and never shared by two
NO_BALLOT: Ballot = (0, "")
#: "kept": the group was to stop gently, and is online for the report's `reason`.
ReportedState = Literal["starting", "online", "stopping", "stopped", "failed", "stop-failed", "kept"]


@dataclass(frozen=True)
class Block:
    """What one writer keeps at one vote holder (Gafni & Lamport, Disk Paxos: dblock)."""

    writer: str
    mbal: Ballot = NO_BALLOT  # the highest ballot this writer has begun
    bal: Ballot = NO_BALLOT  # the ballot under which `ledger` was written
    ledger: Optional[Ledger] = None  # None in a Write: as I wrote it before under the same bal and version
    version: int = 0
    counter: int = 0  # grows with every write: the writer's pulse on a passive disk
    committed: int = 0  # the highest version the writer knows to be chosen
    leads: bool = False  # it counts on this holder's promise: a challenger watches the counter
    led: int = 0  # the counter of the newest block that it wrote leading, or of its start
    timeout_s: float = 0.0  # L of the leader that wrote `ledger`: for so long its leases may last
    begun_timeout_s: float = 0.0  # L of who began `mbal`

    def with_ledger(self, ledger: Optional[Ledger]) -> "Block":
        """Each beat needs some of these, and dataclasses.replace takes three times as long."""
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
        )


@dataclass(frozen=True)
class GroupReport:
    """What a node says about one group of its own."""

    group: str
    epoch: int
    state: ReportedState
    reason: str = ""  # `finding` as a sentence, for people only
    # The kinds.RecoveryAction that the owner proposes: RESTART while its restarts go on, MOVE, RESET or WAIT.
    cure: str = field(default="", metadata=formats.IN_SECOND)
    known: Mapping[str, str] = field(default_factory=dict, metadata=formats.IN_SECOND)  # if the ledger lacks it
    stored_finding: Optional[Cause] = field(default=None, metadata=formats.IN_THIRD)  # read it as `finding`
    cause: str = field(default="", metadata=formats.IN_THIRD)  # causes.HOST_FAULT or DEPENDENCY, or empty
    devices: Mapping[str, PoolDevices] = field(default_factory=dict, metadata=formats.IN_THIRD)  # as in GroupEntry

    @property
    def finding(self) -> Cause:
        """What is wrong, in any format. Of an online group: what fails its health check in spite of restarts here."""
        return self.stored_finding or legacy.finding_of(self.reason)

    def reduced(self, to: int) -> "GroupReport":
        """Without what later formats than `to` have added to it."""
        report = formats.reduced(self, to)
        if report.stored_finding == self.stored_finding:
            return report
        return replace(report, reason=legacy.text_of((self.finding,)))

    def without_sentence(self) -> "GroupReport":
        return self if self.stored_finding is None else replace(self, reason="")

    def with_sentence(self) -> "GroupReport":
        return self if self.stored_finding is None else replace(self, reason=sentences.sentence(self.stored_finding))


@dataclass(frozen=True)
class StrayReport:
    """Resources of a group are active on the sender without the cluster's permit. Fields as in ledger.Stray."""

    group: str
    adoptable: bool
    text: str = ""


@dataclass(frozen=True)
class Heartbeat:
    seq: int
    sent_at: float  # comes back in the Grant untouched: the lease counts from here
    version: int  # the ledger version the sender acts on
    hostid: str
    groups: tuple[GroupReport, ...] = ()
    unfit: Mapping[str, str] = None  # type: ignore[assignment]  # group -> why preflight says it cannot run here
    #                                     (None reads as empty)
    config: str = ""  # digest of the configuration that is in force there
    vote: str = ""  # as in arbiter.py: NONE, ALONE, LED_ALONE, GAVE_WAY; empty: as ever
    silent: Mapping[str, float] = None  # type: ignore[assignment]  # "peer/link" -> seconds, see links.py (None: empty)
    doubled: tuple[str, ...] = ()  # groups that this node has found active on both of two that carried on alone
    ballot: Ballot = NO_BALLOT  # of the leader that it is said to; what is said to an earlier one is of then
    succeeds: int = 0  # the run of the other of two nodes that has given way to this one
    rechecks: Mapping[str, Recheck] = field(default_factory=dict, metadata=formats.IN_THIRD)  # by group
    strays: Optional[tuple[StrayReport, ...]] = field(default=None, metadata=formats.IN_THIRD)  # None: not known yet
    generation: int = field(default=0, metadata=formats.IN_THIRD)  # of the sender's ledger (generations.py)


@dataclass(frozen=True)
class Grant:
    """The leader's answer to a heartbeat: a lease until sent_at + L - guard."""

    seq: int
    sent_at: float
    ballot: Ballot
    version: int
    lease_s: float = field(default=0.0, metadata=formats.IN_SECOND)  # L; 0: the one that the receiver started with


@dataclass(frozen=True)
class Refused:
    """The leader does not admit this node; it must not run anything."""

    reason: str
    remedy: str
    fatal: bool  # True: same name, same hostid, unclean: a human decides
    boot_id: str = ""  # the boot that is refused; another host of the same name is not meant


@dataclass(frozen=True)
class Elected:
    """I am the leader under this ballot: beat to me now."""

    ballot: Ballot
    version: int


@dataclass(frozen=True)
class LedgerIs:
    ledger: Ledger  # chosen by a majority
    ballot: Ballot


@dataclass(frozen=True)
class Write:
    """Holder operation: write my block, then tell me everybody's."""

    request: int
    block: Block


@dataclass(frozen=True)
class Blocks:
    """A node's daemon answers as a vote holder. `accepted` False: nothing was written."""

    request: int
    accepted: bool
    blocks: tuple[Block, ...]
    need_ledger: bool = False  # the Write left the ledger out and this holder has not got it
    refused_for_s: float = 0.0  # accepted False because another leader was acknowledged: try again then
    leader_age_s: Optional[float] = None  # since this holder last acknowledged a leader other than the writer
    life: str = ""  # of the holder's vote file: made when it was made


@dataclass(frozen=True)
class Ask:
    """The wire form of a request to the leader. request_codec.py defines what its fields mean for each `op`."""

    ask: str  # unique: node:number
    op: str
    group: str = ""
    node: str = ""
    digest: str = ""
    voters: tuple[str, ...] = ()
    base: str = ""
    extends: Mapping[str, tuple[str, ...]] = field(default_factory=dict, metadata=formats.IN_SECOND)


@dataclass(frozen=True)
class Told:
    """The leader's answer: accepted (and being carried out) or refused with a reason."""

    ask: str
    ok: bool
    text: str
    remedy: str = ""
    findings: Optional[Findings] = field(default=None, metadata=formats.IN_SECOND)  # of a question
    code: str = field(default="", metadata=formats.IN_THIRD)  # of a refusal


Body = Union[Heartbeat, Grant, Refused, Elected, LedgerIs, Write, Blocks, Ask, Told]
