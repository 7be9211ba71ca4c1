"""The main loop of monitord's worker process.

One thread schedules the checks and evaluates their results. Each check and each connection has its own thread.
"""

import os
import queue
import threading
import time
from typing import Any, Callable

from sundog import version
from sundog.control.client import CONTROL
from sundog.monitor.parts.reserve import GroupConnectionPools
from sundog.monitord import addresses, coordinator, history
from sundog.monitord.alerts import Alerts
from sundog.monitord.answers import Answers
from sundog.monitord.judge import GOOD, UNSURE, Look
from sundog.monitord.lateness import Lateness
from sundog.monitord.look import Keeping, Looked, look
from sundog.monitord.watch import Order, Watch
from sundog.solaris import spawner
from sundog.solaris.log import log

TICK_S = 1.0
TIMINGS_EACH_S = 5.0
#: The coordinator counts all results as unknown when these keepalives stop.
ALIVE_EACH_S = 2.0
#: Messages of the routing socket come in bursts, so the checks that they trigger are delayed and rate-limited.
SETTLES_S = 0.05
AT_MOST_EACH_S = 1.0
STACK_BYTES = 512 * 1024


def say(text: str) -> None:
    """Write a line to the SMF log."""
    log(f"sundog-monitord: {text}")


def installed() -> str:
    """Return the text of the version file on disk. This process may run an earlier version."""
    try:
        with open(version.__file__, encoding="utf-8") as file:
            return file.read()
    except OSError:
        return ""


class Rounds:
    """The worker's main loop. It writes a keepalive to `keepalive_fd` every second."""

    def __init__(
        self, keepalive_fd: int, control: str = CONTROL, route: str = addresses.ROUTE, folder: str = history.FOLDER
    ) -> None:
        spawner.enable()
        threading.stack_size(STACK_BYTES)
        self._sign = keepalive_fd
        self._route = route
        self._control = control
        self._events: "queue.SimpleQueue[Callable[[float], None]]" = queue.SimpleQueue()
        self._answers = Answers()
        self._watch = Watch()
        self._lateness = Lateness()
        self._teller = coordinator.Teller(control)
        self._alerts = Alerts()
        self._history = history.History(say, folder)
        self._timings_at = 0.0
        self._alive_at = 0.0
        self._checked: set[str] = set()  # GROUP.NAME of the checks completed since then
        self._installed = installed()
        self._is_old = False
        self._hurry_at = float("inf")
        self._hurried_at = float("-inf")
        self._reserves = GroupConnectionPools()
        self._keeping = Keeping()

    def go_on(self) -> None:
        """Run until a coordinator of another version starts. Raises BrokenPipeError if the supervisor has exited."""
        for work in (
            self._history.keep,
            lambda: coordinator.listen(self._control, self._hear, say),
            lambda: addresses.listen(lambda: self._events.put(self._addresses_changed), self._route),
        ):
            threading.Thread(target=work, daemon=True).start()
        tick_at = time.monotonic()
        while not self._is_old:
            now = time.monotonic()
            if now >= tick_at:
                os.write(self._sign, b".")
                self._alerts.look()
                tick_at = now + TICK_S
            at = min(tick_at, self._watch.next_at(), self._hurry_at)
            try:
                event = self._events.get(timeout=max(at - now, 0.0))
            except queue.Empty:
                event = None
            now = time.monotonic()
            self._lateness.late(now, now - at)
            if event is not None:
                event(now)
            self._pass_time(now)

    def _pass_time(self, now: float) -> None:
        if now >= self._hurry_at:
            self._hurry_at = float("inf")
            self._hurried_at = now
            self._watch.network_changed(now)
            self._teller.tell([{"op": "network"}])
        self._watch.pass_time(now)
        for order in self._watch.orders:
            self._begin(order)
        self._watch.orders.clear()
        if self._watch.says:
            self._teller.tell(self._watch.says)
            self._watch.says.clear()
        if self._watch.samples:
            self._store(now)
        if now >= self._alive_at and self._teller.is_idle:
            self._alive_at = now + ALIVE_EACH_S
            self._teller.tell([{"op": "monitor-alive", "checked": sorted(self._checked)}])
            self._checked.clear()

    def _store(self, now: float) -> None:
        for name, sample in self._watch.samples:
            self._history.add(name, sample._replace(at=time.time()))
        self._watch.samples.clear()
        if now >= self._timings_at:
            self._timings_at = now + TIMINGS_EACH_S
            self._teller.tell([{"op": "timings", "took": self._watch.timings()}])

    # ---- events

    def _hear(self, first: bool, watched: dict[str, Any]) -> None:
        def take(now: float) -> None:
            if first:
                self._is_old = installed() not in ("", self._installed)
                self._teller.forget()
                self._alive_at = now
            self._reserves.follow(watched["groups"])
            self._watch.verified = set(watched.get("verified", ()))
            self._watch.follow(now, watched["groups"], first)

        self._events.put(take)

    def _addresses_changed(self, now: float) -> None:
        if self._hurry_at == float("inf"):
            self._hurry_at = max(now + SETTLES_S, self._hurried_at + AT_MOST_EACH_S)

    # ---- checks

    def _begin(self, order: Order) -> None:
        try:
            threading.Thread(target=self._look, args=(order,), daemon=True).start()
        except RuntimeError:
            unable = Looked(
                Look(UNSURE, "this host cannot create a thread for the health check", starved=True), order.after, None
            )
            self._events.put(lambda now: self._found(order, unable, now))

    def _look(self, order: Order) -> None:
        outcome = look(self._answers, order, self._reserves.of(order.group))
        self._events.put(lambda now: self._found(order, outcome, now))
        self._keeping.after(order, outcome)

    def _found(self, order: Order, outcome: Looked, now: float) -> None:
        result = outcome.look
        self._checked.add(f"{order.group}.{order.resource}")
        if (result.answer != GOOD or now - order.at > TICK_S) and self._lateness.starved(order.at, now):
            result = result._replace(starved=True)
        self._watch.found(now, order, result, outcome.newest, outcome.known)
