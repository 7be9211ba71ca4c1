"""Base class for databases with a compiled driver, which runs in a child process so that a hang or crash is contained.

Requests and replies are JSON lines on a socket pair, so no password appears in argv or the environment.
"""

import os
import socket
import sys
from abc import abstractmethod
from typing import Any

from sundog import version
from sundog.json_lines import decode_line, encode_line
from sundog.message_codec import restore
from sundog.messages import msg, msg_in, strerror
from sundog.method_args import format_param
from sundog.monitor.parts import zone_shell
from sundog.monitor.parts.check_errors import CheckFailed, CheckInconclusive
from sundog.monitor.parts.connection import CheckContext
from sundog.monitor.parts.connection_file_adapter import MAX_TOTAL_BYTES
from sundog.monitor.parts.sql.database_check import Database, DatabaseError, Rows, SqlErrorKind, statement_timeout_s
from sundog.system.run import ENVIRONMENT, spawn

LAUNCH = os.path.join(os.path.dirname(version.__file__), "launch.py")
WORKER = (sys.executable, "-I", LAUNCH, "-m", "sundog.monitor.parts.sql.worker")


class IsolatedDatabase(Database):
    #: The monitor type whose `Driver` the process runs.
    TYPE: str
    _socket: socket.socket | None = None
    #: The product name that the database reports, known after a login.
    product = ""

    @abstractmethod
    def environment(self) -> dict[str, str]:
        """Return the environment variables that the driver needs."""

    def login(self, call: CheckContext, password: str) -> None:
        if self._socket is None:
            self._start(call)
        self.product = self._request(
            call, msg_in("monitored server", "the database"), {"password": password}, heard=False
        )

    def run(self, call: CheckContext, statement: str) -> Rows:
        rows: Rows = self._request(call, msg_in("monitored server", "the database"), {"statement": statement})
        return rows

    def close(self) -> None:
        self.is_open = False
        if self._socket is not None:
            self._socket.close()
            self._socket = None
            zone_shell.reap(self._pid)

    def _start(self, call: CheckContext) -> None:
        ours, theirs = socket.socketpair()
        with theirs, open(os.devnull, "wb") as nowhere:
            try:
                self._pid = spawn(
                    WORKER, theirs.fileno(), nowhere.fileno(), nowhere.fileno(), {**ENVIRONMENT, **self.environment()}
                )
            except OSError as error:
                ours.close()
                raise CheckInconclusive(
                    msg("the driver's process cannot be started: {error}", error=strerror(error))
                ) from None
        self._socket = ours
        params = {name: format_param(value) for name, value in self.params._asdict().items() if value is not None}
        self._request(
            call,
            msg("the driver"),
            {"type": self.TYPE, "params": params, "zone": call.zone, "zlogin": zone_shell.ZLOGIN},
        )

    def _request(self, call: CheckContext, subject: str, request: dict[str, Any], heard: bool = True) -> Any:
        assert self._socket is not None
        self._socket.settimeout(call.left_s(subject, True))
        try:
            self._socket.sendall(encode_line({**request, "within_s": statement_timeout_s(call)}))
            with self._socket.makefile("rb") as replies:
                reply = decode_line(replies.readline(MAX_TOTAL_BYTES))
                while "addresses" in reply:
                    call.note_addresses(reply["addresses"])
                    self._socket.settimeout(call.left_s(subject, True))
                    reply = decode_line(replies.readline(MAX_TOTAL_BYTES))
        except (TimeoutError, CheckInconclusive):
            self.close()
            raise (call.unanswered if "statement" in request else call.late)(subject, heard) from None
        except (OSError, ValueError):
            self.close()
            raise CheckInconclusive(
                msg("the driver's process exited without a reply"), msg("check the driver's installation"), tells=True
            ) from None
        call.progress()
        reply = restore(reply)
        if "refused" in reply:
            cause, code, message = reply["refused"]
            raise DatabaseError(SqlErrorKind[cause], code, message)
        if "not_served" in reply:
            raise CheckFailed(reply["not_served"])
        if "not_told" in reply:
            raise CheckInconclusive(*reply["not_told"])
        return reply["result"]
