"""This node's part in elections and replication, as a voter, a candidate and the leader.

Every node is a voter for the others (core/vote/acceptor.py). When it has heard no leader for the length of a promise,
and its turn has come (core/vote/election_staggering.py), it becomes a candidate and runs phase 1 of Disk Paxos
(core/vote/paxos.py). It gives its own promise last, when the others' promises would complete a majority. An isolated
node therefore never raises the ballot in its own store, and can still vote for the leader when it returns.

The candidate then writes the inherited ledger in phase 2, and leads as soon as a majority acknowledges it. The leader
repeats that write once per heartbeat interval as a probe. Each acknowledged probe extends its authority
(core/vote/leader_time_limits.py), and it steps down when the authority runs out.

Effects are appended to the list that the node supplies. `chosen` and `elected` report the results of a step to the
node.
"""

from collections.abc import Container
from math import inf

from sundog.config.model import Cluster
from sundog.core.ledger import forced_quorum_generations
from sundog.core.ledger.ledger import Ledger
from sundog.core.member.membership import Membership
from sundog.core.messages.effects import Effect, Send, VoteState, WriteDisk
from sundog.core.messages.events import Boot, DiskReplied
from sundog.core.messages.frames import Ballot, Block, Blocks, Write
from sundog.core.vote import device_polling, election_staggering, leader_time_limits, paxos, voters
from sundog.core.vote._leader_contacts import LeaderContacts
from sundog.core.vote.acceptor import Acceptor
from sundog.core.vote.lost_vote_store_detection import StoreIds
from sundog.core.vote.paxos import IDLE, PREPARING, WRITING, PaxosWriter, Promise, SentWrite
from sundog.core.vote.tie_breaker_vote import ArbiterVote
from sundog.core.vote.voter_view import VoterView

_PATIENCE_BEATS = 3


class Voting:
    """Drives the Paxos writer, the local voter and the quorum devices."""

    def __init__(
        self, cluster: Cluster, name: str, boot: Boot, stored: VoteState, peers: Membership, out: list[Effect]
    ) -> None:
        self.name = name
        self.run = (name, boot.boot_id)
        self._boot = boot
        self._out = out
        self._timing = cluster.timing
        self._configured = cluster
        self.store_id = stored.store_id
        self._peers = peers
        self.store_ids = StoreIds()
        self.writer = PaxosWriter(
            name,
            voters.configured_set(cluster),
            stored.blocks.get(name, Block(name)),
            boot.incarnation * paxos.NUMBERS_PER_INCARNATION,
            cluster.timing.timeout_s,
        )
        self.roll = VoterView(cluster, boot, stored, peers, self.writer, out)
        self.arbiter, self.disks, self.electorate = self.roll.arbiter, self.roll.disks, self.roll.voter_sets
        self.alone = ArbiterVote(self.roll, self.writer, peers, self.store_ids, lambda: self.blocks)
        self.highest: Ballot = stored.highest_ballot  # the highest ballot that we have begun
        self._seen: Ballot = stored.highest_ballot  # the highest ballot that any node has begun
        self.generation = forced_quorum_generations.ballot_generation(
            stored.highest_ballot
        )  # the latest that this node has heard of
        self.blocks = stored.blocks
        self._acceptor: Acceptor | None = None
        self._promised_at = inf  # when an earlier run last acknowledged a leader, if that is known
        self._refused: set[str] = set()
        self._overtaken = False  # a voter that refused us has promised a higher ballot
        self._turn = election_staggering.CandidacyTimer(cluster.timing)
        self._renewed_at = -inf  # when we last began a new ballot while leading
        self.leader_seen_at = -inf  # when the node last heard of another leader
        self.outside_until = -inf  # no candidacy before, because a linked quorum exists without this node
        self.leads_until = -inf
        self.authority_s = self._proposed_s = cluster.timing.authority_s
        self.acknowledged_at = -inf  # send time of the newest probe that a majority acknowledged
        self.led_at = -inf  # last acknowledgement of any earlier leader, on our clock
        self.long_leased_at = inf  # the last one on which a long lease can rest
        self.leads = self.elected = False
        self.sends_disk_heartbeat = False  # true while we hold a lease, or run groups that need one
        self.note_devices: Container[str] = ()  # frames travel in the notes on these, so this node keeps writing there
        self.chosen: Ledger | None = None

    def is_leading(self, now: float) -> bool:
        """Return whether this node is the leader and its authority has not run out."""
        return self.leads and now < self.leads_until

    @property
    def leads_itself_only(self) -> bool:
        """Whether this node leads a cluster that has no other node and no other voter, and so can have no successor."""
        return (
            self.leads
            and len(self._peers.peers) == 1
            and self.writer.phase == WRITING
            and all(voter_set.keys() == {self.name} for voter_set in self.writer.voter_sets)
        )

    def start(self, now: float) -> None:
        """Begin to act as a voter at the first step. Later calls do nothing."""
        self.arbiter.start(now)
        if self._acceptor is None:
            self._acceptor = Acceptor(min(now, self._promised_at), self.blocks, self._configured.timing, self.store_id)
            self._turn.ready_at = now  # a node without a vote also waits from its own start
            self.roll.log_distrust()

    def inherit_contacts(self, contacts: LeaderContacts | None) -> None:
        """Continue the waits of the previous run, instead of beginning them again. Call this before the first step."""
        if contacts is not None and contacts.is_from_previous_run(self._boot, self.store_id):
            self._promised_at = contacts.acknowledged_at
            self.disks.sightings = contacts.sightings

    def list_contacts(self) -> LeaderContacts | None:
        """Return the record for the next run, or None before the first step."""
        if self._acceptor is None:
            return None
        boot = self._boot
        acknowledged_at = self._acceptor.acknowledged_at
        return LeaderContacts(boot.boot_id, boot.incarnation, self.store_id, acknowledged_at, self.disks.sightings)

    def configure(self, configured: Cluster, paced: Cluster) -> None:
        """Switch to a configuration. `paced` is the same configuration with the timing that is currently active."""
        self._configured = configured
        self._timing = paced.timing
        self.writer.timeout_s = configured.timing.timeout_s
        self.roll.configure(paced)
        self.disks.retime(configured.timing)
        self._turn.retime(paced.timing)

    # ---- as a voter

    def handle_write(self, now: float, sender: str, boot_id: str, body: Write) -> None:
        """Handle another node's write of its block to this voter."""
        if self._acceptor is None or self.roll.distrust or body.block.writer != sender or self.alone.has_diverged:
            return
        self._seen = max(self._seen, body.block.mbal)
        answer = self._acceptor.write(now, (sender, boot_id), body.request, body.block)
        self.blocks = self._acceptor.blocks
        self.roll.record_blocks(self.name, self.blocks.values())
        if answer is not None:
            if answer.accepted and body.block.mbal != body.block.bal:
                self._yield_to(now, sender)
            self._out.append(Send(sender, answer))

    def handle_resignation(self, now: float, writer: tuple[str, str], block: Block) -> None:
        """Stop waiting for a leader that has made way, according to this block of it (claim 168)."""
        if self._acceptor is not None and not block.leads and self._acceptor.end_promise(writer, block.mbal):
            self.leader_seen_at = now - self._timing.promise_s
            self._turn.ready_at = min(self._turn.ready_at, now)  # this node may have yielded to its next ballot

    def _yield_to(self, now: float, candidate: str) -> None:
        """Wait for a candidate that has our promise, unless that would make the election wait for the WAN."""
        if not self.roll.outranks(candidate):
            self._turn.yield_to_candidate(now)

    def _write_locally(self, now: float, block: Block) -> Blocks | None:
        """Write our own block to our own voter, under the same rules as for any other writer."""
        assert self._acceptor is not None
        answer = self._acceptor.write(now, self.run, 0, block)
        self.blocks = self._acceptor.blocks
        return answer

    # ---- as a candidate

    @property
    def quiet_until(self) -> float:
        """The earliest time for a candidacy, given when another leader was last heard."""
        return self.leader_seen_at + self._timing.promise_s

    def candidacy_at(self) -> float:
        """Return when this node will become a candidate, if nothing changes until then."""
        if self.roll.distrust or self._acceptor is None or self.roll.is_removed or self.writer.phase != IDLE:
            return inf
        if self.is_superseded or self.roll.gate.is_closed:
            return inf
        free_at = max(self._acceptor.free_at(self.run, self.writer.timeout_s), self._devices_free_at())
        return max(free_at, self.quiet_until, self._turn.ready_at, self.outside_until) + self.roll.stagger_s

    def _devices_free_at(self) -> float:
        """Return when enough devices are free, by the newest ledger whose devices this node could read."""
        for sets in self.roll.list_electorates():
            free_at = self.disks.majority_free_at(sets, self._peers.peers, self.alone.has_current_timeout)
            if free_at < inf:
                return free_at
        return inf

    def _begin_ballot(self, now: float) -> None:
        """Begin phase 1 at all other voters. Our own voter promises last."""
        self.highest = leader_time_limits.next_ballot(
            voters.ballot_owner(self.name, self.store_id), self._seen, self.highest
        )
        self._seen = self.highest
        self.writer.begin_ballot(now, self.highest)
        self._refused = set()
        self._overtaken = False
        self._write_to_voters(now)
        self.alone.cast_vote(now, self.is_leading(now))
        self._finish_phase_one(now)

    def _finish_phase_one(self, now: float) -> None:
        """If only our own promise is missing for a majority, give it and continue with phase 2."""
        writer = self.writer
        if writer.phase == PREPARING and self.roll.gate.is_closed:
            self._abandon_ballot(now, 0.0)  # this node had no ledger, and a voter has shown an obsolete one
        if writer.phase != PREPARING or not writer.has_majority_with(
            Promise(paxos.newest_block(self.blocks.values()), now, self.store_id)
        ):
            return
        answer = self._write_locally(now, writer.next_block(self.leads))
        if answer is None or not answer.accepted:
            self._abandon_ballot(now, 0.0)
            return
        newest = paxos.newest_block(answer.blocks)
        writer.record_promise(self.name, Promise(newest, now - (answer.leader_age_s or 0.0), self.store_id))
        if writer.inherited_ledger().generation < self.roll.ledger.generation:
            # These voters know nothing of the forced quorum, and would begin a second ledger in its generation.
            self._abandon_ballot(now, 0.0)
            return
        if writer.inherited_ledger().version < self.roll.ledger.version:
            # The majority has lost a ledger that this node knows to be chosen, so its state is unsafe to build on.
            self._abandon_ballot(now, 0.0)
            return
        if not self.leads or writer.has_successor():  # another node led during a pause that no clock shows
            self.resign(now)
            self.led_at = writer.led_at()
            self.long_leased_at = writer.long_leased_at()
        writer.begun_at = now
        self.propose(now, self.alone.mark_if_needed(writer.inherited_ledger()))

    def _abandon_ballot(self, now: float, for_s: float) -> None:
        """Give up this ballot and try again later.

        Any remaining authority from earlier acknowledgements just runs out.
        """
        self.writer.stop()
        self._turn.back_off(now, for_s, self.leader_seen_at)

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
        self._write_to_voters(now)

    def _write_to_voters(self, now: float) -> None:
        """Send one write to every voter.

        Our own store comes first, so that no voter has a block that we could forget.
        """
        writer = self.writer
        if writer.phase == WRITING:
            answer = self._write_locally(now, writer.own)
            if answer is None or not answer.accepted:
                self._abandon_ballot(now, 0.0)
                return
            writer.record_acknowledgement(
                self.name, self.store_id, SentWrite(now, writer.own.mbal, writer.own.bal, writer.own.version)
            )
        leads = self.leads or writer.phase == WRITING
        block = writer.next_block(leads, leads or self.sends_disk_heartbeat)
        request = writer.register_write(now, block)
        bare = block.with_ledger(None)
        if writer.phase == WRITING:
            self._out += [
                Send(node, Write(request, bare if writer.has_ledger.get(node) == block.version else block))
                for node in self.roll.write_targets()
            ]
        else:  # possible candidates without a vote get it too, so that they wait
            self._out += [
                Send(node, Write(request, block))
                for node in self.roll.other_candidates()
                if node not in writer.promises
            ]
        for disk in self.disks.by_name:
            is_needed = disk not in writer.promises or disk in self.note_devices
            if writer.phase == WRITING or (is_needed and not self.disks.refusal_remaining_s(now, disk)):
                self._send_to_device(now, WriteDisk(disk, request, block))
            elif disk not in writer.promises:
                self._send_to_device(
                    now, WriteDisk(disk, 0, None)
                )  # only read; `handle_device_reply` writes if the device is free
        if writer.phase == WRITING:
            self.alone.cast_vote(now, self.is_leading(now))
            self._count_acknowledgements(now)

    def run_interval(self, now: float) -> None:
        """Do the work of one heartbeat interval: probe, repeat unanswered writes, or poll the quorum devices."""
        writer = self.writer
        trying = writer.phase == PREPARING or (writer.phase == WRITING and not self.leads)
        if trying and now > writer.begun_at + _PATIENCE_BEATS * self._timing.beat_s:
            self._abandon_ballot(now, 0.0)
        if self._overtaken and writer.phase == WRITING and not self.leads:
            self._begin_ballot(now)  # a voter that has promised a higher ballot accepts only a still higher one
        elif writer.phase != IDLE:
            self._write_to_voters(now)
        elif not self.roll.is_removed:
            for name in self.disks.by_name:
                self._poll_device(now, name)

    def _poll_device(self, now: float, name: str) -> None:
        """Write the disk heartbeat to a quorum device, or read the device, while this node is neither leader nor
        candidate.
        """
        mode = self.roll.idle.get(name, device_polling.PULSE)
        beat_s = self._timing.beat_s
        if self.roll.gate.is_closed:
            self._send_to_device(now, WriteDisk(name, 0, None))
        elif mode == device_polling.PULSE or name in self.note_devices:
            self._write_idle_block(now, name)
        elif device_polling.should_read(mode, now, self.disks.by_name[name].read_at, self.leader_seen_at, beat_s):
            self._send_to_device(now, WriteDisk(name, 0, None))

    def _write_idle_block(self, now: float, device: str) -> None:
        block = self.writer.next_block(self.leads, self.sends_disk_heartbeat)
        self._send_to_device(now, WriteDisk(device, self.writer.register_write(now, block), block))

    def _send_to_device(self, now: float, order: WriteDisk) -> None:
        """Send a request to a quorum device.

        Only the leader repeats a request that a slow device has not answered yet. For any other node, the next step of
        an election would queue behind the repeat.
        """
        if self.leads or self.disks.register_request(now, order, _PATIENCE_BEATS * self._timing.beat_s):
            self._out.append(order)

    def check_timers(self, now: float) -> None:
        """Step down if the authority has run out, and become a candidate if it is time."""
        if self.leads and now >= self.leads_until:
            self.resign(now)
        if self.leads and self.roll.is_removed:
            self.resign(now)  # the remaining nodes ignore it, but quorum devices alone could keep it in office
        if self.leads and self.roll.gate.is_closed:
            self.resign(now)  # the inherited ledger may name a node that this one has not heard
        if (
            now >= self.quiet_until
            and now >= self.candidacy_at()
            and self._turn.take_turn(now, self.roll.stagger_s, self.roll.could_win(now))
        ):
            self._begin_ballot(now)

    def resign(self, now: float) -> None:
        """Stop leading, because a majority has not acknowledged us in time or another node leads."""
        self.leads = False
        self.leads_until = min(self.leads_until, now)
        if self.writer.phase == WRITING:
            self._abandon_ballot(now, 0.0)

    def step_aside(self, now: float) -> None:
        """Stop leading, and let the other nodes become candidates first."""
        self.resign(now)
        self._turn.ready_at = now + self._timing.promise_s + 2 * self._timing.beat_s

    def make_way(self, now: float) -> None:
        """Neither lead nor stand for a while. Show that on the devices, so that no node waits for their promise."""
        self.outside_until = now + self._timing.timeout_s
        if self.writer.phase != IDLE:
            self.resign(now)
            self.writer.stop()
            for name in self.disks.by_name:
                self._write_idle_block(now, name)
        self.handle_resignation(now, self.run, self.writer.next_block(self.leads, beats=False))

    def defer_candidacy(self) -> None:
        """Let the other nodes become candidates first when the current leader is gone."""
        self._turn.ready_at = max(self._turn.ready_at, self.quiet_until + 2 * self._timing.beat_s)

    def handle_clock_jump(self, now: float) -> None:
        """Give up the ballot, because the age of our probes is now unknown, and become a candidate again at once (rule
        12).
        """
        if self.leads_itself_only:
            return
        if self.leads or self.writer.phase != IDLE:
            self._abandon_ballot(now, 0.0)
            self._turn.ready_at = now
        self.resign(now)

    # ---- replies

    def handle_reply(self, now: float, voter: str, body: Blocks) -> None:
        """Handle another node's reply to one of our writes."""
        sent = self.writer.find_write(body.request)
        above = max((block.mbal for block in body.blocks), default=self._seen)
        self._seen = max(self._seen, above)
        self._out += self.store_ids.record_reply(voter, body.store_id, self.electorate())
        if sent is None or self.store_ids.is_suspect(voter, body.store_id):
            return
        if body.need_ledger:
            self._detect_lost_write(voter, body)
            self.writer.has_ledger.pop(voter, None)
            block = self.writer.next_block(True)
            self._out.append(Send(voter, Write(self.writer.register_write(now, block), block)))
        elif not body.accepted:
            self._handle_refusal(now, voter, above, body.refused_for_s)
        else:
            led_at = now - (body.leader_age_s or 0.0)
            self._handle_acceptance(now, voter, sent, Promise(paxos.newest_block(body.blocks), led_at, body.store_id))

    def handle_device_reply(self, now: float, event: DiskReplied) -> list[str]:
        """Handle the result of a write and read on a quorum device.

        Return the nodes whose disk heartbeat has advanced.
        """
        self.disks.complete_request(event.device, event.request)
        self.roll.record_device_reply(now, event)
        if event.blocks is None or event.device not in self.disks.by_name:
            return []
        first = self.disks.by_name[event.device].read_at is None
        refused_for_s = self.disks.refusal_remaining_s(now, event.device)
        moved = self.disks.record_read(now, event.device, event.store_id, event.blocks)
        self._out += self.store_ids.record_reply(event.device, event.store_id, self.electorate())
        # Include our own slot: before losing its store, this node may have begun a ballot that it no longer knows.
        above = max((block.mbal for block in event.blocks), default=self.disks.highest_ballot(event.device))
        self._seen = max(self._seen, above)
        sent = self.writer.find_write(event.request)
        if sent is not None:
            # The leader's counter must also have stood still in this read, which follows our own write.
            refused_for_s = max(refused_for_s, self.disks.refusal_remaining_s(now, event.device))
            if above > self.writer.ballot or (sent.bal != sent.mbal and refused_for_s > 0):
                self._handle_refusal(now, event.device, above, refused_for_s)
            else:
                promise = Promise(
                    paxos.newest_block(event.blocks), self.disks.led_at(now, event.device), event.store_id
                )
                self._handle_acceptance(now, event.device, sent, promise)
        if first and self.writer.phase == PREPARING:
            self._write_to_voters(now)
        return [writer for writer in moved if writer != self.name]

    def _handle_refusal(self, now: float, voter: str, above: Ballot, for_s: float) -> None:
        writer = self.writer
        if self.is_leading(now) and writer.phase == WRITING:
            if above > writer.ballot and now > self._renewed_at + _PATIENCE_BEATS * self._timing.beat_s:
                # A failed candidate has reached this voter, and only a higher ballot wins the voter back.
                self._renewed_at = now
                self._begin_ballot(now)
            return
        self._refused.add(voter)
        self._overtaken = self._overtaken or above > writer.ballot
        lost = not voters.can_reach_quorum(self.electorate(), self._refused)
        # A candidate only reads a device that has a leader, so that leader would get no notes from it.
        is_leader_back = voter in self.note_devices and for_s > 0
        # In phase 2 the other voters may still choose the ledger. If two candidates yielded to each other, neither
        # would be elected.
        if lost and above > writer.ballot and for_s <= 0 and writer.phase == WRITING:
            self._begin_ballot(now)
        elif lost or (writer.phase == PREPARING and (self._overtaken or is_leader_back)):
            self._abandon_ballot(now, for_s)

    def _detect_lost_write(self, voter: str, body: Blocks) -> None:
        """Mark a store as suspect if it asks for a ledger that it had acknowledged before we sent this request."""
        known = self.writer.acknowledged.get(voter)
        if known is not None and known.store_id == body.store_id != "" and body.request >= known.known_from:
            self.store_ids.mark_suspect(voter, body.store_id)
            del self.writer.acknowledged[voter]

    def _handle_acceptance(self, now: float, voter: str, sent: SentWrite, promise: Promise) -> None:
        writer = self.writer
        self._refused.discard(voter)  # an earlier refusal only meant that it was still bound to another leader
        self.alone.note_accepted(voter, sent, promise.store_id)
        if writer.phase == PREPARING and sent.bal != sent.mbal:
            writer.record_promise(voter, promise)
            self._finish_phase_one(now)
        elif writer.phase == WRITING and sent.bal == sent.mbal:
            writer.record_acknowledgement(voter, promise.store_id, sent)
            self._count_acknowledgements(now)

    def _count_acknowledgements(self, now: float) -> None:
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
        self.leads_until = max(
            self.leads_until, leader_time_limits.authority_end(self.acknowledged_at, self.authority_s)
        )
        if not self.leads and now < self.leads_until:
            self.leads = self.elected = self.alone.has_led = True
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
        self.highest = self._seen = forced_quorum_generations.first_ballot(later)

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
        self._acceptor = Acceptor(now, self.blocks, self._configured.timing, self.store_id)
        self.writer.own = own
        self.writer.committed = own.version
        self.store_ids.suspects.clear()
        self.arbiter.absent = False
        if survives or self.alone.has_yielded:
            self.alone.restore_vote()  # any writes that this store has lost belonged to another generation

    def restore_slot(self, device: str) -> None:
        """Replace our block of an abandoned generation on a quorum device. The write counts for no ballot.

        Only a complete vote file is sure to have everything that the slot held before that generation.
        """
        if self.roll.has_complete_history and device in self.disks.by_name:
            block = self.writer.next_block(self.leads, self.sends_disk_heartbeat)
            self._out.append(WriteDisk(device, 0, block, replaces=True))

    # ---- with a ping tie-breaker

    def handle_ping_round(self, now: float, began_at: float) -> None:
        """Handle a round of pings that reached the targets."""
        self.arbiter.record_round(now, began_at)
        self.alone.cast_vote(now, self.is_leading(now))
        if self.writer.phase == WRITING:
            self._count_acknowledgements(now)
        else:
            self._finish_phase_one(now)

    def may_start(self, now: float) -> bool:
        """Return whether this node may start the groups that its ledger assigns to it (rule 9).

        With a ping tie-breaker, a new leader first waits for the other node's leases to end, because that node may have
        taken a group without our knowledge.
        """
        return not self.roll.gate.is_closed and (
            not self.leads
            or now >= self.led_at + self.roll.ledger.wait_s(self._timing)
            or not voters.has_vote(self.electorate(), voters.ARBITER, voters.PING)
        )

    def yield_to_peer(self, now: float, reason: str) -> None:
        """Stop leading and voting until this store is discarded, because the other node's ledger has won a
        split brain.
        """
        self.alone.withdraw_vote(reason)
        self.resign(now)
        self.writer.stop()
