"""A node's part in the vote while the other of two is away, by the ping arbiter's word (rule 9)."""

from typing import Callable, Mapping

from sundog.core.ledger.frames import Block
from sundog.core.ledger.ledger import Ledger
from sundog.core.member.membership import Membership
from sundog.core.vote import arbiter, authority, paxos, voters
from sundog.core.vote.lives import Memories
from sundog.core.vote.paxos import PREPARING, WRITING, Promise, Sent, Writer
from sundog.core.vote.roll import Roll


class Alone:
    """`blocks` gives what this node keeps as a holder."""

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
        self.led = False  # in this run of the daemon
        self.gave_way = False  # to the other of two that carried on alone
        self._current = False  # once it is so it stays so

    @property
    def forked(self) -> bool:
        """Has this node changed the ledger without the other, which does not have that yet? Then it follows nobody."""
        if self.arbiter.other == "":
            return False
        block = paxos.newest(self._blocks().values())
        return block is not None and block.ledger is not None and block.ledger.alone == self.name

    @property
    def vote(self) -> str:
        """What a heartbeat says of our vote."""
        if self.forked and self.gave_way:
            return arbiter.GAVE_WAY
        if self.forked and self._roll.votes:
            return arbiter.LED_ALONE if self.led else arbiter.ALONE
        return "" if self._roll.votes else arbiter.NONE

    @property
    def is_current(self) -> bool:
        """Had the last leader that we know of our L, and who has our vote? Else it is silent for us, and may lead."""
        if not self._current:
            ours = self._writer.timeout_s
            blocks = self._blocks().values()
            last = paxos.newest(blocks)
            promised = max(blocks, key=lambda block: block.mbal, default=None)
            self._current = (last is None or arbiter.is_shared(last.timeout_s, ours)) and (
                promised is None or arbiter.is_shared(promised.begun_timeout_s, ours)
            )
            # Nodes hear each other whatever their L while the ledger has the time-outs.
            self._current |= last is not None and authority.has_timeouts(last)
        return self._current

    def _voteless(self) -> bool:
        """Is the other node there, without a vote at present?"""
        other = self.arbiter.other
        beat = self._peers.peers[other].beat if other in self._peers.peers else None
        if beat is not None and beat.vote != "":
            return beat.vote in (arbiter.NONE, arbiter.GAVE_WAY)
        lives = self._memories.lives
        return other in lives and not voters.votes(self._roll.electorate(), other, lives[other])

    def arbitrate(self, now: float, leading: bool) -> None:
        """The arbiter's answer to what we write now, if it gives us its vote."""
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
        """The ledger that a new ballot carries on, marked if the election needed the arbiter's promise."""
        writer = self._writer
        if voters.ARBITER in writer.promises and not voters.agree(
            writer.sets, {name: one.life for name, one in writer.promises.items() if name != voters.ARBITER}
        ):
            self.arbiter.absent = True
            return arbiter.marked(ledger, self.name)
        return ledger

    def accepted(self, holder: str, sent: Sent, life: str) -> None:
        """A holder has accepted a write: the other node is back when it has our newest ledger."""
        if (
            holder == self.arbiter.other
            and sent.bal == sent.mbal
            and sent.version == self._writer.own.version
            and voters.votes(self._roll.electorate(), holder, life)
        ):
            self.arbiter.absent = False

    def give_way(self, why: str) -> None:
        self._roll.distrust = why
        self.gave_way = True

    def go_on(self) -> None:
        """After `give_way`: there is no other ledger that could."""
        self._roll.distrust = ""
        self.gave_way = False
