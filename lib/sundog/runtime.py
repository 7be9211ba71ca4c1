"""The clocks, threads, sockets and random numbers of the coordinator and its clients.

Code asks `current()` for them, as it asks asyncio for the running loop. That is the real system, unless a test has
injected another `Runtime` with `use` (docs/developer/virtual-time.md). Timers and stream connections belong to the
event loop, which comes with the runtime.

Every SMF method loads this module, so larger modules are imported at their first use.
"""

from __future__ import annotations

import os
import select
import socket
import threading
import time
from datetime import UTC

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Callable, Coroutine
    from concurrent.futures import Executor
    from datetime import datetime
    from queue import SimpleQueue
    from typing import Any, TypeVar

    Result = TypeVar("Result")


class Runtime:
    """The real system."""

    # ---- clocks

    def time(self) -> float:
        """Return the seconds since 1970 by the wall clock, which may be set at any moment."""
        return time.time()

    def utc_now(self) -> datetime:
        from datetime import datetime

        return datetime.fromtimestamp(self.time(), UTC)

    def monotonic(self) -> float:
        return time.monotonic()

    def thread_time(self) -> float:
        """Return the processor time that the calling thread has used."""
        return time.thread_time()

    # ---- blocking calls

    def sleep(self, seconds: float) -> None:
        time.sleep(seconds)

    def run_loop(self, work: Coroutine[Any, Any, Result]) -> Result:
        """Run an event loop until the coroutine has ended, and return its result."""
        import asyncio

        return asyncio.run(work)

    def start_thread(self, work: Callable[[], object], name: str) -> threading.Thread:
        """Start a thread that does not keep the process from exiting. Raises RuntimeError if the host refuses."""
        thread = threading.Thread(target=work, name=name, daemon=True)
        thread.start()
        return thread

    def create_queue(self) -> SimpleQueue[Any]:
        """Return a queue on which a thread can wait for work."""
        from queue import SimpleQueue

        return SimpleQueue()

    def create_pool(self, size: int, name: str) -> Executor:
        """Return a pool whose threads have all started, because the process table may be full later."""
        from concurrent.futures import ThreadPoolExecutor

        pool = ThreadPoolExecutor(size, thread_name_prefix=name)
        start_pool_threads(pool, size)
        return pool

    # ---- connections

    def create_socket(self, family: int, kind: int, protocol: int = 0) -> socket.socket:
        return socket.socket(family, kind, protocol)

    def create_control_socket(self) -> socket.socket:
        """Return a Unix stream socket."""
        return socket.socket(socket.AF_UNIX, socket.SOCK_STREAM)

    def wait_readable(self, sock: socket.SocketType, within_s: float) -> bool:
        """Block until the socket has data or the time has passed. Return whether it has data."""
        poller = select.poll()
        poller.register(sock, select.POLLIN)
        return bool(poller.poll(max(0.0, within_s) * 1000))

    # ---- random numbers

    def random_bytes(self, count: int) -> bytes:
        return os.urandom(count)

    def uniform(self, low: float, high: float) -> float:
        return low + (high - low) * int.from_bytes(self.random_bytes(4), "big") / 2**32


class _Selection(threading.local):
    runtime = Runtime()


_selection = _Selection()


def current() -> Runtime:
    return _selection.runtime


def use(runtime: Runtime) -> Runtime:
    """Inject the runtime of the calling thread, and return the previous one."""
    previous = _selection.runtime
    _selection.runtime = runtime
    return previous


def start_pool_threads(pool: Executor, count: int) -> None:
    barrier = threading.Barrier(count)
    try:
        for _ in range(count):
            pool.submit(barrier.wait)
    except RuntimeError:
        barrier.abort()  # the threads that have started would keep the process from exiting
        raise
