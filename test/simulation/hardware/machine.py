"""A simulated host with its coordinator, which feeds events to the real core and carries out its effects.

Effects are carried out in order. A fault can be set to strike between two of them (`fuse`), so that the host loses
power, the coordinator dies, or everything freezes in the middle of a step.
"""

from collections import deque
from collections.abc import Callable
from dataclasses import replace
from typing import TYPE_CHECKING, Any

from simulation.hardware.host import Call, SimulatedHost
from simulation.hardware.network import Frame
from simulation.hardware.rechecks import Rechecker
from simulation.timeline import Clock
from sundog.config.model import Timing
from sundog.core.ledger import incarnation
from sundog.core.member.clock_jumps import ClockJumpDetector
from sundog.core.messages import effects, events
from sundog.core.messages.effects import Effect
from sundog.core.messages.events import Boot, Event
from sundog.core.messages.requests import AttachNode, LeaderRequest
from sundog.core.node import Node
from sundog.core.vote._leader_contacts import LeaderContacts

if TYPE_CHECKING:
    from simulation.world import World

_TICK = events.Tick()
_SHORTEST_TICK_S = 0.001
_SOCKET_BUFFER = 500

PermitAnswer = Callable[[effects.AnswerPermit | None], None]


class Machine(SimulatedHost):
    """A host and its coordinator. Pending effects are lost when the coordinator dies."""

    def __init__(self, world: "World", key: str, name: str, hostid: str, clock: Clock) -> None:
        super().__init__(world, key, name, hostid, clock)
        self.run = 0  # unique for each run of a coordinator
        self.node: Node | None = None
        self._contacts: LeaderContacts | None = None  # as the last coordinator has left them in /var/run
        self.rechecker = Rechecker(self)
        self.stalled = False
        self.fetching: effects.FetchConfig | None = None  # the last order
        self.fuse: tuple[int, Callable[[Machine], None]] | None = None
        self._is_file_edited = False
        self._stale_step = False  # the pending effects were decided before a pause
        self._effects: deque[Effect] = deque()
        self._is_step_private = True  # no effect of the current step has reached another node, a device or a group
        self._stores = 0  # number of pending `Store` effects
        self._carrying = self._taking = False
        self._deferred_calls: deque[Call] = deque()
        self._permits: dict[int, tuple[str, str, PermitAnswer]] = {}
        self._asks = self._armed_in = 0
        self._tick_due = self._wake = float("inf")
        self._carry: dict[type, Callable[[Any], None]] = {
            effects.Send: self._send,
            effects.SendEmptyFrame: self._greet,
            effects.Store: self._store,
            effects.WriteDisk: self._write_disk,
            effects.Activate: self._activate,
            effects.Restart: self._restart,
            effects.Deactivate: self._deactivate,
            effects.Fence: self._fence,
            effects.ReadPower: self._read_power,
            effects.FindOwnController: self._find_own_controller,
            effects.PingNeighbours: self._ping_neighbours,
            effects.AnnounceReset: self._announce_reset,
            effects.SetDeadline: self._set_deadline,
            effects.AnswerPermit: self._answer_permit,
            effects.AnswerRestart: self._answer_restart,
            effects.AnswerRequest: self._answer_request,
            effects.FetchConfig: self._fetch_config,
            effects.JournalMessage: self._journal,
            effects.ExitMisconfigured: self._leave,
            effects.RestartCoordinator: self._restart_coordinator,
            effects.DiscardVoteFile: self._discard_ledger,
            effects.SetReplicaOrders: self._set_replica_orders,
        }

    @property
    def leads(self) -> bool:
        return self.node is not None and self.node.leader == self.name

    @property
    def is_idle(self) -> bool:
        """Whether all effects of the last step have been carried out."""
        return not self._effects

    def is_compatible_with(self, other: "Machine") -> bool:
        """Return whether the two hosts accept each other's frames, as net/frame_cluster_id.py decides."""
        return self.timing.timeout_s == other.timing.timeout_s or any(
            machine.node is not None and machine.node.ledger.timeouts is not None for machine in (self, other)
        )

    # ---- host faults

    def power_off(self, why: str = "power cut") -> None:
        if self.power:
            super().power_off(why)
            self.stalled = self._stale_step = False
            self.fuse = None

    def suspend(self) -> None:
        if self.power and not self.frozen:
            super().suspend()
            self._stale_step = bool(self._effects)

    def edit_timeout(self, timeout_s: float) -> None:
        """Change the timeout in this host's file alone, which gives the file a digest that the ledger does not name."""
        self.timeout_s = timeout_s
        self._is_file_edited = True

    # ---- the coordinator

    def start_daemon(self) -> None:
        """Start sundogd as svc.startd does. It reads its stored state, and adopts the running groups."""
        if not self.power or self.node is not None or self.left or self.smf is None:
            return
        self.incarnation = incarnation.next_incarnation(self.incarnation, booted=self.ran_in != self.boot)
        self.ran_in = self.boot
        self.world.runs += 1
        self.run = self.world.runs
        cluster = self.world.known_cluster(self)
        if self.timeout_s is not None:
            if self._is_file_edited and self.timeout_s != cluster.timing.timeout_s:
                cluster = replace(cluster, source=f"{cluster.source}, timeout {self.timeout_s}")
            cluster = replace(cluster, timing=Timing(self.timeout_s))
        self.node = Node(
            cluster,
            self.name,
            Boot(self.boot_id, self.incarnation, self.hostid, self.distrusted),
            self.stored,
        )
        self.node.voting.inherit_contacts(self._contacts)
        self._tick_due = self._wake = float("inf")
        self.disturbed_at = self.world.now
        self.timing = self.leased_by = cluster.timing
        self.pace = self.node.cluster.timing
        self._clocks = ClockJumpDetector(self.pace.guard_s, self.pace.timeout_s)
        self.world.invariants.daemon_started(self)
        self.rechecker = Rechecker(self)
        self.handle_event(events.Adopted(self.smf.adopted(), self.deadline))
        if self.world.pings is not None:
            self.world.pings.start(self)
        if self.unfit:
            self.handle_event(events.PreflightChecked(dict(self.unfit)))
        self.world.strays.report(self)
        self.monitor.connected()
        self.rechecker.follow()

    def kill_daemon(self) -> None:
        if self.node is None:
            return
        self.world.note(self.key, "daemon ends")
        self._contacts = self.node.voting.list_contacts()
        if self._is_step_private and any(type(effect) is effects.Store for effect in self._effects):
            self.world.invariants.forget_unstored_ledger(self)
        self.node, self.stalled, self.disturbed_at = None, False, self.world.now
        self._effects.clear()
        self._deferred_calls.clear()
        waiting = self._permits
        self._permits = {}
        for _, _, answer in waiting.values():
            self.later(0.01, answer, None)

    def stall(self) -> None:
        """Stall only the coordinator. Failfast and SMF keep running."""
        if self.node is not None and not self.stalled:
            self.stalled, self.disturbed_at = True, self.world.now
            self.world.note(self.key, "daemon stalled")

    def resume(self) -> None:
        if self.stalled:
            self.stalled, self.disturbed_at = False, self.world.now
            self.world.note(self.key, "daemon goes on")
            self._resume()

    def _resume(self) -> None:
        """Resume the coordinator: first the rest of its step, then the deferred calls."""
        self._carry_out()
        self._run_deferred()
        if self.node is not None:
            self.handle_event(_TICK)

    def _run_deferred(self) -> None:
        """Run the deferred calls in order. Calls that result from them join the end of the queue."""
        if self._taking or not self._deferred_calls:
            return
        self._taking = True
        while (
            self._deferred_calls
            and not self._effects
            and not self.frozen
            and not self.stalled
            and self.node is not None
        ):
            call, args = self._deferred_calls.popleft()
            call(*args)
        self._taking = False

    # ---- steps of the core

    def daemon_later(self, delay_s: float, call: Callable[..., None], *args: Any) -> None:
        """Schedule a call like `later`. The coordinator's exit also cancels it, and a stall defers it."""
        self.world.timeline.at(self.world.timeline.now + delay_s, self._due_daemon, self.run, call, args)

    def _due_daemon(self, run: int, call: Callable[..., None], args: tuple[Any, ...]) -> None:
        if run == self.run and self.node is not None:
            if self.frozen or self.stalled:
                self._deferred_calls.append((call, args))
            else:
                call(*args)

    def handle_event(self, event: Event) -> None:
        """Pass one event to the core, and carry out the effects."""
        if self.node is None:
            return
        if self.frozen or self.stalled or self._effects:
            self._deferred_calls.append((self.handle_event, (event,)))
            return
        now = self.clock.read()
        if self.deadline is not None and now >= self.deadline:
            self.reset("the daemon finds its deadline passed")
            return
        by_s = self._clocks.check_for_jump(now, self.world.now + self.wall_s)
        if by_s:
            self._deferred_calls.appendleft((self.handle_event, (event,)))
            event = events.ClockJumped(by_s)
        self.world.steps += 1
        self._stores = 0
        self._is_step_private = True
        for effect in self.world.step_core(self, self.node, now, event):
            self._effects.append(effect)
            if type(effect) is effects.Store:
                self._stores += 1
                self.rechecker.follow()
        self._follow_timing(self.node)
        self._carry_out()
        self._end_step(now)

    def _follow_timing(self, node: Node) -> None:
        if node.cluster.timing.timeout_s != self.pace.timeout_s:
            self.pace = node.cluster.timing
            self._clocks.retime(self.pace.guard_s, self.pace.timeout_s)
        self.leased_by = node._following.leased_by

    def _attach(self, node: Node) -> None:
        """Ask to attach as daemon/handover/detach_leaving_groups_running.py does: once this run has armed failfast,
        until the ledger records it.
        """
        if (
            node.ledger.is_detached(self.name, self.boot_id)
            and self._armed_in == self.run
            and node.ledger.detached[self.name].incarnation < self.incarnation
        ):
            self.request(AttachNode(self.name, self.boot_id, self.incarnation))

    def _end_step(self, now: float) -> None:
        if self.node is None:
            return  # an effect of this step has ended the coordinator
        self.world.invariants.check_step(self, now)
        if not self._effects:
            self._run_deferred()
            self._arm_tick()

    def _carry_out(self) -> None:
        if self._carrying:
            return
        self._carrying = True
        run = self.run
        while self._effects and self.run == run and not self.frozen and not self.stalled:
            effect = self._effects.popleft()
            self._is_step_private &= isinstance(effect, (effects.JournalMessage, effects.SetDeadline))
            self._carry[type(effect)](effect)
            if self.fuse is not None and self.run == run:
                self._count_down_fuse()
        self._carrying = False
        self._stale_step = self._stale_step and bool(self._effects)

    def _count_down_fuse(self) -> None:
        left, fault = self.fuse or (0, Machine.freeze)
        self.fuse = (left - 1, fault)
        if left <= 1:
            self.fuse = None
            self.world.note(self.key, "in the middle of a step:")
            fault(self)

    def _arm_tick(self) -> None:
        if self.node is None:
            return
        now = self.clock.read()
        wake_at = self.node.wake_at(now)
        soonest = now + _SHORTEST_TICK_S
        self._wake = self.clock.true_time(wake_at if wake_at > soonest else soonest)
        if self._wake < self._tick_due:
            self._tick_due = self._wake
            self.world.timeline.at(self._wake, self._tick, self.run, self._wake)

    def _tick(self, run: int, due: float) -> None:
        if run != self.run or due != self._tick_due or self.node is None:
            return
        self._tick_due = float("inf")
        if self.frozen or self.stalled:
            return
        if self._wake > self.world.timeline.now + 1e-7:
            self._tick_due = self._wake
            self.world.timeline.at(self._wake, self._tick, run, self._wake)
        else:
            self.handle_event(_TICK)
            if self.node is not None:
                self._attach(self.node)

    def receive(self, run: int, link: str, frame: Frame) -> None:
        """Receive a frame, unless it was sent to an earlier run of this coordinator."""
        if self.node is None or run != self.run:
            return
        if self.frozen or self.stalled:
            if len(self._deferred_calls) < _SOCKET_BUFFER:
                self._deferred_calls.append((self.receive, (run, link, frame)))
            return
        over = frame.came_over.setdefault(run, [])
        if link in over or self.world.is_from_replaced_run(self, frame):
            return
        over.append(link)
        body = frame.body if len(over) == 1 else None
        self.handle_event(events.FrameReceived(link, frame.sender, frame.boot_id, frame.incarnation, body))

    # ---- requests to the coordinator

    def ask_permit(self, group: str, resource: str, answer: PermitAnswer) -> bool:
        if self.node is None:
            return False
        self._asks += 1
        self._permits[self._asks] = (group, resource, answer)
        self.handle_event(events.PermitRequested(self._asks, group, resource))
        return True

    def request(self, request: LeaderRequest) -> str:
        """Submit an operator's request on this host. Return the key under which `world.answers` will have the reply."""
        self._asks += 1
        ask = f"{self.name}:{self.incarnation}.{self.boot_id}.{self._asks}"
        self.world.orders.record(request)
        self.handle_event(events.Requested(ask, request))
        return ask

    # ---- effects

    def _set_deadline(self, effect: effects.SetDeadline) -> None:
        self.deadline, self.deadline_by = effect.at, self.leased_by
        self._armed_in = 0 if effect.at is None else self.run
        if not self._stale_step and effect.at is not None:
            self.record_lease(effect.at)
        self.world.invariants.check_deadline(self)
        self._apply_final_deadline()
        if effect.request_id:
            self.daemon_later(0.001, self.handle_event, events.DeadlineAcknowledged(effect.request_id))

    def _apply_final_deadline(self) -> None:
        if self.final_deadline is not None and (self.deadline is None or self.deadline > self.final_deadline):
            self.deadline = self.final_deadline
        self._arm_failfast()

    def _announce_reset(self, effect: effects.AnnounceReset) -> None:
        """Set the final deadline. The frames are further effects, so that a fault can strike before or between them."""
        if self.final_deadline is None:
            self.final_deadline = self.clock.read() + effect.within_s
        self._apply_final_deadline()
        self._effects.extendleft(reversed(effect.frames))

    def _read_power(self, effect: effects.ReadPower) -> None:
        self.world.note(self.key, f"reads the power of {effect.node}")
        self.world.devices[effect.node].read_power(self, effect)

    def _ping_neighbours(self, effect: effects.PingNeighbours) -> None:
        if self.key not in self.world.unplugged or not self.world.has_routers:
            self.daemon_later(0.001, self.handle_event, events.NeighboursPinged(self.world.has_routers))

    def _find_own_controller(self, effect: effects.FindOwnController) -> None:
        self.daemon_later(0.1, self.handle_event, events.OwnControllerFound(self.controller))

    def _send(self, effect: effects.Send) -> None:
        if self._stores:
            self.world.invariants.fail("I3", f"{self.key} sends {effect.body} before its state is durable")
        self.world.wire.send(self, effect.to, effect.body)

    def _greet(self, effect: effects.SendEmptyFrame) -> None:
        self.world.wire.send(self, effect.to, None)

    def _store(self, effect: effects.Store) -> None:
        before = self.stored
        self.stored = effect.stored
        self._stores -= 1
        self.world.invariants.check_store(self, before)
        if self.world.store_s:
            self.stalled = True
            self.world.timeline.at(self.world.timeline.now + self.world.store_s, self._durable, self.run)

    def _durable(self, run: int) -> None:
        if run == self.run and self.stalled:
            self.stalled = False
            self._resume()

    def _write_disk(self, effect: effects.WriteDisk) -> None:
        self.world.partitions[effect.device].exchange(self, effect)

    def _activate(self, effect: effects.Activate) -> None:
        if self.deadline is not None and self.clock.read() >= self.deadline:
            return  # like the daemon: failfast is about to reset this host
        if not self.world.invariants.generations.check_action(self, f"starts {effect.group}", effect.group):
            return
        # An order from before a pause starts nothing, because its methods still have to ask for permits.
        if not self._stale_step and not self.is_expiry_undetected:
            self.world.invariants.check_epoch(self, effect)
        assert self.smf is not None
        self.world.strays.stop(self.key, effect.group)
        self.smf.activate(effect)

    def _restart(self, effect: effects.Restart) -> None:
        self.world.note(self.key, f"restarts {effect.group}.{effect.epoch} {effect.resource}: {effect.reason}")
        assert self.smf is not None
        self.world.recovery_checker.check_restart(self, effect)
        self.smf.restart(effect)

    def _answer_restart(self, effect: effects.AnswerRestart) -> None:
        self.world.note(self.key, f"SMF restarts {effect.group}.{effect.resource}: {effect.refusal or 'allowed'}")
        assert self.smf is not None
        if not effect.refusal:
            self.world.recovery_checker.check_restart(self, effect)
        self.smf.restart_answered(effect)

    def _deactivate(self, effect: effects.Deactivate) -> None:
        self.world.note(self.key, f"deactivate {effect.group}.{effect.epoch}: {effect.reason}")
        assert self.smf is not None
        self.world.invariants.check_stop(self, effect.group)
        self.smf.deactivate(effect)

    def _fence(self, effect: effects.Fence) -> None:
        if self.clock.read() >= self.node.leads_until:
            self.daemon_later(
                0.0, self.handle_event, events.FenceDone(effect.node, effect.boot_id, False, "leads no longer")
            )
            return
        if not self.world.invariants.generations.check_action(self, f"fences {effect.node}"):
            return
        self.world.note(self.key, f"fences {effect.node}: {effect.reason}")
        self.world.devices[effect.node].order(self, effect)

    def _answer_permit(self, effect: effects.AnswerPermit) -> None:
        # If the rest of the step was decided before a pause, so was this reply.
        decided_in = self._suspended - self._stale_step
        if effect.permit is not None:
            self.world.strays.check_permit(self, *self._permits[effect.request_id][:2])
        self.later(0.001, self._deliver_permit, *self._permits.pop(effect.request_id), effect, decided_in)

    def _deliver_permit(
        self, group: str, resource: str, answer: PermitAnswer, effect: effects.AnswerPermit, suspended: int
    ) -> None:
        """Deliver a permit. Like the daemon, ask again if it was granted before a pause."""
        if suspended == self._suspended or effect.permit is None:
            answer(effect)
        elif not self.ask_permit(group, resource, answer):
            answer(None)

    def _answer_request(self, effect: effects.AnswerRequest) -> None:
        self.world.answers[effect.request_id] = effect

    def _fetch_config(self, effect: effects.FetchConfig) -> None:
        self.world.fetch(self, effect)

    def _set_replica_orders(self, effect: effects.SetReplicaOrders) -> None:
        self.world.replication.give_orders(self, effect.orders)

    def _journal(self, effect: effects.JournalMessage) -> None:
        self.world.journal(self, effect)

    def _leave(self, effect: effects.ExitMisconfigured) -> None:
        self.left = effect.reason
        self.kill_daemon()

    def _restart_coordinator(self, effect: effects.RestartCoordinator) -> None:
        self.kill_daemon()
        self.later(0.3, self.start_daemon)

    def _discard_ledger(self, effect: effects.DiscardVoteFile) -> None:
        """Discard the vote file and exit. SMF restarts the coordinator."""
        self.world.note(self.key, f"forgets: {effect.reason}")
        self.world.discarded_ledgers += 1
        self.world.invariants.check_ledger_discard(self)
        self.kill_daemon()
        self.lose_vote_file()
        self.later(0.3, self.start_daemon)
