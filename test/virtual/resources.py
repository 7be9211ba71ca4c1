"""The resources of a virtual host, whatever their type: whether they are active, and how they misbehave."""

from dataclasses import dataclass, field
from typing import Callable, NamedTuple

from sundog import resource
from sundog.errors import SundogError
from virtual import threads

_SLOW_START_S = 20.0  # nothing kills a shorter start


class Task(NamedTuple):
    """The parameters of `task`, a resource type without hooks that exists only in tests."""

    start: str


@dataclass
class VirtualResource:
    """One resource on one host. A test sets the durations and the errors, which last over reboots."""

    start_s: float = 0.01
    stop_s: float = 0.01
    start_error: str = ""
    stop_error: str = ""
    stop_hangs: bool = False  # until the stop method is killed
    survives_kill: bool = True  # with a `stop_error`, only the stop of its zone or a reset ends it
    holders: list = field(default_factory=list)  # descriptions of what fails its stop, until Sundog ends it
    during_start: Callable[[], None] = lambda: None  # may block
    during_stop: Callable[[], None] = lambda: None
    is_active: bool = False  # also while it starts, and after a failed start or stop
    has_started: bool = False  # from the end of a good start until the next stop or start begins
    permit: object = None  # of the last start
    runs: list = field(default_factory=list)  # "start" or "stop", each with the variables of its command
    _killed: object = None  # the event for which a hung method waits

    def start(self, variables):
        self.runs.append(("start", variables))
        self.is_active = True
        self.has_started = False
        self.during_start()
        if self.start_s < _SLOW_START_S:
            threads.sleep(self.start_s)
        elif self.wait_for_kill(self.start_s):
            raise SundogError("the start method was killed")
        if self.start_error:
            raise SundogError(self.start_error)
        self.has_started = True

    def stop(self, variables):
        self.runs.append(("stop", variables))
        self.has_started = False
        self.during_stop()
        threads.sleep(self.stop_s)
        if self.stop_hangs:
            self.wait_for_kill()
            raise SundogError("the stop method was killed")
        if self.stop_error or self.holders:
            raise SundogError(self.stop_error or f"it is busy ({', '.join(self.holders)})")
        self.is_active = False

    def wait_for_kill(self, timeout_s=None):
        self._killed = threads.Event()
        return self._killed.wait(timeout_s)

    def kill(self):
        if self._killed is not None:
            self._killed.set()
        self.is_active = self.is_active and self.survives_kill


class VirtualType:
    """Takes the place of a type's module in the real SMF method of one unit."""

    class Params(NamedTuple):
        pass

    def __init__(self, machine, unit):
        self._machine = machine
        self._unit = unit
        self._resource = machine.resource(unit.group, unit.resource)
        self.CARRIES = resource.trait(unit.type, "CARRIES")
        self.RUNS_COMMANDS = resource.trait(unit.type, "RUNS_COMMANDS")

    def start(self, host, params, permit):
        self._machine.cluster.invariants.check_resource_start(self._machine, self._unit, permit)
        self._resource.permit = permit
        self._resource.start(dict(host.variables))

    def stop(self, host, params):
        self._machine.smf.stop_resource(self._unit.group, self._unit.resource, dict(host.variables))
