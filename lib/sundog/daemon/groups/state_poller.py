"""Polls the states of all units: every second, and sooner when a change is expected.

Changes are expected after a method's outcome, and while a group stops. While no group starts or stops, and the service
manager knows that no state has changed, its last result is used again.
"""

import asyncio
from collections.abc import Callable, Collection
from concurrent.futures import Executor

from sundog.daemon.groups.state_machine import ACTIVE, IDLE, GroupStateMachine
from sundog.daemon.tasks import TaskSet, next_aligned
from sundog.errors import SundogError
from sundog.platforms.service_manager import ServiceManager
from sundog.system import host_speed
from sundog.units import UnitStates

POLL_INTERVAL_S = 1.0
_STOP_POLL_DELAYS_S = (0.02, 0.03, 0.05, 0.05, 0.1, 0.15, 0.25)
_AFTER_OUTCOME_S = 0.01
_FAST_POLL_PERIOD_S = 0.5
_FAST_POLL_INTERVAL_S = 0.03


class StatePoller:
    """`tracks` returns the state machines of the groups. `apply_states` takes a poll's start time and its result."""

    def __init__(
        self,
        loop: asyncio.AbstractEventLoop,
        pool: Executor,
        manager: ServiceManager,
        tasks: TaskSet,
        tracks: Callable[[], Collection[GroupStateMachine]],
        apply_states: Callable[[float, UnitStates], None],
        log: Callable[..., None],
    ) -> None:
        self._loop = loop
        self._pool = pool
        self._manager = manager
        self._tasks = tasks
        self._tracks = tracks
        self._apply_states = apply_states
        self._log = log
        self._timer: asyncio.TimerHandle | None = None
        self._is_polling = False
        self._not_before = 0.0  # a pause as long as the last poll leaves CPU time for the methods
        self._poll_again = False
        self._stop_poll_index = 0
        self._polled_at = float("-inf")  # start time of the last finished poll
        self._after_poll: dict[Callable[[], None], float] = {}  # each with the time from which a poll counts
        self._fast_until = 0.0
        self.last_error = ""  # of the last poll

    def begin(self) -> None:
        self._schedule(POLL_INTERVAL_S)

    def close(self) -> None:
        if self._timer is not None:
            self._timer.cancel()

    def follow_outcome(self) -> None:
        """Poll for the state that follows a failed method, or a stop method that the coordinator has ordered."""
        self._stop_poll_index = 0
        self._schedule(_AFTER_OUTCOME_S)

    def follow_stop_request(self) -> None:
        self._stop_poll_index = 0
        self._schedule(_STOP_POLL_DELAYS_S[0])

    def begin_fast_polls(self) -> None:
        """Poll often for a moment, because a change is expected that no method will report."""
        self._fast_until = self._loop.time() + host_speed.scale(_FAST_POLL_PERIOD_S)
        self._schedule(_AFTER_OUTCOME_S)

    def end_fast_polls(self) -> None:
        self._fast_until = 0.0

    def poll_if_older(self, at: float, then: Callable[[], None]) -> bool:
        """Return whether the states are older than `at`.

        If so, poll at once, and call `then` when a newer poll has finished.
        """
        if self._polled_at >= at:
            return False
        self._after_poll.setdefault(then, at)
        self._schedule(0.0)
        return True

    def _schedule(self, delay_s: float) -> None:
        """Make sure that a poll begins within `delay_s`."""
        if self._is_polling:
            self._poll_again = self._poll_again or delay_s < POLL_INTERVAL_S
            return
        now = self._loop.time()
        within_s = host_speed.scale(delay_s)
        at = max(next_aligned(now, within_s) if delay_s == POLL_INTERVAL_S else now + within_s, self._not_before)
        if self._timer is not None:
            if self._timer.when() <= at:
                return
            self._timer.cancel()
        self._timer = self._loop.call_at(at, self._start_poll)

    def _start_poll(self) -> None:
        self._timer = None
        is_steady = not self._after_poll and all(track.phase in (IDLE, ACTIVE) for track in self._tracks())
        unchanged = self._manager.recall_states() if is_steady else None
        if unchanged is None:
            self._is_polling = True
            self._tasks.start_task(self._poll())
        else:
            self._apply_states(self._loop.time(), unchanged)
            self._schedule(self._next_delay_s())

    async def _poll(self) -> None:
        began_at = self._loop.time()
        try:
            states = await self._loop.run_in_executor(self._pool, self._manager.states)
        except SundogError as error:
            if str(error) != self.last_error:
                self.last_error = str(error)
                self._log("SVCS-FAILED", "error", self.last_error)
        else:
            self.last_error = ""
            self._apply_states(began_at, states)
        self._is_polling = False
        self._not_before = self._loop.time() + min(self._loop.time() - began_at, host_speed.scale(POLL_INTERVAL_S))
        self._schedule(self._next_delay_s())
        self._polled_at = began_at
        for then in [then for then, at in self._after_poll.items() if at <= began_at]:
            del self._after_poll[then]
            then()

    def _next_delay_s(self) -> float:
        if self._poll_again:
            self._poll_again = False
            return _AFTER_OUTCOME_S
        if any(track.is_stopping for track in self._tracks()):
            self._stop_poll_index += 1
            return _STOP_POLL_DELAYS_S[min(self._stop_poll_index, len(_STOP_POLL_DELAYS_S) - 1)]
        return _FAST_POLL_INTERVAL_S if self._loop.time() < self._fast_until else POLL_INTERVAL_S
