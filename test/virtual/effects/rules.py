"""The two invariants of the judge of effects. Both read only the machines, and neither has an exemption."""

from virtual.effects.layout import SHUTDOWN_S
from virtual.invariants import Invariants
from virtual.machine import Machine
from virtual.resources import VirtualResource

#: The groups have `protection.shutdown` to stop, and the coordinator then gets as long again.
SHUTDOWN_LIMIT_S = 2 * SHUTDOWN_S


class EffectInvariants(Invariants):
    def check_resource_start(self, machine: Machine, unit: object, permit: object) -> None:
        """I1 is about groups, whose resources an operator here spreads over hosts. `check_effect` takes its place."""

    def check_effect(self, resource: VirtualResource, effect: str) -> None:
        """No effect of the resource may exist on another host, whatever the name of its group was there."""
        for machine in self.cluster.machines:
            for copy in machine.resources.values():
                if machine is not resource.machine and copy.name == resource.name and copy.effects:
                    self.fail(
                        "two hosts",
                        f"{resource.group}.{resource.name} gets its {effect} on {resource.machine.name}, "
                        f"while {machine.name} has its {' and '.join(sorted(copy.effects))}",
                    )

    def watch_shutdown(self, machine: Machine) -> None:
        power_cuts = machine.power_cuts

        def check_end() -> None:
            if machine.power_cuts == power_cuts:
                self.fail("endless shutdown", f"{machine.name} is still up after {SHUTDOWN_LIMIT_S:g} s")

        self.cluster.scheduler.call_later(SHUTDOWN_LIMIT_S, check_end)
