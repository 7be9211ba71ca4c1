"""Casts the ping tie-breaker's vote while the other node of a two-node cluster is silent (rule 9).

The tie-breaker is not a process and stores nothing, so this node records the tie-breaker's promises and
acknowledgements in its own Paxos writer. core/vote/ping_tie_breaker.py has the conditions under which it may do so.
"""

from collections.abc import Callable, Mapping

from sundog.core.ledger.ledger import Ledger
from sundog.core.member.membership import Membership
from sundog.core.messages.frames import Block
from sundog.core.vote import leader_time_limits, paxos, ping_tie_breaker, voters
from sundog.core.vote.lost_vote_store_detection import StoreIds
from sundog.core.vote.paxos import PREPARING, WRITING, PaxosWriter, Promise, SentWrite
from sundog.core.vote.voter_view import VoterView


class ArbiterVote:
    """This node's voting state while it continues alone. `blocks` returns the blocks that it stores as a voter."""

    def __init__(
        self,
        roll: VoterView,
        writer: PaxosWriter,
        peers: Membership,
        memories: StoreIds,
        blocks: Callable[[], Mapping[str, Block]],
    ) -> None:
        self.name = roll.name
        self.arbiter = roll.arbiter
        self._roll = roll
        self._writer = writer
        self._peers = peers
        self._memories = memories
        self._blocks = blocks
        self.has_led = False  # whether this node has led in this run of the coordinator
        self.has_yielded = False  # whether this node has lost a split brain
        self._timeout_matches = False  # never reset once it is true

    @property
    def has_diverged(self) -> bool:
        """Whether this node has ledger changes that it made alone and the other node lacks.

        If so, it follows no leader.
        """
        if self.arbiter.other == "":
            return False
        block = paxos.newest_block(self._blocks().values())
        return block is not None and block.ledger is not None and block.ledger.chosen_alone_by == self.name

    @property
    def vote_state(self) -> str:
        """The state of our vote, as heartbeats report it."""
        if self.has_diverged and self.has_yielded:
            return ping_tie_breaker.GAVE_WAY
        if self.has_diverged and self._roll.has_vote:
            return ping_tie_breaker.LED_ALONE if self.has_led else ping_tie_breaker.ALONE
        return "" if self._roll.has_vote else ping_tie_breaker.NONE

    @property
    def has_current_timeout(self) -> bool:
        """Whether the last known leader, and the last candidate that we promised, used our timeout.

        If not, the other node may seem silent only because nodes with different timeouts ignore each other, and it may
        be leading.
        """
        if not self._timeout_matches:
            ours = self._writer.timeout_s
            blocks = self._blocks().values()
            last = paxos.newest_block(blocks)
            promised = max(blocks, key=lambda block: block.mbal, default=None)
            self._timeout_matches = (last is None or ping_tie_breaker.is_timeout_shared(last.timeout_s, ours)) and (
                promised is None or ping_tie_breaker.is_timeout_shared(promised.begun_timeout_s, ours)
            )
            # While the ledger holds the timeouts, nodes hear each other whatever their configured timeout.
            self._timeout_matches |= last is not None and leader_time_limits.has_timeouts(last)
        return self._timeout_matches

    def _is_peer_without_vote(self) -> bool:
        """Return whether the other node is present but currently has no vote."""
        other = self.arbiter.other
        beat = self._peers.peers[other].beat if other in self._peers.peers else None
        if beat is not None and beat.vote != "":
            return beat.vote in (ping_tie_breaker.NONE, ping_tie_breaker.GAVE_WAY)
        store_ids = self._memories.by_voter
        return other in store_ids and not voters.has_vote(self._roll.voter_sets(), other, store_ids[other])

    def _has_peer_promised_without_vote(self) -> bool:
        """Return whether the other node has promised our ballot, but lacks a vote in one of the voter sets.

        This happens if a leader fails while it adds that node's new store ID.
        """
        other = self.arbiter.other
        promise = self._writer.promises.get(other)
        return promise is not None and not all(
            voters.has_vote((voter_set,), other, promise.store_id) for voter_set in self._roll.voter_sets()
        )

    def cast_vote(self, now: float, leading: bool) -> None:
        """Record the tie-breaker's promise or acknowledgement for the current write, if this node is entitled to it."""
        writer = self._writer
        if not self._roll.has_vote or not voters.has_vote(self._roll.voter_sets(), voters.ARBITER, voters.PING):
            return
        if writer.phase == PREPARING:
            newest = paxos.newest_block(self._blocks().values())
            if newest is not None and ping_tie_breaker.removes_arbiter(newest.ledger):
                return  # the ledger would be marked as made alone, but could not be chosen alone
            voteless = self._is_peer_without_vote() or self._has_peer_promised_without_vote()
            led_at = self.arbiter.try_promise(now, leading, voteless)
            if led_at is not None and (self.has_current_timeout or voteless):
                writer.record_promise(voters.ARBITER, Promise(None, led_at, voters.PING))
        elif (
            writer.phase == WRITING
            and ping_tie_breaker.may_choose(writer.own.ledger, self.name, writer.committed)
            and self.arbiter.try_acknowledge(now, self._is_peer_without_vote())
        ):
            own = writer.own
            at = ping_tie_breaker.acknowledgement_time(now, self.arbiter.reached_at)
            writer.record_acknowledgement(voters.ARBITER, voters.PING, SentWrite(at, own.mbal, own.bal, own.version))

    def mark_if_needed(self, ledger: Ledger) -> Ledger:
        """Return the ledger that a new ballot inherits, marked as made alone if the election needed the tie-breaker's
        promise.
        """
        writer = self._writer
        if voters.ARBITER in writer.promises and not voters.has_quorum(
            writer.voter_sets,
            {name: promise.store_id for name, promise in writer.promises.items() if name != voters.ARBITER},
        ):
            self.arbiter.absent = True
            return ping_tie_breaker.mark_alone(ledger, self.name)
        return ledger

    def note_accepted(self, voter: str, sent: SentWrite, store_id: str) -> None:
        """Note that a voter has accepted a write. The other node counts as back once it has our newest ledger."""
        if (
            voter == self.arbiter.other
            and sent.bal == sent.mbal
            and sent.version == self._writer.own.version
            and voters.has_vote(self._roll.voter_sets(), voter, store_id)
        ):
            self.arbiter.absent = False

    def withdraw_vote(self, reason: str) -> None:
        """Stop voting, because this node has lost a split brain."""
        self._roll.distrust = reason
        self.has_yielded = True

    def restore_vote(self) -> None:
        """Vote again after yielding, because no other ledger is left to take the place of ours."""
        self._roll.distrust = ""
        self.has_yielded = False
