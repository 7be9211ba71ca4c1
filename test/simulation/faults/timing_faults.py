"""Timing changes during a storm: timeout multipliers, a new `timing.timeout`, and detached nodes."""

from dataclasses import replace
from typing import TYPE_CHECKING

from simulation.faults.fault_mixin import FaultKind, FaultMixin
from sundog.config.model import Timing
from sundog.core.ledger.maintenance import MaintenanceRecord
from sundog.core.ledger.timeouts import TimeoutMultiplier
from sundog.core.messages.requests import BeginMaintenance, DetachNode, EndMaintenance, ResetTimeouts, StretchTimeouts

if TYPE_CHECKING:
    from simulation.hardware.machine import Machine


def stretch(machine: "Machine", factor: float) -> str:
    machine.world.note(machine.key, f"asks: stretch {factor:g}")
    if factor == 1:
        return machine.request(ResetTimeouts())
    return machine.request(StretchTimeouts(TimeoutMultiplier(factor, "backup", "ann", 0, 0)))


def suspend(machine: "Machine") -> str:
    return machine.request(BeginMaintenance(MaintenanceRecord("upgrade", "ann", 0)))


def detach(machine: "Machine") -> str:
    machine.world.note(machine.key, "asks: detach")
    return machine.request(DetachNode(machine.name, machine.boot_id, machine.incarnation))


class TimingFaults(FaultMixin):
    def timing_kinds(self) -> list[FaultKind]:
        """Return the fault kinds, which occur only in profiles that give them a weight."""
        return [("stretch", 0, self.stretch), ("apply timeout", 0, self.apply_timeout), ("detach", 0, self.detach)]

    def stretch(self) -> bool:
        """Set or reset the timeout multiplier. It can end at any moment, as it does when a wall clock is set."""
        factor = self.random.choice((1, 1, 1, 1.5, 3, 5))
        return self._on_a_machine(lambda machine: stretch(machine, factor))

    def apply_timeout(self) -> bool:
        timing = Timing(self.world.first.timing.timeout_s * self.random.choice((1, 1, 1.5, 3)))
        return not self.world.invariants.latest.chosen_alone_by and self._on_a_machine(
            lambda machine: self.world.apply(replace(self.world.known_cluster(machine), timing=timing), machine.key)
        )

    def detach(self) -> bool:
        """Detach a node. The coordinator exits whatever the reply, and the suspension may end before it returns."""

        def begin(machine: "Machine") -> None:
            suspend(machine)
            detach(machine)
            machine.daemon_later(self.random.uniform(0.0, 0.5), end, machine, self.random_duration() * 3)
            self.later(self.random_duration(), lambda: self._on_a_machine(lambda host: host.request(EndMaintenance())))

        def end(machine: "Machine", for_s: float) -> None:
            self.world.kill_daemon(machine.key, for_s)

        return self._on_a_machine(begin)
