"""Instances with a delegated restarter: sends events to the restarter and applies its reports (smf_restarter(7)). No
I/O.

svc.startd still owns the graph, so it decides which dependencies are satisfied and in which order instances stop. A
state changes only when the restarter reports it.
"""

from typing import TYPE_CHECKING

from sunlab.smf.configd.fmri import MASTER
from sunlab.smf.restarter.orders import Asked, Bound, Enabled, Event, Reported, TakeStart, Tell, Unbound
from sunlab.smf.restarter.unit import Unit

if TYPE_CHECKING:
    from sunlab.smf.restarter.machine import Machine

#: The target state of a stop -> the event that requests it.
GOALS_OF_STOPS = {"disabled": "disable", "offline": "stop", "maintenance": "maintenance"}


def delegated(unit: Unit) -> bool:
    return unit.spec.restarter != MASTER


class Delegates:
    """The state machine's interface to delegated restarters."""

    def __init__(self, machine: "Machine") -> None:
        self.machine = machine
        self.bound: set[str] = set()

    def heard(self, event: Event) -> bool:
        """Handle an event that concerns a delegated restarter. Return False if it is any other event."""
        if isinstance(event, Bound):
            self.bind(event.fmri)
            return True
        if isinstance(event, Unbound):
            self.unbind(event.fmri)
            return True
        unit = self.machine.units.get(event.fmri)
        if unit is None or not delegated(unit):
            return isinstance(event, Reported)
        if isinstance(event, Reported):
            self.reported(unit, event)
        elif isinstance(event, Asked):
            self.asked(unit, event)
        elif isinstance(event, Enabled):
            unit.enabled = event.enabled
            self.enabled(unit)
        else:
            return False
        return True

    def tell(self, unit: Unit, event_name: str, detail: str = "") -> None:
        """Send an event to the restarter, unless it was just sent: the state machine may reach the same decision
        several times before the restarter reports.
        """
        if unit.spec.restarter in self.bound and unit.told != event_name:
            unit.told = event_name
            self.machine.orders.append(
                Tell(unit.fmri, unit.spec.restarter, event_name, unit.enabled, unit.state, detail)
            )

    def run_by(self, restarter: str) -> list[Unit]:
        return [unit for unit in self.machine.units.values() if unit.spec.restarter == restarter]

    def bind(self, restarter: str) -> None:
        self.bound.add(restarter)
        for unit in self.run_by(restarter):
            unit.told = ""
            self.tell(unit, "add")

    def unbind(self, restarter: str) -> None:
        """Handle a restarter's disconnection.

        Its instances keep their states if it is enabled, and so will return; otherwise they become uninitialized.
        """
        self.bound.discard(restarter)
        restarter_unit = self.machine.units.get(restarter)
        for unit in self.run_by(restarter) if restarter_unit is None or not restarter_unit.enabled else []:
            self.machine.become(unit, "uninitialized", "none", "none")
            self.machine.settle(unit)

    def loaded(self, unit: Unit) -> None:
        unit.told = ""
        self.machine.become(unit, "uninitialized", "none", "none")
        self.tell(unit, "add")

    # `enabled`, `enable`, `start` and `stop` do nothing and return False for an instance that svc.startd manages
    # itself.

    def enabled(self, unit: Unit) -> bool:
        if not delegated(unit):
            return False
        if not unit.enabled:
            if unit.running:
                self.machine.propagation.disable(unit)
            else:
                self.tell(unit, "disable")
        elif not (unit.running and unit.to_disable):
            unit.to_disable = False
            self.enable(unit)
            self.machine.evaluate(unit)
        return True

    def enable(self, unit: Unit) -> bool:
        self.tell(unit, "enable")
        return delegated(unit)

    def start(self, unit: Unit) -> bool:
        self.tell(unit, "start")
        return delegated(unit)

    def stop(self, unit: Unit, goal: str, aux: str) -> bool:
        self.tell(unit, GOALS_OF_STOPS[goal], aux)
        return delegated(unit)

    def asked(self, unit: Unit, event: Asked) -> None:
        unit.told = ""
        self.tell(unit, event.what, event.aux)

    def reported(self, unit: Unit, event: Reported) -> None:
        was_running = unit.running
        unit.told = ""
        self.machine.become(
            unit, event.state, event.next, event.aux, "error" if event.state == "maintenance" else "restart"
        )
        if unit.running and not was_running:
            self.machine.orders.append(TakeStart(unit.fmri))
        self.machine.settle(unit)

    def removed(self, unit: Unit) -> None:
        unit.told = ""
        self.tell(unit, "remove")
