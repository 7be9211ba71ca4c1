"""Handles frames from other nodes, with one method for each frame class of core/ledger/frames.py."""

from sundog.core.dispatch import handlers
from sundog.core.generation import Generation
from sundog.core.heartbeats import Heartbeats
from sundog.core.lead import fork
from sundog.core.leading import Leading
from sundog.core.ledger import events
from sundog.core.ledger.effects import Send
from sundog.core.ledger.frames import (
    Ask,
    Ballot,
    Blocks,
    Body,
    Elected,
    Grant,
    Heartbeat,
    LedgerIs,
    Refused,
    Told,
    Write,
)
from sundog.core.member import join
from sundog.core.state import State
from sundog.core.vote import arbiter


class Hearing:
    """Records that the sender is alive, filters the frame, and dispatches it by its class."""

    def __init__(self, state: State, heartbeats: Heartbeats, leading: Leading, generation: Generation) -> None:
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
        self._bodies = handlers(Body, "_", self)

    def on_heard(self, now: float, event: events.Heard) -> None:
        if event.sender not in self._peers.peers or event.sender == self.name:
            self._count("unknown sender" if event.sender != self.name else "our own name")
            self._stranger(now, event)
            return
        self._peers.heard(now, event.link, event.sender, event.boot_id)
        if (
            event.body is not None
            and self._generation.admits(now, event, event.body)
            and not self._is_of_a_fork(event.body)
        ):
            self._bodies[type(event.body)](now, event, event.body)

    def _count(self, reason: str) -> None:
        self.counters[reason] = self.counters.get(reason, 0) + 1

    def _heartbeat(self, now: float, event: events.Heard, body: Heartbeat) -> None:
        self._look_for_fork(now, event, body)
        leadership = self._state.leadership
        if leadership is None or not self._voting.leading(now):
            self._peers.beat(event.sender, event.boot_id, event.incarnation, body)
            self._guard_name(now, event.sender)
            self._leading.early.append((now, event.sender, event.boot_id, body))
            return
        if body.ballot == leadership.ballot or body.vote in arbiter.FORKED:
            # A heartbeat that was sent before the sender knew of this leader may be arbitrarily old.
            leadership.dirty |= self._peers.beat(event.sender, event.boot_id, event.incarnation, body)
        leasable = self._leading.may_have_lease(now, leadership, event.sender, event.boot_id, body)
        leadership.take_beat(now, event.sender, event.boot_id, body, leasable, self._state.ledger)

    def _stranger(self, now: float, event: events.Heard) -> None:
        """Handle a frame from a node that is not, or is no longer, in our configuration.

        Either configuration may be the outdated one, and the ledger decides which. The sender may even be the leader,
        if it joined the cluster while this node was away.
        """
        leadership = self._state.leadership
        ledger = self._state.ledger
        body = event.body
        if (
            body is None
            or event.sender == self.name
            or not self._generation.admits(now, event, body)
            or self._is_of_a_fork(body)
        ):
            return
        if isinstance(body, LedgerIs):
            self._state.learn(body.ledger)
        elif isinstance(body, Elected):
            self._out.append(Send(event.sender, self._heartbeats.said(now)))
        elif (
            isinstance(body, Heartbeat)
            and leadership is not None
            and self._voting.leading(now)
            and body.version < ledger.version
            and self._state.digest == ledger.config_digest
        ):
            self._out.append(Send(event.sender, LedgerIs(ledger, leadership.ballot)))

    def _is_of_a_fork(self, body: Body) -> bool:
        """Return whether the frame is a leader's and must be ignored.

        A node that has changed the ledger alone follows no leader, because that leader would have a different ledger.
        """
        return isinstance(body, (Grant, Elected, LedgerIs)) and self._voting.alone.forked

    def _look_for_fork(self, now: float, event: events.Heard, body: Heartbeat) -> None:
        """Detect a split brain from the other node's heartbeat, and yield if this node is the loser (rule 9)."""
        voting = self._voting
        if fork.forked(voting.alone.forked, body.vote) and not voting.roll.distrust:
            succeeds = self._fork.succeeds
            self._out += self._fork.met(event, self._agent.reports, body, voting.alone.led)
            if self._fork.succeeds != succeeds:
                self._heartbeats.report(now)  # the other node waits for this acknowledgement
            if self._fork.gives_way:
                voting.give_way(now, self._fork.gives_way)
                self._out += self._agent.stop_all(self._fork.gives_way, self._following.doubtful)
        elif self._fork.gives_way:
            self._out += self._fork.answered(event.sender, self.boot.incarnation, body)
            if not self._fork.gives_way:
                voting.alone.go_on()

    def _guard_name(self, now: float, node: str) -> None:
        """Refuse a second host that uses the leader's name.

        The leader drops frames that carry its own name, so its followers have to send the refusal.
        """
        beat = self._peers.peers[node].beat
        if node == self._state.leader and beat is not None:
            refusal = join.namesake(node, beat, self._state.ledger, self._peers, self._state.timing)
            self._out += [] if refusal is None else [Send(node, refusal)]

    def _grant(self, now: float, event: events.Heard, body: Grant) -> None:
        if self._following.granted(body):
            self._follow(now, event.sender, body.ballot)

    def _follow(self, now: float, leader: str, ballot: Ballot) -> bool:
        """Follow a node that claims to be the leader. Return whether the leader or its ballot is new to us."""
        new = self._following.follow(now, leader, ballot)
        if self._voting.leads and ballot > self._voting.writer.ballot:
            self._voting.resign(now)
        self._voting.leader_seen_at = self._following.seen_at
        return new

    def _elected(self, now: float, event: events.Heard, body: Elected) -> None:
        self._following.knows_of(body.version)
        if self._follow(now, event.sender, body.ballot):
            self._heartbeats.report(now)
            for ask in self._asking.open():
                self._out.append(Send(event.sender, ask))

    def _ledger_is(self, now: float, event: events.Heard, body: LedgerIs) -> None:
        self._state.learn(body.ledger)

    def _refused(self, now: float, event: events.Heard, body: Refused) -> None:
        if body.boot_id not in ("", self.boot.boot_id):
            return
        if self._following.holds(now) and not self._following.doubtful:
            return  # a late refusal: the cluster has admitted this boot in the meantime
        if body.fatal:
            self._out += join.left_for(self.name, body)
            return
        self._state.stop_refused(now, body.reason, body.remedy)

    def _write(self, now: float, event: events.Heard, body: Write) -> None:
        if not self._doubtful(now, event):
            self._voting.write(now, event.sender, event.boot_id, body)

    def _blocks(self, now: float, event: events.Heard, body: Blocks) -> None:
        if not self._doubtful(now, event):
            self._voting.answered(now, event.sender, body)

    def _doubtful(self, now: float, event: events.Heard) -> bool:
        """Return whether the sender's boot duplicates a live member or was restored from a backup."""
        sender = (event.sender, event.boot_id)
        return join.is_doubtful(now, *sender, self._state.ledger, self._peers, self._state.timing) or join.is_restored(
            *sender, event.incarnation, self._state.ledger
        )

    def _ask(self, now: float, event: events.Heard, body: Ask) -> None:
        if self._state.leadership is not None and self._voting.leading(now):
            self._state.leadership.asked(event.sender, body)

    def _told(self, now: float, event: events.Heard, body: Told) -> None:
        self._out += self._asking.told(body)
