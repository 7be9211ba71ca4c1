"""A zone's console: a terminal that zoneadmd holds open, and the client that is attached with `zlogin -C` (zcons.c)."""

from __future__ import annotations

import _socket
import os

from sunlab.zones.registry import RUN


def socket_path(zone: str) -> str:
    return f"{RUN}/{zone}.console_sock"


class ZoneConsole:
    def __init__(self, zone: str) -> None:
        self.zone = zone
        self.master, self.slave = os.openpty()  # The slave stays open, because no process of the zone may have it open.
        self.name = os.ttyname(self.slave)
        if os.path.exists(socket_path(zone)):
            os.unlink(socket_path(zone))
        self.socket = _socket.socket(_socket.AF_UNIX, _socket.SOCK_STREAM)
        self.socket.bind(socket_path(zone))
        self.socket.listen(4)
        self.client = -1
        self.client_id = ""

    def descriptors(self) -> list[int]:
        return [self.master, self.socket.fileno(), self.client]

    def has_client(self) -> bool:
        return self.client >= 0

    def handle_readable(self, descriptor: int) -> None:
        if descriptor == self.socket.fileno():
            self.accept()
        elif descriptor == self.master:
            self.relay_output()
        elif descriptor == self.client:
            self.relay_input()

    def accept(self) -> None:
        """Accept a client. If the console is in use, send the new client the ID of the current one and
        disconnect it.
        """
        caller, _ = self.socket._accept()  # type: ignore[attr-defined]  # noqa: SLF001 (`socket` loads slowly)
        who = os.read(caller, 256).decode().split()
        if self.client >= 0 or len(who) < 2:
            os.write(caller, f"{self.client_id}\n".encode())
            os.close(caller)
            return
        self.client = caller
        self.client_id = who[1]
        os.write(caller, b"OK\n")

    def relay_output(self) -> None:
        try:
            self.show(os.read(self.master, 4096))
        except OSError:  # A session has ended, which hangs up every open descriptor of the terminal.
            os.close(self.slave)
            self.slave = os.open(self.name, os.O_RDWR | os.O_NOCTTY)

    def relay_input(self) -> None:
        try:
            text = os.read(self.client, 4096)
        except OSError:
            text = b""
        if text:
            os.write(self.master, text)
        else:
            os.close(self.client)
            self.client = -1

    def show(self, text: bytes) -> None:
        """Send output to the client. Without a client the output is lost, as on a serial line."""
        if self.client >= 0:
            try:
                os.write(self.client, text)
            except OSError:
                pass  # The client is closed when its end of file is read.

    def notice(self, text: str) -> None:
        self.show(f"\r\n[NOTICE: {text}]\r\n".encode())
