"""Casts the ping arbiter's vote while the other node of a two-node cluster is silent (rule 9).

The arbiter is not a process and stores nothing, so this node records the arbiter's promises and acknowledgements in its
own Paxos writer. core/vote/arbiter.py has the conditions under which it may do so.
"""

from typing import Callable, Mapping

from sundog.core.ledger.frames import Block
from sundog.core.ledger.ledger import Ledger
from sundog.core.member.membership import Membership
from sundog.core.vote import arbiter, authority, paxos, voters
from sundog.core.vote.lives import Memories
from sundog.core.vote.paxos import PREPARING, WRITING, Promise, Sent, Writer
from sundog.core.vote.roll import Roll


class Alone:
    """This node's voting state while it continues alone. `blocks` returns the blocks that it stores as a voter."""

    def __init__(
        self,
        roll: Roll,
        writer: Writer,
        peers: Membership,
        memories: Memories,
        blocks: Callable[[], Mapping[str, Block]],
    ) -> None:
        self.name = roll.name
        self.arbiter = roll.arbiter
        self._roll = roll
        self._writer = writer
        self._peers = peers
        self._memories = memories
        self._blocks = blocks
        self.led = False  # whether this node has led in this run of the coordinator
        self.gave_way = False  # whether this node has lost a split brain
        self._current = False  # never reset once it is true

    @property
    def forked(self) -> bool:
        """Whether this node has ledger changes that it made alone and the other node lacks.

        If so, it follows no leader.
        """
        if self.arbiter.other == "":
            return False
        block = paxos.newest(self._blocks().values())
        return block is not None and block.ledger is not None and block.ledger.alone == self.name

    @property
    def vote(self) -> str:
        """The state of our vote, as heartbeats report it."""
        if self.forked and self.gave_way:
            return arbiter.GAVE_WAY
        if self.forked and self._roll.votes:
            return arbiter.LED_ALONE if self.led else arbiter.ALONE
        return "" if self._roll.votes else arbiter.NONE

    @property
    def is_current(self) -> bool:
        """Whether the last known leader, and the last candidate that we promised, used our timeout.

        If not, the other node may seem silent only because nodes with different timeouts ignore each other, and it may
        be leading.
        """
        if not self._current:
            ours = self._writer.timeout_s
            blocks = self._blocks().values()
            last = paxos.newest(blocks)
            promised = max(blocks, key=lambda block: block.mbal, default=None)
            self._current = (last is None or arbiter.is_shared(last.timeout_s, ours)) and (
                promised is None or arbiter.is_shared(promised.begun_timeout_s, ours)
            )
            # While the ledger holds the timeouts, nodes hear each other whatever their configured timeout.
            self._current |= last is not None and authority.has_timeouts(last)
        return self._current

    def _voteless(self) -> bool:
        """Return whether the other node is present but currently has no vote."""
        other = self.arbiter.other
        beat = self._peers.peers[other].beat if other in self._peers.peers else None
        if beat is not None and beat.vote != "":
            return beat.vote in (arbiter.NONE, arbiter.GAVE_WAY)
        store_ids = self._memories.lives
        return other in store_ids and not voters.votes(self._roll.electorate(), other, store_ids[other])

    def arbitrate(self, now: float, leading: bool) -> None:
        """Record the arbiter's promise or acknowledgement for the current write, if this node is entitled to it."""
        writer = self._writer
        if not self._roll.votes or not voters.votes(self._roll.electorate(), voters.ARBITER, voters.PING):
            return
        if writer.phase == PREPARING:
            led_at = self.arbiter.promises(now, leading, self._voteless())
            if led_at is not None and (self.is_current or self._voteless()):
                writer.promised(voters.ARBITER, Promise(None, led_at, voters.PING))
        elif (
            writer.phase == WRITING
            and arbiter.may_choose(writer.own.ledger, self.name, writer.committed)
            and self.arbiter.acknowledges(now, self._voteless())
        ):
            own = writer.own
            at = arbiter.counts_from(now, self.arbiter.reached_at)
            writer.accepted(voters.ARBITER, voters.PING, Sent(at, own.mbal, own.bal, own.version))

    def marked(self, ledger: Ledger) -> Ledger:
        """Return the ledger that a new ballot inherits, marked as made alone if the election needed the arbiter's
        promise.
        """
        writer = self._writer
        if voters.ARBITER in writer.promises and not voters.agree(
            writer.sets, {name: promise.life for name, promise in writer.promises.items() if name != voters.ARBITER}
        ):
            self.arbiter.absent = True
            return arbiter.marked(ledger, self.name)
        return ledger

    def accepted(self, voter: str, sent: Sent, store_id: str) -> None:
        """Note that a voter has accepted a write. The other node counts as back once it has our newest ledger."""
        if (
            voter == self.arbiter.other
            and sent.bal == sent.mbal
            and sent.version == self._writer.own.version
            and voters.votes(self._roll.electorate(), voter, store_id)
        ):
            self.arbiter.absent = False

    def give_way(self, reason: str) -> None:
        """Stop voting, because this node has lost a split brain."""
        self._roll.distrust = reason
        self.gave_way = True

    def go_on(self) -> None:
        """Vote again after yielding, because no other ledger is left to take the place of ours."""
        self._roll.distrust = ""
        self.gave_way = False
