"""The NFS client's connection to its server. Calls stay outstanding, across reconnections, until they are answered.

A hard mount retries for ever, and a soft mount times out. A connection on which nothing is acknowledged for a while is
dropped, so that the client reconnects soon after the network recovers.
"""

from __future__ import annotations

import errno
import os
import select
import socket
import time
from collections.abc import Callable

from sunlab.nfs import rpc, v3
from sunlab.nfs.xdr import Reader

UNACKNOWLEDGED_MS = 10000
CONNECT_TIMEOUT_S = 5.0
RECONNECT_INTERVAL_S = 1.0

Answered = Callable[[Reader], None]
Failed = Callable[[int], None]


class PendingCall:
    """An outstanding call. `deadline` is its deadline as a value of time.monotonic(), and may be infinite."""

    def __init__(self, record: bytes, answered: Answered, failed: Failed, deadline: float) -> None:
        self.record = record
        self.answered = answered
        self.failed = failed
        self.deadline = deadline
        self.asked = time.monotonic()


class NfsConnection:
    def __init__(self, address: str, port: int, timeout_s: float, poll: select.poll) -> None:
        """`timeout_s` is the time for which a call waits for its reply. It is infinite for a hard mount."""
        self.address = address
        self.port = port
        self.timeout_s = timeout_s
        self.poll = poll
        self.machine = os.uname().nodename
        self.calls: dict[int, PendingCall] = {}
        self.socket: socket.socket | None = None
        self.up = False
        self.connect_time = 0.0  # the time of the last connection attempt
        self.records = rpc.RecordAssembler()
        self.unsent = bytearray()

    def submit(self, procedure: int, arguments: bytes, uid: int, gid: int, answered: Answered, failed: Failed) -> int:
        """Send a call and return its transaction ID. `answered` receives the result, or `failed` receives an errno."""
        xid = next(rpc.XIDS) & 0xFFFFFFFF
        record = rpc.encode_call(xid, v3.NFS, 3, procedure, arguments, uid, gid, self.machine)
        self.calls[xid] = PendingCall(record, answered, failed, time.monotonic() + self.timeout_s)
        if self.up:
            self.unsent += record
            self.send()
        elif self.socket is None:
            self.connect()
        return xid

    def fileno(self) -> int:
        return self.socket.fileno() if self.socket is not None else -1

    # ---- the connection

    def connect(self) -> None:
        self.connect_time = time.monotonic()
        try:
            self.socket = rpc.connect_from_reserved_port(self.address, self.port, None)
            self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_USER_TIMEOUT, UNACKNOWLEDGED_MS)
            self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            self.poll.register(self.socket, select.POLLOUT | select.POLLIN)
        except OSError:
            self.drop()

    def drop(self) -> None:
        """Close the connection. The next connection resends the unanswered calls."""
        if self.socket is not None:
            try:
                self.poll.unregister(self.socket)
            except KeyError:
                pass
            self.socket.close()
        self.socket = None
        self.up = False
        self.records = rpc.RecordAssembler()
        self.unsent.clear()

    def on_ready(self, events: int) -> None:
        assert self.socket is not None
        try:
            if not self.up:
                error_number = self.socket.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR)
                if error_number:
                    raise OSError(error_number, os.strerror(error_number))
                self.up = True
                for call in self.calls.values():
                    self.unsent += call.record
            if events & (select.POLLIN | select.POLLHUP | select.POLLERR):
                self.receive()
            self.send()
        except OSError:
            self.drop()

    def receive(self) -> None:
        """Read from the socket and handle each complete reply. Raise OSError if the connection has failed."""
        assert self.socket is not None
        try:
            data = self.socket.recv(1 << 20)
        except BlockingIOError:
            return
        if not data:
            raise OSError(errno.ECONNRESET, "the server has closed the connection")
        for record in self.records.feed(data):
            self.on_record(record)

    def on_record(self, record: bytes) -> None:
        try:
            xid, reader = rpc.decode_reply(record)
        except rpc.RpcFailed:
            xid = Reader(record).number()
            reader = None
        call = self.calls.pop(xid, None)
        if call is not None and reader is not None:
            call.answered(reader)
        elif call is not None:
            call.failed(errno.EIO)

    def send(self) -> None:
        if self.socket is None:
            return
        try:
            while self.unsent:
                del self.unsent[: self.socket.send(self.unsent)]
        except BlockingIOError:
            pass
        except OSError:
            self.drop()
            return
        self.poll.modify(self.socket, select.POLLIN | (select.POLLOUT if self.unsent else 0))

    # ---- timers

    def wait_ms(self) -> int | None:
        """Return the timeout for poll, after which `on_time` must be called, or None if no call is outstanding."""
        return 250 if self.calls else None

    def on_time(self) -> None:
        """Fail the calls that have timed out, abandon a slow connection attempt, and reconnect if necessary."""
        now = time.monotonic()
        for xid, call in [(xid, call) for xid, call in self.calls.items() if call.deadline <= now]:
            del self.calls[xid]
            call.failed(errno.ETIMEDOUT)
        if not self.up and self.socket is not None and now - self.connect_time > CONNECT_TIMEOUT_S:
            self.drop()
        if self.socket is None and self.calls and now - self.connect_time > RECONNECT_INTERVAL_S:
            self.connect()
