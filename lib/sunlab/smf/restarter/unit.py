"""The state of one instance in svc.startd's state machine, and the classification of method results. No I/O."""

from collections.abc import Callable, Mapping

from sunlab.smf.restarter.graph import Vertex
from sunlab.smf.restarter.instance_spec import InstanceSpec
from sunlab.smf.restarter.messages import MethodDone

FATAL = (95, 96, 99, 100)  # exit statuses that are not retried (smf_method(7), Exiting and Exit Status)


class Unit(Vertex):
    """An instance with its restarter state."""

    def __init__(self, fmri: str, spec: InstanceSpec, enabled: bool) -> None:
        super().__init__(fmri, spec, enabled)
        self.next = "none"
        self.aux = "none"
        self.goal = "offline"  # the target state of a stop
        self.cause = "restart"  # the kind of stop that dependents see: error or restart
        self.goal_aux = "none"
        self.failures = 0  # consecutive failures of the current method
        self.starts: list[float] = []
        self.exits: list[float] = []  # failed exits of a child service
        self.deferred: list[Callable[[], None]] = []
        self.delayed = False
        self.cycle = False
        self.last_event_sent = ""  # the last event sent to a delegated restarter

    @property
    def in_transition(self) -> bool:
        return self.next != "none"

    @property
    def stopping(self) -> bool:
        return self.next in ("offline", "disabled", "maintenance")


def classify_result(result: MethodDone, exits: Mapping[int, str]) -> str:
    """Classify a method's result as ok, failed (may be retried) or fatal, or by `exits` for a start or refresh method.

    `exits` gives one of: nodaemon (success, and no process is watched), degraded (success with problems) or disable
    (the service is not to run on this host).
    """
    if result.ok:
        return "ok"
    if result.lingered or result.invalid or result.code in FATAL:
        return "fatal"
    special = exits.get(result.code, "failed") if not result.signal else "failed"
    if result.method == "start" or (result.method == "refresh" and special == "degraded"):
        return special
    return "failed"
