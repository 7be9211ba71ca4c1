"""Instances with a delegated restarter: sends events to the restarter and applies its reports (smf_restarter(7)). No
I/O.

svc.startd still owns the graph, so it decides which dependencies are satisfied and in which order instances stop. A
state changes only when the restarter reports it.
"""

from typing import Protocol

from sunlab.smf.configd.fmri import MASTER
from sunlab.smf.restarter.messages import (
    ActionRequested,
    Enabled,
    Event,
    NotifyRestarter,
    Order,
    RestarterBound,
    RestarterUnbound,
    StateReported,
    TakeStartSnapshot,
)
from sunlab.smf.restarter.propagation import Propagation
from sunlab.smf.restarter.unit import Unit

#: The target state of a stop -> the event that requests it.
STOP_EVENTS = {"disabled": "disable", "offline": "stop", "maintenance": "maintenance"}


def is_delegated(unit: Unit) -> bool:
    return unit.spec.restarter != MASTER


class MasterRestarter(Protocol):
    """The part of svc.startd's state machine that a delegated restarter's reports act on."""

    units: dict[str, Unit]
    orders: list[Order]
    propagation: Propagation

    def set_state(self, unit: Unit, state: str, next_state: str, aux: str, cause: str | None = None) -> None: ...

    def run_deferred(self, unit: Unit) -> None: ...

    def start_if_ready(self, unit: Unit) -> None: ...


class DelegatedRestarters:
    """The state machine's interface to delegated restarters."""

    def __init__(self, machine: MasterRestarter) -> None:
        self.machine = machine
        self.bound: set[str] = set()

    def handle_event(self, event: Event) -> bool:
        """Handle an event that concerns a delegated restarter. Return False if it is any other event."""
        if isinstance(event, RestarterBound):
            self.bind(event.fmri)
            return True
        if isinstance(event, RestarterUnbound):
            self.unbind(event.fmri)
            return True
        unit = self.machine.units.get(event.fmri)
        if unit is None or not is_delegated(unit):
            return isinstance(event, StateReported)
        if isinstance(event, StateReported):
            self.on_report(unit, event)
        elif isinstance(event, ActionRequested):
            self.on_request(unit, event)
        elif isinstance(event, Enabled):
            unit.enabled = event.enabled
            self.enabled(unit)
        else:
            return False
        return True

    def send_event(self, unit: Unit, event_name: str, detail: str = "") -> None:
        """Send an event to the restarter, unless it was just sent: the state machine may reach the same decision
        several times before the restarter reports.
        """
        if unit.spec.restarter in self.bound and unit.last_event_sent != event_name:
            unit.last_event_sent = event_name
            self.machine.orders.append(
                NotifyRestarter(unit.fmri, unit.spec.restarter, event_name, unit.enabled, unit.state, detail)
            )

    def list_units(self, restarter: str) -> list[Unit]:
        return [unit for unit in self.machine.units.values() if unit.spec.restarter == restarter]

    def bind(self, restarter: str) -> None:
        self.bound.add(restarter)
        for unit in self.list_units(restarter):
            unit.last_event_sent = ""
            self.send_event(unit, "add")

    def unbind(self, restarter: str) -> None:
        """Handle a restarter's disconnection.

        Its instances keep their states if it is enabled, and so will return; otherwise they become uninitialized.
        """
        self.bound.discard(restarter)
        restarter_unit = self.machine.units.get(restarter)
        for unit in self.list_units(restarter) if restarter_unit is None or not restarter_unit.enabled else []:
            self.machine.set_state(unit, "uninitialized", "none", "none")
            self.machine.run_deferred(unit)

    def on_loaded(self, unit: Unit) -> None:
        unit.last_event_sent = ""
        self.machine.set_state(unit, "uninitialized", "none", "none")
        self.send_event(unit, "add")

    # `enabled`, `enable`, `start` and `stop` do nothing and return False for an instance that svc.startd manages
    # itself.

    def enabled(self, unit: Unit) -> bool:
        if not is_delegated(unit):
            return False
        if not unit.enabled:
            if unit.running:
                self.machine.propagation.disable(unit)
            else:
                self.send_event(unit, "disable")
        elif not (unit.running and unit.to_disable):
            unit.to_disable = False
            self.enable(unit)
            self.machine.start_if_ready(unit)
        return True

    def enable(self, unit: Unit) -> bool:
        self.send_event(unit, "enable")
        return is_delegated(unit)

    def start(self, unit: Unit) -> bool:
        self.send_event(unit, "start")
        return is_delegated(unit)

    def stop(self, unit: Unit, goal: str, aux: str) -> bool:
        self.send_event(unit, STOP_EVENTS[goal], aux)
        return is_delegated(unit)

    def on_request(self, unit: Unit, event: ActionRequested) -> None:
        unit.last_event_sent = ""
        self.send_event(unit, event.action, event.aux)

    def on_report(self, unit: Unit, event: StateReported) -> None:
        was_running = unit.running
        unit.last_event_sent = ""
        self.machine.set_state(
            unit, event.state, event.next, event.aux, "error" if event.state == "maintenance" else "restart"
        )
        if unit.running and not was_running:
            self.machine.orders.append(TakeStartSnapshot(unit.fmri))
        self.machine.run_deferred(unit)

    def on_removed(self, unit: Unit) -> None:
        unit.last_event_sent = ""
        self.send_event(unit, "remove")
