"""ONC RPC over TCP (RFC 5531), and the XDR that NFS needs (RFC 4506)."""

import os

from sundog.messages import msg
from sundog.monitor.parts.check_errors import CheckFailed, CheckInconclusive, wrong_protocol_error
from sundog.monitor.parts.connection import MAX_REPLY_BYTES, ServerConnection

_LAST_FRAGMENT = 0x80000000
_AUTH_SYS = 1
_RPC_MISMATCH = 0
_PROG_UNAVAIL = 1
_PROG_MISMATCH = 2
_SYSTEM_ERR = 5


def pack_words(*words: int) -> bytes:
    return b"".join(word.to_bytes(4, "big") for word in words)


def opaque(data: bytes) -> bytes:
    return pack_words(len(data)) + data + bytes(-len(data) % 4)


class XdrReader:
    """Reads XDR values in order. Raises `CheckInconclusive` if the data is too short."""

    def __init__(self, data: bytes) -> None:
        self._data = data
        self._at = 0

    def word(self) -> int:
        return int.from_bytes(self.take(4), "big")

    def opaque(self) -> bytes:
        return self.take(self.word())

    def take(self, count: int) -> bytes:
        data = self._data[self._at : self._at + count]
        if len(data) < count:
            raise wrong_protocol_error(self._data, "RPC")
        self._at += count + -count % 4
        return data


def call_procedure(
    conn: ServerConnection,
    name: str,
    program: int,
    version: int,
    procedure: int,
    arguments: bytes = b"",
    uid: int | None = None,
) -> XdrReader:
    """Call a procedure and return a reader for its results. `uid` is used as both the user ID and the group ID."""
    xid = os.urandom(4)
    user = (
        pack_words(0, 0)
        if uid is None
        else pack_words(_AUTH_SYS) + opaque(pack_words(0) + opaque(b"sundog") + pack_words(uid, uid, 0))
    )
    message = xid + pack_words(0, 2, program, version, procedure) + user + pack_words(0, 0) + arguments
    conn.send(pack_words(_LAST_FRAGMENT | len(message)) + message)
    record = _read_record(conn)
    reply = XdrReader(record)
    if reply.take(8) != xid + pack_words(1):
        raise wrong_protocol_error(record, "RPC")
    if reply.word():
        if reply.word() == _RPC_MISMATCH:
            raise CheckInconclusive(
                msg("{name} does not support RPC version 2", name=name), msg("correct the monitor's port"), tells=True
            )
        raise CheckInconclusive(
            msg("{name} refuses the monitor's credentials", name=name),
            msg("allow sec=sys from unprivileged ports"),
            tells=True,
        )
    reply.word()
    reply.opaque()  # the verifier
    _check_accepted(reply, name, version)
    return reply


def _check_accepted(reply: XdrReader, name: str, version: int) -> None:
    """Raise unless the call succeeded. A server that rejects the call itself is alive, and a restart would not help."""
    status = reply.word()
    if status == _PROG_UNAVAIL:
        raise CheckFailed(msg("{name} is not served at its port", name=name))
    if status == _SYSTEM_ERR:
        raise CheckFailed(msg("{name} answers with a system error", name=name))
    if status == _PROG_MISMATCH:
        lowest = reply.word()
        highest = reply.word()
        served = (
            msg("version {lowest}", lowest=lowest)
            if lowest == highest
            else msg("versions {lowest} to {highest}", lowest=lowest, highest=highest)
        )
        raise CheckInconclusive(
            msg("{name} serves {served}, not {version}", name=name, served=served, version=version),
            msg("set the monitor's 'version' to the NFS version that clients use"),
            tells=True,
        )
    if status:
        raise CheckInconclusive(
            msg("{name} does not understand the call (status {status})", name=name, status=status),
            msg("correct the monitor's port"),
            tells=True,
        )


def _read_record(conn: ServerConnection) -> bytes:
    record = b""
    last = 0
    while not last:
        head = conn.exactly(4)
        last, length = divmod(int.from_bytes(head, "big"), _LAST_FRAGMENT)
        if not 0 < length <= MAX_REPLY_BYTES - len(record):
            raise wrong_protocol_error(head + conn.rest(), "RPC")
        record += conn.exactly(length)
    return record
