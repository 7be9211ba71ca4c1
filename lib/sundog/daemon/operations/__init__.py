"""Handlers of the control socket's operations (control/operations.py).

A file here exports HANDLERS: operation -> `async def handler(call, **words)`. A handler refuses by raising SundogError.
"""

import asyncio
import json
import os
from importlib import import_module
from typing import Any, Awaitable, Callable, ContextManager, Coroutine, Optional, Protocol

from sundog.control.client import LONGEST_COMMENT
from sundog.control.operations import BadRequest
from sundog.control.rights import Rights, visible
from sundog.daemon.callers import Caller, Callers
from sundog.daemon.changes.versions import Origin
from sundog.daemon.loop import Daemon
from sundog.journal.writer import Journal
from sundog.json_types import Answer as Answer
from sundog.text import clean

LONGEST_NOTE = 1000

Handler = Callable[..., Awaitable[Optional[Answer]]]


class Server(Protocol):
    """What handlers use of daemon/control.py."""

    loop: asyncio.AbstractEventLoop
    path: str
    daemon: Daemon
    journal: Journal
    callers: Callers
    applied_again: str

    def following(self, call: "Call") -> ContextManager[None]: ...

    def watching(self, call: "Call") -> ContextManager[asyncio.Event]: ...

    def looking(self) -> ContextManager[None]: ...

    async def admit(self, call: "Call") -> None: ...

    async def pace(self, call: "Call") -> None: ...


class Call:
    """One client's connection, as a handler sees it."""

    def __init__(self, control: Server, reader: asyncio.StreamReader, writer: asyncio.StreamWriter, uid: int) -> None:
        self.control = control
        self.reader = reader
        self.writer = writer
        self.uid = uid
        self.daemon = control.daemon
        self.caller = Caller(str(uid), Rights())
        self.request: Any = None  # the present one, as it came; `name` and `words` are as they were understood
        self.name = ""
        self.words: dict[str, Any] = {}

    def asked(self, by: str, what: str, group: str = "") -> None:
        """Write into the journal who asks for what."""
        self.daemon.tell("ASKED", "notice", f"{one_line(by) or 'a program'} asks: {one_line(what)}", one_line(group))

    def origin(self, by: str, comment: str) -> Origin:
        """Return the author and comment of a new configuration version. Raises BadRequest."""
        if len(comment) > LONGEST_COMMENT:
            raise BadRequest(f"the comment has {len(comment)} characters; the limit is {LONGEST_COMMENT}", "shorten it")
        return Origin(one_line(by) or self.caller.user, one_line(comment))

    async def say(self, answer: Answer) -> None:
        """Send a line, as far as the caller may see it."""
        seen = visible(self.caller.rights, self.name, answer)
        if seen is not None:
            self.writer.write(json.dumps(seen, separators=(",", ":")).encode() + b"\n")
            await self.writer.drain()

    async def unless_gone(self, work: Coroutine[Any, Any, Any]) -> Any:
        """What `work` gives; raises ConnectionResetError when the client hangs up before."""
        task = asyncio.ensure_future(work)
        gone = asyncio.ensure_future(self.reader.read(1))
        try:
            await asyncio.wait({task, gone}, return_when=asyncio.FIRST_COMPLETED)
            if not task.done():
                raise ConnectionResetError
        finally:
            task.cancel()
            gone.add_done_callback(lambda read: read.cancelled() or read.exception())  # unfetched, it ends the daemon
            gone.cancel()
        # Nothing else may read before this has ended.
        await asyncio.wait({gone})
        answer = task.result()
        # The caller may have lost the right meanwhile.
        await self.control.admit(self)
        return answer


def handlers() -> dict[str, Handler]:
    """Those of all files in this folder."""
    found: dict[str, Handler] = {}
    for file in sorted(os.listdir(os.path.dirname(__file__))):
        if file.endswith(".py") and file[0].isalpha():
            found.update(getattr(import_module(f"{__name__}.{file[:-3]}"), "HANDLERS", {}))
    return found


def one_line(text: str) -> str:
    """As it may stand in the journal: one line of bounded length."""
    return clean(text, LONGEST_NOTE)
