"""Sends ICMP echo requests, and receives their replies.

There is one raw socket for each address family (icmp(4P), icmp6(4P); RFC 792, RFC 4443). It is read on the event loop,
and no process is started.
"""

import asyncio
import contextlib
import ipaddress
import socket
import struct
from collections.abc import Callable

from sundog import runtime

_MAX_READS = 64
_HEADER = struct.Struct(">BBHHH")  # type, code, checksum, identifier, sequence
_NONCE_BYTES = 8
#: family -> protocol, type of the request, type of the reply
_FAMILIES = {socket.AF_INET: (socket.IPPROTO_ICMP, 8, 0), socket.AF_INET6: (socket.IPPROTO_ICMPV6, 128, 129)}


def checksum(raw: bytes) -> int:
    """Return the Internet checksum (RFC 1071) of a message whose checksum field is zero."""
    words = struct.unpack(f">{(len(raw) + 1) // 2}H", raw + b"\0" * (len(raw) % 2))
    total = sum(words)
    while total >> 16:
        total = (total & 0xFFFF) + (total >> 16)
    return int(~total & 0xFFFF)


def build_echo(kind: int, identifier: int, sequence: int, nonce: bytes) -> bytes:
    """Return an echo message. For ICMPv6 the kernel replaces the checksum, which covers more than this message."""
    raw = _HEADER.pack(kind, 0, 0, identifier, sequence) + nonce
    return _HEADER.pack(kind, 0, checksum(raw), identifier, sequence) + nonce


def parse_echo_reply(family: int, packet: bytes) -> tuple[int, int, bytes] | None:
    """Return the identifier, sequence and nonce of an echo reply from a raw socket, or None for any other packet.

    An IPv4 packet arrives with its header, which contains its own length. An IPv6 packet arrives without (RFC 3542).
    """
    if family == socket.AF_INET:
        packet = packet[(packet[0] & 0x0F) * 4 :] if packet else b""
    if len(packet) < _HEADER.size + _NONCE_BYTES or packet[0] != _FAMILIES[socket.AddressFamily(family)][2]:
        return None
    _, _, _, identifier, sequence = _HEADER.unpack_from(packet)
    return identifier, sequence, packet[_HEADER.size : _HEADER.size + _NONCE_BYTES]


class EchoSockets:
    """`on_reply` is called with the sender's address and the sequence number of each reply."""

    def __init__(self, loop: asyncio.AbstractEventLoop, on_reply: Callable[[str, int], None]) -> None:
        self._loop = loop
        self._on_reply = on_reply
        self._sockets: dict[int, socket.socket] = {}
        self._identifier = struct.unpack(">H", runtime.current().random_bytes(2))[0]
        self._nonce = runtime.current().random_bytes(_NONCE_BYTES)

    def send(self, address: str, sequence: int, interface: str = "") -> None:
        """Send a request. A link-local IPv6 address needs an `interface`. Raises OSError if no socket can be opened."""
        family = socket.AF_INET6 if ":" in address else socket.AF_INET
        sock = self._sockets.get(family) or self._open(family)
        request = build_echo(_FAMILIES[family][1], self._identifier, sequence, self._nonce)
        with contextlib.suppress(OSError):  # no route, or the interface is down: the same as no reply
            scope = (0, socket.if_nametoindex(interface)) if interface else ()
            sock.sendto(request, (address, 0, *scope))

    def close(self) -> None:
        for sock in self._sockets.values():
            self._loop.remove_reader(sock.fileno())
            sock.close()
        self._sockets.clear()

    def _open(self, family: socket.AddressFamily) -> socket.socket:
        sock = runtime.current().create_socket(family, socket.SOCK_RAW, _FAMILIES[family][0])
        sock.setblocking(False)
        self._sockets[family] = sock
        self._loop.add_reader(sock.fileno(), self._read_replies, family, sock)
        return sock

    def _read_replies(self, family: int, sock: socket.socket) -> None:
        for _ in range(_MAX_READS):
            try:
                packet, source = sock.recvfrom(2048)
            except (BlockingIOError, InterruptedError):
                return
            except OSError:
                return  # an ICMP error came back for a request
            reply = parse_echo_reply(family, packet)
            if reply is not None and reply[0] == self._identifier and reply[2] == self._nonce:
                self._on_reply(str(ipaddress.ip_address(source[0].split("%")[0])), reply[1])
