"""This node's role as a voter, the "disk" of Disk Paxos (Gafni & Lamport, 2003).

The voter stores one block for each writer. It rejects a write if it has seen a higher ballot (rule 1), or if it is
still bound by its promise to another leader (rule 2). Its reply to phase 1 carries the newest ledger that it stores,
and the time since it last acknowledged a leader.

Blocks are on disk before the reply is sent, because the caller stores `blocks` whenever they change. Counters are not
stored.
"""

from collections.abc import Mapping

from sundog.config.model import Timing
from sundog.core.messages.frames import NO_BALLOT, Ballot, Block, Blocks
from sundog.core.vote import leader_time_limits, paxos
from sundog.core.vote.voters import ballot_owner

NodeBoot = tuple[str, str]  # node, boot ID


class Acceptor:
    """Stores the writers' blocks and keeps the promise to the last acknowledged leader."""

    def __init__(self, now: float, blocks: Mapping[str, Block], timing: Timing, life: str = "") -> None:
        self._set_blocks(blocks)
        self.store_id = life
        self._timing = leader_time_limits.promise_timing(blocks.values(), timing)
        self._leader: NodeBoot | None = None  # the leader acknowledged last, since this voter started
        self._has_resigned = False  # that leader has said so
        self.acknowledged_at = now  # time of that acknowledgement; before the first, the voter's start
        # Acknowledged ballots never decrease, so the highest one belongs to the last leader before this start.
        self._ballot_before_start = max((block.bal for block in blocks.values()), default=NO_BALLOT)

    def _set_blocks(self, blocks: Mapping[str, Block]) -> None:
        """Store the blocks, with the values that every probe needs. Most probes change no block."""
        self.blocks: Mapping[str, Block] = blocks
        self._highest = max((block.mbal for block in blocks.values()), default=NO_BALLOT)
        self._extra_lease_s: dict[float, float] = {}  # by the writer's timeout

    def refusal_remaining_s(self, now: float, writer: NodeBoot, block: Block) -> float:
        """Return the seconds for which this voter is still bound to another leader."""
        same = writer == self._leader or (self._leader is None and self._is_previous_leader(block.mbal))
        timeout_s = block.timeout_s if block.mbal == block.bal else block.begun_timeout_s
        return leader_time_limits.refusal_remaining_s(now, same, self._led_at(timeout_s), self._promise_s)

    @property
    def _promise_s(self) -> float:
        return 0.0 if self._has_resigned else self._timing.promise_s

    def end_promise(self, writer: NodeBoot, ballot: Ballot) -> bool:
        """Record that a writer has given up all ballots up to this one. Return whether that ends the promise."""
        is_ended = writer == self._leader and not self._has_resigned and self.blocks[writer[0]].bal <= ballot
        self._has_resigned |= is_ended
        return is_ended

    def _led_at(self, timeout_s: float) -> float:
        """Return the time from which a writer with this timeout counts the last leader's leases.

        The time is later if that leader had a longer timeout.
        """
        if timeout_s not in self._extra_lease_s:
            self._extra_lease_s[timeout_s] = leader_time_limits.extra_lease_s(self.blocks.values(), timeout_s)
        return self.acknowledged_at + self._extra_lease_s[timeout_s]

    def free_at(self, writer: NodeBoot, timeout_s: float = float("inf")) -> float:
        """Return when this voter can next accept a new ballot from `writer`, whose timeout is `timeout_s`."""
        if writer == self._leader:
            return float("-inf")
        is_previous_leader = self._leader is None and self._is_previous_leader(
            (0, ballot_owner(writer[0], self.store_id))
        )
        return self._led_at(timeout_s) + (0.0 if is_previous_leader else self._promise_s)

    def highest_ballot(self) -> Ballot:
        return self._highest

    def _is_previous_leader(self, ballot: Ballot) -> bool:
        """Return whether the ballot belongs to the leader from before this voter's restart.

        The leader is recognised by its name and store ID, so it may have begun a new ballot since.
        """
        return self._ballot_before_start != NO_BALLOT and ballot[1] == self._ballot_before_start[1]

    def write(self, now: float, writer: NodeBoot, request: int, block: Block) -> Blocks | None:
        """Accept or refuse a block, and return the reply.

        Return None if a later write of the same writer has overtaken it.
        """
        known = self.blocks.get(block.writer)
        highest = self.highest_ballot()
        if highest > block.mbal:
            highest_blocks = tuple(
                stored.with_ledger(None) for stored in self.blocks.values() if stored.mbal == highest
            )
            return Blocks(
                request,
                False,
                highest_blocks,
                refused_for_s=self.refusal_remaining_s(now, writer, block),
                store_id=self.store_id,
            )
        for_s = self.refusal_remaining_s(now, writer, block)
        if for_s > 0:
            return Blocks(request, False, (), refused_for_s=for_s, store_id=self.store_id)
        if known is not None and known.mbal == block.mbal and (block.bal, block.version) < (known.bal, known.version):
            return None
        same = known is not None and (known.bal, known.version) == (block.bal, block.version)
        if block.ledger is None and block.bal != NO_BALLOT:
            if known is None or not same:
                return Blocks(request, False, (), need_ledger=True, store_id=self.store_id)
            block = block.with_ledger(known.ledger)
        if known is None or not same or known.mbal != block.mbal:
            self._set_blocks({**self.blocks, block.writer: paxos.merge_blocks(known, block)})
        return self._acknowledge(now, writer, request, block)

    def _acknowledge(self, now: float, writer: NodeBoot, request: int, block: Block) -> Blocks:
        if block.mbal == block.bal:
            self._leader = writer
            self._has_resigned = False
            self.acknowledged_at = now
            if block.timeout_s not in (0.0, self._timing.timeout_s):
                self._timing = Timing(block.timeout_s)
            return Blocks(request, True, (), store_id=self.store_id)
        best = paxos.newest_block(self.blocks.values())
        age_s = max(0.0, now - self._led_at(block.begun_timeout_s))
        return Blocks(request, True, () if best is None else (best,), leader_age_s=age_s, store_id=self.store_id)
