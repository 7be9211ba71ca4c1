"""A blocking client of the control socket. A request is one JSON object; its reply is one or more JSON lines.

A `Control` holds only the socket's path. Every request opens its own connection.
"""

from __future__ import annotations

import os
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from typing import TYPE_CHECKING, Any, NoReturn

from sundog import message_codec, platforms, runtime
from sundog.control.audit_user_name import current_user_label
from sundog.control.connection import CONTROL as CONTROL
from sundog.control.connection import Connection, ConnectionClosed, MalformedReply, ask_for_ids
from sundog.errors import SundogError
from sundog.messages import msg, plain, strerror

if TYPE_CHECKING:
    from sundog.control.replies.common import FenceDeviceStatus
    from sundog.control.replies.groups import GroupExplanation
    from sundog.control.replies.history import JournalEntry
    from sundog.control.replies.quorum import LinkMatrix, QuorumStatus
    from sundog.control.replies.signatures import RequestFunction
    from sundog.control.replies.status import ClusterStatus

FENCE_TEST_TIMEOUT_S = 660.0  # the longest timeout of a fence device, plus a margin
APPLY_TIMEOUT_S = 600.0  # time for every node to read a large configuration and set up its SMF instances
PROGRESS_INTERVAL_S = 1.0
REPLY_TIMEOUT_S = 30.0  # a request may wait for an election, and an apply for the nodes to agree
MAX_COMMENT_LENGTH = 1000  # characters in the comment of a configuration version
#: The coordinator depends on failfast, and the package delivers both disabled.
START_COMMAND = "svcadm enable -r sundog"
#: Names every service, because a service that was enabled on its own is not disabled with the others.
STOP_COMMAND = "svcadm disable sundog sundog/monitor sundog/coordinator sundog/failfast"
CLUSTER_FILE = "/etc/sundog/cluster.yaml"
PACEMAKER_FILE = "/etc/sundog/pacemaker.yaml"


def typed_by_operation(function: Callable[..., Any]) -> RequestFunction:
    """Declare that the function returns the reply to the operation in its keyword `op`. It stays unchanged."""
    return function


class NoDaemon(SundogError):
    """The coordinator on this host does not respond.

    `absent` is true if no process listens, and false if it is slow.
    """

    code = "no-coordinator"

    def __init__(self, what: str, remedy: str | None = None, absent: bool = False) -> None:
        super().__init__(what, platforms.current().commands.describe_start(True) if remedy is None else remedy)
        self.absent = absent


class Refused(SundogError):
    """The coordinator or the leader refused the request."""

    code = "refused"

    @classmethod
    def from_answer(cls, answer: Mapping[str, Any], prefix: str = "") -> Refused:
        fields = answer.get("fields")
        return cls(
            prefix + str(answer.get("error", msg("refused"))),
            str(answer.get("remedy", "")),
            code=str(answer.get("code", "")),
            fields=fields if isinstance(fields, dict) else None,
        )


@contextmanager
def error_texts(message_ids: bool) -> Iterator[None]:
    """Give a client's own errors message IDs only if its replies have them."""
    try:
        yield
    except SundogError as error:
        if not message_ids:
            error.what = plain(error.what)
            error.remedy = plain(error.remedy)
            error.args = (error.what,)
        raise


class ReplyStream:
    """The replies to one request, as they arrive. Closing the stream ends the request."""

    def __init__(self, path: str, request: dict[str, Any], answer_s: float = REPLY_TIMEOUT_S) -> None:
        self.path = path
        self._connection: Connection | None = None
        self._message_ids = message_codec.KEY in request
        with error_texts(self._message_ids):
            self._send(path, request, answer_s)

    def _send(self, path: str, request: dict[str, Any], answer_s: float) -> None:
        try:
            self._connection = Connection(path, answer_s)
            self._connection.say(request)
        except BrokenPipeError:
            pass  # the coordinator refused and closed before all was sent; `next` reads the reason
        except (FileNotFoundError, ConnectionRefusedError) as error:
            remedy = platforms.current().commands.describe_start(path != CONTROL or os.path.exists(CLUSTER_FILE))
            raise NoDaemon(msg("no coordinator runs on this host ({path})", path=path), remedy, absent=True) from error
        except PermissionError as error:
            raise NoDaemon(msg("{path}: permission denied", path=path), msg("run it as root")) from error
        except OSError as error:
            self.close()
            raise NoDaemon(
                msg("{path}: {error}", path=path, error=strerror(error) if error.strerror else msg("no answer"))
            ) from error

    def next(self, within_s: float | None) -> dict[str, Any] | None:
        """Return the next reply, or None after `within_s` seconds. If `within_s` is None, wait without a limit.

        Raise `NoDaemon` if the connection is lost, and `Refused` if the reply is an error.
        """
        with error_texts(self._message_ids):
            return self._receive(within_s)

    def _receive(self, within_s: float | None) -> dict[str, Any] | None:
        assert self._connection is not None
        try:
            answer = self._connection.hear(within_s)
        except TimeoutError:
            return None
        except MalformedReply as error:
            raise NoDaemon(
                msg("{path}: {error}", path=self.path, error=error), msg("check that this is Sundog's control socket")
            ) from error
        except ConnectionClosed as error:
            raise NoDaemon(msg("the coordinator on this host closed the connection during the request")) from error
        except OSError as error:
            raise NoDaemon(msg("{path}: {error}", path=self.path, error=strerror(error))) from error
        if answer.get("ok") is False:
            raise Refused.from_answer(answer)
        return answer

    def next_status(self, within_s: float | None) -> ClusterStatus | None:
        """Like `next`, for the operation `watch`."""
        return (self.next(within_s) or {}).get("status")

    def close(self) -> None:
        if self._connection is not None:
            self._connection.close()

    def __enter__(self) -> ReplyStream:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()


class Control:
    """The client of the coordinator at `path`. Every request may raise `NoDaemon` or `Refused`."""

    def __init__(
        self,
        path: str = CONTROL,
        answer_s: float = REPLY_TIMEOUT_S,
        waits: Callable[[], object] = int,
        *,
        message_ids: bool = False,
    ) -> None:
        """`waits` is called once a second while a reply is outstanding.

        Texts are plain strings. With `message_ids` they are of the subclass `Message`, and can be translated.
        """
        self.path = path
        self.answer_s = answer_s
        self.waits = waits
        self.message_ids = message_ids

    def open(self, **request: Any) -> ReplyStream:
        """Send a request, and return the stream of its replies."""
        return ReplyStream(self.path, ask_for_ids(request) if self.message_ids else request, self.answer_s)

    @typed_by_operation
    def ask(self, **request: Any) -> dict[str, Any]:
        """Send a request, and return its single reply."""
        deadline = runtime.current().monotonic() + self.answer_s
        with self.open(**request) as lines:
            reply = lines.next(min(PROGRESS_INTERVAL_S, self.answer_s))
            while reply is None and runtime.current().monotonic() < deadline:
                self.waits()
                reply = lines.next(min(PROGRESS_INTERVAL_S, max(deadline - runtime.current().monotonic(), 0.001)))
        if reply is None:
            self._raise_timeout()
        return reply

    def _raise_timeout(self) -> NoReturn:
        with error_texts(self.message_ids):
            raise NoDaemon(
                msg("the coordinator on this host did not answer within {answer_s:g} s", answer_s=self.answer_s)
            )

    def status(self, *, brief: bool = False) -> ClusterStatus:
        """With `brief`, the groups may lack details that the overview does not show."""
        return (self.ask(op="status", brief=True) if brief else self.ask(op="status"))["status"]

    def running(self) -> ClusterStatus | None:
        """Return the status, or None if no coordinator runs on this host."""
        try:
            return self.status()
        except NoDaemon as error:
            if not error.absent:
                raise
            return None

    def explain(self, group: str) -> GroupExplanation:
        return self.ask(op="explain", group=group)["explain"]

    def quorum(self) -> QuorumStatus:
        return self.ask(op="quorum")["quorum"]

    def links(self) -> LinkMatrix:
        return self.ask(op="links")["links"]

    def standbys(self) -> dict[str, str]:
        """Return the running groups that no other node could take over, each with the reason."""
        return self.ask(op="standbys")["alone"]

    def request(self, request: str, group: str, node: str, **fields: Any) -> str:
        reply = self.ask(op="request", request=request, group=group, node=node, by=current_user_label(), **fields)
        return str(reply.get("text", ""))

    def maintain(self, request: str, **fields: Any) -> str:
        return str(self.ask(op="maintain", request=request, by=current_user_label(), **fields).get("text", ""))

    def stretch(self, factor: float, for_s: int, group: str, reason: str) -> str:
        return str(
            self.ask(op="stretch", factor=factor, for_s=for_s, group=group, reason=reason, by=current_user_label())[
                "text"
            ]
        )

    def fence(self, request: str, node: str) -> str:
        return str(self.ask(op="fence", request=request, node=node, by=current_user_label()).get("text", ""))

    def note(self, text: str, severity: str, group: str) -> str:
        """Write a note into this node's journal, and return the text as written."""
        return str(self.ask(op="note", text=text, severity=severity, group=group, by=current_user_label())["text"])

    def fence_test(self, node: str) -> dict[str, list[FenceDeviceStatus]]:
        """Test the fence devices, and return each node's fence levels as in the status.

        The call lasts as long as the slowest device takes.
        """
        return dict(
            Control(self.path, FENCE_TEST_TIMEOUT_S, self.waits, message_ids=self.message_ids).ask(
                op="fence-test", node=node, by=current_user_label()
            )["fence"]
        )

    def apply(self, source: str, files: dict[str, str], comment: str = "") -> tuple[str, int]:
        """Apply a configuration. Return the coordinator's message and the new configuration version."""
        optional = {"comment": comment} if comment else {}
        client = Control(self.path, max(self.answer_s, APPLY_TIMEOUT_S), self.waits, message_ids=self.message_ids)
        reply = client.ask(op="apply", source=source, files=files, by=current_user_label(), **optional)
        return str(reply.get("text", "")), reply.get("version") or 0

    def changes(self) -> Iterator[ClusterStatus]:
        """Yield the current status, and then the status after every change."""
        with self.open(op="watch") as lines:
            while True:
                status = lines.next_status(None)
                if status is not None:
                    yield status

    def log(self, lines: int, follow: bool) -> Iterator[JournalEntry]:
        """Yield the last `lines` journal entries and then, with `follow`, every new entry."""
        with self.open(op="log", lines=lines, follow=follow) as open_lines:
            while True:
                answer = open_lines.next(None if follow else self.answer_s)
                if answer is None:
                    self._raise_timeout()
                if "entry" in answer:
                    yield answer["entry"]
                elif answer.get("ok"):
                    return
