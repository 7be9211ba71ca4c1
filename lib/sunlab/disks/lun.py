"""A node's disk that is a logical unit of an array. Its reads, writes and SCSI commands go to the array over iSCSI.

SCSI commands from programs in the node arrive through the socket of sgio.c and use the same session. The host thus has
one I_T nexus, as with a real adapter, and a persistent reservation applies to both kinds of access.
"""

from __future__ import annotations

import errno
import os
import select
import socket
import struct
from collections.abc import Callable
from typing import NamedTuple

from sunlab.disks import fuse_protocol
from sunlab.disks.iscsi import IscsiSession, ScsiResult

#: The path in the node. sgio.c connects once for each open of a disk.
SOCKET = "/run/sunlab-scsi"
BLOCK = 512
GOOD = 0x00
CHECK_CONDITION = 0x02
RESERVATION_CONFLICT = 0x18
READ_16 = 0x88
WRITE_16 = 0x8A
SYNCHRONIZE = 0x35
UNIT_ATTENTION = 6
#: The header of a request from sgio.c: the disk's name, the CDB, its length, whether the command writes, and the length
#: of the transfer. The data to write follows.
REQUEST_HEADER = struct.Struct("=32s16sBBHI")
#: The header of a reply: the status, the length of the sense data, and the length of the data. The sense data and the
#: data follow. The status `LOST` means that the disk could not be reached.
REPLY_HEADER = struct.Struct("=BBHI")
LOST = 0xFF
MAX_TRANSFER = 1 << 16


class Lun(NamedTuple):
    """The location of a disk: unit `number` of `target` at `address`. `initiator` is the node's iSCSI name."""

    address: str
    target: str
    number: int
    initiator: str


Reply = Callable[[bytes, int], None]  # receives the result of a request and an errno, which is 0 on success


class LogicalUnit:
    """One logical unit, as the node's disk driver uses it."""

    def __init__(self, lun: Lun, session: IscsiSession, size: int) -> None:
        self.number = lun.number
        self.session = session
        self.size = size

    def execute(self, request: fuse_protocol.FuseRequest, reply: Reply) -> None:
        """Execute a FUSE READ, WRITE or FSYNC request, and pass the result to `reply`."""
        if request.opcode == fuse_protocol.FSYNC:
            self._submit(bytes([SYNCHRONIZE]).ljust(10, b"\0"), b"", 0, lambda data: reply(b"", 0), reply)
            return
        _, offset, size, _, _, _, _ = fuse_protocol.IO.unpack_from(request.body)
        if request.opcode == fuse_protocol.READ:
            self._read(offset, min(size, max(0, self.size - offset)), reply)
            return
        data = request.body[fuse_protocol.IO.size : fuse_protocol.IO.size + size]
        if offset % BLOCK or size % BLOCK:
            reply(b"", errno.EINVAL)
        elif offset + size > self.size:
            reply(b"", errno.ENXIO)
        else:
            self._submit(
                transfer_cdb(WRITE_16, offset, size), data, 0, lambda _: reply(struct.pack("<II", size, 0), 0), reply
            )

    def _read(self, offset: int, size: int, reply: Reply) -> None:
        if not size:
            reply(b"", 0)
            return
        skip = offset % BLOCK
        read_length = skip + size + -(skip + size) % BLOCK
        self._submit(
            transfer_cdb(READ_16, offset - skip, read_length),
            b"",
            read_length,
            lambda data: reply(data[skip : skip + size], 0),
            reply,
        )

    def _submit(self, cdb: bytes, out: bytes, read_length: int, done: Callable[[bytes], None], reply: Reply) -> None:
        """Submit a command of the disk driver. A command that fails with a unit attention is submitted again."""

        def on_result(result: ScsiResult) -> None:
            if result.status == CHECK_CONDITION and result.sense[2:3] == bytes([UNIT_ATTENTION]):
                self._submit(cdb, out, read_length, done, reply)
            elif result.status == GOOD:
                done(result.data)
            else:
                # sd(4D) returns the same errors.
                reply(b"", errno.EACCES if result.status == RESERVATION_CONFLICT else errno.EIO)

        self.session.submit(self.number, cdb.ljust(16, b"\0"), out, read_length, on_result)


def transfer_cdb(code: int, offset: int, size: int) -> bytes:
    """Return the CDB of a READ(16) or WRITE(16) command (SBC-3)."""
    return struct.pack(">BBQIBB", code, 0, offset // BLOCK, size // BLOCK, 0, 0)


class SgioClient:
    """The connection of a program in the node that has opened a disk through sgio.c."""

    def __init__(self, connection: socket.socket) -> None:
        self.connection = connection

    def receive_request(self) -> tuple[str, bytes, bytes, int] | None:
        """Receive a request. Return the disk, the CDB, the data to write and the length to read.

        Return None if the program has disconnected or the request is malformed.
        """
        try:
            packet = self.connection.recv(REQUEST_HEADER.size + MAX_TRANSFER)
        except OSError:
            return None
        if len(packet) < REQUEST_HEADER.size:
            return None
        name, cdb, _, writes, _, length = REQUEST_HEADER.unpack_from(packet)
        disk = os.path.basename(name.rstrip(b"\0").decode("ascii", "replace"))
        return disk, cdb, packet[REQUEST_HEADER.size :] if writes else b"", 0 if writes else min(length, MAX_TRANSFER)

    def send_result(self, result: ScsiResult) -> None:
        """Send the result of a command to the program."""
        status = LOST if result.status is None else result.status
        sense = result.sense[:252]
        data = result.data[:MAX_TRANSFER]
        try:
            self.connection.send(REPLY_HEADER.pack(status, len(sense), 0, len(data)) + sense + data)
        except OSError:
            return  # the program has disconnected


def create_sessions(luns: dict[str, Lun], poll: select.poll) -> dict[tuple[str, str], IscsiSession]:
    """Return one session for each target, by address and target name."""
    return {
        (lun.address, lun.target): IscsiSession(lun.address, lun.target, lun.initiator, poll) for lun in luns.values()
    }
