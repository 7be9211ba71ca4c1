"""The state machine of one node: events go in and effects come out.

This module only dispatches; the modules beside it make the decisions. Every step ends in the same way, whichever event
began it. The node applies the newly chosen ledger, the leader plans, the local groups follow the ledger, and the
failfast deadline follows the lease. State that must be durable is stored before any frame is sent.
"""

from collections.abc import Mapping
from dataclasses import replace
from math import inf

from sundog.config.model import Cluster
from sundog.core.disk_relay import DISK_LINK_PREFIX, DiskRelay
from sundog.core.dispatch_tables import build_dispatch_table
from sundog.core.frame_handlers import FrameHandlers
from sundog.core.group import pool_device_records
from sundog.core.group_handlers import GroupHandlers
from sundog.core.heartbeats import HeartbeatSender
from sundog.core.lead import fence_status, fencing, ledger_planner
from sundog.core.lead.forced_quorum import Survivor
from sundog.core.lead.ledger_size import Measure
from sundog.core.lead.planning_types import LeaderView
from sundog.core.leader_handlers import LeaderHandlers
from sundog.core.ledger import formats
from sundog.core.ledger._features import is_obsolete
from sundog.core.ledger._node_readiness import (
    decode_readiness,
)
from sundog.core.ledger.ledger import OFFLINE, GroupEntry, Ledger
from sundog.core.ledger_generation_filter import GenerationFilter
from sundog.core.member import clock_jumps
from sundog.core.member.power_readings import Verification
from sundog.core.messages import events
from sundog.core.messages.effects import (
    AnnounceReset,
    DiscardVoteFile,
    Effect,
    JournalMessage,
    Send,
    SetDeadline,
    Store,
    VoteState,
)
from sundog.core.messages.frames import Ask, Heartbeat
from sundog.core.messages.requests import OfflineGroup, OnlineGroup, RequestEnvelope
from sundog.core.node_state import NodeState
from sundog.core.placement import group_placement
from sundog.core.placement.group_placement import Placement
from sundog.core.proof_handlers import ProofHandlers
from sundog.core.replica_handlers import ReplicaHandlers
from sundog.kinds import FIRST_IMPORT
from sundog.messages import msg


class Node:
    """The core of one coordinator.

    `stored` is the content of this node's last Store effect. `boot` identifies the current boot of the host.
    `measure` returns the encoded size of a ledger; without it, a ledger may have any size.
    """

    def __init__(
        self, cluster: Cluster, name: str, boot: events.Boot, stored: VoteState, measure: Measure | None = None
    ) -> None:
        if not stored.ledger.version and is_obsolete(stored.ledger.format):
            stored = replace(stored, ledger=replace(stored.ledger, format=formats.OLDEST))  # as a new cluster begins
        state = self._state = NodeState(cluster, name, boot, stored)
        self.name = name
        self.boot = boot
        self.voting = state.voting
        self.links = state.links
        self.former = state.former
        self.gate = state.gate
        self.disk_relay = DiskRelay(state)
        self._out = state.out
        self._peers = state.peers
        self._following = state.following
        self._agent = state.agent
        self._asking = state.asking
        self._fork = state.fork
        self._replicas = ReplicaHandlers(state)
        self._heartbeats = HeartbeatSender(state, self._replicas)
        self._proofs = ProofHandlers(state)
        self._tending = GroupHandlers(state, self._replicas, self._proofs)
        self._leading = LeaderHandlers(state, self._heartbeats, measure)
        self._generation = GenerationFilter(state, self._heartbeats)
        self._hearing = FrameHandlers(state, self._heartbeats, self._leading, self._generation, self._proofs)
        self.counters = self._hearing.counters
        self._stored = stored
        self._has_ended = False
        self._reported: tuple[object, ...] = ()
        parts = (self._hearing, self._tending, self._generation, self._replicas, self._proofs, state.linked_quorum)
        self._handlers = build_dispatch_table(events.Event, "on_", self, *parts)

    # ---- read-only state

    @property
    def cluster(self) -> Cluster:
        """This node's configuration, with the timing that is currently active."""
        return self._state.cluster

    @property
    def ledger(self) -> Ledger:
        return self._state.ledger

    @property
    def leader(self) -> str | None:
        """The leader, as far as this node knows."""
        return self._state.leader

    @property
    def assigned(self) -> Mapping[str, str]:
        """The groups that must be assumed active here when the coordinator starts, with values as in `Adopted`."""
        return self._agent.assumed_states(self.ledger)

    @property
    def unsure(self) -> bool:
        """Whether more groups may be active here than the node knows of. If so, failfast stays armed."""
        return self._agent.unsure

    @property
    def lease_until(self) -> float | None:
        """The end of this node's last lease, or None if it has had no lease since its coordinator started."""
        return self._following.lease_until

    @property
    def has_newest_ledger(self) -> bool:
        """Whether the leader has confirmed, with a lease, that it has no ledger newer than this node's."""
        return self._following.may_start_until(self.ledger.version) is not None

    @property
    def leased_from(self) -> float:
        """The send time of the heartbeat that earned the current lease."""
        return self._following.leased_from

    @property
    def detached(self) -> bool:
        """Whether this coordinator may exit while its groups keep running. If so, failfast is disarmed."""
        return self._tending.detached

    @property
    def leads_until(self) -> float:
        """The end of this node's authority as leader. The time is in the past if the node does not lead."""
        return self.voting.leads_until if self.voting.leads else -inf

    @property
    def nodes_shutting_down(self) -> Mapping[str, float]:
        """The nodes that have announced their shutdown, and since when. Empty unless this node leads."""
        leadership = self._state.leadership
        if leadership is None:
            return {}
        members = self.ledger.members
        announced = [node for node, member in members.items() if self._peers.has_announced_shutdown(node, member)]
        return {**dict.fromkeys(announced, leadership.elected_at), **leadership.leaving}

    def last_heard_by_link(self, node: str) -> Mapping[str, float]:
        """Return when each link last delivered anything from `node`."""
        return self._peers.last_heard_by_link(node)

    def last_frame_at(self, node: str, boot_id: str) -> float:
        """Return when a frame from this boot last arrived, on a link or through a quorum device."""
        return self._peers.last_frame_at(node, boot_id)

    def list_relayed_nodes(self, now: float) -> list[str]:
        """Return the members that are alive, but are heard only through a quorum device (core/disk_relay.py)."""
        since = now - self.cluster.timing.timeout_s
        members = self._peers.list_relayed_members(self.ledger)
        return sorted(name for name in members if self._peers.last_heard(name) >= since)

    def list_other_side(self, now: float) -> list[str]:
        """Return the nodes that have a quorum on their links, if this node has no link to them."""
        return sorted(self._state.linked_quorum.list_other_side(now))

    def find_carrier(self, now: float, node: str) -> str | None:
        """Return the node or quorum device through which `node` is heard, if that is the only way."""
        return self.links.find_carrier(now, self._peers, node)

    def link_states(self, now: float, node: str) -> Mapping[str, str]:
        """Return the state of each link to `node`: up, lost, down or never (core/lead/link_health.py).

        Disk heartbeats appear as links named "disk:NAME".
        """
        return self.links.states(now, self._peers, node)

    def leader_view(self, now: float) -> LeaderView | None:
        """Return the view from which this node plans, or None if it is not the leader."""
        leadership = self._state.leadership
        return (
            None
            if leadership is None
            else leadership.view(now, self.cluster, self._peers, self._fork.view(self.voting.arbiter.absent))
        )

    def explain(self, now: float, group: str) -> Placement:
        """Return where the group would be placed, and why. Raises KeyError if the group is not configured."""
        view = self.leader_view(now)
        nodes = (
            ledger_planner.node_availability(view, self.ledger)
            if view is not None
            else group_placement.conditions_from_ledger(self.cluster, self.ledger, {self.name: self._heartbeats.unfit})
        )
        return group_placement.place_group(self.cluster.groups[group], nodes, self.ledger)

    @property
    def not_ready(self) -> Mapping[str, str]:
        """The groups that this node cannot start, each with the reason, encoded as in its heartbeats."""
        return self._heartbeats.unfit.entries

    def count_restarts(self, now: float) -> dict[str, dict[str, int]]:
        """Return, by group and resource, the restarts on this node that still count against the restart limit."""
        return self._agent.count_restarts(now)

    def resource_identities(self, group: str) -> Mapping[str, str]:
        """Return the identities of the group's resources, for example "pool tank" -> its GUID."""
        entry = self.ledger.groups.get(group, GroupEntry())
        resources = self.cluster.groups[group].resources if group in self.cluster.groups else ()
        identities = pool_device_records.identities_with_devices(entry, resources)
        has_new_pool = any(key.startswith("pool ") and key not in identities for key in entry.exclusive_resources)
        return {**identities, FIRST_IMPORT: ""} if has_new_pool and entry.state != OFFLINE else identities

    def build_survivor_report(self, now: float) -> Survivor:
        """Return this node's state, as `sundog quorum force` needs it."""
        return self._generation.build_survivor_report(now)

    def is_fence_wanted(self, node: str, boot_id: str) -> bool:
        """Return whether a fence operation in progress should continue."""
        return self._state.leadership is not None and fencing.is_fence_wanted(
            self._state.leadership.proofs, node, boot_id, self.ledger, self.cluster
        )

    def is_fence_ordered(self, node: str, boot_id: str) -> bool:
        """Return whether an operator's request to fence this boot is still open."""
        leadership = self._state.leadership
        return leadership is not None and fence_status.boot_key(node, boot_id) in leadership.proofs.ordered

    def fence_verification(self, node: str) -> Verification | None:
        """Return whether a power loss of `node` would be acted on before its lease expires, if this node knows."""
        return self._proofs.verification_of(node)

    def build_reset_announcement(self) -> AnnounceReset | None:
        """Return the effect that should precede a reset of this host which the core has not ordered, if any."""
        return self._proofs.build_announcement()

    def wake_at(self, now: float) -> float:
        """Return the earliest time at which a Tick can have an effect, at most one heartbeat interval from now."""
        if self._has_ended:
            return now + self._state.timing.beat_s
        voting = self.voting
        at = self._heartbeats.next_at
        if voting.quiet_until < at:
            at = min(at, voting.candidacy_at())
        if voting.leads:
            at = min(at, voting.leads_until)
            if self._state.leadership is not None and not voting.writer.is_busy:
                at = min(at, self._state.leadership.plan_at)
        return max(at, now)

    # ---- steps

    def step(self, now: float, event: events.Event) -> list[Effect]:
        """Process an event at time `now` of this node's clock. Return the effects, to be carried out in order."""
        if self._has_ended:
            return []
        self._state.now = now
        self._leading.proposed = False
        if type(event) is events.FrameReceived and event.body is None and now < self.wake_at(now):
            # A duplicate frame from another link only shows that the link works, and no timer is due.
            self._hearing.on_frame_received(now, event)
            return []
        timing = self._state.timing
        self.voting.start(now)
        self._generation.start(now)
        self._leading.renew_after_delay(now)
        if type(event) is events.FrameReceived:
            if self.disk_relay.is_from_outside_leader(now, event):
                event = event._replace(body=None)
            self.disk_relay.record_link_frame(now, event)
        self._handlers[type(event)](now, event)
        self.voting.check_timers(now)
        if self._state.leadership is not None and not self.voting.is_leading(now):
            # This must precede the heartbeat, so that a leader that was paused stops announcing itself.
            self._state.leadership = None
            self._state.log("LEADER-LOST", "warning", self._describe_lost_leadership(now, event))
        if not self._is_routine_heartbeat(now, event):
            if now >= self._heartbeats.next_at:
                self.disk_relay.update_relaying(now)
                self._heartbeats.run_interval(now)
                self._proofs.run_interval(now)
            self._finish_step(now)
        if self._state.timing is not timing:
            self._heartbeats.next_at = now
        if self.former.is_abandoned(self.voting.generation):
            self._has_ended = True
            return self._generation.return_to_former(self._stored)
        effects = self.gate.screen_effects(self._out)
        self._out.clear()
        self.disk_relay.attach_notes(now, effects)
        self._heartbeats.next_at = min(self._heartbeats.next_at, self.disk_relay.find_next_write_at(now))
        voting = self.voting
        if (
            voting.blocks is not self._stored.blocks
            or voting.highest != self._stored.highest_ballot
            or self.ledger is not self._stored.ledger
            or self.former.vote is not self._stored.former
            or self.former.abandoned != self._stored.abandoned
        ):
            self._stored = replace(
                self._stored,
                blocks=voting.blocks,
                highest_ballot=voting.highest,
                ledger=self.ledger,
                former=self.former.vote,
                abandoned=self.former.abandoned,
                distrust=self._stored.distrust if voting.roll.distrust else "",
            )
            effects.insert(0, Store(self._stored))
        if self._state.is_evicted:
            # The groups write until the reset, so it must not wait for the root disk.
            effects.sort(key=lambda effect: not isinstance(effect, (JournalMessage, SetDeadline)))
        return effects

    def _describe_lost_leadership(self, now: float, event: events.Event) -> str:
        if type(event) is events.ClockJumped:
            return msg(
                "{node} is no longer the leader: its clock has jumped, so it must be elected again", node=self.name
            )
        successor = self._following.current_leader(now)
        if successor is not None:
            return msg(
                "{node} is no longer the leader: {successor} has been elected", node=self.name, successor=successor
            )
        if self.voting.roll.is_removed or self._following.is_config_long_outdated(now):
            return msg("{node} is no longer the leader: it does not have the active configuration", node=self.name)
        return msg(
            "{node} is no longer the leader: a majority of the voters did not acknowledge it in time", node=self.name
        )

    def _is_routine_heartbeat(self, now: float, event: events.Event) -> bool:
        """Return whether the event is a heartbeat that gave the leader nothing else to do, as most do."""
        leadership = self._state.leadership
        return (
            type(event) is events.FrameReceived
            and type(event.body) is Heartbeat
            and leadership is not None
            and not leadership.dirty
            and self.voting.is_leading(now)
            and self.voting.chosen is None
            and not self._fork.yield_reason
            and now < self.wake_at(now)
        )

    def _finish_step(self, now: float) -> None:
        if self._fork.yield_reason:
            self._discard_ledger_if_stopped()
        self._proofs.hand_to_leader(now)
        self._leading.lead(now)
        self._leading.renew_leases(now)
        self._tending.reconcile(now)
        report = (
            self._agent.reports,
            self._heartbeats.unfit.entries,
            self._heartbeats.strays,
            self._heartbeats.lost_networks,
            self._replicas.final_progress,
            self._replicas.copy_states,
            self._state.digest,
        )
        if report != self._reported:
            self._reported = report
            self._heartbeats.send_heartbeat(now)
            self._leading.lead(now)
            self._tending.reconcile(now)
        self._tending.answer_permits()
        if self.leader is not None or not self.voting.roll.may_need_configuration:
            self._out += self._following.fetch_config_if_outdated(
                now, self.ledger, self._state.digest, self.leader or self.name
            )

    def _discard_ledger_if_stopped(self) -> None:
        """Discard the losing ledger of a split brain, once no group is active here and the winner has acknowledged."""
        if not self._agent.active and self._fork.is_acknowledged and not self._fork.forgotten:
            self._fork.forgotten = True
            self._out.append(DiscardVoteFile(self._fork.yield_reason))

    # ---- events

    def on_tick(self, now: float, event: events.Tick) -> None:
        """Do nothing: every step ends by checking the timers."""

    def on_disk_replied(self, now: float, event: events.DiskReplied) -> None:
        self._state.look_for_eviction(event.blocks or ())
        event = self._generation.screen_blocks(now, event)
        if self._state.has_sites_to_await:
            self._state.continuity.record_device_read(now, event.blocks or (), self._state.timing.timeout_s)
        for node in self.voting.handle_device_reply(now, event):
            if node in self._peers.peers:
                self._peers.record_disk_heartbeat(now, DISK_LINK_PREFIX + event.device, node)
        for frame in self.disk_relay.read_notes(now, event.device, event.blocks or ()):
            self._hearing.on_frame_received(now, frame)

    def on_operator_disabled(self, now: float, event: events.OperatorDisabled) -> None:
        # The operator has stopped only the group's own unit, which starts again if the group is in use.
        self._forward_to_leader(self._asking.add_external(now, OfflineGroup(event.group)))

    def on_operator_enabled(self, now: float, event: events.OperatorEnabled) -> None:
        # A script or an `svcadm clear` can cause this too, so it must not count as the decision for a takeover.
        group = self.cluster.groups.get(event.group)
        request = OnlineGroup(event.group, self.name, avoids_manual_standby=bool(group and group.has_manual_standbys))
        self._forward_to_leader(self._asking.add_external(now, request))

    def on_requested(self, now: float, event: events.Requested) -> None:
        self._forward_to_leader(
            self._asking.add(now, RequestEnvelope(event.request_id, event.request, self._state.digest))
        )

    def _forward_to_leader(self, ask: Ask) -> None:
        if self._state.leadership is not None:
            self._state.leadership.receive_request(self.name, ask)
        elif self.leader is not None:
            self._out.append(Send(self.leader, ask))

    def on_configured(self, now: float, event: events.Configured) -> None:
        self._state.configure(event.cluster)

    def on_fence_done(self, now: float, event: events.FenceDone) -> None:
        if self._state.leadership is None:
            self._out.append(fencing.journal_entry(event))
        else:
            self._state.leadership.record_fence_result(now, event, self._state.timing.timeout_s)

    def on_ping_targets_reached(self, now: float, event: events.PingTargetsReached) -> None:
        self._fork.answering = dict(event.answering)
        self.voting.handle_ping_round(now, event.began_at)

    def on_rollout_failed(self, now: float, event: events.RolloutFailed) -> None:
        self._following.record_failed_rollout(event.version)

    def on_host_identified(self, now: float, event: events.HostIdentified) -> None:
        self._heartbeats.traits = event.traits

    def on_preflight_checked(self, now: float, event: events.PreflightChecked) -> None:
        self._heartbeats.unfit = decode_readiness({**event.not_ready, **formats.SHOWN})

    def on_deadline_acknowledged(self, now: float, event: events.DeadlineAcknowledged) -> None:
        self._state.shortening.record_acknowledgement(now, event.request_id)
        self._heartbeats.send_heartbeat(now)

    def on_rechecked(self, now: float, event: events.Rechecked) -> None:
        self._heartbeats.rechecks = event.results

    def on_contacts_listed(self, now: float, event: events.ContactsListed) -> None:
        self.disk_relay.record_contacts(now, event)

    def on_networks_checked(self, now: float, event: events.NetworksChecked) -> None:
        self._heartbeats.lost_networks = event.lost
        self._state.agent.cut_off_groups = {group for loss in event.lost for group in loss.groups}

    def on_panic_found(self, now: float, event: events.PanicFound) -> None:
        self._heartbeats.has_panicked = True

    def on_strays_found(self, now: float, event: events.StraysFound) -> None:
        self._heartbeats.strays = event.reports

    def on_clock_jumped(self, now: float, event: events.ClockJumped) -> None:
        self._state.log("CLOCK-JUMPED", "warning", clock_jumps.describe_jump(self.name, event.by_s))
        self._following.handle_clock_jump()
        self._state.continuity.record_clock_jump(event.by_s)
        self.voting.handle_clock_jump(now)
        self._heartbeats.next_at = now
