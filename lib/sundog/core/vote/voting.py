"""This node's part in the vote: it is a holder, may stand as a candidate, and leads while majorities acknowledge it.

Effects are appended to the list that the node gives; `chosen` and `elected` tell the node what came of a step.
"""

from typing import Optional

from sundog.config.model import Cluster
from sundog.core.ledger import generations
from sundog.core.ledger.effects import Effect, Send, Stored, WriteDisk
from sundog.core.ledger.events import Boot, DiskAnswered
from sundog.core.ledger.frames import Ballot, Block, Blocks, Write
from sundog.core.ledger.ledger import Ledger
from sundog.core.member.membership import Membership
from sundog.core.vote import authority, candidacy, paxos, voters, watching
from sundog.core.vote.alone import Alone
from sundog.core.vote.holder import Holder
from sundog.core.vote.lives import Memories
from sundog.core.vote.paxos import IDLE, PREPARING, WRITING, Promise, Sent, Writer
from sundog.core.vote.roll import Roll

_NUMBERS = 100_000_000  # requests and counters of one incarnation
_PATIENCE_BEATS = 3


class Voting:
    def __init__(
        self, cluster: Cluster, name: str, boot: Boot, stored: Stored, peers: Membership, out: list[Effect]
    ) -> None:
        self.name = name
        self.run = (name, boot.boot_id)
        self._out = out
        self._timing = cluster.timing
        self._configured = cluster
        self.life = stored.life
        self._peers = peers
        self.memories = Memories()
        self.writer = Writer(
            name,
            voters.configured(cluster),
            stored.blocks.get(name, Block(name)),
            boot.incarnation * _NUMBERS,
            cluster.timing.timeout_s,
        )
        self.roll = Roll(cluster, boot, stored, peers, self.writer, out)
        self.arbiter, self.disks, self.electorate = self.roll.arbiter, self.roll.disks, self.roll.electorate
        self.alone = Alone(self.roll, self.writer, peers, self.memories, lambda: self.blocks)
        self.highest: Ballot = stored.highest  # begun by us
        self._seen: Ballot = stored.highest  # begun by anybody
        self.generation = generations.of_ballot(stored.highest)  # the latest that this node has heard of
        self.blocks = stored.blocks
        self._holder: Optional[Holder] = None
        self._refused: set[str] = set()
        self._overtaken = False  # one of those has promised a higher ballot
        self._turn = candidacy.Turn(cluster.timing)
        self._renewed_at = float("-inf")  # when the last ballot was begun in the middle of a leadership
        self.leader_seen_at = float("-inf")  # when the node last heard of another leader
        self.leads_until = float("-inf")
        self.authority_s = self._proposed_s = cluster.timing.authority_s
        self.acknowledged_at = float("-inf")  # send time of the newest probe that a majority acknowledged
        self.led_at = float("-inf")  # of leaders before us, on our clock
        self.leads = self.elected = False
        self.alive = False  # we hold a lease, or what needs one: show a pulse on the disks
        self.chosen: Optional[Ledger] = None

    def leading(self, now: float) -> bool:
        return self.leads and now < self.leads_until

    def start(self, now: float) -> None:
        """The first step of this machine: from now on it is a holder."""
        self.arbiter.start(now)
        if self._holder is None:
            self._holder = Holder(now, self.blocks, self._configured.timing, self.life)
            self._turn.comes_at = now  # a node without a vote waits from its own start, too
            self.roll.say_distrust()

    def configure(self, configured: Cluster, paced: Cluster) -> None:
        """This node's configuration, and the same with the timing that is in force."""
        self._configured = configured
        self._timing = paced.timing
        self.writer.timeout_s = configured.timing.timeout_s
        self.roll.configure(paced)
        self.disks.retime(configured.timing)
        self._turn.retime(paced.timing)

    # ---- as a holder

    def write(self, now: float, sender: str, boot_id: str, body: Write) -> None:
        """Another node writes its block here."""
        if self._holder is None or self.roll.distrust or body.block.writer != sender or self.alone.forked:
            return
        self._seen = max(self._seen, body.block.mbal)
        answer = self._holder.write(now, (sender, boot_id), body.request, body.block)
        self.blocks = self._holder.blocks
        if answer is not None:
            if answer.accepted and body.block.mbal != body.block.bal:
                self._turn.yields(now)  # it asks for our vote, and has it
            self._out.append(Send(sender, answer))

    def _own(self, now: float, block: Block) -> Optional[Blocks]:
        """Write our own block into our own part as a holder, the same way."""
        assert self._holder is not None
        answer = self._holder.write(now, self.run, 0, block)
        self.blocks = self._holder.blocks
        return answer

    # ---- as a candidate

    @property
    def quiet_until(self) -> float:
        """Not before then can it be time to stand: another leader was heard of."""
        return self.leader_seen_at + self._timing.promise_s

    def stand_at(self) -> float:
        """The instant at which this node stands for leader, if nothing changes until then."""
        if self.roll.distrust or self._holder is None or self.roll.is_out or self.writer.phase != IDLE:
            return float("inf")
        if self.is_superseded:
            return float("inf")
        free_at = max(
            self._holder.free_at(self.run, self.writer.timeout_s),
            self.disks.let_in_at(self.electorate(), self._peers.peers, self.alone.is_current),
        )
        return max(free_at, self.quiet_until, self._turn.comes_at) + self.roll.stagger_s

    def _stand(self, now: float) -> None:
        """Phase 1 at everybody else; our own part begins the ballot when the others have."""
        self.highest = authority.next_ballot(voters.signature(self.name, self.life), self._seen, self.highest)
        self._seen = self.highest
        self.writer.begin(now, self.highest)
        self._refused = set()
        self._overtaken = False
        self._round(now)
        self.alone.arbitrate(now, self.leading(now))
        self._prepared(now)

    def _prepared(self, now: float) -> None:
        """With all but our own promise there, give our own and go on to phase 2."""
        writer = self.writer
        if writer.phase != PREPARING or not writer.elected(Promise(paxos.newest(self.blocks.values()), now, self.life)):
            return
        answer = self._own(now, writer.block(self.leads))
        if answer is None or not answer.accepted:
            self._abandon(now, 0.0)
            return
        newest = paxos.newest(answer.blocks)
        writer.promised(self.name, Promise(newest, now - (answer.leader_age_s or 0.0), self.life))
        if writer.carried_on().version < self.roll.ledger.version:
            # A majority has forgotten what this node knows to be chosen: nothing is built on that.
            self._abandon(now, 0.0)
            return
        if not self.leads or writer.is_succeeded():  # by one who led during a pause that no clock shows
            self.resign(now)
            self.led_at = writer.led_at()
        writer.begun_at = now
        self.propose(now, self.alone.marked(writer.carried_on()))

    def _abandon(self, now: float, for_s: float) -> None:
        """Give this ballot up, and leadership if it is not assured by an earlier one; stand again later."""
        self.writer.stop()
        self._turn.gives_up(now, for_s, self.leader_seen_at)

    # ---- writes

    def propose(self, now: float, ledger: Ledger) -> None:
        """One change of the ledger: the next phase 2. Only while leading and not busy."""
        timing = ledger.timing(self._configured)
        # Holders promise by each block's pace: authority shrinks before they get it, and grows after.
        self.leads_until = min(self.leads_until, now + timing.authority_s)
        self._proposed_s, self.authority_s = timing.authority_s, min(self.authority_s, timing.authority_s)
        self.writer.propose(ledger, timing.timeout_s)
        self._round(now)

    def _round(self, now: float) -> None:
        """One write to every holder: our own first, so that nobody has what we could forget."""
        writer = self.writer
        if writer.phase == WRITING:
            answer = self._own(now, writer.own)
            if answer is None or not answer.accepted:
                self._abandon(now, 0.0)
                return
            writer.accepted(self.name, self.life, Sent(now, writer.own.mbal, writer.own.bal, writer.own.version))
        leads = self.leads or writer.phase == WRITING
        block = writer.block(leads, leads or self.alive)
        request = writer.sending(now, block)
        bare = block.with_ledger(None)
        if writer.phase == WRITING:
            self._out += [
                Send(node, Write(request, bare if writer.has_ledger.get(node) == block.version else block))
                for node in self.roll.nodes()
            ]
        else:  # also to who has no vote, but could stand just then: it waits
            self._out += [
                Send(node, Write(request, block)) for node in self.roll.rivals() if node not in writer.promises
            ]
        for disk in self.disks.by_name:
            if writer.phase == WRITING or (disk not in writer.promises and not self.disks.refuses_for(now, disk)):
                self._order(now, WriteDisk(disk, request, block))
            elif disk not in writer.promises:
                self._order(now, WriteDisk(disk, 0, None))  # is it free? `disk_answered` asks it then
        if writer.phase == WRITING:
            self.alone.arbitrate(now, self.leading(now))
            self._settle(now)

    def beat(self, now: float) -> None:
        """Each L/10: probe, ask again, or keep an eye on the disks."""
        writer = self.writer
        trying = writer.phase == PREPARING or (writer.phase == WRITING and not self.leads)
        if trying and now > writer.begun_at + _PATIENCE_BEATS * self._timing.beat_s:
            self._abandon(now, 0.0)
        if self._overtaken and writer.phase == WRITING and not self.leads:
            self._stand(now)  # who has promised a higher ballot takes only one above that
        elif writer.phase != IDLE:
            self._round(now)
        elif not self.roll.is_out:
            for name in self.disks.by_name:
                self._look(now, name)

    def _look(self, now: float, name: str) -> None:
        """An idle node's beat at a passive holder."""
        way = self.roll.idle.get(name, watching.PULSE)
        beat_s = self._timing.beat_s
        if way == watching.PULSE:
            block = self.writer.block(self.leads, self.alive)
            self._order(now, WriteDisk(name, self.writer.sending(now, block), block))
        elif watching.reads(way, now, self.disks.by_name[name].read_at, self.leader_seen_at, beat_s):
            self._order(now, WriteDisk(name, 0, None))

    def _order(self, now: float, order: WriteDisk) -> None:
        """Who does not lead repeats nothing that a slow disk has yet to answer: the next step would wait for that."""
        if self.leads or self.disks.note_order(now, order, _PATIENCE_BEATS * self._timing.beat_s):
            self._out.append(order)

    def check(self, now: float) -> None:
        """Step down when the authority has run out; stand when it is time."""
        if self.leads and now >= self.leads_until:
            self.resign(now)
        if self.leads and self.roll.is_out:
            self.resign(now)  # those that stay do not follow it, and disks alone might
        if (
            now >= self.quiet_until
            and now >= self.stand_at()
            and self._turn.has_come(now, self.roll.stagger_s, self.roll.could_win(now))
        ):
            self._stand(now)

    def resign(self, now: float) -> None:
        """No longer the leader: a majority has not acknowledged us in time, or another leads."""
        self.leads = False
        self.leads_until = min(self.leads_until, now)
        if self.writer.phase == WRITING:
            self._abandon(now, 0.0)

    def step_aside(self, now: float) -> None:
        """Lead no longer, and let the others stand first."""
        self.resign(now)
        self._turn.comes_at = now + self._timing.promise_s + 2 * self._timing.beat_s

    def stand_late(self) -> None:
        """Let the others stand first when the leader that was seen last is gone."""
        self._turn.comes_at = max(self._turn.comes_at, self.quiet_until + 2 * self._timing.beat_s)

    def doubt(self, now: float) -> None:
        """Rule 12: how old our probes are is not known any more; stand again at once with a ballot of our own."""
        if self.leads or self.writer.phase != IDLE:
            self._abandon(now, 0.0)
            self._turn.comes_at = now
        self.resign(now)

    # ---- answers

    def answered(self, now: float, holder: str, body: Blocks) -> None:
        """A node's daemon answers as a holder."""
        sent = self.writer.sent(body.request)
        above = max((block.mbal for block in body.blocks), default=self._seen)
        self._seen = max(self._seen, above)
        self._out += self.memories.answered(holder, body.life, self.electorate())
        if sent is None or self.memories.is_suspect(holder, body.life):
            return
        if body.need_ledger:
            self._forgot(holder, body)
            self.writer.has_ledger.pop(holder, None)
            block = self.writer.block(True)
            self._out.append(Send(holder, Write(self.writer.sending(now, block), block)))
        elif not body.accepted:
            self._refuse(now, holder, above, body.refused_for_s)
        else:
            led_at = now - (body.leader_age_s or 0.0)
            self._accept(now, holder, sent, Promise(paxos.newest(body.blocks), led_at, body.life))

    def disk_answered(self, now: float, event: DiskAnswered) -> list[str]:
        """A disk was written and read; returns the nodes whose pulse was seen on it."""
        self.disks.answered(event.holder, event.request)
        if event.blocks is None or event.holder not in self.disks.by_name:
            return []
        first = self.disks.by_name[event.holder].read_at is None
        refused_for_s = self.disks.refuses_for(now, event.holder)
        moved = self.disks.read(now, event.holder, event.life, event.blocks)
        self._out += self.memories.answered(event.holder, event.life, self.electorate())
        # Our own slot too: an earlier life of ours may have begun a ballot that we have forgotten.
        above = max((block.mbal for block in event.blocks), default=self.disks.highest(event.holder))
        self._seen = max(self._seen, above)
        sent = self.writer.sent(event.request)
        if sent is not None:
            # The leader's counter must not have moved in this read either, which follows our own write.
            refused_for_s = max(refused_for_s, self.disks.refuses_for(now, event.holder))
            if above > self.writer.ballot or (sent.bal != sent.mbal and refused_for_s > 0):
                self._refuse(now, event.holder, above, refused_for_s)
            else:
                promise = Promise(paxos.newest(event.blocks), self.disks.led_at(now, event.holder), event.life)
                self._accept(now, event.holder, sent, promise)
        if first and self.writer.phase == PREPARING:
            self._round(now)
        return [writer for writer in moved if writer != self.name]

    def _refuse(self, now: float, holder: str, above: Ballot, for_s: float) -> None:
        writer = self.writer
        if self.leading(now) and writer.phase == WRITING:
            if above > writer.ballot and now > self._renewed_at + _PATIENCE_BEATS * self._timing.beat_s:
                # A candidate got as far as this holder and no further: only a higher ballot wins the holder back.
                self._renewed_at = now
                self._stand(now)
            return
        self._refused.add(holder)
        self._overtaken = self._overtaken or above > writer.ballot
        lost = not voters.possible(self.electorate(), self._refused)
        # In phase 2 the rest may still choose it, and two candidates that give way to each other elect nobody.
        if lost and above > writer.ballot and for_s <= 0 and writer.phase == WRITING:
            self._stand(now)
        elif lost or (self._overtaken and writer.phase == PREPARING):
            self._abandon(now, for_s)

    def _forgot(self, holder: str, body: Blocks) -> None:
        """A holder asks for what it had acknowledged when we sent this: what it keeps is older than it said."""
        known = self.writer.acknowledged.get(holder)
        if known is not None and known.life == body.life != "" and body.request >= known.known_from:
            self.memories.suspect(holder, body.life)
            del self.writer.acknowledged[holder]

    def _accept(self, now: float, holder: str, sent: Sent, promise: Promise) -> None:
        writer = self.writer
        self._refused.discard(holder)  # it was not free yet when it was asked before
        self.alone.accepted(holder, sent, promise.life)
        if writer.phase == PREPARING and sent.bal != sent.mbal:
            writer.promised(holder, promise)
            self._prepared(now)
        elif writer.phase == WRITING and sent.bal == sent.mbal:
            writer.accepted(holder, promise.life, sent)
            self._settle(now)

    def _settle(self, now: float) -> None:
        """What acknowledgements make true: a ledger is chosen; authority lasts longer, also while disks store one."""
        writer = self.writer
        acknowledged_at = writer.acknowledged_at()
        if acknowledged_at is None:
            return
        if writer.chosen_version() == writer.own.version:
            writer.confirmed = writer.ballot
            self.authority_s = self._proposed_s
            if writer.committed != writer.own.version or not self.leads:
                writer.committed = writer.own.version
                self.chosen = writer.own.ledger
        self.acknowledged_at = max(self.acknowledged_at, acknowledged_at)
        self.leads_until = max(self.leads_until, authority.until(self.acknowledged_at, self.authority_s))
        if not self.leads and now < self.leads_until:
            self.leads = self.elected = self.alone.led = True
            self._turn.attempts = 0

    # ---- after a forced quorum

    @property
    def is_superseded(self) -> bool:
        """Has this node heard of a later generation than that of its ledger?"""
        return self.generation > self.roll.ledger.generation

    def leave_generation(self, now: float, later: int) -> None:
        """Never lead or stand in the generation of our ledger again. `highest` is stored, so a restart keeps that."""
        self.resign(now)
        self.writer.stop()
        self.generation = later
        self.highest = self._seen = generations.first_ballot(later)

    def enter_generation(self, now: float, ledger: Ledger, survives: bool) -> None:
        """Begin anew as a holder and a writer. `survives`: this run of the daemon was there when quorum was forced.

        No holder has accepted the first ledger of a generation, so each node that learns it keeps it as accepted.
        """
        own = Block(self.name)
        if ledger.forced is not None and ledger.version == ledger.forced.version:
            timeout_s = ledger.timing(self._configured).timeout_s
            own = Block(
                self.name,
                self.highest,
                self.highest,
                ledger,
                ledger.version,
                timeout_s=timeout_s,
                begun_timeout_s=self.writer.timeout_s,
            )
        self.blocks = {} if own.ledger is None else {self.name: own}
        self._holder = Holder(now, self.blocks, self._configured.timing, self.life)
        self.writer.own = own
        self.writer.committed = own.version
        self.memories.suspects.clear()
        self.arbiter.absent = False
        if survives or self.alone.gave_way:
            self.alone.go_on()  # what this life had forgotten was of another generation

    # ---- with a ping arbiter

    def arbitrated(self, now: float, began_at: float) -> None:
        """A round of pings has reached the targets."""
        self.arbiter.reached(now, began_at)
        self.alone.arbitrate(now, self.leading(now))
        if self.writer.phase == WRITING:
            self._settle(now)
        else:
            self._prepared(now)

    def may_start(self, now: float) -> bool:
        """Rule 9: may a leader start what its ledger gives it? The other may have it since, which is not known here."""
        return (
            not self.leads
            or now >= self.led_at + self.roll.ledger.wait_s(self._timing)
            or not voters.votes(self.electorate(), voters.ARBITER, voters.PING)
        )

    def give_way(self, now: float, why: str) -> None:
        """Another ledger than ours goes on: neither lead nor vote until this life is forgotten."""
        self.alone.give_way(why)
        self.resign(now)
        self.writer.stop()
