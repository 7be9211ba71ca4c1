"""What a node does with what other nodes say: one short method for each kind of body (frames.py)."""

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
        self.counters: dict[str, int] = {}  # what was dropped, by reason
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
            # What was said before this leader was heard of may be of any age.
            leadership.dirty |= self._peers.beat(event.sender, event.boot_id, event.incarnation, body)
        leasable = self._leading.may_have_lease(now, leadership, event.sender, event.boot_id, body)
        leadership.take_beat(now, event.sender, event.boot_id, body, leasable, self._state.ledger)

    def _stranger(self, now: float, event: events.Heard) -> None:
        """Of a node that our configuration does not have, or has no more. Whichever is the older one, the ledger tells.

        Who leads may have come to the cluster while we were away.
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
        """A node that has carried on alone follows nobody: it would be another ledger's leader."""
        return isinstance(body, (Grant, Elected, LedgerIs)) and self._voting.alone.forked

    def _look_for_fork(self, now: float, event: events.Heard, body: Heartbeat) -> None:
        voting = self._voting
        if fork.forked(voting.alone.forked, body.vote) and not voting.roll.distrust:
            succeeds = self._fork.succeeds
            self._out += self._fork.met(event, self._agent.reports, body, voting.alone.led)
            if self._fork.succeeds != succeeds:
                self._heartbeats.report(now)  # the other waits for it
            if self._fork.gives_way:
                voting.give_way(now, self._fork.gives_way)
                self._out += self._agent.stop_all(self._fork.gives_way, self._following.doubtful)
        elif self._fork.gives_way:
            self._out += self._fork.answered(event.sender, self.boot.incarnation, body)
            if not self._fork.gives_way:
                voting.alone.go_on()

    def _guard_name(self, now: float, node: str) -> None:
        """The leader cannot be told by its namesake: its followers refuse the other host."""
        beat = self._peers.peers[node].beat
        if node == self._state.leader and beat is not None:
            refusal = join.namesake(node, beat, self._state.ledger, self._peers, self._state.timing)
            self._out += [] if refusal is None else [Send(node, refusal)]

    def _grant(self, now: float, event: events.Heard, body: Grant) -> None:
        if self._following.granted(body):
            self._follow(now, event.sender, body.ballot)

    def _follow(self, now: float, leader: str, ballot: Ballot) -> bool:
        """Some node says that it leads; says whether that is new to us."""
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
            return  # it comes late: the cluster has admitted this boot since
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
        of = (event.sender, event.boot_id)
        return join.is_doubtful(now, *of, self._state.ledger, self._peers, self._state.timing) or join.is_restored(
            *of, event.incarnation, self._state.ledger
        )

    def _ask(self, now: float, event: events.Heard, body: Ask) -> None:
        if self._state.leadership is not None and self._voting.leading(now):
            self._state.leadership.asked(event.sender, body)

    def _told(self, now: float, event: events.Heard, body: Told) -> None:
        self._out += self._asking.told(body)
