"""The events that svc.startd's state machine receives, and the orders that it returns."""

from typing import NamedTuple

from sunlab.smf.restarter.instance_spec import InstanceSpec


class Configured(NamedTuple):
    """The configuration of a new instance, or of one whose running snapshot or enabled state was read again."""

    fmri: str
    spec: InstanceSpec
    enabled: bool


class Loaded(NamedTuple):
    """Instances were loaded together, as at a boot or an import. All are added before any is evaluated."""

    instances: tuple[Configured, ...]
    fmri: str = ""


class Removed(NamedTuple):
    fmri: str


class Enabled(NamedTuple):
    """The effective enabled state, in which general_ovr overrides general, was written."""

    fmri: str
    enabled: bool


class ActionRequested(NamedTuple):
    """A request by an administrator or a service: restart, refresh, clear, restore, degraded or maintenance."""

    fmri: str
    action: str
    aux: str = "none"
    immediate: bool = False


class MethodDone(NamedTuple):
    """A method has ended.

    Death by a `signal` is a failure. `lingered` means that the contract had to be killed after a stop. `invalid` means
    that the method could not be run, for example because of a bad token or a :kill without a contract.
    """

    fmri: str
    method: str
    code: int
    signal: int = 0
    timed_out: bool = False
    lingered: bool = False
    invalid: bool = False

    @property
    def ok(self) -> bool:
        return not (self.code or self.signal or self.lingered or self.invalid)


class Fault(NamedTuple):
    """A contract event. `kind` is exit (the contract is empty), signal, core or hwerr."""

    fmri: str
    kind: str


class ChildExited(NamedTuple):
    fmri: str
    code: int


class DelayExpired(NamedTuple):
    """The time of a `Delay` has passed."""

    fmri: str


class InstanceBroken(NamedTuple):
    """svc.startd raised an exception for this instance, because its values are invalid."""

    fmri: str


class RestarterBound(NamedTuple):
    """The delegated restarter of this name has connected (librestart(3LIB), restarter_bind_handle)."""

    fmri: str


class RestarterUnbound(NamedTuple):
    """The delegated restarter of this name has disconnected."""

    fmri: str


class StateReported(NamedTuple):
    """A delegated restarter reports the state of an instance (restarter_set_states)."""

    fmri: str
    state: str
    next: str
    aux: str


Event = (
    RestarterBound
    | RestarterUnbound
    | StateReported
    | InstanceBroken
    | Loaded
    | Removed
    | Enabled
    | ActionRequested
    | MethodDone
    | Fault
    | ChildExited
    | DelayExpired
)


class Run(NamedTuple):
    fmri: str
    method: str


class Abandon(NamedTuple):
    """Stop watching the instance's contract, and leave its processes running."""

    fmri: str


class State(NamedTuple):
    """Write the restarter group."""

    fmri: str
    state: str
    next: str
    aux: str


class TakeStartSnapshot(NamedTuple):
    """Take the snapshot `start`."""

    fmri: str


class Log(NamedTuple):
    """Write a line to the instance's log."""

    fmri: str
    text: str


class DisableTemporarily(NamedTuple):
    """Write general_ovr/enabled=false, as `svcadm disable -t` does."""

    fmri: str


class Delay(NamedTuple):
    fmri: str
    seconds: float


class NotifyRestarter(NamedTuple):
    """Send an event to a delegated restarter: add, remove, enable, disable, start, stop, or an administrative request.

    `state` is the instance's current state, and `detail` is an auxiliary state.
    """

    fmri: str
    restarter: str
    event: str
    enabled: bool
    state: str
    detail: str = ""


Order = NotifyRestarter | Run | Abandon | State | TakeStartSnapshot | Log | DisableTemporarily | Delay
