"""Time-outs while they are stretched or a configuration spreads. Values of the ledger; docs/safety.md has the argument.

At all other times the ledger has none, and every node uses `timing.timeout` of its configuration for all three.
"""

from dataclasses import dataclass
from typing import Mapping

MOST_STRETCH = 100


@dataclass(frozen=True)
class Timeouts:
    """Seconds; `timeout_s` <= `lease_s` <= `wait_s`."""

    timeout_s: float  # L for beats, promises and authority
    lease_s: float  # L for the leases that are granted now
    wait_s: float  # L for a takeover: no lease that may be alive is longer


@dataclass(frozen=True)
class Stretch:
    """An operator's order. Its times are seconds since 1970, and no lease depends on them."""

    factor: float
    reason: str
    by: str
    since: int
    until: int


def factor(stretches: Mapping[str, Stretch], group: str = "") -> float:
    """The larger of the group's factor and the cluster's, whose key is ""."""
    return max((stretches[name].factor for name in ("", group) if name in stretches), default=1.0)


def subject(group: str) -> str:
    return f"every time-out of group {group}" if group else "every time-out"
