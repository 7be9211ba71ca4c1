"""Two names for one store: a partition that is seen over two controllers, a witness with two addresses.

It is one memory and has one vote. Each name has a worker, and what one of them had acknowledged the other would write
over with something older. So of a node's workers only that of the name which comes first uses the store.
"""

import threading
from contextlib import contextmanager
from typing import Iterator

from sundog.daemon.holders.known import Racks
from sundog.link.holder import HolderFailed, HolderRefused


class Aliases:
    """Told by the holders' threads which life they have found."""

    def __init__(self, racks: Racks) -> None:
        self._racks = racks
        self._lock = threading.Lock()
        self._found: dict[str, str] = {}  # holder -> life
        self._using: dict[str, str] = {}  # the same, of those that may be writing now

    @contextmanager
    def using(self, holder: str, life: str) -> Iterator[None]:
        """While a holder writes to the store of this life. Raises HolderRefused, HolderFailed."""
        with self._lock:
            self._found[holder] = life
            first = next((name for name in self._racks.known if self._found.get(name) == life), holder)
            if first != holder:
                raise HolderRefused(
                    f"it is the same store as holder {first}, and has one vote",
                    f"sundog quorum remove {holder}; another vote needs another disk or host",
                )
            if life in self._using.values():
                raise HolderFailed("a write under its other name is not over yet", "it is tried again by itself")
            self._using[holder] = life
        try:
            yield
        finally:
            with self._lock:
                del self._using[holder]

    def leave(self, holder: str) -> None:
        """The holder's thread has ended."""
        with self._lock:
            self._found.pop(holder, None)
