"""The truth about the applications on the virtual machines. The client and the health checks both ask it."""

from functools import partial

from sundog.errors import SundogError
from sundog.monitord.health_state import BAD, GOOD, ProbeResult
from virtual import threads

#: The resources that a request to each group needs. The last one is the application.
NEEDS = {"web": ("data", "ip", "app"), "db": ("server",)}
#: These checks send a request, as the client does. The others see only that their resource has started.
REQUESTING_CHECKS = {"web": "page", "db": "server"}
#: The defects of a start command.
FAILS = "fails"
NEVER_ANSWERS = "never answers"


class Application:
    """The application of one group on one machine. `defects` maps start commands to their defects."""

    def __init__(self, machine, group, defects):
        self.machine = machine
        self.group = group
        self.is_hung = False  # until it next starts
        self.breakages = 0  # the number of current faults that a start does not cure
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

    def _has_started(self, name):
        resource = self.machine.resource(self.group, name)
        return resource.is_active and resource.has_started

    @property
    def is_started(self):
        return all(map(self._has_started, NEEDS[self.group]))

    @property
    def is_answering(self):
        is_sound = not (self.is_hung or self.breakages) and self.machine.scheduler.now >= self._ready_at
        return is_sound and not self.machine.is_paused and self.is_started

    def run_check(self, name):
        is_good = self.is_answering if name == REQUESTING_CHECKS[self.group] else self._has_started(name)
        return ProbeResult(GOOD) if is_good else ProbeResult(BAD, "no answer")
