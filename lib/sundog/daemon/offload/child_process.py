"""Calls a function in a child process, with JSON input and output.

In the coordinator itself, work on large files would delay the heartbeats.
"""

import asyncio
import json
import os
import sys
from functools import partial
from typing import Any

from sundog import version
from sundog.control.message_transport import encode_with_ids, restore_ids
from sundog.daemon.offload.call_function_main import MAX_OUTPUT_BYTES
from sundog.daemon.tasks import in_thread
from sundog.errors import SundogError
from sundog.messages import msg
from sundog.system.run import CommandResult, run

MAX_RUNNING = 3
MAX_PENDING = 32
_CHILD_COMMAND = (
    sys.executable,
    "-I",
    os.path.join(os.path.dirname(version.__file__), "launch.py"),
    "-m",
    "sundog.daemon.offload.call_function_main",
)


class ChildRunner:
    def __init__(self, loop: asyncio.AbstractEventLoop) -> None:
        self._loop = loop
        self._slots = asyncio.Semaphore(MAX_RUNNING)
        self._calls = 0

    async def call(self, function: str, limit_s: float = 25.0, **arguments: Any) -> dict[str, Any]:
        """Call "module:function" with these keyword arguments, and return its result.

        Raises SundogError, which includes the errors that the function itself raises.
        """
        if self._calls >= MAX_PENDING:
            raise SundogError(
                msg("the coordinator is already handling {max_pending} such requests", max_pending=MAX_PENDING),
                msg("try again"),
            )
        self._calls += 1
        try:
            async with self._slots:
                encoded = await encode_with_ids(arguments)
                process: CommandResult = await in_thread(
                    self._loop,
                    partial(run, [*_CHILD_COMMAND, function], timeout_s=limit_s, input=encoded.decode()),
                )
        finally:
            self._calls -= 1
        if process.timed_out or len(process.out) > MAX_OUTPUT_BYTES:
            raise SundogError(
                msg(
                    "the result takes more than {limit_s:g} s or is larger than {max_output_bytes} MiB",
                    limit_s=limit_s,
                    max_output_bytes=MAX_OUTPUT_BYTES >> 20,
                ),
                msg("request less data"),
            )
        try:
            result = await restore_ids(json.loads(process.out))
        except ValueError:
            raise SundogError(
                msg("{function} ended with status {rc}", function=function, rc=process.rc), said=process.last_line
            ) from None
        if not process.ok:
            raise SundogError(
                result.get("error", msg("the child process failed")),
                result.get("remedy", ""),
                code=result.get("code", ""),
                fields=result.get("fields"),
            )
        return result
