"""The main loop of monitord's worker process.

One thread schedules the checks and evaluates their results. Each check and each connection has its own thread.
"""

import os
import queue
import threading
from collections.abc import Callable
from typing import Any

from sundog import _incident_imports, platforms, runtime, version
from sundog.control.client import CONTROL
from sundog.messages import msg
from sundog.monitor.parts.connection_pool import GroupConnectionPools
from sundog.monitord import coordinator_client, result_history, route_events
from sundog.monitord.alertd_supervisor import AlertdSupervisor
from sundog.monitord.check_order import CheckOrder, CheckSpec
from sundog.monitord.command_cache import CommandCache
from sundog.monitord.cpu_starvation import StarvationDetector
from sundog.monitord.health_state import GOOD, INSPECT, UNKNOWN, ProbeResult
from sundog.monitord.probe import KeepRunner, ProbeOutcome, run_check
from sundog.monitord.scheduler import CheckScheduler
from sundog.system import spawner
from sundog.system.log import log

#: While a check runs, the loop wakes at this interval, because late timers show that the host is starved of CPU.
TICK_S = 1.0
#: Otherwise it wakes only to send a keepalive. The coordinator counts all results as unknown when those stop.
KEEPALIVE_INTERVAL_S = 2.0
SUPERVISOR_INTERVAL_S = 10.0
TIMINGS_INTERVAL_S = 5.0
#: Messages of the routing socket come in bursts, so the checks that they trigger are delayed and rate-limited.
ROUTE_DELAY_S = 0.05
ROUTE_MIN_INTERVAL_S = 1.0
STACK_BYTES = 512 * 1024


def log_line(text: str) -> None:
    """Write a line to the SMF log."""
    log(f"sundog-monitord: {text}")


def read_installed_version() -> str:
    """Return the text of the version file on disk. This process may run an earlier version."""
    try:
        with open(version.__file__, encoding="utf-8") as file:
            return file.read()
    except OSError:
        return ""


def _load_incident_modules() -> None:
    platforms.current().load_parts(("commands", "host_activity", "processes"))
    _incident_imports.load(_incident_imports.MONITORD)


def _load_check_modules(spec: CheckSpec) -> None:
    _incident_imports.load_for_types(_incident_imports.CHECKS, [spec.type])
    if "zone" in spec.params:
        _incident_imports.load_for_types(_incident_imports.IN_ZONE, [spec.type])


class CheckLoop:
    """The worker's main loop. It writes keepalives for the supervisor to `keepalive_fd`."""

    def __init__(
        self,
        keepalive_fd: int,
        control: str = CONTROL,
        route: str = route_events.ROUTE,
        folder: str = result_history.DIRECTORY,
    ) -> None:
        threading.stack_size(STACK_BYTES)
        self._keepalive_fd = keepalive_fd
        self._supervisor_pid = os.getppid()
        self._route = route
        self._control = control
        self._events: queue.SimpleQueue[Callable[[float], None]] = runtime.current().create_queue()
        self._cache = CommandCache()
        self._scheduler = CheckScheduler()
        self._starvation = StarvationDetector()
        self._sender = coordinator_client.ResultSender(control)
        self._alertd = AlertdSupervisor()
        self._history = result_history.HistoryWriter(log_line, folder)
        self._timings_at = 0.0
        self._is_keepalive_due = True
        self._checked: set[str] = set()  # GROUP.NAME of the checks completed since then
        self._installed = read_installed_version()
        self._is_old = False
        self._network_check_at = float("inf")
        self._network_checked_at = float("-inf")
        self._connection_pools = GroupConnectionPools()
        self._keep_runner = KeepRunner()

    def run(self) -> None:
        """Run until a coordinator of another version starts. Raises BrokenPipeError if the supervisor has exited."""
        _load_incident_modules()
        # There are no threads yet, so these two processes are started directly. A standby then needs no spawner.
        self._alertd.tick()
        listen_to_routes = route_events.prepare_listener(
            lambda: self._events.put(self._handle_route_change), self._route
        )
        spawner.enable(on_demand=True)
        for work in (
            self._history.write_forever,
            lambda: coordinator_client.listen(self._control, self._receive_checks, log_line),
            listen_to_routes,
        ):
            runtime.current().start_thread(work, "service")
        keepalive_at = supervisor_at = runtime.current().monotonic()
        while not self._is_old:
            now = runtime.current().monotonic()
            at = min(keepalive_at, self._scheduler.next_at(), self._network_check_at)
            if self._scheduler.has_running_checks and now < keepalive_at - TICK_S:
                at = min(at, keepalive_at - TICK_S)
            try:
                event = self._events.get(timeout=max(at - now, 0.0))
            except queue.Empty:
                event = None
            now = runtime.current().monotonic()
            self._starvation.record_delay(now, now - at)
            if event is not None:
                event(now)
            if now >= keepalive_at:
                keepalive_at = now + KEEPALIVE_INTERVAL_S
                self._is_keepalive_due = True
                self._alertd.tick(KEEPALIVE_INTERVAL_S)
            # An orphaned worker learns from the failed write that it must exit.
            if now >= supervisor_at or os.getppid() != self._supervisor_pid:
                supervisor_at = now + SUPERVISOR_INTERVAL_S
                os.write(self._keepalive_fd, b".")
            self._run_due_work(now)

    def _run_due_work(self, now: float) -> None:
        if now >= self._network_check_at:
            self._network_check_at = float("inf")
            self._network_checked_at = now
            self._scheduler.network_changed(now)
            self._sender.send([{"op": "network"}])
        self._scheduler.run_due(now)
        for order in self._scheduler.orders:
            self._begin_check(order)
        self._scheduler.orders.clear()
        for requests in (self._scheduler.evidence, self._scheduler.reports):
            if requests:
                self._sender.send([{**request, "clock": now} for request in requests])
                requests.clear()
        if self._scheduler.samples:
            self._store_samples(now)
        if self._is_keepalive_due and self._sender.is_idle:
            self._is_keepalive_due = False
            self._sender.send([{"op": "monitor-alive", "checked": sorted(self._checked)}])
            self._checked.clear()

    def _store_samples(self, now: float) -> None:
        for name, sample in self._scheduler.samples:
            self._history.add(name, sample._replace(at=runtime.current().time()))
        self._scheduler.samples.clear()
        if now >= self._timings_at:
            self._timings_at = now + TIMINGS_INTERVAL_S
            self._sender.send([{"op": "timings", "took": self._scheduler.timings()}])

    # ---- events

    def _receive_checks(self, first: bool, watched: dict[str, Any]) -> None:
        def take(now: float) -> None:
            if first:
                self._is_old = read_installed_version() not in ("", self._installed)
                self._sender.discard_pending()
                self._is_keepalive_due = True
            self._connection_pools.follow(watched["groups"])
            self._scheduler.verified = set(watched.get("verified", ()))
            self._scheduler.update_groups(now, watched["groups"], first)

        self._events.put(take)

    def _handle_route_change(self, now: float) -> None:
        if self._network_check_at == float("inf"):
            self._network_check_at = max(now + ROUTE_DELAY_S, self._network_checked_at + ROUTE_MIN_INTERVAL_S)

    # ---- checks

    def _begin_check(self, order: CheckOrder) -> None:
        spawner.prepare()  # before the first check, which may hang on a disk
        try:
            runtime.current().start_thread(lambda: self._run_check(order), "check")
        except RuntimeError:
            unable = ProbeOutcome(
                ProbeResult(UNKNOWN, msg("this host cannot create a thread for the health check"), starved=True),
                order.after,
                None,
            )
            self._events.put(lambda now: self._handle_outcome(order, unable, now))

    def _run_check(self, order: CheckOrder) -> None:
        if not order.spec.is_monitor:
            _load_check_modules(order.spec)
        outcome = run_check(self._cache, order, self._connection_pools.of(order.group))
        self._events.put(lambda now: self._handle_outcome(order, outcome, now))
        self._keep_runner.run_after_check(order, outcome)

    def _handle_outcome(self, order: CheckOrder, outcome: ProbeOutcome, now: float) -> None:
        result = outcome.result
        if order.kind != INSPECT:
            self._checked.add(f"{order.group}.{order.resource}")
        may_be_affected = (result.state != GOOD or now - order.at > TICK_S) and not result.is_load_independent
        if may_be_affected and self._starvation.was_starved(order.at, now):
            result = result._replace(starved=True)
        self._scheduler.record_result(now, order, result, outcome.newest, outcome.identity)
