"""Decides whether a server accepts another unauthenticated connection, so that idle clients cannot lock a node out.

Every address has a limit. The limit on the total does not apply to an address that is configured, or from which a
client has authenticated. The last quarter of the places is only for the first connection of an address, which leaves
room for a node that the server does not know yet, as after the restart of a witness.
"""

import ipaddress
import threading
from collections import Counter
from collections.abc import Callable, Iterable
from functools import lru_cache

ListAddresses = Callable[[], Iterable[str]]

_MAX_REMEMBERED = 1024


class Admission:
    """The unauthenticated connections of one server. Any thread may call its methods."""

    def __init__(self, limit: int, limit_per_address: int, list_configured: ListAddresses = tuple) -> None:
        self._limit = limit
        self._limit_per_address = limit_per_address
        self._list_configured = list_configured
        self._pending: Counter[str] = Counter()  # by address; zero counts are removed
        self._authenticated: dict[str, None] = {}  # the oldest first
        self.lock = threading.RLock()

    def is_full(self, address: str) -> bool:
        with self.lock:
            own = self._pending[address]
            if own >= self._limit_per_address:
                return True
            limit = self._limit * 3 // 4 if own else self._limit
            return sum(self._pending.values()) >= limit and not self._is_known(address)

    def begin(self, address: str) -> None:
        with self.lock:
            self._pending[address] += 1

    def end(self, address: str, is_authenticated: bool) -> None:
        with self.lock:
            self._pending -= Counter({address: 1})
            if is_authenticated:
                self._authenticated.pop(address, None)
                self._authenticated[address] = None
            if len(self._authenticated) > _MAX_REMEMBERED:
                del self._authenticated[next(iter(self._authenticated))]

    def _is_known(self, address: str) -> bool:
        return address in self._authenticated or _normalise(address) in map(_normalise, self._list_configured())


@lru_cache(maxsize=_MAX_REMEMBERED)
def _normalise(address: str) -> str:
    """Return one spelling for each IP address."""
    try:
        return str(ipaddress.ip_address(address.partition("%")[0]))
    except ValueError:
        return address
