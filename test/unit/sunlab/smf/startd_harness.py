"""A harness that drives svc.startd's state machine without processes or a clock."""

from collections.abc import Mapping

from sunlab import platform
from sunlab.smf.restarter.instance_spec import Dependency, InstanceSpec
from sunlab.smf.restarter.messages import (
    ActionRequested,
    Configured,
    Enabled,
    Event,
    Fault,
    Loaded,
    MethodDone,
    Order,
    Run,
    State,
)
from sunlab.smf.restarter.state_machine import StartdMachine
from sunlab.smf.restarter.throttle import Throttle, throttle_for

ILLUMOS = throttle_for(platform.ILLUMOS)
SOLARIS = throttle_for(platform.SOLARIS)


def fmri(name: str) -> str:
    return f"svc:/site/{name}:default"


def needs(*names: str, grouping: str = "require_all", restart_on: str = "none") -> Dependency:
    entities = tuple(n if n.startswith("file:") else f"svc:/site/{n}" for n in names)
    return Dependency("needs", grouping, restart_on, entities)


class StartdHarness:
    """A state machine whose methods end when the test ends them. With `auto`, they succeed at once."""

    def __init__(
        self, throttle: Throttle = ILLUMOS, auto: bool = True, exits: Mapping[int, str] = platform.ILLUMOS.exits
    ) -> None:
        self.files: set = set()
        self.alive: dict[str, bool] = {}
        self.now = 0.0
        self.auto = auto
        self.ran: list[str] = []  # "start a", "stop b", ...
        self.pending: list[Run] = []
        self.orders: list[Order] = []
        self.machine = StartdMachine(throttle, exits, self.files.__contains__, lambda f: not self.alive.get(f, True))

    def feed(self, event: Event) -> None:
        events = [event]
        while events:
            orders = self.machine.step(self.now, events.pop(0))
            self.orders += orders
            for order in orders:
                if isinstance(order, Run):
                    self.ran.append(f"{order.method} {order.fmri[10:-8]}")
                    if self.auto:
                        events.append(MethodDone(order.fmri, order.method, 0))
                    else:
                        self.pending.append(order)

    def load(self, enabled: bool = True, **services: InstanceSpec) -> "StartdHarness":
        self.feed(Loaded(tuple(Configured(fmri(n), s, enabled) for n, s in services.items())))
        return self

    def finish_method(self, code: int = 0, signal: int = 0, **more: bool) -> None:
        """End the oldest running method."""
        order = self.pending.pop(0)
        self.feed(MethodDone(order.fmri, order.method, code, signal, **more))

    def enable(self, name: str) -> None:
        self.feed(Enabled(fmri(name), True))

    def disable(self, name: str) -> None:
        self.feed(Enabled(fmri(name), False))

    def request(self, name: str, what: str, aux: str = "none", immediate: bool = False) -> None:
        self.feed(ActionRequested(fmri(name), what, aux, immediate))

    def fault(self, name: str, kind: str = "exit") -> None:
        self.feed(Fault(fmri(name), kind))

    def state(self, name: str) -> str:
        unit = self.machine.units[fmri(name)]
        return unit.state + ("*" if unit.next != "none" else "")

    def aux(self, name: str) -> str:
        return self.machine.units[fmri(name)].aux

    def clear_history(self) -> None:
        self.ran.clear()
        self.orders.clear()

    def states(self, name: str) -> list[str]:
        return [
            o.state + ("*" if o.next != "none" else "")
            for o in self.orders
            if isinstance(o, State) and o.fmri == fmri(name)
        ]
