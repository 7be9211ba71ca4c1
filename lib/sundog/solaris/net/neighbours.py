"""Does another machine answer for an address that this host has? IP itself asks only before it takes an address.

One probe on the interface (RFC 5227, 2.1.1; RFC 4862, 5.4), which changes no table, sent by libdlpi(3LIB).
"""

import contextlib
import ctypes
import errno
import os
import socket
import struct
import time
from typing import Any, Callable, Optional, Sequence

from sundog.errors import SundogError
from sundog.folders import make_folder
from sundog.solaris.net import ipadm
from sundog.solaris.run import Run

ARP = 0x0806
IPV6 = 0x86DD
ICMPV6 = 58
REQUEST = 1
SOLICITATION = 135
ADVERTISEMENT = 136
BROADCAST = b"\xff" * 6
ALL_NODES = b"\x33\x33\0\0\0\1"
PATIENCE_S = 0.1
#: Where the answers are kept, by address.
ASKED = "/var/run/sundog/addresses"
ASK_EACH_S = 20.0
#: Each answer is a conflict to IP, which gives an address up after 3 within 30 s of one another (ip_nce_conflict). It
#: looks for one itself as often as this (_arp_defend_interval).
AFTER_ANSWER_S = 300.0

#: The sender's address on the link, and what it sent.
Heard = tuple[bytes, bytes]


class Dlpi:
    """dlpi_open(3DLPI) and its like. They answer with 10000 when all is well."""

    # DLPI_SUCCESS, DL_CURR_PHYS_ADDR, DLPI_PHYSADDR_MAX
    FINE = 10000
    CURRENT = 2
    MOST = 64
    # DLPI_ETIMEDOUT, DL_SYSERR
    TIMED_OUT = 10006
    SYSTEM_ERROR = 4

    def __init__(self, interface: str, kind: int, library: Any) -> None:
        self.library = library
        self.handle = ctypes.c_void_p()
        self.must(library.dlpi_open(interface.encode(), ctypes.byref(self.handle), 0))
        try:
            self.must(library.dlpi_bind(self.handle, ctypes.c_uint(kind), None))
            if kind == IPV6:
                self.must(library.dlpi_enabmulti(self.handle, ALL_NODES, ctypes.c_size_t(len(ALL_NODES))))
            own, length = ctypes.create_string_buffer(self.MOST), ctypes.c_size_t(self.MOST)
            self.must(library.dlpi_get_physaddr(self.handle, ctypes.c_uint(self.CURRENT), own, ctypes.byref(length)))
        except OSError:
            self.close()
            raise
        self.mac = own.raw[: length.value]

    def must(self, result: int) -> None:
        if result == self.SYSTEM_ERROR:
            raise OSError(ctypes.get_errno(), f"libdlpi: {os.strerror(ctypes.get_errno())}")
        if result != self.FINE:
            raise OSError(f"libdlpi says {result}")

    def send(self, to: bytes, message: bytes) -> None:
        self.must(
            self.library.dlpi_send(
                self.handle, to, ctypes.c_size_t(len(to)), message, ctypes.c_size_t(len(message)), None
            )
        )

    def receive(self, within_s: float) -> Optional[Heard]:
        sender = ctypes.create_string_buffer(self.MOST)
        length = ctypes.c_size_t(self.MOST)
        message = ctypes.create_string_buffer(1514)
        size = ctypes.c_size_t(1514)
        result = self.library.dlpi_recv(
            self.handle, sender, ctypes.byref(length), message, ctypes.byref(size), max(1, int(within_s * 1000)), None
        )
        if result == self.TIMED_OUT or result == self.SYSTEM_ERROR and ctypes.get_errno() == errno.EINTR:
            return None
        self.must(result)  # a link that cannot be read is no proof that nobody answers
        return sender.raw[: length.value], message.raw[: size.value]

    def close(self) -> None:
        self.library.dlpi_close(self.handle)


def wire(interface: str, kind: int) -> Any:
    """Raises OSError."""
    return Dlpi(interface, kind, ctypes.CDLL("libdlpi.so.1", use_errno=True))


def answering(run: Run, interface: str, address: str, most: int = 2, source: str = "") -> list[str]:
    """As `rivals`, on any IP interface: that of an IPMP group is no link, so a member asks. Raises SundogError too."""
    link, *beside = ipadm.members(run).get(interface) or [interface]
    return rivals(link, address, connect=wire, most=most, source=source, beside=beside)


def macs(links: Sequence[str], connect: Callable[[str, int], Any]) -> list[bytes]:
    """Of this host's links. One that cannot be opened does not answer either."""
    found = []
    for link in links:
        with contextlib.suppress(OSError), contextlib.closing(connect(link, ARP)) as line:
            found.append(line.mac)
    return found


def rivals(
    interface: str,
    address: str,
    connect: Callable[[str, int], Any] = wire,
    most: int = 2,
    source: str = "",
    beside: Sequence[str] = (),
) -> list[str]:
    """The MAC addresses of up to `most` other machines that answer for it, as arp(8) writes them. Raises OSError.

    `beside`: this host's other links in that network.
    `source`: an address of this host there. Who has not got the asked one itself must name it: a question from nobody
    is a claim, for which a host that is just taking the address gives it up (ip_arp.c, arp_process_packet).
    """
    family = socket.AF_INET6 if ":" in address else socket.AF_INET
    raw = socket.inet_pton(family, address)
    own = socket.inet_pton(family, source) if source else bytes(len(raw))
    kind = ARP if len(raw) == 4 else IPV6
    ours = macs(beside, connect)
    line = connect(interface, kind)
    try:
        if len(line.mac) != 6:
            return []
        if kind == ARP:
            line.send(BROADCAST, struct.pack("!HHBBH6s4s6x4s", 1, 0x0800, 6, 4, REQUEST, line.mac, own, raw))
        else:
            line.send(b"\x33\x33\xff" + raw[13:], solicitation(raw, own, line.mac))
        found: list[str] = []
        until = time.monotonic() + PATIENCE_S
        while len(found) < most and (left_s := until - time.monotonic()) > 0:
            heard = line.receive(left_s)
            if heard is not None and heard[0] not in (line.mac, *ours) and claims(heard[1], raw):
                mac = ":".join(f"{byte:x}" for byte in heard[0])
                found += [mac] if mac not in found else []
        return found
    finally:
        line.close()


def claims(message: bytes, raw: bytes) -> bool:
    """Does its sender say that it has the address?"""
    if len(raw) == 4:
        return message[14:18] == raw
    return message[6:7] == bytes([ICMPV6]) and message[40:41] == bytes([ADVERTISEMENT]) and message[48:64] == raw


def solicitation(raw: bytes, source: bytes = bytes(16), mac: bytes = b"") -> bytes:
    """The question of duplicate address detection, or with a source that of who wants to send (RFC 4861, 4.3)."""
    to = socket.inet_pton(socket.AF_INET6, "ff02::1:ff00:0")[:13] + raw[13:]
    body = struct.pack("!BBHI16s", SOLICITATION, 0, 0, 0, raw) + (b"\1\1" + mac if any(source) else b"")
    total = sum(struct.unpack(f"!{20 + len(body) // 2}H", source + to + struct.pack("!II", len(body), ICMPV6) + body))
    while total >> 16:
        total = (total & 0xFFFF) + (total >> 16)
    return (
        struct.pack("!IHBB16s16s", 6 << 28, len(body), ICMPV6, 255, source, to)
        + body[:2]
        + struct.pack("!H", 0xFFFF - total)
        + body[4:]
    )


def watched(
    interface: str, address: str, ask: Callable[[str, str], str], each_s: float = ASK_EACH_S, mark: str = ""
) -> str:
    """As `ask` has found out last; it is not asked at each call. "" where it cannot be. `mark` tells asks apart."""
    path = f"{ASKED}/{mark}{address.replace(':', '.')}"
    try:
        age_s = time.time() - os.stat(path).st_mtime
        with open(path, encoding="ascii") as file:
            last = file.read()
    except OSError:
        age_s = each_s
        last = ""
    if 0 <= age_s < (AFTER_ANSWER_S if last else each_s):
        return last
    try:
        found = ask(interface, address)
        make_folder(ASKED, 0o700)
        with open(path, "w", encoding="ascii") as file:
            file.write(found)
    except (OSError, SundogError):
        return ""
    return found
