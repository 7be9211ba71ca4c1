"""A heartbeat link over a serial line between two nodes, with framing that tolerates noise.

A datagram is sent in packets of at most 400 payload bytes. A packet holds the datagram number, its index, the packet
count, the payload, and a CRC-32 of all these. The flag byte 0x7E precedes and follows each packet. Inside a packet,
0x7E and 0x7D are sent as 0x7D and the byte XOR 0x20 (the byte stuffing of RFC 1662, section 4.2). A corrupt packet is
dropped, and the receiver resynchronises at the next flag. Datagrams are authenticated by the layer above.

The line is slow, so only the newest waiting message of each kind is sent, and short messages overtake the remainder of
a long one. A message comprises all datagrams of one body (net/fragments.py), so a newer message never replaces only
some of them.
"""

import asyncio
import os
import struct
import termios
import zlib
from collections import Counter
from collections.abc import Callable
from dataclasses import dataclass, field

from sundog.messages import msg, strerror
from sundog.net import serial_port

PACKET_PAYLOAD_BYTES = 400
#: The size limit of a message, which takes several seconds to transmit.
MAX_MESSAGE_BYTES = 32_000
_ESCAPE = 0x7D
_FLIP = 0x20
_HEADER = struct.Struct(">HBB")  # datagram number, index, count
_CRC = struct.Struct(">I")
_MAX_PACKET_BYTES = 2 * (_HEADER.size + PACKET_PAYLOAD_BYTES + _CRC.size)
_RETRY_OPEN_S = 1.0
_MAX_PARTIAL = 4

LogEvent = Callable[[str, str, str], None]  # code, severity, text


def stuff_packet(packet: bytes) -> bytes:
    """Escape a packet and enclose it in flags."""
    text = packet.replace(b"\x7d", b"\x7d\x5d").replace(b"\x7e", b"\x7d\x5e")
    return b"\x7e" + text + b"\x7e"


def unstuff_packet(packet: bytes) -> bytes | None:
    """Unescape the bytes between two flags. Return None if they end in the middle of an escape."""
    out = bytearray()
    escaped = False
    for byte in packet:
        if escaped:
            out.append(byte ^ _FLIP)
            escaped = False
        elif byte == _ESCAPE:
            escaped = True
        else:
            out.append(byte)
    return None if escaped else bytes(out)


def split_into_packets(number: int, datagram: bytes) -> list[bytes]:
    """Split a datagram into stuffed packets, in order."""
    chunks = [datagram[at : at + PACKET_PAYLOAD_BYTES] for at in range(0, len(datagram), PACKET_PAYLOAD_BYTES)] or [b""]
    packets = []
    for index, part in enumerate(chunks):
        text = _HEADER.pack(number & 0xFFFF, index, len(chunks)) + part
        packets.append(stuff_packet(text + _CRC.pack(zlib.crc32(text))))
    return packets


@dataclass
class PartialDatagram:
    count: int
    parts: dict[int, bytes] = field(default_factory=dict)


class SerialReceiver:
    """Reassembles datagrams from the bytes of a serial line. `damaged` counts the dropped packets."""

    def __init__(self) -> None:
        self.damaged = 0
        self._rest = bytearray()
        self._partial: dict[int, PartialDatagram] = {}

    def reset(self) -> None:
        """Discard all partial input, because the line was reopened."""
        self._rest.clear()
        self._partial.clear()

    def feed(self, data: bytes) -> list[bytes]:
        """Add received bytes, and return the datagrams that they complete."""
        datagrams = []
        self._rest += data
        *packets, self._rest = self._rest.split(b"\x7e")
        if len(self._rest) > _MAX_PACKET_BYTES:
            self._rest.clear()  # too long for a packet: discard it as noise
            self.damaged += 1
        for packet in packets:
            if packet:
                datagram = self._accept_packet(bytes(packet))
                if datagram is not None:
                    datagrams.append(datagram)
        return datagrams

    def _accept_packet(self, packet: bytes) -> bytes | None:
        text = unstuff_packet(packet) if len(packet) <= _MAX_PACKET_BYTES else None
        if (
            text is None
            or len(text) < _HEADER.size + _CRC.size
            or _CRC.unpack(text[-_CRC.size :])[0] != zlib.crc32(text[: -_CRC.size])
        ):
            self.damaged += 1
            return None
        number, index, count = _HEADER.unpack_from(text)
        part = text[_HEADER.size : -_CRC.size]
        if count == 1:
            return part
        partial = self._partial.get(number)
        if partial is None or partial.count != count:
            partial = self._partial[number] = PartialDatagram(count)
            if len(self._partial) > _MAX_PARTIAL:
                del self._partial[next(iter(self._partial))]
        partial.parts[index] = part
        if len(partial.parts) < count or index >= count:
            return None
        del self._partial[number]
        return b"".join(partial.parts[at] for at in range(count)) if set(partial.parts) == set(range(count)) else None


class SerialOutbox:
    """The send queue of a line. It keeps the newest message of each kind, and sends short messages first."""

    def __init__(self) -> None:
        self._waiting: dict[str, tuple[bytes, ...]] = {}
        self._long: list[bytes] = []  # the remaining packets of the long message in progress
        self._number = 0

    def put(self, kind: str, *datagrams: bytes) -> bool:
        """Queue a message. Return whether it replaces an unsent message of the same kind."""
        replaces = self._waiting.pop(kind, None) is not None
        self._waiting[kind] = datagrams
        return replaces

    def take(self) -> bytes:
        """Return the next packet to write, or b"" if the queue is empty."""
        kind = next(
            (
                waiting_kind
                for waiting_kind, message in self._waiting.items()
                if sum(map(len, message)) <= PACKET_PAYLOAD_BYTES
            ),
            None,
        )
        if kind is None and self._long:
            return self._long.pop(0)
        if kind is None and self._waiting:
            kind = next(iter(self._waiting))
        if kind is None:
            return b""
        packets = []
        for datagram in self._waiting.pop(kind):
            self._number += 1
            packets += split_into_packets(self._number, datagram)
        first, *rest = packets
        self._long = rest or self._long
        return first

    def clear(self) -> None:
        self._waiting.clear()
        self._long.clear()


class SerialLine:
    """This node's end of a serial line.

    The callbacks receive each datagram, each successful opening of the device, and journal entries. `unsent` counts the
    messages that could not be sent.
    """

    def __init__(
        self,
        loop: asyncio.AbstractEventLoop,
        name: str,
        device: str,
        speed: int,
        deliver: Callable[[bytes], None],
        opened: Callable[[], None],
        tell: LogEvent,
        unsent: "Counter[str]",
    ) -> None:
        self.loop = loop
        self.name = name
        self.device = device
        self.speed = speed
        self.deliver = deliver
        self.on_open = opened
        self.log = tell
        self.unsent = unsent
        self.receiver = SerialReceiver()
        self._port: int | None = None  # a descriptor
        self._outbox = SerialOutbox()
        self._writing = b""
        self._retry: asyncio.TimerHandle | None = None
        self._last_error = ""

    def open(self) -> None:
        """Open the device. If it is missing or fails, retry every second."""
        self._retry = None
        try:
            self._port = serial_port.open_port(self.device, self.speed)
        except (OSError, ValueError, ImportError, NotImplementedError, termios.error) as error:
            # termios.error is not an OSError; its arguments are a number and a text.
            self._handle_failure(str(error.args[-1] if error.args else error))
            return
        if self._last_error:
            self._last_error = ""
            self.log(
                "LINK-BOUND",
                "notice",
                msg("link {name}: {device} is available now", name=self.name, device=self.device),
            )
        self.receiver.reset()
        self.loop.add_reader(self._port, self._on_readable)
        self.on_open()

    def close(self) -> None:
        if self._retry is not None:
            self._retry.cancel()
        self._close_port()

    def _close_port(self) -> None:
        fd = self._port
        self._port = None
        if fd is None:
            return
        self.loop.remove_reader(fd)
        self.loop.remove_writer(fd)
        serial_port.close_port(fd)
        self._outbox.clear()
        self._writing = b""

    def _handle_failure(self, reason: str) -> None:
        self._close_port()
        if reason != self._last_error:
            self._last_error = reason
            self.log(
                "LINK-NO-DEVICE",
                "error",
                msg(
                    "link {name}: cannot use {device}: {reason}; 'ls -lL {device}' shows whether it exists and "
                    "who owns it, 'fuser {device}' shows which processes use it",
                    name=self.name,
                    device=self.device,
                    reason=reason,
                ),
            )
        self._retry = self.loop.call_later(_RETRY_OPEN_S, self.open)

    def send(self, kind: str, *datagrams: bytes) -> bool:
        """Queue a message in place of an older one of the same kind. Return whether the line can carry it."""
        if self._port is None:
            return False
        if sum(map(len, datagrams)) > MAX_MESSAGE_BYTES:
            self.unsent[f"{self.name}: too long for a serial line"] += 1
            return False
        if self._outbox.put(kind, *datagrams):
            self.unsent[f"{self.name}: overtaken"] += 1
        if not self._writing:
            self._on_writable()
        return True

    def _on_writable(self) -> None:
        fd = self._port
        if fd is None:
            return
        while True:
            self._writing = self._writing or self._outbox.take()
            if not self._writing:
                self.loop.remove_writer(fd)
                return
            try:
                self._writing = self._writing[os.write(fd, self._writing) :]
            except BlockingIOError:
                self.loop.add_writer(fd, self._on_writable)
                return
            except OSError as error:
                self._handle_failure(strerror(error))
                return

    def _on_readable(self) -> None:
        assert self._port is not None
        try:
            data = os.read(self._port, 4096)
        except BlockingIOError:
            return
        except OSError as error:
            self._handle_failure(strerror(error))
            return
        if not data:
            self._handle_failure(msg("the line was hung up"))
            return
        for datagram in self.receiver.feed(data):
            self.deliver(datagram)
