"""Handles frames from other nodes, with one method for each frame class of core/messages/frames.py."""

from sundog.core.dispatch_tables import build_dispatch_table
from sundog.core.heartbeats import HeartbeatSender
from sundog.core.lead import split_brain
from sundog.core.leader_handlers import LeaderHandlers
from sundog.core.ledger._node_readiness import is_behind_gate
from sundog.core.ledger.ledger import Ledger
from sundog.core.ledger_generation_filter import GenerationFilter
from sundog.core.member import join
from sundog.core.messages import events
from sundog.core.messages.effects import Send
from sundog.core.messages.frames import (
    Ask,
    AskLink,
    Ballot,
    Blocks,
    Body,
    Elected,
    Grant,
    Heartbeat,
    LedgerIs,
    LinkWorks,
    Refused,
    Told,
    Write,
)
from sundog.core.node_state import NodeState
from sundog.core.proof_handlers import ProofHandlers
from sundog.core.vote import ping_tie_breaker, voters


class FrameHandlers:
    """Records that the sender is alive, filters the frame, and dispatches it by its class."""

    def __init__(
        self,
        state: NodeState,
        heartbeats: HeartbeatSender,
        leading: LeaderHandlers,
        generation: GenerationFilter,
        proofs: ProofHandlers,
    ) -> None:
        self._state = state
        self.name = state.name
        self.boot = state.boot
        self._out = state.out
        self._voting = state.voting
        self._following = state.following
        self._peers = state.peers
        self._agent = state.agent
        self._asking = state.asking
        self._fork = state.fork
        self._heartbeats = heartbeats
        self._leading = leading
        self._generation = generation
        self.counters: dict[str, int] = {}  # dropped frames, by reason
        self._frame_handlers = build_dispatch_table(Body, "_", self, proofs, state.linked_quorum)

    def on_frame_received(self, now: float, event: events.FrameReceived) -> None:
        if event.sender not in self._peers.peers or event.sender == self.name:
            self._count_dropped("unknown sender" if event.sender != self.name else "our own name")
            self._handle_unknown_sender(now, event)
            return
        self._peers.record_frame(now, event.link, event.sender, event.boot_id)
        if (
            event.body is not None
            and self._state.gate.screen_frame(event.sender, event.body)
            and (isinstance(event.body, (AskLink, LinkWorks)) or self._generation.screen_frame(now, event, event.body))
            and not self._is_from_other_partition(event.body)
        ):
            self._frame_handlers[type(event.body)](now, event, event.body)

    def _count_dropped(self, reason: str) -> None:
        self.counters[reason] = self.counters.get(reason, 0) + 1

    def _heartbeat(self, now: float, event: events.FrameReceived, body: Heartbeat) -> None:
        self._check_split_brain(now, event, body)
        leadership = self._state.leadership
        if leadership is None or not self._voting.is_leading(now):
            self._peers.record_heartbeat(event.sender, event.boot_id, event.incarnation, body)
            self._refuse_leader_namesake(now, event.sender)
            self._update_absentee(event.sender, body)
            self._leading.early_heartbeats.append((now, event.sender, event.boot_id, body))
            return
        if body.ballot == leadership.ballot or body.vote in ping_tie_breaker.DIVERGED:
            # A heartbeat that was sent before the sender knew of this leader may be arbitrarily old.
            leadership.dirty |= self._peers.record_heartbeat(event.sender, event.boot_id, event.incarnation, body)
            leadership.dirty |= self._state.is_standby_falling_behind(event.sender, body)
        leasable = self._leading.can_grant_lease(now, leadership, event.sender, event.boot_id, body)
        leadership.receive_heartbeat(now, event.sender, event.boot_id, body, leasable, self._state.ledger)

    def _update_absentee(self, node: str, body: Heartbeat) -> None:
        """Show the new voters to a node that has missed a configuration, while there is no leader to do so.

        An election may need that node's vote. It ignores added nodes until it has a chosen ledger with them, and finds
        added devices in any block. A node that has missed the change of format stays behind its gate until then.
        """
        if self._state.leader is not None:
            return
        if _has_missed(body, self._state.ledger):
            self._out.append(Send(node, LedgerIs(self._state.ledger, self._following.ballot)))
        block = self._voting.roll.locator.newest_block
        if block is not None and block.ledger is not None and _has_missed(body, block.ledger):
            self._out.append(Send(node, Blocks(0, False, (block,), store_id=self._voting.store_id)))

    def _handle_unknown_sender(self, now: float, event: events.FrameReceived) -> None:
        """Handle a frame from a node that is not, or is no longer, in our configuration.

        Either configuration may be the outdated one, and the ledger decides which. The sender may even be the leader,
        if it joined the cluster while this node was down or unreachable.
        """
        leadership = self._state.leadership
        ledger = self._state.ledger
        body = event.body
        if (
            body is None
            or event.sender == self.name
            or not self._generation.screen_frame(now, event, body)
            or self._is_from_other_partition(body)
        ):
            return
        if isinstance(body, LedgerIs):
            self._state.learn_ledger(body.ledger)
        elif isinstance(body, Elected) or (isinstance(body, Heartbeat) and body.version > ledger.version):
            self._out.append(Send(event.sender, self._heartbeats.build_heartbeat(now)))
        elif (
            isinstance(body, Heartbeat)
            and leadership is not None
            and self._voting.is_leading(now)
            and body.version < ledger.version
            and self._state.digest == ledger.config_digest
        ):
            self._out.append(Send(event.sender, LedgerIs(ledger, leadership.ballot)))

    def _is_from_other_partition(self, body: Body) -> bool:
        """Return whether the frame is a leader's and must be ignored.

        A node that has changed the ledger alone follows no leader, because that leader would have a different ledger.
        """
        return isinstance(body, (Grant, Elected, LedgerIs)) and self._voting.alone.has_diverged

    def _check_split_brain(self, now: float, event: events.FrameReceived, body: Heartbeat) -> None:
        """Detect a split brain from the other node's heartbeat, and yield if this node is the loser (rule 9)."""
        voting = self._voting
        if split_brain.is_split_brain(voting.alone.has_diverged, body.vote) and not voting.roll.distrust:
            succeeds = self._fork.succeeds
            self._out += self._fork.handle_diverged_peer(event, self._agent.reports, body, voting.alone.has_led)
            if self._fork.succeeds != succeeds:
                self._heartbeats.send_heartbeat(now)  # the other node waits for this acknowledgement
            if self._fork.yield_reason:
                voting.yield_to_peer(now, self._fork.yield_reason)
                self._out += self._agent.stop_all(self._fork.yield_reason, self._following.is_lease_in_doubt)
        elif self._fork.yield_reason:
            self._out += self._fork.handle_peer_after_yield(event.sender, self.boot.incarnation, body)
            if not self._fork.yield_reason:
                voting.alone.restore_vote()

    def _refuse_leader_namesake(self, now: float, node: str) -> None:
        """Refuse a second host that uses the leader's name.

        The leader drops frames that carry its own name, so its followers have to send the refusal.
        """
        beat = self._peers.peers[node].beat
        if node == self._state.leader and beat is not None:
            refusal = join.refuse_namesake(node, beat, self._state.ledger, self._peers, self._state.timing)
            self._out += [] if refusal is None else [Send(node, refusal)]

    def _grant(self, now: float, event: events.FrameReceived, body: Grant) -> None:
        if self._following.accept_grant(body):
            self._follow_leader(now, event.sender, body.ballot)
            if body.ballot == self._following.ballot:
                self._state.continuity.record_grant(
                    body.sent_at, self._state.timing.timeout_s, self._following.lease_until
                )

    def _follow_leader(self, now: float, leader: str, ballot: Ballot) -> bool:
        """Follow a node that claims to be the leader. Return whether the leader or its ballot is new to us."""
        new = self._following.follow(now, leader, ballot)
        if new:
            self._state.continuity.record_new_leader(now)
        if self._voting.leads and ballot > self._voting.writer.ballot:
            self._voting.resign(now)
        self._voting.leader_seen_at = self._following.seen_at
        return new

    def _elected(self, now: float, event: events.FrameReceived, body: Elected) -> None:
        self._following.note_version(body.version)
        if self._follow_leader(now, event.sender, body.ballot):
            self._heartbeats.send_heartbeat(now)
            for ask in self._asking.pending():
                self._out.append(Send(event.sender, ask))

    def _ledger_is(self, now: float, event: events.FrameReceived, body: LedgerIs) -> None:
        self._state.learn_ledger(body.ledger)

    def _refused(self, now: float, event: events.FrameReceived, body: Refused) -> None:
        if body.boot_id not in ("", self.boot.boot_id):
            return
        if self._following.has_lease(now) and not self._following.is_lease_in_doubt:
            return  # a late refusal: the cluster has admitted this boot in the meantime
        if body.fatal:
            self._out += join.leave_cluster(self.name, body)
            return
        if not self._is_eviction_unconfirmed():
            self._state.stop_groups_after_refusal(now, body.reason, body.remedy)

    def _is_eviction_unconfirmed(self) -> bool:
        """Return whether a refusal has overtaken the ledger that decides between a stop and a reset (rule 12)."""
        return (
            self._following.lease_until is None
            and self._state.has_earlier_lease
            and join.is_member(self.name, self.boot.boot_id, self._state.ledger)
        )

    def _write(self, now: float, event: events.FrameReceived, body: Write) -> None:
        self._state.look_for_eviction((body.block,))
        if not self._is_excluded_from_vote(now, event):
            self._voting.handle_write(now, event.sender, event.boot_id, body)

    def _blocks(self, now: float, event: events.FrameReceived, body: Blocks) -> None:
        self._state.look_for_eviction(body.blocks)
        self._voting.roll.record_blocks(event.sender, body.blocks)
        if not self._is_excluded_from_vote(now, event):
            self._voting.handle_reply(now, event.sender, body)

    def _is_excluded_from_vote(self, now: float, event: events.FrameReceived) -> bool:
        """Return whether the sender's boot duplicates a live member or was restored from a backup."""
        sender = (event.sender, event.boot_id)
        return join.has_live_rival_boot(
            now, *sender, self._state.ledger, self._peers, self._state.timing
        ) or join.is_restored(*sender, event.incarnation, self._state.ledger)

    def _ask(self, now: float, event: events.FrameReceived, body: Ask) -> None:
        if self._state.leadership is not None and self._voting.is_leading(now):
            self._state.leadership.receive_request(event.sender, body)

    def _told(self, now: float, event: events.FrameReceived, body: Told) -> None:
        self._out += self._asking.handle_reply(body)


def _has_missed(beat: Heartbeat, ledger: Ledger) -> bool:
    """Return whether the heartbeat's sender has an earlier ledger than this one, and cannot vote without this one."""
    return (
        0 < beat.version < ledger.version
        and (beat.config != ledger.config_digest or is_behind_gate(beat.not_ready or {}))
        and voters.ARBITER not in ledger.voter_names  # such a pair changes its voters together, and may have diverged
    )
