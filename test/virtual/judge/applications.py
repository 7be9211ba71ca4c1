"""The truth about the applications on the virtual machines. The client and the health checks both ask it."""

from functools import partial

from sundog.errors import SundogError
from sundog.monitord.health_state import BAD, GOOD, SECONDARY, UNKNOWN, ProbeResult
from sundog.unavailability import Unavailability
from virtual import threads
from virtual.machine import NO_LINK

#: The resources that a request to each group needs. The last one is the application.
NEEDS = {"web": ("data", "ip", "app"), "db": ("server",)}
#: These checks send a request, as the client does. The others see only that their resource has started.
REQUESTING_CHECKS = {"web": "page", "db": "server"}
#: The defects of a start command.
FAILS = "fails"
NEVER_ANSWERS = "never answers"
#: The secondary check of a monitor has this multiple of its timeout.
_SECONDARY_PATIENCE = 6
_WAIT_STEP_S = 0.1
BLOCKED = ProbeResult(GOOD, "no commit", unavailable=Unavailability("no-commit", "it completes no commit"))


class Application:
    """The application of one group on one machine. `defects` maps start commands to their defects."""

    def __init__(self, machine, group, defects):
        self.machine = machine
        self.group = group
        self.is_hung = False  # until it next starts
        self.breakages = 0  # the number of current faults that a start does not cure
        self.blockages = 0  # the same, but the check can tell that a restart would not help
        self.is_silent = False  # while it is hung or broken, requests time out instead of failing
        self.backends = []  # the applications of its `after` group, one of which must answer
        self.warm_up_s = 0.0  # from the end of its start to its first answer
        self._ready_at = 0.0
        machine.resource(group, NEEDS[group][-1]).during_start = partial(self._begin_start, defects)

    def _begin_start(self, defects):
        name = NEEDS[self.group][-1]
        (definition,) = (one for one in self.machine.smf.defined.groups[self.group].resources if one.name == name)
        defect = defects.get(str(definition.params.start))
        self.is_hung = defect == NEVER_ANSWERS
        self._ready_at = self.machine.scheduler.now + self.machine.resource(self.group, name).start_s + self.warm_up_s
        if defect == FAILS:
            threads.sleep(1.5)
            raise SundogError("unknown directive")

    @property
    def is_started(self):
        return all(self.machine.is_up(self.group, name) for name in NEEDS[self.group])

    @property
    def is_answering(self):
        return self.is_started and self.is_sound

    @property
    def is_sound(self):
        """Whether it answers, provided that it has started."""
        return not self.blockages and self._is_working

    @property
    def _is_working(self):
        if self.backends and not any(one.is_answering for one in self.backends):
            return False
        is_ready = not (self.is_hung or self.breakages) and self.machine.scheduler.now >= self._ready_at
        return is_ready and not self.machine.is_paused

    @property
    def holds_requests(self):
        return self.is_silent and (self.is_hung or self.breakages) and self.is_started

    def run_check(self, order):
        """Return the result of a check. Blocks for as long as a real one would."""
        if self.machine.lacks_link(order):
            return NO_LINK
        if order.resource != REQUESTING_CHECKS[self.group]:
            is_up = self.machine.is_up(self.group, order.resource)
            return ProbeResult(GOOD) if is_up else ProbeResult(BAD, "it is not running")
        is_secondary = order.kind == SECONDARY
        if is_secondary and not order.spec.is_monitor:  # it looks only at the processes
            return ProbeResult(BAD, "it is stopped") if self.is_hung or not self.is_started else ProbeResult(GOOD)
        deadline = self.machine.scheduler.now + order.spec.within_s * (_SECONDARY_PATIENCE if is_secondary else 1)
        while self.holds_requests:
            if self.machine.scheduler.now >= deadline:
                return ProbeResult(BAD if is_secondary else UNKNOWN, "timed out", timed_out=True)
            threads.sleep(_WAIT_STEP_S)
        if not (self.is_started and self._is_working):
            return ProbeResult(BAD, "no answer")
        return BLOCKED if self.blockages else ProbeResult(GOOD)
