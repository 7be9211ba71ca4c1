"""What the passive disk holders show of the writers. A disk is answered for here, by the one who reads it."""

from dataclasses import dataclass, field
from typing import Container, Iterable, Optional

from sundog.config.model import Timing
from sundog.core.ledger.effects import WriteDisk
from sundog.core.ledger.frames import NO_BALLOT, Ballot, Block
from sundog.core.vote import authority, voters


@dataclass
class Disk:
    signs: dict[str, Block] = field(default_factory=dict)  # writer -> what was read last
    led_at: dict[str, float] = field(default_factory=dict)  # writer -> when it was last seen to move as a leader
    read_at: Optional[float] = None
    life: str = ""  # of its label, when it was read last
    outlasts_s: float = 0.0  # authority.outlasts, of what is read there
    promise_s: float = 0.0  # by authority.promised_by, of the same


class Disks:
    def __init__(self, names: Iterable[str], me: str, timing: Timing) -> None:
        self.by_name = {name: Disk() for name in names}
        self._orders: dict[str, tuple[float, int, Optional[tuple[Ballot, Ballot, int]]]] = {}  # not answered yet
        self._me = me
        self.retime(timing)

    def retime(self, configured: Timing) -> None:
        self._promise_s = configured.promise_s
        self._timeout_s = configured.timeout_s
        for disk in self.by_name.values():
            self._reckon(disk)

    def _reckon(self, disk: Disk) -> None:
        disk.outlasts_s = authority.outlasts(disk.signs.values(), self._timeout_s)
        disk.promise_s = authority.promised_by(disk.signs.values(), Timing(self._timeout_s)).promise_s

    def note_order(self, now: float, order: WriteDisk, patience_s: float) -> bool:
        """Note an order that is about to be given; False: the last one asks the same, and may be answered yet."""
        block = order.block
        what = None if block is None else (block.mbal, block.bal, block.version)
        asked_at, request, before = self._orders.get(order.holder, (float("-inf"), 0, None))
        if what == before and now < asked_at + patience_s:
            return False
        self._orders[order.holder] = now, order.request, what
        return True

    def answered(self, name: str, request: int) -> None:
        if name in self._orders and self._orders[name][1] == request:
            del self._orders[name]

    def follow(self, names: Iterable[str]) -> None:
        """The disks of another configuration: those that stay keep what is known of them."""
        self.by_name = {name: self.by_name.get(name) or Disk() for name in names}

    def read(self, now: float, name: str, life: str, blocks: tuple[Block, ...]) -> list[str]:
        """Take in what was read; returns the writers whose counters moved."""
        disk = self.by_name[name]
        if disk.life != life:
            # Another partition, or one that was labelled anew: what the one before showed says nothing of it.
            disk = self.by_name[name] = Disk(life=life)
        moved = []
        written = False
        for block in blocks:
            writer = block.writer
            before = disk.signs.get(block.writer)
            if before is None or _moved(before, block):
                if before is not None and before.counter != block.counter:
                    moved.append(writer)
                # Whoever looks away for a while may miss that a writer led: what it wrote last says so.
                if before is None or block.led != before.led:
                    disk.led_at[writer] = now
            written = written or before is None or before.bal != block.bal or before.version != block.version
            disk.signs[writer] = block
        if written:
            self._reckon(disk)
        disk.read_at = now
        return moved

    def highest(self, name: str) -> Ballot:
        """The highest ballot that another writer has begun on this disk."""
        return max(
            (block.mbal for block in self.by_name[name].signs.values() if block.writer != self._me), default=NO_BALLOT
        )

    def led_at(self, now: float, name: str) -> float:
        """When another leader can last have been acknowledged by this disk: it was seen to move, or seen first."""
        disk = self.by_name[name]
        others = [at for writer, at in disk.led_at.items() if writer != self._me]
        return max(others, default=now if disk.read_at is None else disk.read_at) + disk.outlasts_s

    def refuses_for(self, now: float, name: str) -> float:
        """Seconds for which a challenger must not begin a ballot here; a disk not read yet is unknown."""
        return self._promise_s if self.by_name[name].read_at is None else max(0.0, self.free_at(name) - now)

    def free_at(self, name: str) -> float:
        """When a challenger may next begin a ballot here."""
        if self.by_name[name].read_at is None:
            return float("inf")
        return authority.disk_free_at(self._leader_moved_at(name), self.by_name[name].promise_s)

    def let_in_at(self, sets: Iterable[voters.Lives], nodes: Container[str], same_timeout: bool) -> float:
        """When enough disks let a candidate in, if all nodes do but who leads; with another L than the last, alone."""
        at = float("-inf")
        leaders = {block.writer for block in map(self._leading, self.by_name) if block is not None}
        for one in sets:
            free = sorted(self.free_at(name) for name in one if name in self.by_name)
            needed = voters.majority(one) - sum(name in nodes and name not in leaders for name in one)
            if not same_timeout:
                free = [one_at for one_at in free if one_at < float("inf")]
                needed = min(voters.majority(one) - 1, len(free))
            if 0 < needed <= len(free):
                at = max(at, free[needed - 1])
        return at

    def _leader_moved_at(self, name: str) -> float:
        """When the one who may be acknowledged here was last seen to move."""
        disk = self.by_name[name]
        if disk.outlasts_s:
            # Whoever comes after us finds our L here and no other: leases by a longer one are over before we begin.
            return max(disk.led_at.values()) + disk.outlasts_s
        top = self._leading(name)
        return float("-inf") if top is None else disk.led_at[top.writer]

    def _leading(self, name: str) -> Optional[Block]:
        """The leading writer of the highest ballot: it may be acknowledged here, or was when it died.

        An earlier run of ours that wrote a ledger under a higher one had waited for it.
        """
        signs = self.by_name[name].signs
        leading = (block for block in signs.values() if block.leads and block.writer != self._me)
        top = max(leading, key=lambda block: block.mbal, default=None)
        own = signs.get(self._me)
        return None if top is None or (own is not None and own.bal > top.mbal) else top


def _moved(before: Block, now: Block) -> bool:
    return (before.counter, before.mbal, before.bal, before.version) != (now.counter, now.mbal, now.bal, now.version)
