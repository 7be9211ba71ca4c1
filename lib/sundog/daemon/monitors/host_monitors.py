"""Connects the host monitors to their recovery (core/recovery/host_monitor_recovery.py).

This module keeps the check results for the status, passes them to the core, and carries out the core's effects.
"""

import asyncio
from collections.abc import Callable, Coroutine, Iterable, Mapping
from typing import Any

from sundog.config.model import Monitor, Steps
from sundog.core.cause import legacy
from sundog.core.ledger import maintenance
from sundog.core.messages.check_result import CheckResult
from sundog.core.messages.effects import JournalMessage
from sundog.core.messages.events import Tick
from sundog.core.recovery.actionable_monitors import HOST, unchanged_monitors
from sundog.core.recovery.host_monitor_recovery import (
    HostChecked,
    HostEffect,
    HostEvent,
    HostFailuresRecalled,
    HostMonitorsConfigured,
    HostRecovery,
    HostScriptEnded,
    RunHostScript,
)
from sundog.daemon.groups import recovery_script
from sundog.daemon.monitors import specs_and_status_rows
from sundog.daemon.monitors.specs_and_status_rows import WAITING, status_row
from sundog.incident.entry_fields import check_result_fields
from sundog.json_types import Plain
from sundog.messages import msg
from sundog.scripts.variables import ScriptVariables


def _monitor_of(entry: Mapping[str, Any]) -> str:
    """Return the monitor that a journal entry is about. Entries of earlier versions have no fields."""
    return str(entry.get("fields", {}).get("monitor") or legacy.finding_of(entry["text"]).monitor)


class HostMonitors:
    """`entries` returns the ledger's maintenance entries, `begin` starts a task, and `condemn` resets the host."""

    def __init__(
        self,
        loop: asyncio.AbstractEventLoop,
        entries: Callable[[], maintenance.MaintenanceRecords],
        log: Callable[..., None],
        begin: Callable[[Coroutine[Any, Any, None]], object],
        condemn: Callable[[], None],
        variables: ScriptVariables | None = None,
    ) -> None:
        self._variables = variables
        self._loop = loop
        self._entries = entries
        self._log = log
        self._begin = begin
        self._condemn = condemn
        self.monitors: tuple[Monitor, ...] = ()
        self._results: dict[
            str, tuple[CheckResult, float]
        ] = {}  # by monitor: its result, and when it entered that state
        self._configured_at: dict[str, float] = {}  # by monitor: when it was added or last changed
        self._recovery = HostRecovery()
        self._timer: asyncio.TimerHandle | None = None

    def recall(self, journal: Iterable[Mapping[str, Any]]) -> None:
        """Take over the failures that an earlier coordinator has logged, so that their end is logged too."""
        last = {
            _monitor_of(event): event["code"]
            for event in journal
            if event.get("code") in ("HOST-MONITOR-BAD", "HOST-MONITOR-GOOD")
        }
        self._submit(HostFailuresRecalled(frozenset(name for name, code in last.items() if code == "HOST-MONITOR-BAD")))

    def configure(self, monitors: tuple[Monitor, ...]) -> None:
        unchanged = unchanged_monitors(self.monitors, monitors)
        self.monitors = monitors
        self._results = {name: result for name, result in self._results.items() if name in unchanged}
        self._configured_at = {
            monitor.name: self._configured_at[monitor.name] if monitor.name in unchanged else self._loop.time()
            for monitor in monitors
        }
        self._submit(HostMonitorsConfigured(monitors))
        self.evaluate()

    @property
    def failed_monitors(self) -> tuple[str, ...]:
        """The monitors that were logged as failed, and have had no good result since."""
        return self._recovery.failed_monitors

    def forget(self) -> None:
        """Drop all results, because monitord has gone: stale results must not lead to recovery."""
        self._results.clear()
        self._submit(HostChecked({}))

    def record_result(self, name: str, result: CheckResult) -> None:
        if any(monitor.name == name for monitor in self.monitors):
            self._store_result(name, result)
            self.evaluate()

    def evaluate(self) -> None:
        """Compute the results of `any` and `all` monitors, and pass all results to the core."""
        for name, result in specs_and_status_rows.combined_results(
            self.monitors, self._entries(), HOST, self._result
        ).items():
            self._store_result(name, result)
        self._submit(HostChecked({name: result for name, (result, _) in self._results.items()}))

    def rows(self, waiting: str, monitord_changed_at: float = 0.0) -> Plain:
        """Return the status rows.

        `waiting` explains why a monitor has no result yet. It waits anew when monitord connects or disconnects.
        """
        now = self._loop.time()
        rows = {}
        for monitor in self.monitors:
            waiting_since = max(self._configured_at[monitor.name], monitord_changed_at)
            result, since = self._results.get(monitor.name, (CheckResult(WAITING, waiting), waiting_since))
            rows[monitor.name] = {"type": monitor.type, **status_row(result, now - since)}
        return rows

    def close(self) -> None:
        self._set_timer(None)

    def _result(self, name: str) -> CheckResult | None:
        return self._results[name][0] if name in self._results else None

    def _store_result(self, name: str, result: CheckResult) -> None:
        before, since = self._results.get(name, (CheckResult(WAITING, ""), 0.0))
        self._results[name] = result, since if before.state == result.state else self._loop.time()
        if result.warning and result.warning_key != before.warning_key:
            self._log(
                "RESOURCE-WARNING",
                "warning",
                msg("{name}: {warning}", name=name, warning=result.warning),
                fields=check_result_fields(result.warning, resource=name),
            )

    # ---- events in, effects out

    def _submit(self, event: HostEvent) -> None:
        for effect in self._recovery.step(self._loop.time(), event, self._entries()):
            self._carry_out(effect)
        self._set_timer(self._recovery.wake_at)

    def _set_timer(self, at: float | None) -> None:
        if self._timer is not None:
            self._timer.cancel()
        self._timer = None if at is None else self._loop.call_at(at, self._submit, Tick())

    def _carry_out(self, effect: HostEffect) -> None:
        if isinstance(effect, JournalMessage):
            self._log(effect.code, effect.severity, effect.text, fields=effect.fields)
        elif isinstance(effect, RunHostScript):
            self._begin(self._run_script(effect))
        else:
            self._condemn()

    async def _run_script(self, effect: RunHostScript) -> None:
        name = recovery_script.FINAL if effect.is_final else recovery_script.RESTART
        steps = next(
            (monitor.steps for monitor in self.monitors if monitor.name == effect.monitor), Steps(script=effect.script)
        )
        step = recovery_script.call_for_policy(steps, name, HOST, effect.monitor, effect.monitor, effect.reason)
        await recovery_script.run_script(self._loop, self._log, step, self._variables)
        self._submit(HostScriptEnded(effect.monitor))
