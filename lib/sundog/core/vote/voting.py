"""This node's part in elections and replication, as a voter, a candidate and the leader.

Every node is a voter for the others (core/vote/holder.py). When it has heard no leader for the length of a promise, and
its turn has come (core/vote/candidacy.py), it becomes a candidate and runs phase 1 of Disk Paxos (core/vote/paxos.py).
It gives its own promise last, when the others' promises would complete a majority. An isolated node therefore never
raises the ballot in its own store, and can still vote for the leader when it returns.

The candidate then writes the inherited ledger in phase 2, and leads as soon as a majority acknowledges it. The leader
repeats that write once per heartbeat interval as a probe. Each acknowledged probe extends its authority
(core/vote/authority.py), and it steps down when the authority runs out.

Effects are appended to the list that the node supplies. `chosen` and `elected` report the results of a step to the
node.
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

_NUMBERS = 100_000_000  # request numbers and counter values reserved for one run of the coordinator
_PATIENCE_BEATS = 3


class Voting:
    """Drives the Paxos writer, the local voter and the quorum devices."""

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
        self.highest: Ballot = stored.highest  # the highest ballot that we have begun
        self._seen: Ballot = stored.highest  # the highest ballot that any node has begun
        self.generation = generations.of_ballot(stored.highest)  # the latest that this node has heard of
        self.blocks = stored.blocks
        self._holder: Optional[Holder] = None
        self._refused: set[str] = set()
        self._overtaken = False  # a voter that refused us has promised a higher ballot
        self._turn = candidacy.Turn(cluster.timing)
        self._renewed_at = float("-inf")  # when we last began a new ballot while leading
        self.leader_seen_at = float("-inf")  # when the node last heard of another leader
        self.leads_until = float("-inf")
        self.authority_s = self._proposed_s = cluster.timing.authority_s
        self.acknowledged_at = float("-inf")  # send time of the newest probe that a majority acknowledged
        self.led_at = float("-inf")  # last acknowledgement of any earlier leader, on our clock
        self.leads = self.elected = False
        self.alive = False  # true while we hold a lease, or run groups that need one
        self.chosen: Optional[Ledger] = None

    def leading(self, now: float) -> bool:
        """Return whether this node is the leader and its authority has not run out."""
        return self.leads and now < self.leads_until

    def start(self, now: float) -> None:
        """Begin to act as a voter at the first step. Later calls do nothing."""
        self.arbiter.start(now)
        if self._holder is None:
            self._holder = Holder(now, self.blocks, self._configured.timing, self.life)
            self._turn.comes_at = now  # a node without a vote also waits from its own start
            self.roll.say_distrust()

    def configure(self, configured: Cluster, paced: Cluster) -> None:
        """Switch to a configuration. `paced` is the same configuration with the timing that is currently active."""
        self._configured = configured
        self._timing = paced.timing
        self.writer.timeout_s = configured.timing.timeout_s
        self.roll.configure(paced)
        self.disks.retime(configured.timing)
        self._turn.retime(paced.timing)

    # ---- as a voter

    def write(self, now: float, sender: str, boot_id: str, body: Write) -> None:
        """Handle another node's write of its block to this voter."""
        if self._holder is None or self.roll.distrust or body.block.writer != sender or self.alone.forked:
            return
        self._seen = max(self._seen, body.block.mbal)
        answer = self._holder.write(now, (sender, boot_id), body.request, body.block)
        self.blocks = self._holder.blocks
        if answer is not None:
            if answer.accepted and body.block.mbal != body.block.bal:
                self._turn.yields(now)  # the sender is a candidate, and now has our promise
            self._out.append(Send(sender, answer))

    def _own(self, now: float, block: Block) -> Optional[Blocks]:
        """Write our own block to our own voter, under the same rules as for any other writer."""
        assert self._holder is not None
        answer = self._holder.write(now, self.run, 0, block)
        self.blocks = self._holder.blocks
        return answer

    # ---- as a candidate

    @property
    def quiet_until(self) -> float:
        """The earliest time for a candidacy, given when another leader was last heard."""
        return self.leader_seen_at + self._timing.promise_s

    def stand_at(self) -> float:
        """Return when this node will become a candidate, if nothing changes until then."""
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
        """Begin phase 1 at all other voters. Our own voter promises last."""
        self.highest = authority.next_ballot(voters.signature(self.name, self.life), self._seen, self.highest)
        self._seen = self.highest
        self.writer.begin(now, self.highest)
        self._refused = set()
        self._overtaken = False
        self._round(now)
        self.alone.arbitrate(now, self.leading(now))
        self._prepared(now)

    def _prepared(self, now: float) -> None:
        """If only our own promise is missing for a majority, give it and continue with phase 2."""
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
            # The majority has lost a ledger that this node knows to be chosen, so its state is unsafe to build on.
            self._abandon(now, 0.0)
            return
        if not self.leads or writer.is_succeeded():  # another node led during a pause that no clock shows
            self.resign(now)
            self.led_at = writer.led_at()
        writer.begun_at = now
        self.propose(now, self.alone.marked(writer.carried_on()))

    def _abandon(self, now: float, for_s: float) -> None:
        """Give up this ballot and try again later.

        Any remaining authority from earlier acknowledgements just runs out.
        """
        self.writer.stop()
        self._turn.gives_up(now, for_s, self.leader_seen_at)

    # ---- writes

    def propose(self, now: float, ledger: Ledger) -> None:
        """Propose a change of the ledger in a new phase 2.

        Call this only while leading, and with no change in flight.
        """
        timing = ledger.timing(self._configured)
        # Voters base their promise on the timing in each block. So the authority shrinks before they receive the block,
        # and grows only after a majority has it.
        self.leads_until = min(self.leads_until, now + timing.authority_s)
        self._proposed_s, self.authority_s = timing.authority_s, min(self.authority_s, timing.authority_s)
        self.writer.propose(ledger, timing.timeout_s)
        self._round(now)

    def _round(self, now: float) -> None:
        """Send one write to every voter.

        Our own store comes first, so that no voter has a block that we could forget.
        """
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
        else:  # possible candidates without a vote get it too, so that they wait
            self._out += [
                Send(node, Write(request, block)) for node in self.roll.rivals() if node not in writer.promises
            ]
        for disk in self.disks.by_name:
            if writer.phase == WRITING or (disk not in writer.promises and not self.disks.refuses_for(now, disk)):
                self._order(now, WriteDisk(disk, request, block))
            elif disk not in writer.promises:
                self._order(now, WriteDisk(disk, 0, None))  # only read; `disk_answered` writes if the device is free
        if writer.phase == WRITING:
            self.alone.arbitrate(now, self.leading(now))
            self._settle(now)

    def beat(self, now: float) -> None:
        """Do the work of one heartbeat interval: probe, repeat unanswered writes, or poll the quorum devices."""
        writer = self.writer
        trying = writer.phase == PREPARING or (writer.phase == WRITING and not self.leads)
        if trying and now > writer.begun_at + _PATIENCE_BEATS * self._timing.beat_s:
            self._abandon(now, 0.0)
        if self._overtaken and writer.phase == WRITING and not self.leads:
            self._stand(now)  # a voter that has promised a higher ballot accepts only a still higher one
        elif writer.phase != IDLE:
            self._round(now)
        elif not self.roll.is_out:
            for name in self.disks.by_name:
                self._look(now, name)

    def _look(self, now: float, name: str) -> None:
        """Write the disk heartbeat to a quorum device, or read the device, while this node is neither leader nor
        candidate.
        """
        mode = self.roll.idle.get(name, watching.PULSE)
        beat_s = self._timing.beat_s
        if mode == watching.PULSE:
            block = self.writer.block(self.leads, self.alive)
            self._order(now, WriteDisk(name, self.writer.sending(now, block), block))
        elif watching.reads(mode, now, self.disks.by_name[name].read_at, self.leader_seen_at, beat_s):
            self._order(now, WriteDisk(name, 0, None))

    def _order(self, now: float, order: WriteDisk) -> None:
        """Send a request to a quorum device.

        Only the leader repeats a request that a slow device has not answered yet. For any other node, the next step of
        an election would queue behind the repeat.
        """
        if self.leads or self.disks.note_order(now, order, _PATIENCE_BEATS * self._timing.beat_s):
            self._out.append(order)

    def check(self, now: float) -> None:
        """Step down if the authority has run out, and become a candidate if it is time."""
        if self.leads and now >= self.leads_until:
            self.resign(now)
        if self.leads and self.roll.is_out:
            self.resign(now)  # the remaining nodes ignore it, but quorum devices alone could keep it in office
        if (
            now >= self.quiet_until
            and now >= self.stand_at()
            and self._turn.has_come(now, self.roll.stagger_s, self.roll.could_win(now))
        ):
            self._stand(now)

    def resign(self, now: float) -> None:
        """Stop leading, because a majority has not acknowledged us in time or another node leads."""
        self.leads = False
        self.leads_until = min(self.leads_until, now)
        if self.writer.phase == WRITING:
            self._abandon(now, 0.0)

    def step_aside(self, now: float) -> None:
        """Stop leading, and let the other nodes become candidates first."""
        self.resign(now)
        self._turn.comes_at = now + self._timing.promise_s + 2 * self._timing.beat_s

    def stand_late(self) -> None:
        """Let the other nodes become candidates first when the current leader is gone."""
        self._turn.comes_at = max(self._turn.comes_at, self.quiet_until + 2 * self._timing.beat_s)

    def doubt(self, now: float) -> None:
        """Give up the ballot, because the age of our probes is now unknown, and become a candidate again at once (rule
        12).
        """
        if self.leads or self.writer.phase != IDLE:
            self._abandon(now, 0.0)
            self._turn.comes_at = now
        self.resign(now)

    # ---- replies

    def answered(self, now: float, voter: str, body: Blocks) -> None:
        """Handle another node's reply to one of our writes."""
        sent = self.writer.sent(body.request)
        above = max((block.mbal for block in body.blocks), default=self._seen)
        self._seen = max(self._seen, above)
        self._out += self.memories.answered(voter, body.life, self.electorate())
        if sent is None or self.memories.is_suspect(voter, body.life):
            return
        if body.need_ledger:
            self._forgot(voter, body)
            self.writer.has_ledger.pop(voter, None)
            block = self.writer.block(True)
            self._out.append(Send(voter, Write(self.writer.sending(now, block), block)))
        elif not body.accepted:
            self._refuse(now, voter, above, body.refused_for_s)
        else:
            led_at = now - (body.leader_age_s or 0.0)
            self._accept(now, voter, sent, Promise(paxos.newest(body.blocks), led_at, body.life))

    def disk_answered(self, now: float, event: DiskAnswered) -> list[str]:
        """Handle the result of a write and read on a quorum device.

        Return the nodes whose disk heartbeat has advanced.
        """
        self.disks.answered(event.holder, event.request)
        if event.blocks is None or event.holder not in self.disks.by_name:
            return []
        first = self.disks.by_name[event.holder].read_at is None
        refused_for_s = self.disks.refuses_for(now, event.holder)
        moved = self.disks.read(now, event.holder, event.life, event.blocks)
        self._out += self.memories.answered(event.holder, event.life, self.electorate())
        # Include our own slot: before losing its store, this node may have begun a ballot that it no longer knows.
        above = max((block.mbal for block in event.blocks), default=self.disks.highest(event.holder))
        self._seen = max(self._seen, above)
        sent = self.writer.sent(event.request)
        if sent is not None:
            # The leader's counter must also have stood still in this read, which follows our own write.
            refused_for_s = max(refused_for_s, self.disks.refuses_for(now, event.holder))
            if above > self.writer.ballot or (sent.bal != sent.mbal and refused_for_s > 0):
                self._refuse(now, event.holder, above, refused_for_s)
            else:
                promise = Promise(paxos.newest(event.blocks), self.disks.led_at(now, event.holder), event.life)
                self._accept(now, event.holder, sent, promise)
        if first and self.writer.phase == PREPARING:
            self._round(now)
        return [writer for writer in moved if writer != self.name]

    def _refuse(self, now: float, voter: str, above: Ballot, for_s: float) -> None:
        writer = self.writer
        if self.leading(now) and writer.phase == WRITING:
            if above > writer.ballot and now > self._renewed_at + _PATIENCE_BEATS * self._timing.beat_s:
                # A failed candidate has reached this voter, and only a higher ballot wins the voter back.
                self._renewed_at = now
                self._stand(now)
            return
        self._refused.add(voter)
        self._overtaken = self._overtaken or above > writer.ballot
        lost = not voters.possible(self.electorate(), self._refused)
        # In phase 2 the other voters may still choose the ledger. If two candidates yielded to each other, neither
        # would be elected.
        if lost and above > writer.ballot and for_s <= 0 and writer.phase == WRITING:
            self._stand(now)
        elif lost or (self._overtaken and writer.phase == PREPARING):
            self._abandon(now, for_s)

    def _forgot(self, voter: str, body: Blocks) -> None:
        """Mark a store as suspect if it asks for a ledger that it had acknowledged before we sent this request."""
        known = self.writer.acknowledged.get(voter)
        if known is not None and known.life == body.life != "" and body.request >= known.known_from:
            self.memories.suspect(voter, body.life)
            del self.writer.acknowledged[voter]

    def _accept(self, now: float, voter: str, sent: Sent, promise: Promise) -> None:
        writer = self.writer
        self._refused.discard(voter)  # an earlier refusal only meant that it was still bound to another leader
        self.alone.accepted(voter, sent, promise.life)
        if writer.phase == PREPARING and sent.bal != sent.mbal:
            writer.promised(voter, promise)
            self._prepared(now)
        elif writer.phase == WRITING and sent.bal == sent.mbal:
            writer.accepted(voter, promise.life, sent)
            self._settle(now)

    def _settle(self, now: float) -> None:
        """Mark the ledger as chosen if majorities have it, and extend the authority.

        The authority is extended even while slow voters are still storing a new ledger.
        """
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
        """Whether this node has heard of a later generation than that of its ledger."""
        return self.generation > self.roll.ledger.generation

    def leave_generation(self, now: float, later: int) -> None:
        """Never lead or be a candidate in our ledger's generation again.

        `highest` is stored, so this survives a restart.
        """
        self.resign(now)
        self.writer.stop()
        self.generation = later
        self.highest = self._seen = generations.first_ballot(later)

    def enter_generation(self, now: float, ledger: Ledger, survives: bool) -> None:
        """Reset the voter and the writer for a new generation.

        `survives` means that this run of the coordinator was a survivor when quorum was forced. No voter has accepted
        the first ledger of a generation, so each node that learns it stores it as accepted.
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
            self.alone.go_on()  # any writes that this store has lost belonged to another generation

    # ---- with a ping arbiter

    def arbitrated(self, now: float, began_at: float) -> None:
        """Handle a round of pings that reached the targets."""
        self.arbiter.reached(now, began_at)
        self.alone.arbitrate(now, self.leading(now))
        if self.writer.phase == WRITING:
            self._settle(now)
        else:
            self._prepared(now)

    def may_start(self, now: float) -> bool:
        """Return whether this node may start the groups that its ledger assigns to it (rule 9).

        With a ping arbiter, a new leader first waits for the other node's leases to end, because that node may have
        taken a group without our knowledge.
        """
        return (
            not self.leads
            or now >= self.led_at + self.roll.ledger.wait_s(self._timing)
            or not voters.votes(self.electorate(), voters.ARBITER, voters.PING)
        )

    def give_way(self, now: float, reason: str) -> None:
        """Stop leading and voting until this store is discarded, because the other node's ledger has won a
        split brain.
        """
        self.alone.give_way(reason)
        self.resign(now)
        self.writer.stop()
