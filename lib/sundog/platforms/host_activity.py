"""The interface through which health checks and host probes observe processes, load and the network."""

from collections.abc import Callable, Collection
from typing import NamedTuple

from sundog.system.process_usage import Usage
from sundog.system.run import Run

#: A host is idle if its load average for each processor is below this.
IDLE_LOAD = 0.5


class ProcessActivity(NamedTuple):
    parent: int
    state: str  # the letter that ps(1) shows
    has_terminal: bool
    usage: Usage

    @property
    def is_stopped(self) -> bool:
        return self.state in ("T", "t")

    @property
    def is_sleeping(self) -> bool:
        return self.state == "S"


class HostActivity:
    """Nothing here stops or touches a process. A call may raise SundogError or OSError."""

    def list_pids(self, run: Run, name: str, zone: str) -> list[int]:
        """Return the pids in the zone, or without a zone those of the service with this name."""
        raise NotImplementedError

    def read_activity(self, run: Run, pids: Collection[int]) -> dict[int, ProcessActivity]:
        """Return the activity of these processes, without those that have exited."""
        raise NotImplementedError

    def is_any_process_examined(self, run: Run) -> bool:
        """Return whether a tool such as gcore(1) has stopped a process, and will let it continue."""
        raise NotImplementedError

    def list_examined(self, run: Run) -> list[int]:
        """Return the processes that such a tool has stopped."""
        return []

    def is_idle(self, run: Run) -> bool:
        """Return whether the processors are mostly free and no I/O request is outstanding."""
        raise NotImplementedError

    def read_memory(self, run: Run) -> tuple[int, int] | None:
        """Return the bytes of physical memory, and those that are free or that caches can release. None if unknown."""
        return None

    def read_os_release(self, run: Run) -> str:
        """Return the release of the running operating system, for people, or "" if it is unknown."""
        return ""

    def read_obtainable_memory(self) -> int | None:
        """Return the bytes that processes can still use, or None if the kernel grants only memory that it has."""
        return None

    def prepare_network_listener(self, changed: Callable[[], None]) -> Callable[[], None] | None:
        """Return a function that calls `changed` whenever an address is removed or a link changes, for ever.

        None means that route(8) reports these changes (monitord/route_events.py).
        """
        return None
