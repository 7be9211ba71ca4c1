"""The writer's side of Disk Paxos (Gafni & Lamport, 2003), which replicates the ledger (rule 1).

Every voter stores one block per writer. A block holds the highest ballot that the writer has begun (`mbal`), its newest
ledger, and the ballot under which it wrote that ledger (`bal`). A writer runs one ballot at a time, and has at most one
ledger in flight.

In phase 1, a candidate writes a new ballot to the voters and reads the other writers' blocks. The ballot fails if a
voter has a higher one. Otherwise the replies of a majority contain the newest ledger that may have been chosen, because
any two majorities share a voter.

In phase 2, the candidate writes that ledger again under its own ballot. A ledger is chosen when a majority of each of
its voter sets has accepted it under one ballot. From then on the writer is the leader. Every further change, and every
probe that renews its authority, is one more phase 2.
"""

from collections.abc import Iterable, Mapping
from dataclasses import replace

from sundog.core.ledger import formats
from sundog.core.ledger.ledger import Ledger
from sundog.core.messages.frames import NO_BALLOT, Ballot, Block
from sundog.core.vote import voters
from sundog.records import dataclass

IDLE = "idle"
PREPARING = "preparing"
WRITING = "writing"
NUMBERS_PER_INCARNATION = 100_000_000  # request numbers and counter values reserved for one run of the coordinator
_MAX_PENDING_WRITES = 64


def newest_block(blocks: Iterable[Block]) -> Block | None:
    """Return the block whose ledger the next ballot must inherit, given the blocks of a majority of voters (rule 1)."""
    written = [block for block in blocks if block.bal != NO_BALLOT]
    return max(written, key=lambda block: (block.bal, block.version), default=None)


def merge_blocks(kept: Block | None, block: Block) -> Block:
    """Return the block that a voter stores when `block` is written over `kept`.

    The ledger never becomes older and the ballot never lower. A writer that has lost its own store no longer knows what
    it wrote here, so the voter must preserve it.
    """
    if kept is None:
        return block
    if (kept.bal, kept.version) > (block.bal, block.version):
        block = replace(block, bal=kept.bal, version=kept.version, ledger=kept.ledger, timeout_s=kept.timeout_s)
    return replace(block, mbal=kept.mbal, begun_timeout_s=kept.begun_timeout_s) if kept.mbal > block.mbal else block


def required_sets(blocks: Iterable[Block], before: voters.VoterSet) -> tuple[voters.VoterSet, ...]:
    """Return the voter sets in each of which a candidate needs a majority: those of the newest ledger found so far."""
    block = newest_block(blocks)
    return voters.active_sets(block.ledger if block is not None else None, before)


@dataclass(frozen=True)
class SentWrite:
    """A write in flight. `at` is a time on the writer's clock, read before the write was sent."""

    at: float
    mbal: Ballot
    bal: Ballot
    version: int


@dataclass(frozen=True)
class Promise:
    """A voter's acceptance of our ballot in phase 1.

    `led_at` is the latest time at which the voter can have acknowledged another leader.
    """

    newest: Block | None
    led_at: float
    store_id: str = ""


@dataclass(frozen=True)
class Acknowledgement:
    """The newest write of our ballot that one store of a voter has acknowledged.

    `at` is the write's send time. Requests from number `known_from` on were sent after this store's first
    acknowledgement had arrived.
    """

    store_id: str
    at: float
    version: int
    known_from: int


class PaxosWriter:
    """The state of this node's current ballot. `configured` is the voter set while no ledger names one."""

    def __init__(self, name: str, configured: voters.VoterSet, own: Block, request: int, timeout_s: float) -> None:
        self.name = name
        self.configured = configured
        self.timeout_s = timeout_s
        self.phase = IDLE
        self.ballot: Ballot = NO_BALLOT
        self.begun_at = 0.0
        self.own = own  # our block, as our own store has it
        self.counter = self.led = request  # an earlier run may have led until this one started
        self.committed = 0  # the highest version known to be chosen
        self.confirmed: Ballot = NO_BALLOT  # the last ballot under which a majority accepted a ledger
        self.promises: dict[str, Promise] = {}
        self.acknowledged: dict[str, Acknowledgement] = {}
        self.has_ledger: dict[str, int] = {}  # voter -> the ledger version that it has under this ballot
        self._request = request
        self._sent: dict[int, SentWrite] = {}

    # ---- phases

    def begin_ballot(self, now: float, ballot: Ballot) -> None:
        """Begin phase 1 of a new ballot."""
        self.phase = PREPARING
        self.ballot = ballot
        self.begun_at = now
        self.own = replace(self.own, mbal=ballot, begun_timeout_s=self.timeout_s)
        self.promises = {}
        self.acknowledged = {}
        self.has_ledger = {}

    @property
    def voter_sets(self) -> tuple[voters.VoterSet, ...]:
        """The voter sets whose majorities are needed.

        In phase 2 they are those of the ledger being written. In phase 1 they are those of the newest ledger in the
        promises so far.
        """
        if self.phase == WRITING:
            return voters.active_sets(self.own.ledger, self.configured)
        blocks = [promise.newest for promise in self.promises.values() if promise.newest is not None]
        return required_sets(blocks, self.configured)

    def record_promise(self, voter: str, promise: Promise) -> None:
        self.promises[voter] = promise

    def has_majority_with(self, own: Promise) -> bool:
        """Return whether phase 1 is complete once this node's own promise `own` is added."""
        promises = {**self.promises, self.name: own}
        blocks = [promise.newest for promise in promises.values() if promise.newest is not None]
        if newest_block(blocks) is None and not promises.keys() >= self.configured.keys() - {voters.ARBITER}:
            return False  # a new cluster needs all voters: a missing one may know an older ledger
        sets = required_sets(blocks, self.configured)
        return voters.has_quorum(sets, {voter: promise.store_id for voter, promise in promises.items()})

    def inherited_ledger(self) -> Ledger:
        """Return the ledger that phase 2 must write first."""
        block = newest_block(promise.newest for promise in self.promises.values() if promise.newest is not None)
        return block.ledger if block is not None and block.ledger is not None else Ledger(format=formats.OLDEST)

    def led_at(self) -> float:
        """Return the latest time at which another leader can have sent an acknowledged probe (docs/developer/timing.md,
        claim 22).
        """
        return max(promise.led_at for promise in self.promises.values())

    def long_leased_at(self) -> float:
        """Return the same time for the probes on which a long lease can rest (claim 112).

        A voter whose ledger has no long lease has acknowledged no such probe, however recently it has started. One
        whose newest block is from this run's last term may have it from phase 1, and our own voter knows when that term
        ended. The writer's name would not show this, because a second host may have led under our name.
        """
        times = [
            self.promises[self.name].led_at if promise.newest.bal == self.confirmed else promise.led_at
            for promise in self.promises.values()
            if promise.newest is not None and promise.newest.ledger is not None and promise.newest.ledger.long_leases
        ]
        return max(times, default=self.led_at())

    def has_successor(self) -> bool:
        """Return whether another node has written a ledger under a higher ballot than the one under which we led.

        If so, this node had lost its majority in between.
        """
        blocks = [promise.newest for promise in self.promises.values() if promise.newest is not None]
        return any(block.writer != self.name and block.bal > self.confirmed for block in blocks)

    def propose(self, ledger: Ledger, timeout_s: float) -> None:
        """Begin phase 2 with this ledger, which the next block carries. Voters base their promise on `timeout_s`."""
        self.phase = WRITING
        self.own = Block(
            self.name,
            self.ballot,
            self.ballot,
            ledger,
            ledger.version,
            timeout_s=timeout_s,
            begun_timeout_s=self.timeout_s,
        )

    def stop(self) -> None:
        self.phase = IDLE

    @property
    def is_busy(self) -> bool:
        """Whether a change is still being chosen, or a new ballot has not been confirmed by a majority yet."""
        return self.phase != WRITING or self.own.version != self.committed or self.confirmed != self.ballot

    # ---- writes and replies

    def next_block(self, leads: bool, beats: bool = True) -> Block:
        """Return our block for the next write. Its counter, the disk heartbeat, advances only if `beats` is true."""
        if beats:
            self.counter += 1
        if leads:
            self.led = self.counter
        own = self.own
        return Block(
            own.writer,
            own.mbal,
            own.bal,
            own.ledger,
            own.version,
            self.counter,
            self.committed,
            leads,
            self.led,
            own.timeout_s,
            own.begun_timeout_s,
        )

    def register_write(self, now: float, block: Block) -> int:
        """Record a round of writes, and return its request number."""
        self._request += 1
        self._sent[self._request] = SentWrite(now, block.mbal, block.bal, block.version)
        if len(self._sent) > _MAX_PENDING_WRITES:
            del self._sent[next(iter(self._sent))]
        return self._request

    def find_write(self, request: int) -> SentWrite | None:
        """Return the write with this request number, or None if it does not belong to the current ballot."""
        sent = self._sent.get(request)
        return sent if sent is not None and self.phase != IDLE and sent.mbal == self.ballot else None

    def record_acknowledgement(self, voter: str, store_id: str, sent: SentWrite) -> None:
        """Record that a voter has acknowledged a phase 2 write."""
        known = self.acknowledged.get(voter)
        if known is None or known.store_id != store_id:
            known = Acknowledgement(store_id, sent.at, sent.version, self._request + 1)
        self.acknowledged[voter] = Acknowledgement(
            store_id, max(known.at, sent.at), max(known.version, sent.version), known.known_from
        )
        self.has_ledger[voter] = self.acknowledged[voter].version

    def responding_voters(self, since: float) -> Mapping[str, str]:
        """Return the store ID of each voter that has acknowledged a write sent at or after `since`."""
        return {voter: ack.store_id for voter, ack in self.acknowledged.items() if ack.at >= since}

    def acknowledged_at(self) -> float | None:
        """Return the send time of the newest write that a majority of every set has acknowledged."""
        return voters.majority_value(
            self.voter_sets, {voter: (ack.store_id, ack.at) for voter, ack in self.acknowledged.items()}
        )

    def chosen_version(self) -> int | None:
        """Return the highest version that a majority of every set has accepted under our ballot."""
        return voters.majority_value(
            self.voter_sets, {voter: (ack.store_id, ack.version) for voter, ack in self.acknowledged.items()}
        )
