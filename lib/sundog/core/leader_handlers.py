"""Runs the leader's duties on this node: planning, proposing ledger changes and granting leases."""

from collections import deque
from collections.abc import Sequence

from sundog.core.heartbeats import HeartbeatSender
from sundog.core.lead import fence_status, journal_entries
from sundog.core.lead.leader_state import Leadership, PendingHeartbeat
from sundog.core.lead.ledger_size import Measure
from sundog.core.lead.silent_sites import SiteWait
from sundog.core.ledger import forced_quorum_generations
from sundog.core.ledger.ledger import Ledger
from sundog.core.member import join
from sundog.core.messages.frames import GroupReport, Heartbeat
from sundog.core.messages.replicas import ReplicaBeat
from sundog.core.node_state import NodeState
from sundog.core.replica import lag_bound
from sundog.core.vote.voter_changes import VoterPresence
from sundog.messages import msg

_FIRST_PROBE_BEATS = 0.25  # heartbeat intervals from an election to the leader's next probe
_MAX_EARLY_HEARTBEATS = 64  # two heartbeats from each of 32 nodes


class LeaderHandlers:
    """Connects the voting layer with the `Leadership` that exists while this node leads."""

    def __init__(self, state: NodeState, heartbeats: HeartbeatSender, measure: Measure | None = None) -> None:
        self._measure = measure
        self._state = state
        self.name = state.name
        self.boot = state.boot
        self._out = state.out
        self._voting = state.voting
        self._following = state.following
        self._peers = state.peers
        self._heartbeats = heartbeats
        self.early_heartbeats: deque[PendingHeartbeat] = deque(
            maxlen=_MAX_EARLY_HEARTBEATS
        )  # received while this node was not the leader
        self._proposed_groups = lag_bound.BoundedGroups()
        self.proposed = False  # whether a ledger has been proposed in this step

    def lead(self, now: float) -> None:
        """Apply the newly chosen ledger, plan the next one and propose it.

        At most one ledger is proposed per step, so that each ledger is on disk before the next is written.
        """
        voting = self._voting
        while True:
            chosen = voting.chosen
            voting.chosen = None
            if chosen is not None:
                self._apply_chosen_ledger(chosen)
            if voting.elected:
                self.proposed = True  # the election itself has proposed the inherited ledger
                self._become_leader(now)
            leadership = self._state.leadership
            if leadership is not None and leadership.queries and voting.is_leading(now):
                fork = self._state.fork.view(voting.arbiter.absent)
                leadership.answer_queries(
                    leadership.view(now, self._state.cluster, self._peers, fork), self._state.ledger
                )
            if (
                leadership is None
                or voting.writer.is_busy
                or not voting.is_leading(now)
                or not (leadership.dirty or now >= leadership.plan_at)
            ):
                return
            if self.proposed:
                leadership.plan_at = now
                return
            agreed = join.is_config_everywhere(self._state.digest, self._state.ledger, self._peers, self.name)
            present = VoterPresence(
                voting.roll.responding_voters(now),
                voting.store_ids.suspects,
                agreed,
                voting.roll.acknowledgement_ages(now),
                locations=voting.roll.locator.locations,
                silent=voting.roll.list_silent_voters(now),
            )
            leadership.abandoned = self._state.former.abandoned
            ledger = leadership.plan(
                now,
                self._state.cluster,
                self._peers,
                self._state.ledger,
                present,
                self._state.fork.view(voting.arbiter.absent),
                voting.writer.timeout_s,
                self._measure,
            )
            self._stop_own_unassigned_groups(now)
            if ledger is not None:
                self.proposed = True
                voting.propose(now, ledger)

    def _become_leader(self, now: float) -> None:
        voting = self._voting
        voting.elected = False
        ballot = voting.writer.ballot
        self._following.become_leader(ballot, self._state.ledger.version)
        early = [waiting for waiting in self.early_heartbeats if now < waiting[0] + self._state.timing.timeout_s]
        self._state.leadership = Leadership(now, self.name, ballot, voting.led_at, self._state.asking, early, self._out)
        self._state.leadership.long_leased_at = voting.long_leased_at
        self._state.continuity.record_new_leader(now)
        self._state.leadership.site_wait = SiteWait(follows_break=not self._state.continuity.saw_succession)
        self._state.log(
            "LEADER-ELECTED",
            "notice",
            msg(
                "{node} leads the cluster, ballot {ballot}",
                node=self.name,
                ballot=forced_quorum_generations.ballot_number(ballot),
            ),
        )
        self._peers.forget_heartbeats(now, self.name)
        self._heartbeats.send_heartbeat(now)
        self._state.leadership.announce(self._state.other_nodes(), self._state.ledger.version)
        # The nodes reply with heartbeats, which earn leases only after a majority has acknowledged another probe.
        self._heartbeats.next_at = min(self._heartbeats.next_at, now + _FIRST_PROBE_BEATS * self._state.timing.beat_s)

    def _apply_chosen_ledger(self, ledger: Ledger) -> None:
        before = self._state.ledger
        self._state.learn_ledger(ledger)
        if self._state.leadership is not None and ledger.version > before.version:
            self._state.leadership.handle_chosen_ledger(self._state.now, before, ledger, self._state.other_nodes())
        elif self._voting.elected and 0 < before.version < ledger.version:
            # The leader that proposed it may have logged nothing, and the cluster history does not record formats.
            self._out += journal_entries.describe_format_change(before, ledger)

    def _stop_own_unassigned_groups(self, now: float) -> None:
        """Stop groups that are active here without an assignment, if this leader is not a member yet.

        Any other node would be refused by the leader, but no node sends a refusal to the leader itself.
        """
        own = self._peers.peers[self.name].beat
        if own is None or self._state.is_member(self.name, self.boot.boot_id):
            return
        wrong = join.unassigned_groups(self.name, own, self._state.ledger)
        if wrong:
            self._state.stop_groups_after_refusal(
                now,
                msg(
                    "{node} has active groups that are not assigned to it: {groups}",
                    node=self.name,
                    groups=", ".join(wrong),
                ),
                msg("they are being stopped"),
            )

    # ---- leases

    def renew_after_delay(self, now: float) -> None:
        """Renew the authority and the lease of a single host whose coordinator was too slow to do so in time.

        This is an ordinary probe, which the only voter acknowledges within the step. No lease becomes longer, so none
        has to be withdrawn when a second node is added.
        """
        if self._voting.leads_itself_only and not (self._voting.is_leading(now) and self._following.has_lease(now)):
            self._voting.run_interval(now)
            self.renew_leases(now)

    def renew_leases(self, now: float) -> None:
        """Renew the leases of the followers and of the leader itself.

        The same rule applies to both: the leader's probes take the place of its heartbeats.
        """
        if self._state.leadership is None or not self._voting.is_leading(now):
            return
        self._grant_due_leases(now, self._state.leadership)
        if self._state.leadership.has_chosen_plan:
            self._state.continuity.record_quorum(
                self._voting.acknowledged_at, self._state.timing.timeout_s, self._following.lease_until
            )
        if not self._is_own_loss_bounded(now):
            return
        if self._state.is_member(self.name, self.boot.boot_id):
            lease_s = self._state.ledger.lease_s(self._state.timing, self.name)
            self._following.renew_lease(self._voting.acknowledged_at, lease_s)
            self._peers.record_lease(now, self.name, self.boot.boot_id, self._voting.acknowledged_at)

    def _is_own_loss_bounded(self, now: float) -> bool:
        if self._voting.acknowledged_at <= self._following.leased_from:
            return True  # the lease is not extended
        return self._is_loss_bounded(self.name, self._heartbeats.replicas.build_beats(now), self._state.agent.reports)

    def _is_loss_bounded(self, node: str, beats: Sequence[ReplicaBeat], reports: Sequence[GroupReport]) -> bool:
        """Return whether a lease keeps the node's standbys within `max_loss`, by both the chosen and the proposed
        ledger (rule 17).
        """
        chosen = self._state.ledger
        proposed = self._voting.writer.own.ledger or chosen
        lease_s = chosen.lease_s(self._state.timing, node)
        listed = (self._state.bounded_groups.of_owner(node, chosen), self._proposed_groups.of_owner(node, proposed))
        return all(lag_bound.allows_lease(groups, beats, reports, lease_s) for groups in listed if groups)

    def can_grant_lease(self, now: float, leadership: Leadership, node: str, boot_id: str, body: Heartbeat) -> bool:
        """Return whether this boot of the node may get a lease for the heartbeat `body`."""
        proposed = self._voting.writer.own.ledger or self._state.ledger
        return (
            self._state.is_member(node, boot_id)
            and not join.could_restart_released_group(node, boot_id, body.groups, self._state.ledger, proposed)
            and fence_status.is_leasable(leadership.proofs.status_of(node, boot_id))
            and now < self._peers.unresponsive_at(node, boot_id)
        )

    def _grant_due_leases(self, now: float, leadership: Leadership) -> None:
        """Grant leases for the heartbeats that are due, to the nodes that are still eligible."""
        for pending in leadership.pop_due_heartbeats(self._voting.acknowledged_at):
            _, node, boot_id, beat = pending
            if self.can_grant_lease(now, leadership, node, boot_id, beat):
                if not self._is_loss_bounded(node, beat.replicas, beat.groups):
                    leadership.withhold_lease(pending)
                    continue
                self._peers.record_lease(now, node, boot_id, beat.sent_at)
                ledger = self._state.ledger
                leadership.grant(node, beat, ledger.version, ledger.lease_s(self._state.timing, node))
