"""A non-blocking iSCSI initiator, which keeps one session with a target as a host bus adapter does.

Commands are sent as soon as possible, and their results are delivered to callbacks. The session has one connection, no
digests, no authentication, and error recovery level 0: if it fails, all outstanding commands fail. Source: RFC 7143.
"""

from __future__ import annotations

import errno
import itertools
import select
import socket
import struct
from collections.abc import Callable

PORT = 3260
NOP_OUT = 0x00
COMMAND = 0x01
LOGIN = 0x03
DATA_OUT = 0x05
NOP_IN = 0x20
RESPONSE = 0x21
LOGIN_RESPONSE = 0x23
DATA_IN = 0x25
R2T = 0x31
IMMEDIATE = 0x40
FINAL = 0x80
READS = 0x40
WRITES = 0x20
SIMPLE = 0x01
HAS_STATUS = 0x01
#: The login flags for a transition from the operational stage directly to the full feature phase.
TRANSIT = 0x80 | 1 << 2 | 3
RESERVED_TAG = 0xFFFFFFFF
HEADER_SIZE = 48
#: The data that a target accepts in one PDU by default, and the most that it may send to this initiator.
MAX_SEND_SEGMENT = 8192
MAX_RECEIVE_SEGMENT = 1 << 18
LOGIN_KEYS = {
    "SessionType": "Normal",
    "HeaderDigest": "None",
    "DataDigest": "None",
    "InitialR2T": "Yes",
    "ImmediateData": "Yes",
    "MaxRecvDataSegmentLength": str(MAX_RECEIVE_SEGMENT),
    "FirstBurstLength": str(MAX_SEND_SEGMENT),
    "MaxBurstLength": str(MAX_RECEIVE_SEGMENT),
    "MaxConnections": "1",
    "MaxOutstandingR2T": "1",
    "ErrorRecoveryLevel": "0",
}


class ScsiResult:
    """The result of a SCSI command. `status` is the SAM-5 status, or None if the session failed."""

    def __init__(self, status: int | None, data: bytes = b"", sense: bytes = b"") -> None:
        self.status = status
        self.data = data
        self.sense = sense


class ScsiCommand:
    """An outstanding SCSI command. It writes `out`, or reads at most `room` bytes into `data`."""

    def __init__(
        self, lun: int, cdb: bytes, out: bytes, read_length: int, callback: Callable[[ScsiResult], None]
    ) -> None:
        self.lun = lun
        self.cdb = cdb
        self.out = out
        self.read_length = read_length
        self.done = callback
        self.data = bytearray()


class IscsiSession:
    """A session of the initiator `name` with the target named `target` at `address`.

    It registers its socket in `poll`.
    """

    def __init__(self, address: str, target: str, name: str, poll: select.poll) -> None:
        self.address = address
        self.target = target
        self.name = name
        self.poll = poll
        self.socket: socket.socket | None = None
        self.ready = False  # in the full feature phase
        self._tags = itertools.count(1)
        self._waiting: list[ScsiCommand] = []  # commands that wait for the login
        self._running: dict[int, ScsiCommand] = {}
        self._in = bytearray()
        self._out = bytearray()
        self._command_sn = self._status_sn = 0

    def submit(self, lun: int, cdb: bytes, out: bytes, room: int, callback: Callable[[ScsiResult], None]) -> None:
        """Submit a command that writes `out` or reads at most `room` bytes. `callback` is called exactly once."""
        command = ScsiCommand(lun, cdb, out, room, callback)
        if self.ready:
            self._send_command(command)
            return
        self._waiting.append(command)
        if self.socket is None:
            self._connect()

    def fileno(self) -> int:
        return -1 if self.socket is None else self.socket.fileno()

    def on_ready(self, events: int) -> None:
        """Handle the events that poll has reported for the socket."""
        assert self.socket is not None
        try:
            if events & select.POLLOUT:
                self._flush()
            if events & ~select.POLLOUT:
                self._receive()
        except OSError:
            self._fail()

    # ---- the connection

    def _connect(self) -> None:
        self.socket = socket.socket(socket.AF_INET, socket.SOCK_STREAM)
        self.socket.setblocking(False)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        status = self.socket.connect_ex((self.address, PORT))
        if status not in (0, errno.EINPROGRESS):
            self._fail()
            return
        self._command_sn = self._status_sn = 0
        keys = {"InitiatorName": self.name, "TargetName": self.target, **LOGIN_KEYS}
        text = b"".join(f"{key}={value}\0".encode() for key, value in keys.items())
        # Bytes 8 to 13 are the ISID. It is constant, because the port's name must be the same after every boot.
        header = struct.pack(
            ">BBBBI6sHIHHII",
            LOGIN | IMMEDIATE,
            TRANSIT,
            0,
            0,
            len(text),
            b"\x80sundg",
            0,
            next(self._tags),
            0,
            0,
            self._command_sn,
            self._status_sn,
        )
        self._send_pdu(header, text)

    def _fail(self) -> None:
        """Close the session and fail all outstanding commands. The next command opens a new session."""
        if self.socket is not None:
            try:
                self.poll.unregister(self.socket)
            except KeyError:
                pass  # the socket was not registered yet
            self.socket.close()
        self.socket = None
        self.ready = False
        self._in.clear()
        self._out.clear()
        lost = [*self._running.values(), *self._waiting]
        self._waiting = []
        self._running.clear()
        for command in lost:
            command.done(ScsiResult(None))

    def _send_pdu(self, header: bytes, data: bytes = b"") -> None:
        """Send as much of a PDU as the socket accepts now. The rest is sent when the socket is writable."""
        self._out += header.ljust(HEADER_SIZE, b"\0") + data + b"\0" * (-len(data) % 4)
        try:
            self._flush()
        except OSError:
            self._fail()

    def _flush(self) -> None:
        assert self.socket is not None
        if self._out:
            try:
                del self._out[: self.socket.send(self._out)]
            except (BlockingIOError, InterruptedError):
                pass
            except OSError as error:
                if error.errno not in (errno.ENOTCONN, errno.EINPROGRESS):
                    raise
        self.poll.register(self.socket, select.POLLIN | (select.POLLOUT if self._out else 0))

    # ---- sending

    def _send_command(self, command: ScsiCommand) -> None:
        if self.socket is None:
            command.done(ScsiResult(None))
            return
        tag = next(self._tags) & 0x7FFFFFFF
        self._running[tag] = command
        flags = FINAL | SIMPLE
        if command.out:
            flags |= WRITES
        elif command.read_length:
            flags |= READS
        immediate_data = command.out[:MAX_SEND_SEGMENT]
        header = struct.pack(
            ">BBHIQIIII16s",
            COMMAND,
            flags,
            0,
            len(immediate_data),
            command.lun << 48,
            tag,
            len(command.out) or command.read_length,
            self._command_sn,
            self._status_sn,
            command.cdb,
        )
        self._command_sn += 1
        self._send_pdu(header, immediate_data)

    def _send_data(self, packet: bytes) -> None:
        """Answer an R2T with the requested part of a command's data."""
        tag, transfer = struct.unpack_from(">II", packet, 16)
        offset, length = struct.unpack_from(">II", packet, 40)
        command = self._running[tag]
        for number, start in enumerate(range(offset, offset + length, MAX_SEND_SEGMENT)):
            part = command.out[start : min(start + MAX_SEND_SEGMENT, offset + length)]
            last = FINAL if start + MAX_SEND_SEGMENT >= offset + length else 0
            self._send_pdu(
                struct.pack(
                    ">BBHI8sIIIIIII",
                    DATA_OUT,
                    last,
                    0,
                    len(part),
                    packet[8:16],
                    tag,
                    transfer,
                    0,
                    self._status_sn,
                    0,
                    number,
                    start,
                ),
                part,
            )

    # ---- receiving

    def _receive(self) -> None:
        assert self.socket is not None
        part = self.socket.recv(MAX_RECEIVE_SEGMENT)
        if not part:
            raise ConnectionResetError("the target hung up")
        self._in += part
        while len(self._in) >= HEADER_SIZE:
            length = int.from_bytes(self._in[5:8], "big")
            end = HEADER_SIZE + length + -length % 4
            if len(self._in) < end:
                return
            packet = bytes(self._in[:HEADER_SIZE])
            data = bytes(self._in[HEADER_SIZE : HEADER_SIZE + length])
            del self._in[:end]
            self._handle_pdu(packet, data)
            if self.socket is None:
                return

    def _handle_pdu(self, packet: bytes, data: bytes) -> None:
        kind = packet[0] & 0x3F
        tag = int.from_bytes(packet[16:20], "big")
        if kind == R2T:
            self._send_data(packet)
        elif kind == DATA_IN:
            self._handle_data_in(packet, tag, data)
        elif kind == RESPONSE:
            self._update_status_sn(packet)
            size = int.from_bytes(data[:2], "big")
            failed = packet[2] != 0
            self._complete(tag, None if failed else packet[3], data[2 : 2 + size])
        elif kind == LOGIN_RESPONSE:
            self._handle_login_response(packet)
        elif kind == NOP_IN:
            self._answer_nop(packet)
        else:
            raise ConnectionResetError(f"the target sent what is not expected: {kind:#x}")

    def _handle_login_response(self, packet: bytes) -> None:
        self._update_status_sn(packet)
        if packet[36] != 0 or packet[1] & TRANSIT != TRANSIT:
            raise ConnectionRefusedError(f"login refused: {packet[36]:#x} {packet[37]:#x}")
        self.ready = True
        waiting = self._waiting
        self._waiting = []
        for command in waiting:
            self._send_command(command)

    def _handle_data_in(self, packet: bytes, tag: int, data: bytes) -> None:
        command = self._running[tag]
        offset = int.from_bytes(packet[40:44], "big")
        command.data[offset : offset + len(data)] = data
        if packet[1] & HAS_STATUS:
            self._update_status_sn(packet)
            self._complete(tag, packet[3], b"")

    def _answer_nop(self, packet: bytes) -> None:
        if packet[20:24] != b"\xff" * 4:
            self._send_pdu(
                struct.pack(
                    ">BBHI8sI4sII",
                    NOP_OUT | IMMEDIATE,
                    FINAL,
                    0,
                    0,
                    packet[8:16],
                    RESERVED_TAG,
                    packet[20:24],
                    self._command_sn,
                    self._status_sn,
                )
            )

    def _update_status_sn(self, packet: bytes) -> None:
        """Update the expected status sequence number from a PDU of the target."""
        self._status_sn = (int.from_bytes(packet[24:28], "big") + 1) & 0xFFFFFFFF

    def _complete(self, tag: int, status: int | None, sense: bytes) -> None:
        command = self._running.pop(tag)
        command.done(ScsiResult(status, bytes(command.data), sense))
