"""Recovery for host monitors (`monitors:` at the top of cluster.yaml), which belong to no group.

A failed monitor is logged once, and counts as failed until it has a good result again. While its result is bad, its
`recovery.script` runs as often as the restart limit allows. When the limit is reached, or without a script, `final:
reset-host` runs the script a last time and resets the host. After each step the monitor gets `start_wait` and one more
check to recover.

A host is reset only for a monitor that has had a good result since the coordinator started, so a fault that outlasts a
boot causes one reset. A frozen monitor is ignored. While the cluster is suspended, failures are logged and nothing else
happens.

These decisions need no leader, lease or quorum, so `HostRecovery` is a state machine of its own beside `Node`. Times
are seconds on this host's monotonic clock.
"""

from collections import defaultdict
from collections.abc import Mapping

from sundog.config.model import Monitor
from sundog.core.cause.codes import RESOURCE_FAILED, Cause
from sundog.core.dispatch_tables import build_dispatch_table
from sundog.core.ledger import maintenance
from sundog.core.messages.check_result import BAD, GOOD, CheckResult
from sundog.core.messages.effects import JournalMessage
from sundog.core.messages.events import Tick
from sundog.core.recovery.actionable_monitors import HOST, actionable_monitors, unchanged_monitors
from sundog.core.recovery.restart_limit import RestartBudget
from sundog.messages import msg
from sundog.records import dataclass

_REMOVED = CheckResult(GOOD, msg("it was removed from the configuration"))


@dataclass(frozen=True)
class HostFailuresRecalled:
    """An earlier run of the coordinator logged these monitors as failed, and not as good since."""

    monitors: frozenset[str]


@dataclass(frozen=True)
class HostMonitorsConfigured:
    """These monitors are configured from now on. No check result counts until the next HostChecked."""

    monitors: tuple[Monitor, ...]


@dataclass(frozen=True)
class HostChecked:
    """The current check results, by monitor. They replace all earlier ones; there are none without monitord."""

    results: Mapping[str, CheckResult]


@dataclass(frozen=True)
class HostScriptEnded:
    """The script of a RunHostScript has ended or timed out. Its exit status does not matter."""

    monitor: str


@dataclass(frozen=True)
class RunHostScript:
    """Run a monitor's `recovery.script`; answered by HostScriptEnded. `is_final`: a reset of the host may follow."""

    monitor: str
    script: str
    reason: str
    is_final: bool = False


@dataclass(frozen=True)
class ResetHost:
    """Have failfast reset this host now."""


HostEvent = Tick | HostFailuresRecalled | HostMonitorsConfigured | HostChecked | HostScriptEnded
HostEffect = JournalMessage | RunHostScript | ResetHost


@dataclass(frozen=True)
class _Attempt:
    """One recovery step for a monitor, with the definition and the reason that it began with."""

    monitor: Monitor
    reason: str
    is_final: bool = False


class HostRecovery:
    """Decides the recovery steps for one host during one run of its coordinator."""

    def __init__(self) -> None:
        self._monitors: tuple[Monitor, ...] = ()
        self._results: Mapping[str, CheckResult] = {}
        self._maintenance: maintenance.MaintenanceRecords = {}
        self._reported: set[str] = set()
        self._was_good: set[str] = set()
        self._budgets: defaultdict[str, RestartBudget] = defaultdict(RestartBudget)
        self._running: dict[str, _Attempt] = {}  # by monitor, while its script runs
        self._paused_until: dict[str, float] = {}  # by monitor, after a step
        self._effects: list[HostEffect] = []
        self._handlers = build_dispatch_table(HostEvent, "on_", self)

    @property
    def failed_monitors(self) -> tuple[str, ...]:
        """The monitors that were logged as failed. A missing or unknown result does not end a failure."""
        return tuple(sorted(self._reported))

    @property
    def wake_at(self) -> float | None:
        """The time at which a Tick is needed, or None."""
        return min(self._paused_until.values()) if self._paused_until else None

    def step(self, now: float, event: HostEvent, records: maintenance.MaintenanceRecords) -> list[HostEffect]:
        """Process an event under the ledger's current maintenance records, and return the effects in order."""
        self._maintenance = records
        self._handlers[type(event)](now, event)
        effects = self._effects
        self._effects = []
        return effects

    # ---- events

    def on_tick(self, now: float, event: Tick) -> None:
        self._recover(now)

    def on_host_failures_recalled(self, now: float, event: HostFailuresRecalled) -> None:
        self._reported = set(event.monitors)

    def on_host_monitors_configured(self, now: float, event: HostMonitorsConfigured) -> None:
        unchanged = unchanged_monitors(self._monitors, event.monitors)
        self._monitors = event.monitors
        self._results = {}
        self._was_good &= unchanged
        for name in set(self._budgets) - unchanged:
            del self._budgets[name]

    def on_host_checked(self, now: float, event: HostChecked) -> None:
        self._results = event.results
        self._was_good |= {name for name, result in event.results.items() if result.state == GOOD}
        self._report_changes()
        self._recover(now)

    def on_host_script_ended(self, now: float, event: HostScriptEnded) -> None:
        self._finish(now, self._running.pop(event.monitor))

    # ---- decisions

    def _failing(self) -> dict[str, Monitor]:
        """Return the actionable monitors whose current result is bad, by name."""
        bad = {name for name, result in self._results.items() if result.state == BAD}
        actionable = actionable_monitors(self._monitors, self._maintenance, HOST)
        return {monitor.name: monitor for monitor in actionable if monitor.name in bad}

    def _recoverable(self) -> dict[str, Monitor]:
        return {} if maintenance.CLUSTER in self._maintenance else self._failing()

    def _report_changes(self) -> None:
        configured = {monitor.name for monitor in self._monitors}
        for name in sorted(self._reported):
            result = self._results.get(name) if name in configured else _REMOVED
            if result is not None and result.state == GOOD:
                self._reported.discard(name)
                self._log("HOST-MONITOR-GOOD", "notice", name, result.message)
        for name in self._failing():
            if name not in self._reported:
                self._reported.add(name)
                self._log("HOST-MONITOR-BAD", "error", name, self._results[name].message)

    def _recover(self, now: float) -> None:
        self._paused_until = {name: until for name, until in self._paused_until.items() if now < until}
        for name, monitor in self._recoverable().items():
            if name not in self._running and name not in self._paused_until:
                self._begin(now, monitor, self._results[name].message)

    def _begin(self, now: float, monitor: Monitor, reason: str) -> None:
        """Take the next recovery step for a failing monitor."""
        steps = monitor.steps
        if steps.script and self._budgets[monitor.name].take_restart(now, steps):
            self._log(
                "HOST-MONITOR-SCRIPT",
                "notice",
                monitor.name,
                msg("{script} is run: {reason}", script=steps.script, reason=reason),
            )
            self._run_script(_Attempt(monitor, reason))
            return
        # A fault that outlasts a boot must not reset the host again and again.
        may_reset = steps.final == "reset-host" and monitor.name in self._was_good
        attempt = _Attempt(monitor, reason, may_reset)
        if may_reset and steps.script:
            self._run_script(attempt)
        else:
            self._finish(now, attempt)

    def _run_script(self, attempt: _Attempt) -> None:
        monitor = attempt.monitor
        self._running[monitor.name] = attempt
        self._effects.append(RunHostScript(monitor.name, monitor.steps.script, attempt.reason, attempt.is_final))

    def _finish(self, now: float, attempt: _Attempt) -> None:
        """End a step. Skip the reset if the last script fixed the fault, or an operator has suspended recovery
        meanwhile.
        """
        monitor = attempt.monitor
        if attempt.is_final and monitor.name in self._recoverable():
            self._log(
                "HOST-RESET", "error", monitor.name, msg("{reason}: this host resets itself", reason=attempt.reason)
            )
            self._effects.append(ResetHost())
        self._paused_until[monitor.name] = now + monitor.start_wait_s + monitor.watch.every_s + monitor.watch.within_s
        self._paused_until[monitor.name] += monitor.watch.tolerance_s(monitor.tries)

    def _log(self, code: str, severity: str, monitor: str, detail: str) -> None:
        cause = Cause(RESOURCE_FAILED, monitor=monitor, detail=detail)
        self._effects.append(
            JournalMessage(
                code, severity, msg("monitor {monitor}: {detail}", monitor=monitor, detail=detail), cause=cause
            )
        )
