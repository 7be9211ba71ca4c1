"""The ledger's timeouts while a timeout multiplier is active or a configuration is being rolled out.

At all other times the ledger has no such record, and every node uses its configured `timing.timeout` for all three
values. An owner that no node could succeed has a longer lease and wait of its own. docs/developer/timing.md explains
why the changes are safe.
"""

from collections.abc import Mapping

from sundog.messages import msg
from sundog.records import dataclass

MAX_MULTIPLIER = 100
#: A long lease is this much longer than the timeout. Less its guard, it covers a voter's absence of one minute, the
#: reconnection and an election. A node that returns to a dead owner waits as long, so it is no longer than that.
LONG_LEASE_EXTRA_S = 75.0
#: The same while a standby is up and lacks only a vote. It then takes over within a minute of that vote's return.
LONG_LEASE_EXTRA_WITH_STANDBY_S = 40.0
#: The most that it is longer for an owner that shuts down. A standby waits as long if that owner never boots again.
LONG_LEASE_EXTRA_AT_SHUTDOWN_S = 900.0


@dataclass(frozen=True)
class Timeouts:
    """The three values that replace `timing.timeout`, in seconds. `timeout_s` <= `lease_s` <= `wait_s`."""

    timeout_s: float  # paces heartbeats, the voters' promises and the leader's authority
    lease_s: float  # the length of the leases that are granted now
    wait_s: float  # the silence required before a failover; no lease that may still be valid is longer


@dataclass(frozen=True)
class LongLease:
    """The lease and the wait of one boot, in place of the shorter ones of the cluster."""

    boot_id: str
    wait_s: float
    ended_in: int = 0  # the version of the ledger from which the boot gets the usual leases again; 0 until then

    @property
    def lease_s(self) -> float:
        return 0.0 if self.ended_in else self.wait_s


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
