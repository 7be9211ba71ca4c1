"""The units of a service manager, which are groups and resources, and their states. Pure.

Each resource of a group is one unit. The group itself is one more unit, which runs nothing and depends on all its
resources. Only an implementation of platforms/service_manager.py knows what the host calls a unit.
"""

from collections.abc import Mapping
from enum import Enum
from typing import NamedTuple

from sundog.messages import msg


class Unit(NamedTuple):
    """A resource, or the group itself if `resource` is empty. A resource that changes its type becomes another unit."""

    group: str
    resource: str = ""
    type: str = ""


class UnitState(Enum):
    """The state of a unit. While a method runs, the unit keeps the state in which the method began."""

    #: No start is requested. The service manager will not start the unit by itself.
    STOPPED = "stopped"
    #: A start is requested and has not succeeded: the unit waits for its dependencies, or its start method runs.
    WAITING = "waiting"
    #: Its start method has succeeded, and it has not stopped since.
    RUNNING = "running"
    #: It runs, but something other than Sundog has marked it as impaired. A service manager need not have this state.
    DEGRADED = "degraded"
    #: A method has failed, and the service manager has given up. The unit may have left something behind.
    FAILED = "failed"

    @property
    def label(self) -> str:
        """The word for this state in replies and messages. Released programs read it, so all platforms use it."""
        return _LABELS[self]


STOPPED = UnitState.STOPPED
WAITING = UnitState.WAITING
RUNNING = UnitState.RUNNING
DEGRADED = UnitState.DEGRADED
FAILED = UnitState.FAILED

_LABELS = {STOPPED: "disabled", WAITING: "offline", RUNNING: "online", DEGRADED: "degraded", FAILED: "maintenance"}


class UnitStatus(NamedTuple):
    """A state, and whether a method runs: a unit in transition is starting if WAITING, and stopping if RUNNING."""

    state: UnitState
    in_transition: bool = False

    @property
    def is_requested(self) -> bool:
        """Whether the state shows that the service manager has acted on a request to start the unit."""
        return self.state is not STOPPED

    @property
    def label(self) -> str:
        """The label of the state, with `*` while a method runs."""
        return self.state.label + ("*" if self.in_transition else "")


UnitStates = Mapping[Unit, UnitStatus]

#: The codes of a `HostServiceProblem`. Only a pending service will start without an operator.
SERVICE_PENDING = "host-service-pending"
SERVICE_DISABLED = "host-service-disabled"
SERVICE_FAILED = "host-service-failed"
SERVICE_BLOCKED = "host-service-blocked"


class HostServiceProblem(NamedTuple):
    """A service of the host that a resource uses is not running. `blocker` is that service, or what it waits for."""

    code: str
    resource: str
    service: str
    blocker: str

    @property
    def is_pending(self) -> bool:
        return self.code == SERVICE_PENDING

    def describe(self) -> str:
        if self.code == SERVICE_DISABLED:
            return msg("the host service {service} is disabled", service=self.service)
        if self.code == SERVICE_FAILED:
            return msg("the host service {service} is in maintenance", service=self.service)
        if not self.is_pending:
            return msg(
                "the host service {service} cannot start because of {blocker}",
                service=self.service,
                blocker=self.blocker,
            )
        if self.blocker == self.service:
            return msg("{resource} waits for {service}", resource=self.resource, service=self.service)
        return msg(
            "{resource} waits for {service}, which starts after {blocker}",
            resource=self.resource,
            service=self.service,
            blocker=self.blocker,
        )
