"""The small objects in which the group state machine keeps related parts of its state. Pure.

Only the state machine changes them, with its operations and their steps.
"""

import math
from collections.abc import Collection, Mapping
from enum import Enum, auto
from typing import NamedTuple

from sundog.units import HostServiceProblem, Unit


class OutsideFacts:
    """The facts that the states of the units do not show. The runner supplies them before each poll."""

    def __init__(self) -> None:
        self.is_wanted = False  # the ledger wants the group online
        self.has_newest_ledger = True  # otherwise a resource may no longer be stopped on request
        self.is_stop_requested = False  # an operator is the cause of the stop, and not a recovery
        self.marked: Collection[str] = ()  # while it matters: the resources whose last start no stop command has undone


class NodeShutdown:
    """The known facts about a shutdown of the host or its coordinator."""

    def __init__(self) -> None:
        #: The time in which the resources in zones must stop, once the node has a deadline for its shutdown.
        self.zone_stop_limit_s = math.inf
        self.is_stopping_units = False  # the host stops the units, with or without an order
        self.is_reset_near = False  # failfast is about to end the host's shutdown


class ReadingState(Enum):
    NOT_REQUESTED = auto()
    AWAITING_FIRST = auto()
    CURRENT = auto()
    AWAITING_NEXT = auto()


class ServiceReading:
    """The problems of the host's services that the group needs."""

    def __init__(self) -> None:
        self.state = ReadingState.NOT_REQUESTED
        self.problems: Mapping[Unit, HostServiceProblem] = {}

    @property
    def is_awaited(self) -> bool:
        return self.state in (ReadingState.AWAITING_FIRST, ReadingState.AWAITING_NEXT)

    @property
    def has_result(self) -> bool:
        return self.state in (ReadingState.CURRENT, ReadingState.AWAITING_NEXT)

    def begin(self) -> None:
        self.state = ReadingState.AWAITING_NEXT if self.has_result else ReadingState.AWAITING_FIRST

    def finish(self, problems: Mapping[Unit, HostServiceProblem]) -> None:
        self.state = ReadingState.CURRENT
        self.problems = problems


class StartRequests:
    """The coordinator's requests to start units that have had no visible effect yet."""

    def __init__(self) -> None:
        self.enabling: set[Unit] = set()  # no poll shows the request yet
        self.unaccepted: set[Unit] = set()  # still disabled, because the request has failed
        self.failed_at = 0.0

    def record_failure(self, now: float) -> None:
        self.unaccepted = set(self.enabling)
        self.failed_at = now

    def take_unaccepted(self) -> set[Unit]:
        """Return the units whose request has failed, and forget that failure."""
        units = self.unaccepted
        self.unaccepted = set()
        return units


class StopFailure(NamedTuple):
    reason: str
    retry_at: float


class RequestedStops:
    """The resources that are stopped on request. A unit passes from `off` through `resuming` back into the group."""

    def __init__(self) -> None:
        self.names: Collection[str] = frozenset()  # without their dependents
        self.off: set[Unit] = set()
        self.resuming: set[Unit] = set()
        # These are off and known to be disabled, so their next start method shows that an operator has enabled them.
        self.left_disabled: set[Unit] = set()
        self.failures: dict[Unit, StopFailure] = {}  # of units that are off

    def replace_off(self, off: set[Unit], configured: Collection[Unit]) -> None:
        self.resuming = (self.resuming | self.off).intersection(configured) - off
        self.off = off
        self.left_disabled &= off
        self.failures = {unit: failure for unit, failure in self.failures.items() if unit in off}

    def forget_progress(self) -> None:
        self.resuming.clear()
        self.left_disabled.clear()
        self.failures.clear()


class Additions:
    """The resources that a configuration change has added."""

    def __init__(self) -> None:
        self.pending: tuple[Unit, ...] = ()  # added to the running group, and not yet a part of it
        self.failed: set[Unit] = set()  # their start has failed
        self.never_started: set[Unit] = set()  # no start has succeeded since, whether or not the group ran


class DisableReport:
    """What the core has been told about an operator's disabling of the group's unit."""

    def __init__(self) -> None:
        self.is_reported = False
        self.withdrawn_at = -math.inf  # when the operator enabled the unit again

    def forget(self) -> None:
        """Have the next poll report the unit again, if it is still disabled."""
        self.is_reported = False

    def withdraw(self, now: float) -> None:
        self.is_reported = False
        self.withdrawn_at = now


class LastStop(NamedTuple):
    """The last stop of the whole group that has begun. A stop that its checks abort has not begun."""

    epoch: int | None = None
    is_graceful: bool = False
