"""The child process for a compiled database driver (monitor/parts/sql/child_process_driver.py). It exits when its
socket closes.

A type's `Driver(params)` has the methods `connect(host, port, password)`, `product(connection)`, `execute(connection,
statement, within_s)` and `explain(error)`, which returns cause, code and message. It may also have
`check(first_bytes)`.
"""

import json
import os
import queue
import re
import resource
import socket
import threading
import time
from collections.abc import Callable
from contextlib import ExitStack, suppress
from typing import Any

from sundog._interfaces.monitor_type import load_monitor_type
from sundog.json_lines import decode_line
from sundog.message_codec import attach
from sundog.messages import msg
from sundog.method_args import build_params
from sundog.monitor.parts import name_lookup, zone_shell
from sundog.monitor.parts.check_errors import CheckFailed, CheckInconclusive
from sundog.monitor.parts.connection import CheckContext
from sundog.monitor.parts.sql.loopback_relay import relay
from sundog.text import shorten

LOGOUT_S = 0.3
#: A driver may allocate any length that a server of another protocol appears to announce.
MAX_MEMORY_BYTES = 768 << 20
MAX_MESSAGE_LENGTH = 1000


class DriverWorker:
    """`send` passes a message to the parent ahead of a reply."""

    def __init__(self, send: Callable[[dict[str, Any]], None]) -> None:
        self._send = send
        self._driver: Any = None
        self._connection: Any = None
        self._relay: tuple[str, int] | None = None

    def reply(self, request: dict[str, Any]) -> dict[str, Any]:
        try:
            return {"result": self._result(request)}
        except CheckFailed as error:
            return {"not_served": error.what}
        except CheckInconclusive as error:
            return {"not_told": [error.what, error.remedy, error.silent, error.tells]}
        except Exception as error:  # noqa: BLE001 (a driver may raise any error on another protocol's data)
            if self._driver is None:
                return {
                    "not_told": [
                        msg("the driver cannot be loaded: {output}", output=error),
                        msg("reinstall the driver"),
                        False,
                        True,
                    ]
                }
            cause, code, message = self._driver.explain(error)
            return {"refused": [cause.name, code, shorten(self._with_server_address(message), MAX_MESSAGE_LENGTH)]}

    def _with_server_address(self, message: str) -> str:
        """Replace the relay's address, which is all that the driver knows, by the server's."""
        if self._relay is None:
            return message
        host, port = self._relay
        pattern = rf"(?<![\d.]){re.escape(host)}(?!\d)|(?<![\d-]){port}(?!\d)"
        return re.sub(pattern, lambda match: str(self._params.host if match[0] == host else self._params.port), message)

    def _result(self, request: dict[str, Any]) -> Any:
        if "statement" in request:
            return self._driver.execute(self._connection, request["statement"], request["within_s"])
        if "password" in request:
            return self._login(request["password"], request["within_s"])
        kind = load_monitor_type(request["type"])
        self._params = build_params(kind.Params, request["params"])
        self._zone = request["zone"]
        zone_shell.ZLOGIN = request["zlogin"]
        self._driver = kind.Driver(self._params)
        return None

    def _login(self, password: str, within_s: float) -> Any:
        host = str(self._params.host)
        port = int(self._params.port or 0)
        check = getattr(self._driver, "check", None)
        call = CheckContext(within_s, self._zone)
        call.on_resolved = lambda addresses: self._send({"addresses": addresses})
        with ExitStack() as stack:
            if self._zone or check:
                self._relay = stack.enter_context(relay(call, host, port, check))
                host, port = self._relay
            elif name_lookup.is_name(host):
                # The driver keeps the name, which it may need for TLS or know as an alias. It may use any address.
                with suppress(OSError, UnicodeError):
                    call.note_addresses([entry[4][0] for entry in name_lookup.look_up(host, port, within_s)])
            connection = self._driver.connect(host, port, password)
        self.logout()
        self._connection = connection
        return self._driver.product(connection)

    def logout(self) -> None:
        if self._connection is not None:
            with suppress(Exception):
                self._connection.close()


def _listen(channel: socket.socket, requests: "queue.SimpleQueue[bytes | None]") -> None:
    """Queue incoming requests. This runs in its own thread, so it can end the process even while the driver hangs."""
    with suppress(OSError):
        for request in channel.makefile("rb"):
            requests.put(request)
    requests.put(None)
    time.sleep(LOGOUT_S)
    os._exit(0)


def main() -> None:
    with suppress(ValueError):  # the limit is lower already
        resource.setrlimit(resource.RLIMIT_DATA, (MAX_MEMORY_BYTES, MAX_MEMORY_BYTES))
    resource.setrlimit(resource.RLIMIT_CORE, (0, 0))  # a core file would hold the password
    channel = socket.socket(fileno=0)

    def send(message: dict[str, Any]) -> None:
        # A driver may return values that encode_line rejects, such as dates and decimals.
        channel.sendall(json.dumps(attach(message), default=str).encode() + b"\n")

    worker = DriverWorker(send)
    requests: queue.SimpleQueue[bytes | None] = queue.SimpleQueue()
    threading.Thread(target=_listen, args=(channel, requests), daemon=True).start()
    for request in iter(requests.get, None):
        send(worker.reply(decode_line(request)))
    worker.logout()
    os._exit(0)


if __name__ == "__main__":
    main()
