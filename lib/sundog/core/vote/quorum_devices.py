"""Tracks the blocks read from quorum devices, and keeps the voter's promise on their behalf (rule 2).

A quorum device only stores one block per writer, and cannot refuse a write. The node that reads the device therefore
decides what the device would answer. A leader increments a counter in its block with every probe. A candidate may begin
a ballot on the device only after it has seen that counter stand still for the length of a promise. "Disk" in this
module means any quorum device.
"""

from collections.abc import Collection, Container, Iterable, Mapping
from dataclasses import dataclass, field

from sundog.config._disk_link import MAX_NODES_ON_DISK_LINK
from sundog.config.model import Timing
from sundog.core.ledger.ledger import Ledger
from sundog.core.messages.effects import WriteDisk
from sundog.core.messages.frames import NO_BALLOT, Ballot, Block
from sundog.core.vote import leader_time_limits, voters
from sundog.core.vote._leader_contacts import Sighting


@dataclass
class DeviceView:
    """The state of one quorum device, as this node last read it."""

    last_blocks: dict[str, Block] = field(default_factory=dict)  # writer -> its block in the last read
    led_at: dict[str, float] = field(default_factory=dict)  # writer -> when its block last advanced as a leader's
    read_at: float | None = None
    store_id: str = ""  # from the device's label, at the last read
    extra_lease_s: float = 0.0  # `leader_time_limits.extra_lease_s` of the blocks that were read
    promise_s: float = 0.0  # from `leader_time_limits.promise_timing` of the same blocks


class DeviceViews:
    """The views of all quorum devices, and the requests to them that are still pending."""

    def __init__(self, names: Iterable[str], me: str, timing: Timing) -> None:
        self.by_name = {name: DeviceView() for name in names}
        self._pending: dict[str, tuple[float, int, tuple[Ballot, Ballot, int] | None]] = {}  # awaiting a reply
        self._me = me
        self.sightings: Mapping[str, Sighting] = {}  # by device; until its first read, from an earlier run
        self.retime(timing)

    def retime(self, configured: Timing) -> None:
        self._promise_s = configured.promise_s
        self._timeout_s = configured.timeout_s
        for disk in self.by_name.values():
            self._update_timing(disk)

    def _update_timing(self, disk: DeviceView) -> None:
        disk.extra_lease_s = leader_time_limits.extra_lease_s(disk.last_blocks.values(), self._timeout_s)
        disk.promise_s = leader_time_limits.promise_timing(disk.last_blocks.values(), Timing(self._timeout_s)).promise_s

    def register_request(self, now: float, order: WriteDisk, patience_s: float) -> bool:
        """Record a request that is about to be sent. Return False if an identical request may still be answered."""
        block = order.block
        content = None if block is None else (block.mbal, block.bal, block.version)
        asked_at, request, before = self._pending.get(order.device, (float("-inf"), 0, None))
        if content == before and now < asked_at + patience_s:
            return False
        self._pending[order.device] = now, order.request, content
        return True

    def complete_request(self, name: str, request: int) -> None:
        if name in self._pending and self._pending[name][1] == request:
            del self._pending[name]

    def set_devices(self, names: Iterable[str]) -> None:
        """Switch to the devices of a new configuration. Devices that remain keep their state."""
        self.by_name = {name: self.by_name.get(name) or DeviceView() for name in names}

    def record_read(self, now: float, name: str, store_id: str, blocks: tuple[Block, ...]) -> list[str]:
        """Record the blocks read from a device. Return the writers whose counters have advanced."""
        disk = self.by_name[name]
        if disk.store_id != store_id:
            # This is another partition, or it was re-initialised, so earlier reads say nothing about it.
            disk = self.by_name[name] = DeviceView(store_id=store_id)
        moved = []
        written = False
        for block in blocks:
            writer = block.writer
            before = disk.last_blocks.get(block.writer)
            if before is None or _has_advanced(before, block):
                if before is not None and before.counter != block.counter:
                    moved.append(writer)
                # A reader that pauses can miss that a writer led in between. The block's `led` counter still shows it.
                if before is None or block.led != before.led:
                    disk.led_at[writer] = now
            written = written or before is None or before.bal != block.bal or before.version != block.version
            disk.last_blocks[writer] = block
        if written:
            self._update_timing(disk)
        self._update_sighting(name, disk)
        disk.read_at = now
        return moved

    def _update_sighting(self, name: str, disk: DeviceView) -> None:
        """Record since when the leader's counter has stood still, which an earlier run may have begun to watch."""
        leader = self._leader_block(name)
        if leader is None:
            return
        known = self.sightings.get(name)
        if known and (known.store_id, known.writer, known.led) == (disk.store_id, leader.writer, leader.led):
            if disk.read_at is None:
                disk.led_at[leader.writer] = known.at
        else:
            sighting = Sighting(disk.store_id, leader.writer, leader.led, disk.led_at[leader.writer])
            self.sightings = {**self.sightings, name: sighting}

    def highest_ballot(self, name: str) -> Ballot:
        """Return the highest ballot that another writer has begun on this device."""
        return max(
            (block.mbal for block in self.by_name[name].last_blocks.values() if block.writer != self._me),
            default=NO_BALLOT,
        )

    def led_at(self, now: float, name: str) -> float:
        """Return the latest time at which this device can have acknowledged another leader.

        That is when a leader's block was last seen to advance, or was first read.
        """
        disk = self.by_name[name]
        others = [at for writer, at in disk.led_at.items() if writer != self._me]
        return max(others, default=now if disk.read_at is None else disk.read_at) + disk.extra_lease_s

    def refusal_remaining_s(self, now: float, name: str) -> float:
        """Return the seconds for which a candidate must not begin a ballot here.

        An unread device counts as a full promise.
        """
        return self._promise_s if self.by_name[name].read_at is None else max(0.0, self.free_at(name) - now)

    def free_at(self, name: str) -> float:
        """Return when a candidate may next begin a ballot on this device."""
        if self.by_name[name].read_at is None:
            return float("inf")
        return leader_time_limits.disk_free_at(self._leader_moved_at(name), self.by_name[name].promise_s)

    def majority_free_at(self, sets: Iterable[voters.VoterSet], nodes: Container[str], same_timeout: bool) -> float:
        """Return when enough devices are free for a candidate to win.

        The calculation assumes the votes of all nodes except the leader. If the candidate's timeout differs from the
        last leader's, it assumes no vote of another node.
        """
        at = float("-inf")
        leaders = {block.writer for block in map(self._leader_block, self.by_name) if block is not None}
        for voter_set in sets:
            free = sorted(self.free_at(name) for name in voter_set if name in self.by_name)
            needed = voters.majority(voter_set) - sum(name in nodes and name not in leaders for name in voter_set)
            if not same_timeout:
                free = [free_at for free_at in free if free_at < float("inf")]
                needed = min(voters.majority(voter_set) - 1, len(free))
            if 0 < needed <= len(free):
                at = max(at, free[needed - 1])
        return at

    def _leader_moved_at(self, name: str) -> float:
        """Return when the leader that this device may have acknowledged was last seen to advance."""
        disk = self.by_name[name]
        if disk.extra_lease_s:
            # Our successor will find only our timeout here, so leases based on a longer one must end before we begin.
            return max(disk.led_at.values()) + disk.extra_lease_s
        top = self._leader_block(name)
        return float("-inf") if top is None else disk.led_at[top.writer]

    def _leader_block(self, name: str) -> Block | None:
        """Return the block of the leader with the highest ballot, which this device acknowledges or did until that
        leader died.

        Return None if an earlier run of this node wrote a ledger under a higher ballot, because that run has already
        waited for this leader.
        """
        signs = self.by_name[name].last_blocks
        leading = (block for block in signs.values() if block.leads and block.writer != self._me)
        top = max(leading, key=lambda block: block.mbal, default=None)
        own = signs.get(self._me)
        return None if top is None or (own is not None and own.bal > top.mbal) else top


def _has_advanced(before: Block, now: Block) -> bool:
    return (before.counter, before.mbal, before.bal, before.version) != (now.counter, now.mbal, now.bal, now.version)


def list_correspondents(nodes: Collection[str], ledger: Ledger, is_disk: bool) -> Collection[str]:
    """Return the nodes that exchange notes on a quorum device: all, or else the members, if it can serve that many."""
    limit = MAX_NODES_ON_DISK_LINK if is_disk else 2
    members = [name for name, member in ledger.members.items() if member.joined]
    return next((names for names in (nodes, members) if len(names) <= limit), ())
