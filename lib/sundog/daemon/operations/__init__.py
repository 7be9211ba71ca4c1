"""Handlers of the control socket's operations (control/operation_table.py).

Each module here exports HANDLERS, which maps an operation to `async def handler(call, **fields)`. The parameters of a
handler are named after the fields of its request. A handler refuses a request by raising SundogError.

A handler that takes a `SharedCall` in place of a `ClientCall` also serves the Pacemaker agent.
"""

import asyncio
import os
from collections.abc import Awaitable, Callable, Collection, Coroutine
from contextlib import AbstractContextManager
from importlib import import_module
from typing import Any, Protocol

from sundog.control.client import MAX_COMMENT_LENGTH
from sundog.control.message_transport import encode_document, encode_with_ids
from sundog.control.operation_table import BadRequest
from sundog.control.rights import Rights, filter_reply
from sundog.daemon._clients.caller_rights import Caller, CallerDirectory
from sundog.daemon._clients.control_backend import ControlBackend
from sundog.daemon.components import Daemon
from sundog.daemon.config_changes.version_list_sync import ChangeOrigin
from sundog.journal.writer import JournalWriter
from sundog.json_types import Answer as Answer
from sundog.messages import msg
from sundog.text import clean

MAX_NOTE_LENGTH = 1000

Handler = Callable[..., Awaitable[Answer | None]]


class SharedServices(Protocol):
    """The parts of the control socket's server (daemon/control_server.py) that all handlers may use."""

    loop: asyncio.AbstractEventLoop
    path: str
    journal: JournalWriter
    callers: CallerDirectory

    @property
    def daemon(self) -> ControlBackend: ...

    def group_names(self) -> Collection[str]: ...

    def zones_by_group(self) -> dict[str, list[str]]: ...

    def register_follower(self, call: "SharedCall") -> AbstractContextManager[None]: ...

    def register_watcher(self, call: "SharedCall") -> AbstractContextManager[asyncio.Event]: ...

    def measure_status_cost(self) -> AbstractContextManager[None]: ...

    async def authorise(self, call: "SharedCall") -> None: ...

    async def throttle(self, call: "SharedCall") -> None: ...

    async def wait_for_status_turn(self) -> None: ...


class SharedCall:
    """One client's connection, as a handler sees it."""

    def __init__(
        self, control: SharedServices, reader: asyncio.StreamReader, writer: asyncio.StreamWriter, uid: int
    ) -> None:
        self.control = control
        self.reader = reader
        self.writer = writer
        self.uid = uid
        self.daemon = control.daemon
        self.caller = Caller(str(uid), Rights())
        self.request: Any = None  # the current request as it was received; the next two attributes hold its parsed form
        self.name = ""
        self.params: dict[str, Any] = {}
        self.wants_ids = False  # the request has asked for the message IDs of its replies

    def log_request(self, by: str, action: str, group: str = "", resource: str = "") -> None:
        """Write an audit entry that says who requested what."""
        self.daemon.log(
            "ASKED",
            "notice",
            msg("{user} asks: {action}", user=one_line(by) or msg("a program"), action=one_line(action)),
            one_line(group),
            fields={"resource": one_line(resource)} if resource else {},
        )

    def origin(self, by: str, comment: str) -> ChangeOrigin:
        """Return the author and comment of a new configuration version. Raises BadRequest."""
        if len(comment) > MAX_COMMENT_LENGTH:
            raise BadRequest(
                msg(
                    "the comment has {count} characters; the limit is {max_comment_length}",
                    count=len(comment),
                    max_comment_length=MAX_COMMENT_LENGTH,
                ),
                msg("shorten it"),
            )
        return ChangeOrigin(one_line(by) or self.caller.user, one_line(comment))

    async def send_reply(self, reply: Answer) -> None:
        """Send one reply line, without the parts that the caller has no right to see."""
        filtered = filter_reply(self.caller.rights, self.name, reply, self.params.get("group", ""))
        if filtered is not None:
            encoded = await encode_with_ids(filtered) if self.wants_ids else encode_document(filtered)
            self.writer.write(encoded + b"\n")
            await self.writer.drain()

    async def await_while_connected(self, work: Coroutine[Any, Any, Any]) -> Any:
        """Await `work` and return its result. Raises ConnectionResetError if the client disconnects first."""
        task = asyncio.ensure_future(work)
        disconnect = asyncio.ensure_future(self.reader.read(1))
        try:
            await asyncio.wait({task, disconnect}, return_when=asyncio.FIRST_COMPLETED)
            if not task.done():
                raise ConnectionResetError
        finally:
            task.cancel()
            disconnect.add_done_callback(
                lambda read: read.cancelled() or read.exception()
            )  # else it would end the daemon
            disconnect.cancel()
        # No other read may begin until this one has ended.
        await asyncio.wait({disconnect})
        result = task.result()
        # The caller may have lost the right meanwhile.
        await self.control.authorise(self)
        return result


class SharedHandler(Protocol):
    """A handler that needs no more than a `ControlBackend`."""

    def __call__(self, call: SharedCall, /, *args: Any, **kwargs: Any) -> Awaitable[Answer | None]: ...


class HandlerServices(SharedServices, Protocol):
    """The server of a coordinator."""

    unfinished_source: str

    @property
    def daemon(self) -> Daemon: ...


class ClientCall(SharedCall):
    """A connection to a coordinator, whose handlers may use all of its components."""

    control: HandlerServices
    daemon: Daemon

    def __init__(
        self, control: HandlerServices, reader: asyncio.StreamReader, writer: asyncio.StreamWriter, uid: int
    ) -> None:
        super().__init__(control, reader, writer, uid)


def load_handlers() -> dict[str, Handler]:
    """Return the handlers of all modules in this package."""
    by_operation: dict[str, Handler] = {}
    for file in sorted(os.listdir(os.path.dirname(__file__))):
        if file.endswith(".py") and file.removeprefix("_")[0].isalpha():
            by_operation.update(vars(import_module(f"{__name__}.{file[:-3]}")).get("HANDLERS", {}))
    return by_operation


def one_line(text: str) -> str:
    """Return the text as one line of limited length, for the journal."""
    return clean(text, MAX_NOTE_LENGTH)
