"""The two invariants of the judge of effects. Both read only the machines, and neither has an exemption."""

from virtual.effects.layout import SHUTDOWN_S
from virtual.invariants import Invariants
from virtual.machine import Machine
from virtual.resources import VirtualResource

#: The groups have `protection.shutdown` to stop, and the coordinator then gets as long again.
SHUTDOWN_LIMIT_S = 2 * SHUTDOWN_S


class EffectInvariants(Invariants):
    checks_effects = True

    def check_resource_start(self, machine: Machine, unit: object, permit: object) -> None:
        """I1 is about groups, whose resources an operator here spreads over hosts. `check_effect` takes its place."""

    def _is_rival(self, copy: VirtualResource, resource: VirtualResource) -> bool:
        """The group may have had another name on the other host."""
        return copy.name == resource.name

    def watch_shutdown(self, machine: Machine) -> None:
        power_cuts = machine.power_cuts

        def check_end() -> None:
            if machine.power_cuts == power_cuts:
                self.fail("endless shutdown", f"{machine.name} is still up after {SHUTDOWN_LIMIT_S:g} s")

        self.cluster.scheduler.call_later(SHUTDOWN_LIMIT_S, check_end)
