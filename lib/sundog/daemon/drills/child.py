"""Runs the drill program (sundog.drill.main) as a child process, and passes on its output line by line."""

import asyncio
import contextlib
import os
import sys
from collections.abc import Callable, Sequence

from sundog import version
from sundog.daemon.tasks import in_thread
from sundog.errors import SundogError
from sundog.messages import msg
from sundog.system.run import run, spawn

COMMAND = (
    sys.executable,
    "-I",
    os.path.join(os.path.dirname(version.__file__), "launch.py"),
    "-m",
    "sundog.drill.main",
)
#: The time that the program has for its cleanup after an abort. Then it is killed.
CLEANUP_TIMEOUT_S = 120.0
_READ_BYTES = 65536


async def run_drill_program(
    arguments: Sequence[str], limit_s: float, take_line: Callable[[bytes], None], aborted: asyncio.Event
) -> str:
    """Run the program to its end. Return "" if its exit status is 0, and otherwise the reason.

    The program aborts when its input ends, which also happens if the coordinator dies.
    """
    try:
        with contextlib.ExitStack() as stack:
            return await _run(stack, [*COMMAND, *arguments], limit_s, take_line, aborted)
    except (SundogError, OSError, MemoryError) as error:
        return msg("the drill program cannot be run: {error}", error=error)


async def _run(
    stack: contextlib.ExitStack,
    argv: Sequence[str],
    limit_s: float,
    take_line: Callable[[bytes], None],
    aborted: asyncio.Event,
) -> str:
    loop = asyncio.get_running_loop()
    child_input, own_input = (stack.enter_context(os.fdopen(fd, mode, 0)) for fd, mode in zip(os.pipe(), ("rb", "wb")))
    output, child_output = (stack.enter_context(os.fdopen(fd, mode, 0)) for fd, mode in zip(os.pipe(), ("rb", "wb")))
    os.set_blocking(output.fileno(), False)
    pending = b""
    is_overdue = False

    def read_lines() -> None:
        nonlocal pending
        # Unlike LineBuffer.feed, this limits the memory that a line without an end can take.
        *lines, pending = (pending[-_READ_BYTES:] + (output.read(_READ_BYTES) or b"")).split(b"\n")
        for line in lines:
            take_line(line)

    async def end_when_aborted() -> None:
        nonlocal is_overdue
        await aborted.wait()
        own_input.close()
        await asyncio.sleep(CLEANUP_TIMEOUT_S)
        is_overdue = True

    def start(argv: Sequence[str], stdin: int | None, out: int, err: int) -> int:
        return spawn(argv, child_input.fileno(), child_output.fileno(), err)

    loop.add_reader(output.fileno(), read_lines)
    stack.callback(loop.remove_reader, output.fileno())
    stack.callback(loop.create_task(end_when_aborted()).cancel)
    done = await in_thread(
        loop, lambda: run(argv, timeout_s=limit_s + CLEANUP_TIMEOUT_S, over=lambda: is_overdue, start=start)
    )
    read_lines()
    if done.timed_out:
        return msg("the drill program was killed after {took_s:.0f} s", took_s=done.took_s)
    return "" if done.ok else done.last_line or msg("the drill program ended with status {rc}", rc=done.rc)
