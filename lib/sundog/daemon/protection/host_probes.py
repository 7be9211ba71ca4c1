"""Probes of the host itself: whether it can start a process, allocate memory and write to the root disk.

Each probe has its own thread, so that a hung probe blocks nothing else. The threads are created when the daemon starts,
because that may be impossible later. A check returns "" or a sentence that describes the problem.
"""

import asyncio
import errno
import mmap
import os
import queue
from collections.abc import Callable

from sundog import platforms, runtime
from sundog.messages import msg, strerror
from sundog.system import process

TRUE = "/usr/bin/true"
_TOUCHED = 1 << 20
_BLOCK = 512

Check = Callable[[], str]


class PersistentProblem(str):
    """A problem that a reset of the host would not fix."""


def check_process_start(program: str = TRUE) -> str:
    """Check that a process can be started, which the stop methods need (fork(2): EAGAIN, ENOMEM)."""
    try:
        pid = process.start([program], {}, (None, 1, 2))
    except OSError as error:
        return msg("no process can be started: {error}", error=strerror(error))
    process.wait(pid)
    return ""


def check_memory(size: int) -> str:
    """Check that memory can be reserved, which on Solaris reserves swap (mmap(2): EAGAIN, ENOMEM), and touch part of
    it.

    Linux grants memory that it does not have, and kills a process later. So there the free memory counts too.
    """
    activity = platforms.current().host_activity
    try:
        obtainable = activity.read_obtainable_memory()
        if obtainable is not None and obtainable < size:
            raise MemoryError
        with mmap.mmap(-1, size, flags=mmap.MAP_PRIVATE | mmap.MAP_ANON) as memory:
            for at in range(0, min(size, _TOUCHED), mmap.PAGESIZE):
                memory[at] = 1
    except (OSError, MemoryError) as error:
        return msg(
            "{size} MiB of memory cannot be allocated: {error}",
            size=size >> 20,
            error=getattr(error, "strerror", None) or msg("no memory"),
        )
    return ""


def check_disk_write(path: str) -> str:
    """Write one block to the root disk, sync it, and read it back."""
    block = runtime.current().random_bytes(_BLOCK)
    try:
        fd = os.open(path, os.O_RDWR | os.O_CREAT | os.O_CLOEXEC, 0o600)
        try:
            os.pwrite(fd, block, 0)
            os.fsync(fd)
            same = os.pread(fd, _BLOCK, 0) == block
        finally:
            os.close(fd)
    except OSError as error:
        kind = PersistentProblem if error.errno in (errno.ENOSPC, errno.EDQUOT) else str
        return kind(msg("{path} cannot be written: {error}", path=path, error=strerror(error)))
    return "" if same else msg("{path} does not hold what was written to it", path=path)


class ProbeThread:
    """Runs one check at a time in its thread."""

    def __init__(self, loop: asyncio.AbstractEventLoop, name: str, check: Check) -> None:
        self._loop = loop
        self._check = check
        self._requests: queue.SimpleQueue[asyncio.Future[str] | None] = runtime.current().create_queue()
        self._running: asyncio.Future[str] | None = None
        # A daemon thread, so that a thread that hangs on a disk cannot keep the process from exiting.
        runtime.current().start_thread(self._work, name)

    async def run_check(self, wait_s: float) -> str | None:
        """Return the result of the check, or None if it is still running after `wait_s`."""
        if self._running is None:
            self._running = self._loop.create_future()
            self._requests.put(self._running)
        done, _ = await asyncio.wait({self._running}, timeout=wait_s)
        if not done:
            return None
        result = self._running.result()
        self._running = None
        return result

    def close(self) -> None:
        self._requests.put(None)

    def _work(self) -> None:
        while True:
            request = self._requests.get()
            if request is None:
                return
            result = self._check()
            try:
                self._loop.call_soon_threadsafe(self._deliver, request, result)
            except RuntimeError:
                return  # the loop is closed: the daemon has exited

    @staticmethod
    def _deliver(request: "asyncio.Future[str]", result: str) -> None:
        if not request.done():
            request.set_result(result)
