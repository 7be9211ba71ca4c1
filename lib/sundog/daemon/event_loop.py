"""The coordinator's event loop: it feeds events to the pure core, and has the effects carried out in order.

A `VoteStore` effect is durable before any later effect of the same step begins. Ticks come at the time that the core
asks for (`Node.wake_at`); nothing here sleeps or polls. Points in time are seconds on the loop's clock, which is
monotonic.
"""

import asyncio
from collections import deque
from collections.abc import Callable, Sequence
from typing import Protocol

from sundog import runtime
from sundog.config.model import Cluster
from sundog.core.ledger.ledger import Ledger
from sundog.core.member.clock_jumps import ClockJumpDetector
from sundog.core.messages import events
from sundog.core.messages.effects import Effect
from sundog.core.node import Node
from sundog.messages import msg

_MIN_TICK_DELAY_S = 0.001
_LATE_FRACTION = 0.25  # a tick that is late by this fraction of `timing.timeout` is logged
_LATE_LOG_INTERVAL_S = 60.0


class StepListener(Protocol):
    """The calls that the event loop makes around each step of the core, in the order in which it makes them."""

    def admit_event(self, now: float, event: events.Event) -> bool:
        """Return whether this node may still act. If it may not, the event is dropped."""

    def handle_clock_jump(self) -> None: ...

    def before_step(self, now: float, event: events.Event) -> None: ...

    def follow_configuration(self, old: Cluster) -> None:
        """Follow a change of the ledger or of the configuration, which was `old` before."""

    def after_step(self, now: float, event: events.Event, before: Ledger, effects: Sequence[Effect]) -> None:
        """Carry out the effects of a step. `before` is the ledger as the step found it."""

    def expect_tick(self, at: float) -> None: ...

    def handle_idle(self) -> None:
        """React to the state of the core, now that no event is queued."""

    def after_tick(self, now: float) -> None: ...


class EventLoop:
    """Steps the core. `listener` must be set before `start`."""

    listener: StepListener

    def __init__(
        self,
        loop: asyncio.AbstractEventLoop,
        node: Node,
        cluster: Cluster,
        log: Callable[[str, str, str], None],
        before_effects: Callable[[], None],
    ) -> None:
        self._loop = loop
        self._node = node
        self._log = log
        self.before_effects = before_effects
        self.cluster = cluster  # the configuration of which the listener has last been told
        self._clocks = ClockJumpDetector(cluster.timing.guard_s, cluster.timing.timeout_s)
        self._late_logged_at = float("-inf")
        self._queue: deque[events.Event] = deque()
        self._is_started = False
        self._is_processing = False
        self._closed = False
        self._tick: asyncio.TimerHandle | None = None

    def start(self, adopted: events.Adopted) -> None:
        """Run the core's first step, which tells it the groups that run here, and then those of earlier events."""
        self._is_started = True
        self._queue.appendleft(adopted)
        self.submit(events.Tick())

    def submit(self, *new_events: events.Event) -> None:
        """Submit events to the core, in order.

        Events that arise while effects are carried out are queued behind them. Those before `start` wait for it.
        """
        if self._closed:
            return
        self._queue.extend(new_events)
        if self._is_processing or not self._is_started:
            return
        # The flag stays set if a step fails: the daemon cannot continue from half a step's effects, and ends.
        self._is_processing = True
        try:
            while self._queue:
                event = self._queue.popleft()
                self._step(event)
        except BaseException as error:
            self._loop.call_exception_handler(
                {"message": msg("processing {name}", name=type(event).__name__), "exception": error}
            )
            raise
        self._is_processing = False
        self._schedule_tick()
        self.listener.handle_idle()

    def _step(self, event: events.Event) -> None:
        now = self._loop.time()
        if not self.listener.admit_event(now, event):
            return
        jump_s = self._clocks.check_for_jump(now, runtime.current().time())
        if jump_s:
            self.listener.handle_clock_jump()
            self._queue.appendleft(event)
            event = events.ClockJumped(jump_s)
        self.listener.before_step(now, event)
        before = self._node.ledger
        effects = self._node.step(now, event)
        self.before_effects()
        if self._node.ledger is not before or self._node.cluster is not self.cluster:
            self.propagate_config()
        elif not effects and isinstance(event, events.FrameReceived) and event.body is None:
            return  # most frames are copies from another link, which concern no other component
        self.listener.after_step(now, event, before, effects)

    def propagate_config(self) -> None:
        """Pass the core's active configuration and timeouts on to the listener."""
        old = self.cluster
        self.cluster = self._node.cluster
        self.listener.follow_configuration(old)
        timing = self.cluster.timing
        if timing != old.timing:
            self._clocks.retime(timing.guard_s, timing.timeout_s)

    def _schedule_tick(self) -> None:
        now = self._loop.time()
        at = max(self._node.wake_at(now), now + _MIN_TICK_DELAY_S)
        if self._tick is not None:
            # An early tick costs less than a new timer for every frame, and it schedules the next tick.
            if self._tick.when() <= at:
                return
            self._tick.cancel()
        self._tick = self._loop.call_at(at, self._on_tick)
        self.listener.expect_tick(at)

    def _on_tick(self) -> None:
        assert self._tick is not None
        late_s = self._loop.time() - self._tick.when()
        now = self._loop.time()
        self._tick = None
        if (
            late_s > _LATE_FRACTION * self.cluster.timing.timeout_s
            and not self.cluster.single  # a single host has no lease to lose
            and now >= self._late_logged_at + _LATE_LOG_INTERVAL_S
        ):
            self._late_logged_at = now
            self._log(
                "LOOP-LATE",
                "warning",
                msg(
                    "the coordinator was delayed by {late_s:.3f} s: this host or its root disk is too slow for "
                    "a timeout of {timeout_s:g} s",
                    late_s=late_s,
                    timeout_s=self.cluster.timing.timeout_s,
                ),
            )
        self.submit(events.Tick())
        self.listener.after_tick(now)

    def close(self) -> None:
        self._closed = True  # ignore events that are still in transit
        if self._tick is not None:
            self._tick.cancel()
