"""The ledger's timeouts while a timeout multiplier is active or a configuration is being rolled out.

At all other times the ledger has no such record, and every node uses its configured `timing.timeout` for all three
values. docs/safety.md explains why the changes are safe.
"""

from typing import Mapping

from sundog.messages import msg
from sundog.records import dataclass

MAX_MULTIPLIER = 100


@dataclass(frozen=True)
class Timeouts:
    """The three values that replace `timing.timeout`, in seconds. `timeout_s` <= `lease_s` <= `wait_s`."""

    timeout_s: float  # paces heartbeats, the voters' promises and the leader's authority
    lease_s: float  # the length of the leases that are granted now
    wait_s: float  # the silence required before a failover; no lease that may still be valid is longer


@dataclass(frozen=True)
class TimeoutMultiplier:
    """A timeout multiplier that an operator has set. Its times are seconds since 1970, and no lease depends on them."""

    factor: float
    reason: str
    by: str
    since: int
    until: int


def effective_factor(stretches: Mapping[str, TimeoutMultiplier], group: str = "") -> float:
    """Return the larger of the group's multiplier and the cluster's, whose key is ""."""
    return max((stretches[name].factor for name in ("", group) if name in stretches), default=1.0)


def describe_subject(group: str) -> str:
    """Name the timeouts that a multiplier applies to, for use in a sentence."""
    return msg("every timeout of group {group}", group=group) if group else msg("every timeout")
