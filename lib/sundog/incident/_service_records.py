"""The cumulative record that an owner keeps of a group's downtime. It is the field `meter` of its history entries."""

from collections.abc import Sequence
from enum import IntEnum
from typing import NamedTuple

#: The states of a group on its owner.
DOWN = "down"
STOPPED = "stopped"  # down, and none of its resources is left
RUNS = "runs"  # all resources run, but the checks have not passed
SERVES = "serves"


class Evidence(IntEnum):
    """The kinds of time in an outage. The lower bound has only the first, and the upper bound has all."""

    PROVEN = 0  # a resource was stopped, or a check was failing
    PRESUMED = 1  # between a good result and a bad one, or between a lost owner's last heartbeat and its lease's end
    MARGIN = 2  # the group seemed to serve, but no check has confirmed that
    UNSEEN = 3  # nobody was watching, so only the lower bound can be given as the downtime


class ServiceRecord(NamedTuple):
    """Any two records of one meter give the downtime between them, whichever others are missing."""

    incarnation: int  # of the coordinator. Each has its own meter
    serial: int
    state: str
    total_s: Sequence[float]  # by `Evidence`, since the meter began
    added_s: Sequence[float]  # the part since the previous record
    age_s: float  # of the meter
    uncounted_s: float  # the time before this record that a later one counts, if it proves to be downtime
    reset_in_s: float  # 0 unless the owner's lease is about to end


def add_seconds(seconds: Sequence[float], more: Sequence[float], sign: int = 1) -> list[float]:
    return [round(total + sign * other, 3) + 0.0 for total, other in zip(seconds, more)]
