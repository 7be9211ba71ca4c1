"""Limits on failed logins. An attempt counts from its beginning, so that many at once gain nothing."""

import ipaddress
import time
from typing import Callable, NamedTuple

WINDOW_S = 300.0
#: One address alone cannot lock a user out for the others.
OF_USER_AT_ADDRESS = 5
OF_ADDRESS = 20
OF_USER = 50
IN_ALL = 5000


class Attempt(NamedTuple):
    at: float
    user: str
    network: str


class Attempts:
    def __init__(self, clock: Callable[[], float] = time.monotonic) -> None:
        self._clock = clock
        self._failed: list[Attempt] = []

    def begin(self, user: str, address: str) -> float:
        """0: it may be made, and counts as failed until `succeeded`. Otherwise the seconds to wait."""
        new = Attempt(self._clock(), user.lower(), _network(address))
        self._failed = [one for one in self._failed if one.at > new.at - WINDOW_S]
        there = [one for one in self._failed if one.network == new.network]
        counts = (
            ([one for one in there if one.user == new.user], OF_USER_AT_ADDRESS),
            (there, OF_ADDRESS),
            ([one for one in self._failed if one.user == new.user], OF_USER),
            (self._failed, IN_ALL),
        )
        wait_s = max((some[-most].at + WINDOW_S - new.at for some, most in counts if len(some) >= most), default=0.0)
        if not wait_s:
            self._failed.append(new)
        return wait_s

    def succeeded(self, user: str, address: str) -> None:
        who = user.lower(), _network(address)
        self._failed = [one for one in self._failed if (one.user, one.network) != who]


def _network(address: str) -> str:
    """An IPv6 host can take any address of its /64."""
    if ":" not in address or "." in address:
        return address
    return str(ipaddress.ip_network((address.partition("%")[0], 64), strict=False))
