"""The truth about a resource on a virtual host: the steps of its start and stop, and the effects that they leave.

A start causes the effect SETUP and then SERVER, and a stop ends them in reverse order. A script, for example, mounts a
file system and then starts a daemon. A kill ends only the effects that are processes. The others last until their step
of a stop, the halt of their zone, or the end of the boot. SETUP also leaves something on the host's own disk, such as a
crontab, which only a stop removes. The product sees all this only through resource_types.py.
"""

from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Any, NamedTuple

from sundog._interfaces.resource_type import load_type_or_defaults
from sundog.config.fields import Name, ZoneName
from sundog.config.model import Resource
from sundog.kinds import CommandRefused, CommandStatus
from sundog.platforms.processes import ProcessStuck
from virtual import threads

SETUP = "setup"
SERVER = "server"
EFFECTS = (SETUP, SERVER)
#: The kinds of `StepFault`.
FAILS = "fails"
HANGS = "hangs"
IS_SLOW = "is slow"
SLOW_STEP_S = 45.0
DEFAULT_TIMEOUT_S = 60.0
_BLOCKED_POLL_S = 0.5


class Task(NamedTuple):
    """The parameters of `task`, a resource type without hooks that exists only in tests."""

    start: str


class ZoneWithoutFile(NamedTuple):
    zone: ZoneName
    config: Name | None = None


class StepFault(NamedTuple):
    """What happens to each "start" or "stop" after `steps_done` of its steps."""

    method: str
    steps_done: int
    kind: str
    ends_with_kill: bool = False  # the cause is in the resource's processes


@dataclass(eq=False)
class VirtualResource:
    """One resource on one host. A test sets the durations and the faults, which last over reboots.

    The attributes for a start apply between its steps, and those for a stop before its first step.
    """

    machine: Any = field(repr=False)
    group: str
    name: str
    config: Resource | None = None  # from which its unit was last defined
    start_s: float = 0.01
    stop_s: float = 0.01
    start_error: str = ""
    stop_error: str = ""
    stop_hangs: bool = False
    is_stop_blocked: Callable[[], bool] = lambda: False  # a stop waits while this holds, as on a dead NFS mount
    stop_fails_if_down: bool = False  # a stop that finds no server does its work, but exits with 1
    survives_kill: bool = True  # whether `stop_error` and `stop_hangs` still apply after a kill of its processes
    step_faults: list[StepFault] = field(default_factory=list)
    holders: list = field(default_factory=list)  # descriptions of what fails its stop, until Sundog ends it
    during_start: Callable[[], None] = lambda: None  # may block
    during_stop: Callable[[], None] = lambda: None
    effects: set[str] = field(default_factory=set)
    is_on_disk: bool = False  # no stop has undone SETUP, even if the host has booted since
    is_outside_unit: bool = False  # an operator has started its processes, so a kill of its unit misses them
    has_started: bool = False  # from the end of a good start until a stop, a start or the end of its processes
    permit: object = None  # of the last start
    runs: list = field(default_factory=list)  # "start" or "stop", each with the variables of its command
    _killed: threads.Event = field(default_factory=threads.Event)  # since the last start

    @property
    def is_active(self) -> bool:
        """Whether any effect exists. Setting it causes or ends all of them, behind Sundog's back."""
        return bool(self.effects)

    @is_active.setter
    def is_active(self, is_active: bool) -> None:
        self.effects = set(EFFECTS if is_active else ())
        self.is_outside_unit = is_active
        if self.config is not None and self.config.type == "service":
            self.machine.smf.find_service(self).set_running(is_active)

    @property
    def is_whole(self) -> bool:
        """Whether a probe succeeds."""
        return len(self.effects) == len(EFFECTS)

    @property
    def processes(self) -> set[str]:
        """The present effects that are processes."""
        return self.effects.intersection(self._list_killable())

    def _list_killable(self) -> tuple[str, ...]:
        config = self.config
        if config.type == "service":
            return () if config.params.service in self.machine.smf.transient_services else EFFECTS
        if (
            getattr(config.params, "stop", None) or load_type_or_defaults(config.type).MAY_RUN_SERVER
        ):  # a script can do anything
            return () if load_type_or_defaults(config.type).is_oneshot(config.params) else (SERVER,)
        return EFFECTS if load_type_or_defaults(config.type).IN_CONTRACT else ()

    def start(self, variables: dict[str, str], timeout_s: float = DEFAULT_TIMEOUT_S) -> None:
        self.runs.append(("start", variables))
        self.has_started = False
        self.is_outside_unit = False
        self._killed.clear()
        self._meet_faults("start", 0, timeout_s)
        self._cause(SETUP)
        self.is_on_disk = True
        self.during_start()
        threads.sleep(self.start_s)
        if self.start_error:
            raise CommandRefused(self.start_error)
        self._meet_faults("start", 1, timeout_s)
        self._cause(SERVER)
        self._meet_faults("start", 2, timeout_s)
        self.has_started = True

    def stop(self, variables: dict[str, str], timeout_s: float = DEFAULT_TIMEOUT_S) -> None:
        self.runs.append(("stop", variables))
        self.has_started = False
        self.during_stop()
        is_down = SERVER not in self.effects
        threads.sleep(self.stop_s)
        self._wait_until_unblocked(timeout_s)
        if self.survives_kill or not self._killed.is_set():
            if self.stop_hangs:
                _time_out("stop", timeout_s)
            if self.stop_error:
                raise CommandStatus(self.stop_error)
        if self.holders:
            raise CommandStatus(f"it is busy ({', '.join(self.holders)})")
        for steps_done, effect in enumerate(reversed(EFFECTS)):
            self._meet_faults("stop", steps_done, timeout_s)
            self.effects.discard(effect)
        self.is_on_disk = False
        self._meet_faults("stop", len(EFFECTS), timeout_s)
        if is_down and self.stop_fails_if_down:
            raise CommandRefused("the stop command failed with status 1")

    def _wait_until_unblocked(self, timeout_s: float) -> None:
        deadline = self.machine.scheduler.now + timeout_s
        while self.is_stop_blocked():
            if self.machine.scheduler.now >= deadline:
                raise CommandStatus(f"the stop command timed out after {timeout_s:g} s")
            threads.sleep(_BLOCKED_POLL_S)

    def wait_for_kill(self, timeout_s: float | None = None) -> bool:
        return self._killed.wait(timeout_s)

    def kill(self) -> None:
        """Kill the processes. Raises ProcessStuck if there is nothing else, and the stop must keep failing."""
        is_unstoppable = self.survives_kill and (self.stop_error or self.stop_hangs)
        if is_unstoppable and SETUP in self.processes:
            raise ProcessStuck(self.stop_error or "a process does not exit")
        if self._list_killable():
            self._killed.set()
            self.lose_processes()

    def lose_processes(self) -> None:
        if self.processes:
            self.has_started = False
            self.effects -= self.processes

    def _cause(self, effect: str) -> None:
        if effect not in self.effects:
            self.machine.cluster.invariants.check_effect(self, effect)
            self.effects.add(effect)

    def _meet_faults(self, method: str, steps_done: int, timeout_s: float) -> None:
        for fault in list(self.step_faults):
            is_cured = fault.ends_with_kill and self._killed.is_set()
            if (fault.method, fault.steps_done) != (method, steps_done) or is_cured:
                continue
            self.machine.note(f"the {method} of {self.group}.{self.name} {fault.kind} after {steps_done} steps")
            if fault.kind == FAILS:
                raise CommandRefused(f"the {method} command failed with status 1")
            if fault.kind == HANGS or timeout_s < SLOW_STEP_S:
                _time_out(method, timeout_s)
            threads.sleep(SLOW_STEP_S)


def _time_out(method: str, timeout_s: float) -> None:
    threads.sleep(timeout_s)
    raise CommandStatus(f"the {method} command timed out after {timeout_s:g} s")
