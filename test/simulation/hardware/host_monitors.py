"""The host monitors of one simulated host: their checks, and the effects of core/recovery/host_monitor_recovery.py.

Scenarios attach this to a world. Random runs have no host monitors.
"""

from simulation.world import World
from sundog.config.model import Monitor
from sundog.core.messages.check_result import GOOD, CheckResult, failed_check
from sundog.core.messages.effects import JournalMessage
from sundog.core.messages.events import Tick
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

CHECK_EVERY_S = 0.5
SCRIPT_S = 1.0


class HostMonitors:
    """Simulates monitord and daemon/monitors/host_monitors.py. The monitors named in `faults` fail, also after
    a boot.
    """

    def __init__(self, world: World, key: str, *monitors: Monitor) -> None:
        self._world = world
        self._machine = world.machines[key]
        self._monitors = monitors
        self._run: int | None = None
        self._sent: object | None = None
        self.recovery = HostRecovery()
        self.faults: set[str] = set()
        self.actions: list[str] = []  # "script", "final script" or "reset"
        self._check()

    def _check(self) -> None:
        self._world.timeline.at(self._world.now + CHECK_EVERY_S, self._check)
        node = self._machine.node
        if node is None or self._machine.frozen or self._machine.stalled:
            return
        if self._run != self._machine.run:
            self._start()
        results = {
            monitor.name: failed_check("I/O error") if monitor.name in self.faults else CheckResult(GOOD, "")
            for monitor in self._monitors
        }
        # As in the daemon, only a change is an event. Later steps depend on `wake_at`.
        if (results, node.ledger.maintenance) != self._sent:
            self._sent = results, node.ledger.maintenance
            self._submit(HostChecked(results))

    def _start(self) -> None:
        """Begin a new run of the coordinator, which finds the open failures in its journal."""
        logged = frozenset(self.recovery.failed_monitors)
        self._run = self._machine.run
        self._sent = None
        self.recovery = HostRecovery()
        self._submit(HostFailuresRecalled(logged))
        self._submit(HostMonitorsConfigured(self._monitors))

    def _submit(self, event: HostEvent) -> None:
        machine = self._machine
        assert machine.node is not None
        before = self.recovery.wake_at
        for effect in self.recovery.step(machine.clock.read(), event, machine.node.ledger.maintenance):
            self._carry_out(effect)
        wake_at = self.recovery.wake_at
        if wake_at is not None and wake_at != before:
            machine.daemon_later(machine.clock.true_time(wake_at) - self._world.now + 0.001, self._submit, Tick())

    def _carry_out(self, effect: HostEffect) -> None:
        if isinstance(effect, JournalMessage):
            self._world.journal(self._machine, effect)
        elif isinstance(effect, RunHostScript):
            self.actions.append("final script" if effect.is_final else "script")
            self._machine.daemon_later(SCRIPT_S, self._submit, HostScriptEnded(effect.monitor))
        else:
            self.actions.append("reset")
            self._machine.reset("a host monitor has failed")
