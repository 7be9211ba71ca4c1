"""Rate limit on failed logins. An attempt counts from its start, so that parallel attempts gain nothing."""

import ipaddress
import time
from collections.abc import Callable
from typing import NamedTuple

WINDOW_S = 300.0
#: With these limits, a single address cannot lock a user out at other addresses.
MAX_PER_USER_AND_ADDRESS = 5
MAX_PER_ADDRESS = 20
MAX_PER_USER = 50
MAX_TOTAL = 5000


class LoginAttempt(NamedTuple):
    at: float
    user: str
    network: str


class LoginRateLimiter:
    def __init__(self, clock: Callable[[], float] = time.monotonic) -> None:
        self._clock = clock
        self._failed: list[LoginAttempt] = []

    def begin(self, user: str, address: str) -> float:
        """Register an attempt. Return 0 if it may proceed, or else the seconds to wait.

        The attempt counts as failed until `succeeded` is called.
        """
        new = LoginAttempt(self._clock(), user.lower(), _network(address))
        self._failed = [attempt for attempt in self._failed if attempt.at > new.at - WINDOW_S]
        from_network = [attempt for attempt in self._failed if attempt.network == new.network]
        counts = (
            ([attempt for attempt in from_network if attempt.user == new.user], MAX_PER_USER_AND_ADDRESS),
            (from_network, MAX_PER_ADDRESS),
            ([attempt for attempt in self._failed if attempt.user == new.user], MAX_PER_USER),
            (self._failed, MAX_TOTAL),
        )
        wait_s = max(
            (failures[-limit].at + WINDOW_S - new.at for failures, limit in counts if len(failures) >= limit),
            default=0.0,
        )
        if not wait_s:
            self._failed.append(new)
        return wait_s

    def succeeded(self, user: str, address: str) -> None:
        key = user.lower(), _network(address)
        self._failed = [attempt for attempt in self._failed if (attempt.user, attempt.network) != key]


def _network(address: str) -> str:
    """Return the IPv4 address, or the /64 network of an IPv6 address: an IPv6 host can use any address in it."""
    if ":" not in address or "." in address:
        return address
    return str(ipaddress.ip_network((address.partition("%")[0], 64), strict=False))
