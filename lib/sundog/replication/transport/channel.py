"""Frames on one authenticated connection: JSON messages, the data of a ZFS stream, and keepalives.

A frame is one byte for its kind, four bytes for its length, and the payload. The side that owes the next frame sends a
keepalive every second while it works, so silence always means that the peer or the network has failed.
"""

import contextlib
import json
import select
import socket
import ssl
import struct
import threading
import time
from collections.abc import Callable

from sundog.json_types import Plain
from sundog.messages import msg, strerror

KEEPALIVE_INTERVAL_S = 1.0
IDLE_TIMEOUT_S = 10.0
#: A manifest needs about 100 bytes for each snapshot.
MAX_MESSAGE_BYTES = 16 << 20
MAX_DATA_BYTES = 256 << 10

HEADER = struct.Struct("!cI")
MESSAGE = b"M"
DATA = b"D"
KEEPALIVE = b"K"


class ChannelBroken(Exception):
    """The connection was closed, has stalled or carried something invalid. It cannot be used again."""


class MessageTooLarge(ChannelBroken):
    """A message exceeds MAX_MESSAGE_BYTES."""


def describe_socket_error(error: OSError) -> str:
    if isinstance(error, socket.timeout):
        return msg("timed out")
    return strerror(error)


class PeerChannel:
    """One end of a connection. One thread at a time uses it, but any thread may call `abort`.

    The methods that send and receive raise ChannelBroken.
    """

    def __init__(self, connection: ssl.SSLSocket, idle_timeout_s: float = IDLE_TIMEOUT_S) -> None:
        self._socket = connection
        self._idle_timeout_s = idle_timeout_s
        self._closing = threading.Lock()  # keeps `abort` from using a descriptor that `close` has given away
        self.used_at = time.monotonic()

    def send_message(self, message: Plain) -> None:
        payload = json.dumps(message, separators=(",", ":")).encode()
        if len(payload) > MAX_MESSAGE_BYTES:
            raise MessageTooLarge(
                msg(
                    "a message has {size} bytes, and the limit is {max_message_bytes}",
                    size=len(payload),
                    max_message_bytes=MAX_MESSAGE_BYTES,
                )
            )
        self._send(HEADER.pack(MESSAGE, len(payload)) + payload, self._idle_timeout_s)

    def send_keepalive(self) -> None:
        self._send(HEADER.pack(KEEPALIVE, 0), self._idle_timeout_s)

    def send_data(self, frame: memoryview) -> None:
        """Send the bytes of `frame` that follow the first HEADER.size, which this method overwrites.

        There is no timeout, because the peer's `zfs receive` may pause for minutes. The caller must `abort` the channel
        when it learns that the peer is gone.
        """
        HEADER.pack_into(frame, 0, DATA, len(frame) - HEADER.size)
        self._send(frame, None)

    def receive_message(
        self, on_data: Callable[[memoryview], None] | None = None, timeout_s: float | None = None
    ) -> Plain:
        """Return the next message. Data before it goes to `on_data`, in a buffer that is used again.

        `timeout_s` replaces the idle timeout.
        """
        self._set_timeout(timeout_s or self._idle_timeout_s)
        header = memoryview(bytearray(HEADER.size))
        buffer = memoryview(bytearray(0))
        while True:
            kind, size = HEADER.unpack(self._fill(header))
            if kind == MESSAGE:
                return self._read_message(size)
            if kind == DATA and on_data is not None and size <= MAX_DATA_BYTES:
                if size > len(buffer):
                    buffer = memoryview(bytearray(size))
                on_data(self._fill(buffer[:size]))
            elif kind != KEEPALIVE or size:
                raise ChannelBroken(
                    msg(
                        "the peer sent an unexpected frame of kind {kind} with {size} bytes", kind=repr(kind), size=size
                    )
                )

    def _read_message(self, size: int) -> Plain:
        if size > MAX_MESSAGE_BYTES:
            raise MessageTooLarge(
                msg(
                    "a message has {size} bytes, and the limit is {max_message_bytes}",
                    size=size,
                    max_message_bytes=MAX_MESSAGE_BYTES,
                )
            )
        payload = bytearray(size)
        self._fill(memoryview(payload))
        try:
            message = json.loads(payload)
        except (ValueError, RecursionError):
            message = None
        if not isinstance(message, dict):
            raise ChannelBroken(msg("the peer sent a message that is not a JSON object"))
        return message

    def _fill(self, buffer: memoryview) -> memoryview:
        filled = 0
        try:
            while filled < len(buffer):
                count = self._socket.recv_into(buffer[filled:])
                if not count:
                    raise ChannelBroken(msg("the connection was closed"))
                filled += count
        except OSError as error:
            raise ChannelBroken(describe_socket_error(error)) from error
        self.used_at = time.monotonic()
        return buffer

    def _send(self, payload: "bytes | memoryview", timeout_s: float | None) -> None:
        self._set_timeout(timeout_s)
        try:
            self._socket.sendall(payload)
        except OSError as error:
            raise ChannelBroken(describe_socket_error(error)) from error

    def _set_timeout(self, timeout_s: float | None) -> None:
        if self._socket.gettimeout() != timeout_s:
            self._socket.settimeout(timeout_s)

    def has_input(self) -> bool:
        """Return whether a read would not block. If the peer owes nothing, it has closed the connection."""
        poll = select.poll()
        poll.register(self._socket, select.POLLIN)
        return bool(poll.poll(0))

    def abort(self) -> None:
        """End the connection, and wake the thread that uses it."""
        with self._closing, contextlib.suppress(OSError):
            # SSLSocket.shutdown would leave TLS, so that the other thread's next write would be in clear text.
            socket.socket.shutdown(self._socket, socket.SHUT_RDWR)

    def close(self) -> None:
        with self._closing:
            self._socket.close()
