"""Sends the lease deadline to failfast, and tracks whether failfast has acknowledged the current one."""

import asyncio
import os
from collections.abc import Callable

from sundog import platforms, runtime
from sundog.failfast import sockets
from sundog.failfast.server import REQUESTED, MappedDeadline
from sundog.messages import msg, strerror
from sundog.system import host_speed

_RETRY_S = 0.25
#: The failfast of 0.7.0 discards the record at REQUESTED unless the ID of an `arm` begins with this.
_ID_PREFIX = "r"
#: A shorter silence is not logged: failfast starts together with the coordinator, and an upgrade restarts it.
SILENT_AFTER_S = 5.0

LogFunction = Callable[[str, str, str], None]  # code, severity, text


class DeadlineKeeper:
    """The coordinator's link to failfast. `own` names this daemon's socket, and `peer` failfast's
    (failfast/sockets.py).

    `expire` resets this host if failfast has not done so. `on_other_reply` receives the replies that are not about the
    deadline.

    The deadline moves with every heartbeat. A reply wakes the loop only if a caller is waiting for it; otherwise it is
    read before the next message is sent.
    """

    def __init__(
        self,
        loop: asyncio.AbstractEventLoop,
        own: str,
        peer: str,
        first_id: int,
        log: LogFunction,
        expire: Callable[[], None],
        on_other_reply: Callable[[list[bytes]], None],
    ) -> None:
        self.loop = loop
        self.own = own
        self.peer = peer
        self.log = log
        self.expire = expire
        self.at: float | None = None
        self.inherited: float | None = None  # an earlier run's deadline, until this run replaces it
        self.acknowledged = False
        self.on_other_reply = on_other_reply
        self._condemned = False
        self._is_final: bool | None = None  # failfast's reply to a final deadline
        self._id = first_id
        self._silent = False
        self._unanswered_since: float | None = None
        self._is_listening = False
        self._retry: asyncio.TimerHandle | None = None
        self._waiting: list[asyncio.Future[bool]] = []
        self._sock, _ = sockets.bind_privately(own, runtime.current().create_socket)
        self._requested = MappedDeadline(os.path.join(os.path.dirname(peer), "deadline"), REQUESTED)

    @property
    def enforced_at(self) -> float | None:
        """The deadline of the lease, whichever run of the coordinator has set it."""
        return self.inherited if self.at is None else self.at

    def set(self, at: float | None) -> None:
        """Move the deadline (seconds on the loop's clock), or disarm it with None.

        After `condemn` the deadline no longer moves.
        """
        self._read_replies()
        if self._is_listening and not self._waiting:
            self.loop.remove_reader(self._sock.fileno())
            self._is_listening = False
        self.at = self.at if self._condemned else at
        self.inherited = None
        self._id += 1
        self.acknowledged = False
        self._send()

    def condemn(self) -> None:
        """Have failfast reset this host now. No later call can undo that."""
        if not self._condemned:
            self.set(self.loop.time())
            self._condemned = True

    def reset_within(self, within_s: float) -> None:
        """Like `set_final`, but do not wait for the acknowledgement. The lease's deadline may still come first."""
        self.send(f"final soon {self.loop.time() + within_s:.6f}".encode())

    def set_final(self, within_s: float) -> bool:
        """Have failfast reset this host within `within_s`, whatever this or a later coordinator asks of it.

        Block for at most that time, and return whether failfast has acknowledged.
        """
        at = self.loop.time() + within_s
        self._read_replies()
        if not self.send(f"final final {at:.6f}".encode()):
            return False
        while self._is_final is None and runtime.current().wait_readable(self._sock, at - self.loop.time()):
            self._read_replies()
        return bool(self._is_final)

    def send(self, datagram: bytes) -> bool:
        """Send a datagram to failfast. Return False if failfast is not listening."""
        self._listen()
        try:
            self._sock.sendto(datagram, self.peer)
        except OSError:
            return False
        return True

    def expire_if_passed(self, now: float) -> bool:
        """Return whether the deadline has passed while this host still runs.

        If so, reset the host in failfast's place.
        """
        if self.at is None or now < self.at:
            return False
        self.expire()
        return True

    async def wait_for_acknowledgement(self, wait_s: float) -> bool:
        """Return whether failfast acknowledges the current deadline within `wait_s`."""
        self._read_replies()
        if self.acknowledged:
            return True
        self._listen()
        answer: asyncio.Future[bool] = self.loop.create_future()
        self._waiting.append(answer)
        try:
            return await asyncio.wait_for(answer, wait_s)
        except TimeoutError:
            return self.acknowledged
        finally:
            self._waiting = [waiter for waiter in self._waiting if waiter is not answer]

    def close(self) -> None:
        self.loop.remove_reader(self._sock.fileno())
        if self._retry is not None:
            self._retry.cancel()
        self._sock.close()

    def _send(self) -> None:
        # The message is repeated if its reply is lost or late.
        if self._retry is None:
            self._retry = self.loop.call_later(_RETRY_S, self._retry_if_unacknowledged)
        is_armed = self.at not in (None, float("inf"))
        # The record never disarms failfast for good, because a later coordinator may not know it.
        self._requested.set(self.at if is_armed else self.loop.time() + SILENT_AFTER_S)
        message = f"arm {_ID_PREFIX}{self._id} {self.at:.6f}" if is_armed else f"disarm {_ID_PREFIX}{self._id}"
        try:
            self._sock.sendto(message.encode(), self.peer)
        except OSError as error:
            self._log_silence(strerror(error) or msg("unknown"))

    def _retry_if_unacknowledged(self) -> None:
        self._retry = None
        self._read_replies()
        if not self.acknowledged:
            self._send()
            self._log_silence(msg("no answer"))

    def _log_silence(self, reason: str) -> None:
        now = self.loop.time()
        if self._unanswered_since is None:
            self._unanswered_since = now
        if not self._silent and now >= self._unanswered_since + host_speed.scale(SILENT_AFTER_S):
            self._silent = True
            commands = platforms.current().commands
            self.log(
                "FAILFAST-SILENT",
                "error",
                msg(
                    "failfast does not answer ({reason}): no resource can start on this node "
                    "until it does; {explain_command}",
                    reason=reason,
                    explain_command=commands.explain(commands.daemon_name("failfast")),
                ),
            )

    def _listen(self) -> None:
        self._is_listening = True
        self.loop.add_reader(self._sock.fileno(), self._read_replies)

    def _read_replies(self) -> None:
        """Read all replies that have arrived."""
        while True:
            try:
                fields = self._sock.recv(256).split()
            except BlockingIOError:
                return
            if fields == [b"ok", f"{_ID_PREFIX}{self._id}".encode()]:
                self._handle_acknowledgement()
            elif fields[1:2] == [b"final"]:
                self._is_final = fields[0] == b"ok"
            else:
                self.on_other_reply(fields)

    def _handle_acknowledgement(self) -> None:
        if self._retry is not None:
            self._retry.cancel()
            self._retry = None
        self.acknowledged = True
        self._unanswered_since = None
        if self._silent:
            self._silent = False
            self.log("FAILFAST-BACK", "notice", msg("failfast answers again"))
        for answer in self._waiting:
            if not answer.done():
                answer.set_result(True)
