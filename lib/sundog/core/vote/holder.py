"""This node's daemon as a vote holder: write one block, then tell of the others (Gafni & Lamport, 2003, Disk Paxos).

Blocks are durable before the answer leaves (the caller stores `blocks` when they change); counters are not kept.
"""

from typing import Mapping, Optional

from sundog.config.model import Timing
from sundog.core.ledger.frames import NO_BALLOT, Ballot, Block, Blocks
from sundog.core.vote import authority, paxos
from sundog.core.vote.voters import signature

Run = tuple[str, str]  # node, boot id


class Holder:
    def __init__(self, now: float, blocks: Mapping[str, Block], timing: Timing, life: str = "") -> None:
        self.blocks: Mapping[str, Block] = blocks
        self.life = life
        self._timing = authority.promised_by(blocks.values(), timing)
        self._leader: Optional[Run] = None  # whom it acknowledged last, since its own start
        self._at = now  # when; before any acknowledgement its own start
        # Acknowledgements never go back to a lower ballot: who has the highest was the last leader before this start.
        self._before = max((block.bal for block in blocks.values()), default=NO_BALLOT)

    def refuses_for(self, now: float, writer: Run, block: Block) -> float:
        """Seconds for which another leader's acknowledgement binds this holder."""
        same = writer == self._leader or (self._leader is None and self._goes_on(block.mbal))
        timeout_s = block.timeout_s if block.mbal == block.bal else block.begun_timeout_s
        return authority.refuses_for(now, same, self._led_at(timeout_s), self._timing.promise_s)

    def _led_at(self, timeout_s: float) -> float:
        """From when a writer with this L counts the last leader's leases: later, if that had a longer one."""
        return self._at + authority.outlasts(self.blocks.values(), timeout_s)

    def free_at(self, writer: Run, timeout_s: float = float("inf")) -> float:
        """When this holder is next free to begin a ballot of `writer`, whose L that is."""
        if writer == self._leader:
            return float("-inf")
        goes_on = self._leader is None and self._goes_on((0, signature(writer[0], self.life)))
        return self._led_at(timeout_s) + (0.0 if goes_on else self._timing.promise_s)

    def highest(self) -> Ballot:
        return max((block.mbal for block in self.blocks.values()), default=NO_BALLOT)

    def _goes_on(self, ballot: Ballot) -> bool:
        """Is this the leader from before this holder's restart, by its life, under that ballot or a new one?"""
        return self._before != NO_BALLOT and ballot[1] == self._before[1]

    def write(self, now: float, writer: Run, request: int, block: Block) -> Optional[Blocks]:
        """Accept or refuse; None: the write was overtaken by a later one of the same writer."""
        known = self.blocks.get(block.writer)
        above = self.highest()
        if above > block.mbal:
            tops = tuple(one.with_ledger(None) for one in self.blocks.values() if one.mbal == above)
            return Blocks(request, False, tops, refused_for_s=self.refuses_for(now, writer, block), life=self.life)
        for_s = self.refuses_for(now, writer, block)
        if for_s > 0:
            return Blocks(request, False, (), refused_for_s=for_s, life=self.life)
        if known is not None and known.mbal == block.mbal and (block.bal, block.version) < (known.bal, known.version):
            return None
        same = known is not None and (known.bal, known.version) == (block.bal, block.version)
        if block.ledger is None and block.bal != NO_BALLOT:
            if known is None or not same:
                return Blocks(request, False, (), need_ledger=True, life=self.life)
            block = block.with_ledger(known.ledger)
        if known is None or not same or known.mbal != block.mbal:
            self.blocks = {**self.blocks, block.writer: paxos.merged(known, block)}
        return self._accepted(now, writer, request, block)

    def _accepted(self, now: float, writer: Run, request: int, block: Block) -> Blocks:
        if block.mbal == block.bal:
            self._leader = writer
            self._at = now
            if block.timeout_s not in (0.0, self._timing.timeout_s):
                self._timing = Timing(block.timeout_s)
            return Blocks(request, True, (), life=self.life)
        best = paxos.newest(self.blocks.values())
        age_s = max(0.0, now - self._led_at(block.begun_timeout_s))
        return Blocks(request, True, () if best is None else (best,), leader_age_s=age_s, life=self.life)
