"""Remembers which addresses of other nodes accept a connection but fail to carry data.

A handshake fits into small packets, so it succeeds on a path that drops large ones, such as a switch without jumbo
frames between hosts that use them. After a timeout, a client therefore tries that address last, and tests the node's
addresses in the background: it sends ECHO, which the server returns. If that times out although the server still sends
its short challenge, the address is lossy. It is tested again until ECHO returns.
"""

import threading
from collections.abc import Iterable

from sundog.messages import msg

ECHO_KEY = "echo-padding"
#: This fills several jumbo frames.
ECHO = {ECHO_KEY: "." * 20_000}
RETEST_INTERVAL_S = 10.0


class PathHealth:
    """Any thread may call the methods."""

    def __init__(self) -> None:
        self.lossy: frozenset[str] = frozenset()
        self._lock = threading.Lock()
        self._failed: list[str] = []  # the latest failure is last
        self._under_test: set[str] = set()

    def sort(self, addresses: Iterable[str]) -> list[str]:
        """Return the addresses in the order in which to try them. Even a lossy one can carry a short request."""
        with self._lock:
            ranks = {address: rank for rank, address in enumerate(self._failed)}
        return sorted(addresses, key=lambda address: (address in self.lossy, ranks.get(address, -1)))

    def note_failure(self, address: str) -> None:
        with self._lock:
            self._failed = [*(other for other in self._failed if other != address), address]

    def begin_tests(self, addresses: Iterable[str]) -> list[str]:
        """Return the addresses that are not under test yet. The caller must test each until `end_tests`."""
        with self._lock:
            new = [address for address in addresses if address not in self._under_test]
            self._under_test.update(new)
        return new

    def record_test(self, address: str, is_lossy: bool | None) -> bool:
        """Return whether to test the address again. None means that the server was not reached, and changes nothing."""
        with self._lock:
            if is_lossy:
                self.lossy |= {address}
            return is_lossy is not False and address in self.lossy

    def end_tests(self, address: str) -> None:
        with self._lock:
            self._under_test.discard(address)
            self.lossy -= {address}

    def explain_timeout(self, address: str) -> str:
        if address in self.lossy:
            return msg("the path to {address} loses large packets, probably through an MTU mismatch", address=address)
        return msg("timed out")
