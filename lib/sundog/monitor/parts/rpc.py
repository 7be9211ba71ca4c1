"""ONC RPC over TCP (RFC 5531), and the XDR that NFS needs (RFC 4506)."""

import os
from typing import Optional

from sundog.monitor.parts.talk import MOST_BYTES, Talk
from sundog.monitor.parts.verdicts import NotServed, NotTold, foreign

_LAST_FRAGMENT = 0x80000000
_AUTH_SYS = 1
_RPC_MISMATCH = 0
_PROG_UNAVAIL = 1
_PROG_MISMATCH = 2
_SYSTEM_ERR = 5


def packed(*words: int) -> bytes:
    return b"".join(word.to_bytes(4, "big") for word in words)


def opaque(data: bytes) -> bytes:
    return packed(len(data)) + data + bytes(-len(data) % 4)


class Reply:
    """Reads XDR values in order. Raises `NotTold` if the data is too short."""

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
            raise foreign(self._data, "RPC")
        self._at += count + -count % 4
        return data


def called(
    conn: Talk, name: str, program: int, version: int, procedure: int, arguments: bytes = b"", uid: Optional[int] = None
) -> Reply:
    """Call a procedure and return a reader for its results. `uid` is used as both the user ID and the group ID."""
    xid = os.urandom(4)
    user = (
        packed(0, 0) if uid is None else packed(_AUTH_SYS) + opaque(packed(0) + opaque(b"sundog") + packed(uid, uid, 0))
    )
    message = xid + packed(0, 2, program, version, procedure) + user + packed(0, 0) + arguments
    conn.send(packed(_LAST_FRAGMENT | len(message)) + message)
    record = _record(conn)
    reply = Reply(record)
    if reply.take(8) != xid + packed(1):
        raise foreign(record, "RPC")
    if reply.word():
        if reply.word() == _RPC_MISMATCH:
            raise NotTold(f"{name} does not support RPC version 2", "correct the monitor's port", tells=True)
        raise NotTold(f"{name} refuses the monitor's credentials", "allow sec=sys from unprivileged ports", tells=True)
    reply.word()
    reply.opaque()  # the verifier
    _check_accepted(reply, name, version)
    return reply


def _check_accepted(reply: Reply, name: str, version: int) -> None:
    """Raise unless the call succeeded. A server that rejects the call itself is alive, and a restart would not help."""
    status = reply.word()
    if status == _PROG_UNAVAIL:
        raise NotServed(f"{name} is not served at its port")
    if status == _SYSTEM_ERR:
        raise NotServed(f"{name} answers with a system error")
    if status == _PROG_MISMATCH:
        lowest = reply.word()
        highest = reply.word()
        served = f"version {lowest}" if lowest == highest else f"versions {lowest} to {highest}"
        raise NotTold(
            f"{name} serves {served}, not {version}",
            "set the monitor's 'version' to the NFS version that clients use",
            tells=True,
        )
    if status:
        raise NotTold(
            f"{name} does not understand the call (status {status})", "correct the monitor's port", tells=True
        )


def _record(conn: Talk) -> bytes:
    record = b""
    last = 0
    while not last:
        head = conn.exactly(4)
        last, length = divmod(int.from_bytes(head, "big"), _LAST_FRAGMENT)
        if not 0 < length <= MOST_BYTES - len(record):
            raise foreign(head + conn.rest(), "RPC")
        record += conn.exactly(length)
    return record
