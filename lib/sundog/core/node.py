"""The state machine of one node: events go in and effects come out.

This module only dispatches; the modules beside it make the decisions. Every step ends in the same way, whichever event
began it. The node applies the newly chosen ledger, the leader plans, the local groups follow the ledger, and the
failfast deadline follows the lease. State that must be durable is stored by the first effect, before any frame is sent.
"""

from dataclasses import replace
from typing import Mapping, Optional

from sundog.config.model import Cluster
from sundog.core.dispatch import handlers
from sundog.core.generation import Generation
from sundog.core.group import mirrors, placement
from sundog.core.group.placement import Placement
from sundog.core.hearing import Hearing
from sundog.core.heartbeats import Heartbeats
from sundog.core.lead import fencing, plan
from sundog.core.lead.draft import View
from sundog.core.lead.forcing import Survivor
from sundog.core.leading import Leading
from sundog.core.ledger import events, formats
from sundog.core.ledger.effects import Effect, Forget, Send, Store, Stored
from sundog.core.ledger.frames import Ask, Heartbeat
from sundog.core.ledger.ledger import GroupEntry, Ledger
from sundog.core.ledger.requests import OfflineGroup, OnlineGroup, RequestEnvelope
from sundog.core.member import clocks
from sundog.core.state import State
from sundog.core.tending import Tending

_DISK = "disk:"  # a disk heartbeat is recorded as traffic on the link with this prefix


class Node:
    """The core of one coordinator.

    `stored` is the content of this node's last Store effect. `boot` identifies the current boot of the host.
    """

    def __init__(self, cluster: Cluster, name: str, boot: events.Boot, stored: Stored) -> None:
        state = self._state = State(cluster, name, boot, stored)
        self.name = name
        self.boot = boot
        self.voting = state.voting
        self.links = state.links
        self._out = state.out
        self._peers = state.peers
        self._following = state.following
        self._agent = state.agent
        self._asking = state.asking
        self._fork = state.fork
        self._heartbeats = Heartbeats(state)
        self._tending = Tending(state)
        self._leading = Leading(state, self._heartbeats)
        self._generation = Generation(state, self._heartbeats)
        self._hearing = Hearing(state, self._heartbeats, self._leading, self._generation)
        self.counters = self._hearing.counters
        self._stored = stored
        self._reported: tuple[object, ...] = ()
        self._handlers = handlers(events.Event, "on_", self, self._hearing, self._tending, self._generation)

    # ---- read-only state

    @property
    def cluster(self) -> Cluster:
        """This node's configuration, with the timing that is currently active."""
        return self._state.cluster

    @property
    def ledger(self) -> Ledger:
        return self._state.ledger

    @property
    def leader(self) -> Optional[str]:
        """The leader, as far as this node knows."""
        return self._state.leader

    @property
    def assigned(self) -> Mapping[str, str]:
        """The groups that must be assumed active here when the coordinator starts, with values as in `Adopted`."""
        return self._agent.assigned(self.ledger)

    @property
    def unsure(self) -> bool:
        """Whether more groups may be active here than the node knows of. If so, failfast stays armed."""
        return self._agent.unsure

    @property
    def lease_until(self) -> Optional[float]:
        """The end of this node's last lease, or None if it has had no lease since its coordinator started."""
        return self._following.lease_until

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
        return self.voting.leads_until if self.voting.leads else float("-inf")

    @property
    def parting(self) -> Mapping[str, float]:
        """The nodes that have announced their shutdown, and since when. Empty unless this node leads."""
        return {} if self._state.leadership is None else self._state.leadership.leaving

    def heard(self, node: str) -> Mapping[str, float]:
        """Return when each link last delivered anything from `node`."""
        return self._peers.heard_on(node)

    def link_states(self, now: float, node: str) -> Mapping[str, str]:
        """Return the state of each link to `node`: up, lost, down or never (core/lead/links.py).

        Disk heartbeats appear as links named "disk:NAME".
        """
        return self.links.states(now, self._peers, node)

    def leader_view(self, now: float) -> Optional[View]:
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
            plan.nodes_seen(view, self.ledger)
            if view is not None
            else placement.nodes_by_ledger(self.cluster, self.ledger, {self.name: self._heartbeats.unfit})
        )
        return placement.place(self.cluster.groups[group], nodes, self.ledger)

    def known(self, group: str) -> Mapping[str, str]:
        """Return the identities of the group's resources, for example "pool tank" -> its GUID."""
        return mirrors.known(self.ledger.groups.get(group, GroupEntry()))

    def survivor(self, now: float) -> Survivor:
        """Return this node's state, as `sundog quorum force` needs it."""
        return self._generation.survivor(now)

    def fence_wanted(self, node: str, boot_id: str) -> bool:
        """Return whether a fence operation in progress should continue."""
        return self._state.leadership is not None and fencing.wanted(
            self._state.leadership.proofs, node, boot_id, self.ledger, self.cluster
        )

    def wake_at(self, now: float) -> float:
        """Return the earliest time at which a Tick can have an effect, at most one heartbeat interval from now."""
        voting = self.voting
        at = self._heartbeats.next_at
        if voting.quiet_until < at:
            at = min(at, voting.stand_at())
        if voting.leads:
            at = min(at, voting.leads_until)
            if self._state.leadership is not None and not voting.writer.busy:
                at = min(at, self._state.leadership.plan_at)
        return max(at, now)

    # ---- steps

    def step(self, now: float, event: events.Event) -> list[Effect]:
        """Process an event at time `now` of this node's clock. Return the effects, to be carried out in order."""
        self._state.now = now
        self._leading.proposed = False
        if type(event) is events.Heard and event.body is None and now < self.wake_at(now):
            # A duplicate frame from another link only shows that the link works, and no timer is due.
            self._hearing.on_heard(now, event)
            return []
        timing = self._state.timing
        self.voting.start(now)
        self._generation.start(now)
        self._handlers[type(event)](now, event)
        self.voting.check(now)
        if self._state.leadership is not None and not self.voting.leading(now):
            # This must precede the heartbeat, so that a leader that was paused stops announcing itself.
            self._state.leadership = None
            self._state.say(
                "LEADER-LOST",
                "warning",
                f"{self.name} is no longer the leader: a majority of the voters did not acknowledge it in time",
            )
        if not self._is_answered(now, event):
            if now >= self._heartbeats.next_at:
                self._heartbeats.beat(now)
            self._conclude(now)
        if self._state.timing is not timing:
            self._heartbeats.next_at = now
        effects = list(self._out)
        self._out.clear()
        voting = self.voting
        if (
            voting.blocks is not self._stored.blocks
            or voting.highest != self._stored.highest
            or self.ledger is not self._stored.ledger
        ):
            self._stored = replace(
                self._stored,
                blocks=voting.blocks,
                highest=voting.highest,
                ledger=self.ledger,
                distrust=self._stored.distrust if voting.roll.distrust else "",
            )
            effects.insert(0, Store(self._stored))
        return effects

    def _is_answered(self, now: float, event: events.Event) -> bool:
        """Return whether the event is a heartbeat that gave the leader nothing else to do, as most do."""
        leadership = self._state.leadership
        return (
            type(event) is events.Heard
            and type(event.body) is Heartbeat
            and leadership is not None
            and not leadership.dirty
            and self.voting.leading(now)
            and self.voting.chosen is None
            and not self._fork.gives_way
            and now < self.wake_at(now)
        )

    def _conclude(self, now: float) -> None:
        if self._fork.gives_way:
            self._give_way()
        self._leading.lead(now)
        self._leading.renew(now)
        self._tending.reconcile(now)
        report = (self._agent.reports, self._heartbeats.unfit, self._heartbeats.strays)
        if report != self._reported:
            self._reported = report
            self._heartbeats.report(now)
            self._leading.lead(now)
            self._tending.reconcile(now)
        self._tending.answer_permits()
        self._out += self._following.fetch(now, self.ledger, self._state.digest, self.leader or self.name)

    def _give_way(self) -> None:
        """Discard the losing ledger of a split brain, once no group is active here and the winner has acknowledged."""
        if not self._agent.active and self._fork.is_known and not self._fork.forgotten:
            self._fork.forgotten = True
            self._out.append(Forget(self._fork.gives_way))

    # ---- events

    def on_tick(self, now: float, event: events.Tick) -> None:
        """Do nothing: every step ends by checking the timers."""

    def on_disk_answered(self, now: float, event: events.DiskAnswered) -> None:
        for node in self.voting.disk_answered(now, self._generation.screened(now, event)):
            if node in self._peers.peers:
                self._peers.pulse(now, _DISK + event.holder, node)

    def on_operator_disabled(self, now: float, event: events.OperatorDisabled) -> None:
        # svcadm disables only the group's own instance, which is enabled again if the group is in use.
        self._forward(self._asking.from_smf(now, OfflineGroup(event.group)))

    def on_operator_enabled(self, now: float, event: events.OperatorEnabled) -> None:
        self._forward(self._asking.from_smf(now, OnlineGroup(event.group, self.name)))

    def on_requested(self, now: float, event: events.Requested) -> None:
        self._forward(self._asking.requested(now, RequestEnvelope(event.ask, event.request, self._state.digest)))

    def _forward(self, ask: Ask) -> None:
        if self._state.leadership is not None:
            self._state.leadership.asked(self.name, ask)
        elif self.leader is not None:
            self._out.append(Send(self.leader, ask))

    def on_configured(self, now: float, event: events.Configured) -> None:
        self._state.configure(event.cluster)

    def on_fence_done(self, now: float, event: events.FenceDone) -> None:
        if self._state.leadership is None:
            self._out.append(fencing.line(event))
        else:
            self._state.leadership.fence_done(now, event, self._state.timing.timeout_s)

    def on_arbitrated(self, now: float, event: events.Arbitrated) -> None:
        self._fork.answering = dict(event.answering)
        self.voting.arbitrated(now, event.began_at)

    def on_preflight(self, now: float, event: events.Preflight) -> None:
        self._heartbeats.unfit = {**event.unfit, **formats.SHOWN}

    def on_rechecked(self, now: float, event: events.Rechecked) -> None:
        self._heartbeats.rechecks = event.results

    def on_strays_found(self, now: float, event: events.StraysFound) -> None:
        self._heartbeats.strays = event.reports

    def on_clock_jumped(self, now: float, event: events.ClockJumped) -> None:
        self._state.say("CLOCK-JUMPED", "warning", clocks.said(self.name, event.by_s))
        self._following.doubt()
        self.voting.doubt(now)
        self._heartbeats.next_at = now
