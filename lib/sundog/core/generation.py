"""Keeps a node in one generation of the ledger (rule 16; ledger/generations.py).

Every frame and every block of a passive holder passes here first. What belongs to an earlier generation is ignored, and
its sender gets our ledger. Any sign of a later generation ends this node's part in its own, durably: it neither leads
nor votes nor takes a lease until it has a chosen ledger of the later one. Then it drops all that it knew, and joins as
any node does that was away. The survivors of a forced quorum enter the new generation the same way.
"""

from dataclasses import replace
from typing import Optional

from sundog.core.heartbeats import Heartbeats
from sundog.core.lead.forcing import Survivor
from sundog.core.ledger import events, generations
from sundog.core.ledger.effects import Send
from sundog.core.ledger.frames import NO_BALLOT, Block, Blocks, Body, Elected, Grant, Heartbeat, LedgerIs, Write
from sundog.core.ledger.ledger import Ledger
from sundog.core.member.membership import NEVER
from sundog.core.state import State
from sundog.core.vote import arbiter, paxos, voters


class Generation:
    def __init__(self, state: State, heartbeats: Heartbeats) -> None:
        self._state = state
        self._heartbeats = heartbeats
        self._voting = state.voting
        self._shown: set[tuple[str, str]] = set()  # nodes and boots that have shown our generation
        self._answered_at: dict[str, float] = {}  # node -> when it was last told that the generations differ
        self._since: Optional[float] = None  # when this run of the daemon began in this generation

    def start(self, now: float) -> None:
        if self._since is None:
            self._since = now

    # ---- frames

    def admits(self, now: float, event: events.Heard, body: Body) -> bool:
        """Is the frame of the generation that this node takes part in? If not, all that it calls for is done here."""
        ours = self._state.ledger.generation
        theirs = generation_of(body)
        if theirs is None:
            # An answer to a write counts only for the ballot that it was asked under.
            return (
                not self._voting.generation or isinstance(body, Blocks) or (event.sender, event.boot_id) in self._shown
            )
        if generations.supersedes(theirs, self._voting.generation):
            self._leave(now, theirs)
        if generations.is_outdated(theirs, self._voting.generation):
            if theirs < ours and self._may_answer(now, event.sender):
                self._state.out.append(Send(event.sender, LedgerIs(self._state.ledger, generations.first_ballot(ours))))
            return False
        if self._voting.is_superseded:
            if isinstance(body, LedgerIs):
                self.enter(now, body.ledger)
            elif self._may_answer(now, event.sender):
                self._state.out.append(Send(event.sender, self._heartbeats.said(now)))  # answered with the ledger
            return False
        if ours:
            self._shown.add((event.sender, event.boot_id))
        return True

    def _may_answer(self, now: float, node: str) -> bool:
        """Once a beat: a ledger may take many datagrams."""
        if now < self._answered_at.get(node, NEVER) + self._state.timing.beat_s:
            return False
        self._answered_at[node] = now
        return True

    # ---- passive holders

    def screened(self, now: float, event: events.DiskAnswered) -> events.DiskAnswered:
        """What was read, with only the pulse left of blocks of other generations."""
        if not event.blocks:
            return event
        latest = generations.of_ballot(max(block.mbal for block in event.blocks))
        if generations.supersedes(latest, self._voting.generation):
            self._leave(now, latest)
        if not self._voting.generation:
            return event
        for block in event.blocks:
            if (
                self._voting.is_superseded
                and block.ledger is not None
                and block.committed == block.version
                and block.ledger.generation == self._voting.generation
            ):
                self.enter(now, block.ledger)
        return replace(event, blocks=tuple(_within(block, self._state.ledger.generation) for block in event.blocks))

    # ---- from one generation to another

    def _leave(self, now: float, generation: int) -> None:
        """A later generation exists: nothing that ours has decided or granted counts any more."""
        state = self._state
        self._voting.leave_generation(now, generation)
        self._shown.clear()
        if state.following.holds(now):
            # The survivors may have these groups already, and an orderly stop would write to their pools.
            state.out += state.agent.depose("quorum was forced without it, and its groups may run on another node")
        state.following.forget_leader(state.ledger.version)

    def enter(self, now: float, ledger: Ledger) -> None:
        """Go on from a chosen ledger of a later generation."""
        state = self._state
        forced = ledger.forced
        assert forced is not None
        self._leave(now, forced.generation)
        survives = forced.survivors.get(state.name) == state.boot.incarnation
        survivors = ", ".join(sorted(forced.survivors))
        if survives:
            state.say(
                "QUORUM-FORCED",
                "warning",
                f"{forced.by} has forced quorum: the cluster goes on with "
                f"{survivors}, from ledger {forced.version - 1}",
            )
        elif state.ledger.version:
            state.say(
                "QUORUM-SUPERSEDED",
                "warning",
                f"{forced.by} has forced quorum on {survivors}: {state.name} "
                f"discards its ledger {state.ledger.version} and joins them",
            )
        self._voting.enter_generation(now, ledger, survives)
        state.fork.gives_way = ""
        state.following.forget_leader(ledger.version)
        state.peers.forget_ledgers(now, state.name)
        state.take(ledger)
        self._since = self._heartbeats.next_at = now

    def on_quorum_forced(self, now: float, event: events.QuorumForced) -> None:
        ledger = event.ledger
        if ledger.generation > self._voting.generation:
            self.enter(now, ledger)
            told = LedgerIs(ledger, generations.first_ballot(ledger.generation))
            self._state.out += [Send(node, told) for node in self._state.others()]

    # ---- what `sundog quorum force` decides by

    def survivor(self, now: float) -> Survivor:
        state = self._state
        voting = self._voting
        timeout_s = state.timing.timeout_s
        read = [block for disk in voting.disks.by_name.values() for block in disk.signs.values()]
        block = paxos.newest(one for one in (*voting.blocks.values(), *read) if one.ledger is not None)
        led_at = max(now if self._since is None else self._since, state.following.seen_at, voting.leads_until)
        heard = {
            node: link
            for node in state.others()
            for link, at in sorted(state.peers.heard_on(node).items())
            if at > now - timeout_s
        }
        return Survivor(
            state.name,
            state.boot.boot_id,
            state.boot.incarnation,
            voting.life,
            state.digest,
            timeout_s,
            voting.generation,
            state.ledger,
            block,
            state.leader or "",
            max(0.0, now - led_at),
            max(0.0, (state.following.lease_until or now) - now),
            heard,
            self._answering(now),
        )

    def _answering(self, now: float) -> dict[str, str]:
        state = self._state
        voting = self._voting
        lives = {
            name: disk.life
            for name, disk in voting.disks.by_name.items()
            if disk.read_at is not None and disk.read_at > now - state.timing.timeout_s
        }
        if not voting.roll.distrust:
            lives[state.name] = voting.life
        if arbiter.is_fresh(now, voting.arbiter.reached_at, state.timing.timeout_s):
            lives[voters.ARBITER] = voters.PING
        return lives


def generation_of(body: Body) -> Optional[int]:
    """None if this kind of frame does not tell."""
    if isinstance(body, Heartbeat):
        return body.generation
    if isinstance(body, Write):
        return generations.of_ballot(body.block.mbal)
    if isinstance(body, (Grant, Elected)):
        return generations.of_ballot(body.ballot)
    return body.ledger.generation if isinstance(body, LedgerIs) else None


def _within(block: Block, generation: int) -> Block:
    """A slot keeps its writer's last ledger, also under a ballot that was begun in a later generation."""
    begun_in = generations.of_ballot(block.mbal)
    if generations.is_outdated(begun_in, generation) or generations.supersedes(begun_in, generation):
        return Block(block.writer, counter=block.counter)
    if generations.is_outdated(generations.of_ballot(block.bal), generation):
        return replace(block, bal=NO_BALLOT, ledger=None, version=0, timeout_s=0.0)
    return block
