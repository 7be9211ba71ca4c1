"""One node's machine: events in, effects out, and nothing else. It dispatches; the modules beside it decide.

A step ends the same way whatever began it: what was chosen is learned, the leader plans, the groups here follow the
ledger, failfast's deadline follows the lease, and what must be durable goes out first.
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

_DISK = "disk:"  # a pulse on a disk counts as heard on the link of this name


class Node:
    """`stored` is what the last Store of this node held, `boot` the life of the host that it runs in."""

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

    # ---- what others may look at

    @property
    def cluster(self) -> Cluster:
        """This node's configuration, with the timing that is in force."""
        return self._state.cluster

    @property
    def ledger(self) -> Ledger:
        return self._state.ledger

    @property
    def leader(self) -> Optional[str]:
        """Who leads, as far as this node knows."""
        return self._state.leader

    @property
    def assigned(self) -> Mapping[str, str]:
        """What of it must be taken to be active here when its daemon starts: group -> as in Adopted."""
        return self._agent.assigned(self.ledger)

    @property
    def unsure(self) -> bool:
        """May there be more here than is known? Then failfast is not disarmed."""
        return self._agent.unsure

    @property
    def lease_until(self) -> Optional[float]:
        """When this node's lease ends, or ended; None: it has had none since its daemon started."""
        return self._following.lease_until

    @property
    def leased_from(self) -> float:
        """When the heartbeat left that this lease answers."""
        return self._following.leased_from

    @property
    def detached(self) -> bool:
        """May this run of the daemon end while its groups run on? Failfast is disarmed then."""
        return self._tending.detached

    @property
    def leads_until(self) -> float:
        """Until when this node leads; in the past when it does not."""
        return self.voting.leads_until if self.voting.leads else float("-inf")

    @property
    def parting(self) -> Mapping[str, float]:  # nodes that have said that they end, where this one leads
        return {} if self._state.leadership is None else self._state.leadership.leaving

    def heard(self, node: str) -> Mapping[str, float]:
        """When each link last brought something from `node`."""
        return self._peers.heard_on(node)

    def link_states(self, now: float, node: str) -> Mapping[str, str]:
        """Each link to `node`, and "disk:NAME" for pulses: up | lost | down | never (links.py)."""
        return self.links.states(now, self._peers, node)

    def leader_view(self, now: float) -> Optional[View]:
        """What this node plans by while it leads; None if it does not."""
        leadership = self._state.leadership
        return (
            None
            if leadership is None
            else leadership.view(now, self.cluster, self._peers, self._fork.view(self.voting.arbiter.absent))
        )

    def explain(self, now: float, group: str) -> Placement:
        """Why the group would go where; raises KeyError for a group that is not configured."""
        view = self.leader_view(now)
        nodes = (
            plan.nodes_seen(view, self.ledger)
            if view is not None
            else placement.nodes_by_ledger(self.cluster, self.ledger, {self.name: self._heartbeats.unfit})
        )
        return placement.place(self.cluster.groups[group], nodes, self.ledger)

    def known(self, group: str) -> Mapping[str, str]:
        """What tells the things of a group from others of their names: "pool tank" -> its GUID."""
        return mirrors.known(self.ledger.groups.get(group, GroupEntry()))

    def survivor(self, now: float) -> Survivor:
        """What `sundog quorum force` needs to know of this node."""
        return self._generation.survivor(now)

    def fence_wanted(self, node: str, boot_id: str) -> bool:
        """Should a Fence that is under way be gone on with?"""
        return self._state.leadership is not None and fencing.wanted(
            self._state.leadership.proofs, node, boot_id, self.ledger, self.cluster
        )

    def wake_at(self, now: float) -> float:
        """The earliest instant at which a Tick can matter; at most a beat away."""
        voting = self.voting
        at = self._heartbeats.next_at
        if voting.quiet_until < at:
            at = min(at, voting.stand_at())
        if voting.leads:
            at = min(at, voting.leads_until)
            if self._state.leadership is not None and not voting.writer.busy:
                at = min(at, self._state.leadership.plan_at)
        return max(at, now)

    # ---- a step

    def step(self, now: float, event: events.Event) -> list[Effect]:
        """Take an event at an instant of this node's clock; the effects are to be carried out in order."""
        self._state.now = now
        self._leading.proposed = False
        if type(event) is events.Heard and event.body is None and now < self.wake_at(now):
            # The copy of a frame that came over another link: only that it came is new, and nothing else is due.
            self._hearing.on_heard(now, event)
            return []
        timing = self._state.timing
        self.voting.start(now)
        self._generation.start(now)
        self._handlers[type(event)](now, event)
        self.voting.check(now)
        if self._state.leadership is not None and not self.voting.leading(now):
            # Before the beat: who was paused must not go on to tell others that it leads.
            self._state.leadership = None
            self._state.say(
                "LEADER-LOST", "warning", f"{self.name} leads no longer: no majority has acknowledged it in time"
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
        """Was it a heartbeat that the leader has only answered? Most are: then nothing else is due."""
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
        """When nothing is active here any more, as the other knows, forget the ledger that is not the cluster's."""
        if not self._agent.active and self._fork.is_known and not self._fork.forgotten:
            self._fork.forgotten = True
            self._out.append(Forget(self._fork.gives_way))

    # ---- events

    def on_tick(self, now: float, event: events.Tick) -> None:
        """Time alone: the end of every step looks at the clock."""

    def on_disk_answered(self, now: float, event: events.DiskAnswered) -> None:
        for node in self.voting.disk_answered(now, self._generation.screened(now, event)):
            if node in self._peers.peers:
                self._peers.pulse(now, _DISK + event.holder, node)

    def on_operator_disabled(self, now: float, event: events.OperatorDisabled) -> None:
        # Only the group's own instance is disabled by that; it is enabled again if somebody uses the group.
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
