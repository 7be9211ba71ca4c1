"""Base class for databases with a compiled driver, which runs in a child process so that a hang or crash is contained.

Requests and replies are JSON lines on a socket pair, so no password appears in argv or the environment.
"""

import os
import socket
import sys
from abc import abstractmethod
from typing import Any, Optional

from sundog import version
from sundog.monitor.parts import inside
from sundog.monitor.parts.files import MOST_IN_ALL
from sundog.monitor.parts.sql.levels import Cause, Database, Refused, Rows, limit_s
from sundog.monitor.parts.talk import Call
from sundog.monitor.parts.verdicts import NotServed, NotTold
from sundog.solaris.run import ENVIRONMENT, spawn
from sundog.words import format_param

LAUNCH = os.path.join(os.path.dirname(version.__file__), "launch.py")
WORKER = (sys.executable, "-I", LAUNCH, "-m", "sundog.monitor.parts.sql.worker")


class Isolated(Database):
    #: The monitor type whose `Driver` the process runs.
    TYPE: str
    _line: Optional[socket.socket] = None
    #: The product name that the database reports, known after a login.
    product = ""

    @abstractmethod
    def environment(self) -> dict[str, str]:
        """Return the environment variables that the driver needs."""

    def login(self, call: Call, password: str) -> None:
        if self._line is None:
            self._start(call)
        self.product = self._ask(call, "the database", {"password": password}, heard=False)

    def run(self, call: Call, statement: str) -> Rows:
        rows: Rows = self._ask(call, "the database", {"statement": statement})
        return rows

    def close(self) -> None:
        self.is_open = False
        if self._line is not None:
            self._line.close()
            self._line = None
            inside.end(self._pid)

    def _start(self, call: Call) -> None:
        ours, theirs = socket.socketpair()
        with theirs, open(os.devnull, "wb") as nowhere:
            try:
                self._pid = spawn(
                    WORKER, theirs.fileno(), nowhere.fileno(), nowhere.fileno(), {**ENVIRONMENT, **self.environment()}
                )
            except OSError as error:
                ours.close()
                raise NotTold(f"the driver's process cannot be started: {error.strerror}") from None
        self._line = ours
        params = {name: format_param(value) for name, value in self.params._asdict().items() if value is not None}
        self._ask(call, "the driver", {"type": self.TYPE, "params": params, "zone": call.zone, "zlogin": inside.ZLOGIN})

    def _ask(self, call: Call, subject: str, request: dict[str, Any], heard: bool = True) -> Any:
        import json

        assert self._line is not None
        self._line.settimeout(call.left_s(subject, True))
        try:
            self._line.sendall(json.dumps({**request, "within_s": limit_s(call)}).encode() + b"\n")
            with self._line.makefile("rb") as replies:
                reply = json.loads(replies.readline(MOST_IN_ALL))
        except socket.timeout:
            self.close()
            raise (call.unanswered if "statement" in request else call.late)(subject, heard) from None
        except (OSError, ValueError):
            self.close()
            raise NotTold(
                "the driver's process exited without a reply", "check the driver's installation", tells=True
            ) from None
        call.progress()
        if "refused" in reply:
            cause, code, message = reply["refused"]
            raise Refused(Cause[cause], code, message)
        if "not_served" in reply:
            raise NotServed(reply["not_served"])
        if "not_told" in reply:
            raise NotTold(*reply["not_told"])
        return reply["result"]
