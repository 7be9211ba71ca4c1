"""Keeps a node within one generation of the ledger (rule 16; core/ledger/forced_quorum_generations.py).

Each forced quorum begins a new generation. Every frame, and every block read from a quorum device, passes through this
filter first. Anything from an earlier generation is ignored, and the sender of such a frame is sent our ledger.

Any sign of a later generation ends this node's part in its own generation, and that fact is stored on disk. The node
does not lead, vote or accept a lease until it has a chosen ledger of the later generation. It then discards its old
state and joins like any node that has been away. The survivors of a forced quorum enter the new generation in the same
way.

A node that has lost its vote file has no ledger to discard. If no chosen one arrives, it enters once a quorum device
shows it any ledger of the generation, and stays without a ledger. An election then finds the newest one, even if no
other node has it.

An abandoned generation supersedes none. Its frames are ignored too, and their sender is told so in a heartbeat.
"""

from dataclasses import replace

from sundog.core.heartbeats import HeartbeatSender
from sundog.core.lead.forced_quorum import Survivor
from sundog.core.ledger import forced_quorum_generations
from sundog.core.ledger.ledger import Ledger
from sundog.core.member.membership import NEVER
from sundog.core.member.quorum_continuity import QuorumContinuity
from sundog.core.messages import events
from sundog.core.messages.effects import Effect, JournalMessage, RestartCoordinator, Send, SetDeadline, Store, VoteState
from sundog.core.messages.frames import NO_BALLOT, Block, Blocks, Body, Elected, Grant, Heartbeat, LedgerIs, Write
from sundog.core.node_state import NodeState
from sundog.core.vote import paxos, ping_tie_breaker, voters
from sundog.messages import msg

#: A node without a ledger waits for this many timeouts for a chosen one, before it enters a generation without any.
_WAIT_TIMEOUTS = 5


class GenerationFilter:
    """Filters frames and blocks by generation, and moves the node from one generation to the next."""

    def __init__(self, state: NodeState, heartbeats: HeartbeatSender) -> None:
        self._state = state
        self._heartbeats = heartbeats
        self._voting = state.voting
        self._confirmed_boots: set[tuple[str, str]] = (
            set()
        )  # (node, boot ID) pairs that have been seen in our generation
        self._answered_at: dict[str, float] = {}  # node -> when it was last notified that the generations differ
        self._entered_at: float | None = None  # when this run of the coordinator began in the current generation

    def start(self, now: float) -> None:
        if self._entered_at is None:
            self._entered_at = now

    # ---- frames

    def screen_frame(self, now: float, event: events.FrameReceived, body: Body) -> bool:
        """Return whether the frame belongs to this node's generation. Any other frame is handled completely here."""
        ours = self._state.ledger.generation
        theirs = generation_of(body)
        if self._screen_abandoned(now, event.sender, body, theirs):
            return False
        if theirs is None:
            # This frame carries no generation. A reply to a write is safe, because it counts only for the ballot of
            # that write.
            return (
                not self._voting.generation
                or isinstance(body, Blocks)
                or (event.sender, event.boot_id) in self._confirmed_boots
            )
        if forced_quorum_generations.supersedes(theirs, self._voting.generation):
            self._leave_generation(now, theirs)
        if forced_quorum_generations.is_outdated(theirs, self._voting.generation):
            if theirs < ours and self._state.ledger.version and self._claim_reply_slot(now, event.sender):
                self._state.out.append(
                    Send(event.sender, LedgerIs(self._state.ledger, forced_quorum_generations.first_ballot(ours)))
                )
            return False
        if self._voting.is_superseded:
            if isinstance(body, LedgerIs):
                self.enter(now, body.ledger)
            elif self._claim_reply_slot(now, event.sender):
                # the peer replies with its ledger
                self._state.out.append(Send(event.sender, self._heartbeats.build_heartbeat(now)))
            return False
        if ours:
            self._confirmed_boots.add((event.sender, event.boot_id))
        return True

    def _screen_abandoned(self, now: float, sender: str, body: Body, theirs: int | None) -> bool:
        """Learn of abandoned generations. Return whether the frame, or this node, belongs to one."""
        state = self._state
        former = state.former
        former.note_contact(sender, state.ledger)
        if isinstance(body, Heartbeat) and body.abandoned:
            former.learn(body.abandoned)
            if state.leadership is not None:
                state.leadership.dirty = True
        elif isinstance(body, LedgerIs):
            former.follow_ledger(body.ledger, self._voting.generation)
        if not former.abandoned:
            return False
        if theirs is not None and former.is_abandoned(theirs):
            if self._claim_reply_slot(now, sender):
                beat = self._heartbeats.build_heartbeat(now)
                state.out.append(Send(sender, replace(beat, abandoned=former.abandoned)))
            return True
        has_abandoned_block = isinstance(body, Blocks) and bool(self._find_abandoned_writers(body.blocks))
        return has_abandoned_block or former.is_abandoned(self._voting.generation)

    def _find_abandoned_writers(self, blocks: tuple[Block, ...]) -> list[str]:
        is_abandoned = self._state.former.is_abandoned
        return [
            block.writer for block in blocks if is_abandoned(forced_quorum_generations.ballot_generation(block.mbal))
        ]

    def _claim_reply_slot(self, now: float, node: str) -> bool:
        """Return whether a reply may be sent now, and record it if so.

        Each node gets at most one reply per heartbeat interval, because a ledger can take many datagrams.
        """
        if now < self._answered_at.get(node, NEVER) + self._state.timing.beat_s:
            return False
        self._answered_at[node] = now
        return True

    # ---- quorum devices

    def screen_blocks(self, now: float, event: events.DiskReplied) -> events.DiskReplied:
        """Return the result of a device read, with blocks of other generations reduced to heartbeat and note."""
        if event.blocks is not None:
            self._state.former.note_device_read(self._state.cluster, event.device, event.blocks, self._state.ledger)
        if not event.blocks:
            return event
        writers = self._find_abandoned_writers(event.blocks) if self._state.former.abandoned else []
        if writers:
            # Each of these slots may have held a vote. The device has none until their writers have restored them.
            if self._state.name in writers and self._claim_reply_slot(now, event.device):
                self._voting.restore_slot(event.device)
            error = msg("it holds a vote that {node} cast in an abandoned takeover", node=writers[0])
            return replace(event, blocks=None, error=error)
        latest = forced_quorum_generations.ballot_generation(max(block.mbal for block in event.blocks))
        if forced_quorum_generations.supersedes(latest, self._voting.generation):
            self._leave_generation(now, latest)
        if not self._voting.generation:
            return event
        if self._voting.is_superseded:
            self._enter_from_device(now, event.blocks)
        return replace(
            event, blocks=tuple(_restrict_to_generation(block, self._state.ledger.generation) for block in event.blocks)
        )

    def _enter_from_device(self, now: float, blocks: tuple[Block, ...]) -> None:
        """Enter the latest generation, if the blocks allow it. A ledger that may not be chosen is never adopted."""
        accepted = None
        for block in blocks:
            if block.ledger is not None and block.ledger.generation == self._voting.generation:
                if block.committed == block.version:
                    self.enter(now, block.ledger)
                    return
                accepted = block.ledger
        waited_s = 0.0 if self._entered_at is None else now - self._entered_at
        is_overdue = waited_s >= _WAIT_TIMEOUTS * self._state.timing.timeout_s
        if accepted is not None and is_overdue and not self._state.ledger.version:
            self.enter(now, Ledger(format=accepted.format, forced=accepted.forced))

    # ---- changing the generation

    def _leave_generation(self, now: float, generation: int) -> None:
        """Leave our generation because a later one exists. Its decisions and leases are no longer valid."""
        state = self._state
        if generation != self._voting.generation:
            state.former.keep_vote(self._voting, state.digest)
        self._voting.leave_generation(now, generation)
        self._confirmed_boots.clear()
        if state.remaining_lease_s(now) > 0:
            # The survivors may already run these groups, and an orderly stop would write to their pools.
            state.out += state.agent.self_fence(
                msg("quorum was forced without it, and its groups may run on another node")
            )
        state.following.forget_leader(state.ledger.version)

    def enter(self, now: float, ledger: Ledger) -> None:
        """Continue from a chosen ledger of a later generation, or from an empty one."""
        state = self._state
        forced = ledger.forced
        assert forced is not None
        self._leave_generation(now, forced.generation)
        survives = forced.survivors.get(state.name) == state.boot.incarnation
        survivors = ", ".join(sorted(forced.survivors))
        if survives:
            state.log(
                "QUORUM-FORCED",
                "warning",
                msg(
                    "{user} has forced quorum: the cluster continues with {survivors}, from ledger {version}",
                    user=forced.by,
                    survivors=survivors,
                    version=forced.version - 1,
                ),
            )
        elif state.ledger.version:
            state.log(
                "QUORUM-SUPERSEDED",
                "warning",
                msg(
                    "{user} has forced quorum on {survivors}: {node} discards its ledger {version} and rejoins "
                    "the cluster",
                    user=forced.by,
                    survivors=survivors,
                    node=state.name,
                    version=state.ledger.version,
                ),
            )
        self._voting.enter_generation(now, ledger, survives)
        state.continuity = QuorumContinuity()  # a quorum in an earlier generation says nothing about this one
        state.fork.yield_reason = ""
        state.following.forget_leader(ledger.version)
        state.peers.forget_ledgers(now, state.name)
        state.adopt_ledger(ledger)
        self._entered_at = self._heartbeats.next_at = now

    def on_quorum_forced(self, now: float, event: events.QuorumForced) -> None:
        ledger = event.ledger
        if ledger.generation > self._voting.generation:
            self.enter(now, ledger)
            # The operator's confirmation ends the break. Only this node knows that the confirmation is recent.
            self._state.continuity.record_quorum(now, self._state.timing.timeout_s, None)
            frame = LedgerIs(ledger, forced_quorum_generations.first_ballot(ledger.generation))
            self._state.out += [Send(node, frame) for node in self._state.other_nodes()]

    def return_to_former(self, stored: VoteState) -> list[Effect]:
        """Return the last effects of a run whose generation was abandoned, in place of all others of this step."""
        state = self._state
        restored = state.former.restore(stored)
        text = msg(
            "the takeover was abandoned: {node} returns to its ledger {version} from before quorum was forced",
            node=state.name,
            version=restored.ledger.version,
        )
        notice = replace(self._heartbeats.build_heartbeat(state.now), abandoned=restored.abandoned)
        return [
            Store(restored),
            JournalMessage("TAKEOVER-ABANDONED", "warning", text, "", state.name),
            *(Send(node, notice) for node in state.other_nodes()),
            *(effect for effect in state.out if isinstance(effect, SetDeadline) and not state.agent.active),
            RestartCoordinator(text),
        ]

    # ---- input for `sundog quorum force`

    def build_survivor_report(self, now: float) -> Survivor:
        """Return this node's state, as `sundog quorum force` needs it."""
        state = self._state
        voting = self._voting
        timeout_s = state.timing.timeout_s
        read = [block for disk in voting.disks.by_name.values() for block in disk.last_blocks.values()]
        block = paxos.newest_block(
            candidate for candidate in (*voting.blocks.values(), *read) if candidate.ledger is not None
        )
        led_at = max(now if self._entered_at is None else self._entered_at, state.following.seen_at, voting.leads_until)
        heard = {
            node: link
            for node in state.other_nodes()
            for link, at in sorted(state.peers.last_heard_by_link(node).items())
            if at > now - timeout_s
        }
        return Survivor(
            state.name,
            state.boot.boot_id,
            state.boot.incarnation,
            voting.store_id,
            state.digest,
            timeout_s,
            voting.generation,
            state.ledger,
            block,
            state.leader or "",
            max(0.0, now - led_at),
            state.remaining_lease_s(now),
            heard,
            self._reachable_voters(now),
            None if state.former.vote is None else replace(state.former.vote, blocks={}),
        )

    def _reachable_voters(self, now: float) -> dict[str, str]:
        """Return the store ID of each voter that this node can reach without another node, including itself."""
        state = self._state
        voting = self._voting
        store_ids = {
            name: disk.store_id
            for name, disk in voting.disks.by_name.items()
            if disk.read_at is not None and disk.read_at > now - state.timing.timeout_s
        }
        if not voting.roll.distrust:
            store_ids[state.name] = voting.store_id
        if ping_tie_breaker.is_fresh(now, voting.arbiter.reached_at, state.timing.timeout_s):
            store_ids[voters.ARBITER] = voters.PING
        return store_ids


def generation_of(body: Body) -> int | None:
    """Return the generation of a frame, or None if this kind of frame does not carry one."""
    if isinstance(body, Heartbeat):
        return body.generation
    if isinstance(body, Write):
        return forced_quorum_generations.ballot_generation(body.block.mbal)
    if isinstance(body, (Grant, Elected)):
        return forced_quorum_generations.ballot_generation(body.ballot)
    return body.ledger.generation if isinstance(body, LedgerIs) else None


def _restrict_to_generation(block: Block, generation: int) -> Block:
    """Return the block without the parts that belong to another generation.

    A slot keeps its writer's last ledger even after the writer has begun a ballot in a later generation. A member
    that has begun none still needs its note, whose frames are screened like those on a link.
    """
    begun_in = forced_quorum_generations.ballot_generation(block.mbal)
    if forced_quorum_generations.is_outdated(begun_in, generation) or forced_quorum_generations.supersedes(
        begun_in, generation
    ):
        return Block(block.writer, counter=block.counter, note=block.note)
    if forced_quorum_generations.is_outdated(forced_quorum_generations.ballot_generation(block.bal), generation):
        return replace(block, bal=NO_BALLOT, ledger=None, version=0, timeout_s=0.0)
    return block
