"""ONC RPC version 2 over TCP (RFC 5531): calls, replies and record marking. Only mount(8) uses the blocking calls."""

from __future__ import annotations

import itertools
import os
import socket
import struct

from sunlab.nfs import xdr

CALL = 0
REPLY = 1
VERSION = 2
AUTH_NONE = 0
AUTH_SYS = 1
LAST_FRAGMENT = 0x80000000
XIDS = itertools.count(int.from_bytes(os.urandom(4), "big"))


class RpcFailed(Exception):
    """The server did not execute the call. The message is that of clnt_sperrno(3NSL)."""


def encode_call(
    xid: int, program: int, version: int, procedure: int, arguments: bytes, uid: int, gid: int, machine: str
) -> bytes:
    """Return the complete record for a call with AUTH_SYS credentials."""
    credential = xdr.numbers(0) + xdr.opaque(machine.encode()) + xdr.numbers(uid, gid, 0)
    body = (
        xdr.numbers(xid, CALL, VERSION, program, version, procedure, AUTH_SYS)
        + xdr.opaque(credential)
        + xdr.numbers(AUTH_NONE, 0)
        + arguments
    )
    return xdr.numbers(LAST_FRAGMENT | len(body)) + body


def decode_reply(reply: bytes) -> tuple[int, xdr.Reader]:
    """Return the transaction ID of a reply and a reader for its results. Raise `RpcFailed` if the call was rejected."""
    reader = xdr.Reader(reply)
    xid, kind, denied = reader.take(">III")
    if kind != REPLY or denied:
        raise RpcFailed("RPC: Authentication error")
    reader.number()
    reader.opaque()
    accepted = reader.number()
    if accepted:
        raise RpcFailed(
            {1: "RPC: Program unavailable", 2: "RPC: Program/version mismatch", 3: "RPC: Procedure unavailable"}.get(
                accepted, "RPC: Remote system error"
            )
        )
    return xid, reader


class RecordAssembler:
    """Reassembles complete records from a stream of bytes."""

    def __init__(self) -> None:
        self.buffer = bytearray()
        self.parts = bytearray()

    def feed(self, data: bytes) -> list[bytes]:
        """Add received data. Return the records that are now complete."""
        self.buffer += data
        records = []
        while len(self.buffer) >= 4:
            head = struct.unpack_from(">I", self.buffer)[0]
            size = head & ~LAST_FRAGMENT
            if len(self.buffer) < 4 + size:
                break
            self.parts += self.buffer[4 : 4 + size]
            del self.buffer[: 4 + size]
            if head & LAST_FRAGMENT:
                records.append(bytes(self.parts))
                self.parts.clear()
        return records


def connect_from_reserved_port(address: str, port: int, timeout_s: float | None) -> socket.socket:
    """Connect from a reserved port.

    If `timeout_s` is None, only start a non-blocking connect. Raise OSError on failure.
    """
    family = socket.AF_INET6 if ":" in address else socket.AF_INET
    connection = socket.socket(family, socket.SOCK_STREAM)
    try:
        for local_port in range(1023, 664, -1):
            try:
                connection.bind(("::" if family == socket.AF_INET6 else "0.0.0.0", local_port))
                break
            except OSError:
                continue  # the port is in use
        connection.settimeout(timeout_s if timeout_s is not None else 0.0)
        try:
            connection.connect((address, port))
        except BlockingIOError:
            pass
    except OSError:
        connection.close()
        raise
    return connection


def call_and_wait(
    address: str, port: int, program: int, version: int, procedure: int, arguments: bytes, timeout_s: float = 25.0
) -> xdr.Reader:
    """Make one call and wait for its results. Raise `RpcFailed`, or OSError, which includes a timeout."""
    with connect_from_reserved_port(address, port, timeout_s) as server:
        server.sendall(
            encode_call(next(XIDS) & 0xFFFFFFFF, program, version, procedure, arguments, 0, 0, os.uname().nodename)
        )
        records = RecordAssembler()
        while True:
            data = server.recv(65536)
            if not data:
                raise RpcFailed("RPC: Unable to receive")
            complete = records.feed(data)
            if complete:
                return decode_reply(complete[0])[1]
