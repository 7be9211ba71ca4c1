"""Detects other machines that use an IP address of this host. The IP stack checks only before it takes an address.

One probe is sent on the interface through libdlpi(3LIB) (RFC 5227, 2.1.1; RFC 4862, 5.4). The probe changes no
neighbour table.
"""

import contextlib
import ctypes
import errno
import os
import socket
import struct
import time
from collections.abc import Callable, Sequence
from typing import Any

from sundog.directories import make_directory
from sundog.errors import SundogError
from sundog.messages import msg
from sundog.solaris.net import ipadm
from sundog.system.run import CommandFailed, Run

ARP = 0x0806
IPV6 = 0x86DD
ICMPV6 = 58
REQUEST = 1
SOLICITATION = 135
ADVERTISEMENT = 136
BROADCAST = b"\xff" * 6
ALL_NODES = b"\x33\x33\0\0\0\1"
REPLY_TIMEOUT_S = 0.1
#: The directory in which probe results are cached, one file for each address.
CACHE_DIRECTORY = "/var/run/sundog/addresses"
PROBE_INTERVAL_S = 20.0
#: The IP stack counts each reply as a conflict, and gives an address up after 3 conflicts within 30 s of one another
#: (ip_nce_conflict). Its own checks use this interval (_arp_defend_interval).
CONFLICT_PROBE_INTERVAL_S = 300.0

#: The sender's link-layer address, and the payload.
ReceivedPacket = tuple[bytes, bytes]


class Dlpi:
    """A datalink that is opened with dlpi_open(3DLPI). The library's functions return 10000 on success."""

    # DLPI_SUCCESS, DL_CURR_PHYS_ADDR, DLPI_PHYSADDR_MAX
    SUCCESS = 10000
    CURRENT_PHYSICAL_ADDRESS = 2
    MAX_ADDRESS_BYTES = 64
    # DLPI_ETIMEDOUT, DL_SYSERR
    TIMED_OUT = 10006
    SYSTEM_ERROR = 4

    def __init__(self, interface: str, kind: int, library: Any) -> None:
        self.library = library
        self.handle = ctypes.c_void_p()
        self.check_result(library.dlpi_open(interface.encode(), ctypes.byref(self.handle), 0))
        try:
            self.check_result(library.dlpi_bind(self.handle, ctypes.c_uint(kind), None))
            if kind == IPV6:
                self.check_result(library.dlpi_enabmulti(self.handle, ALL_NODES, ctypes.c_size_t(len(ALL_NODES))))
            address_buffer, length = (
                ctypes.create_string_buffer(self.MAX_ADDRESS_BYTES),
                ctypes.c_size_t(self.MAX_ADDRESS_BYTES),
            )
            self.check_result(
                library.dlpi_get_physaddr(
                    self.handle, ctypes.c_uint(self.CURRENT_PHYSICAL_ADDRESS), address_buffer, ctypes.byref(length)
                )
            )
        except OSError:
            self.close()
            raise
        self.mac = address_buffer.raw[: length.value]

    def check_result(self, result: int) -> None:
        if result == self.SYSTEM_ERROR:
            raise OSError(ctypes.get_errno(), msg("libdlpi: {error}", error=os.strerror(ctypes.get_errno())))
        if result != self.SUCCESS:
            raise OSError(msg("libdlpi returned error {result}", result=result))

    def send(self, to: bytes, message: bytes) -> None:
        self.check_result(
            self.library.dlpi_send(
                self.handle, to, ctypes.c_size_t(len(to)), message, ctypes.c_size_t(len(message)), None
            )
        )

    def receive(self, within_s: float) -> ReceivedPacket | None:
        sender = ctypes.create_string_buffer(self.MAX_ADDRESS_BYTES)
        length = ctypes.c_size_t(self.MAX_ADDRESS_BYTES)
        message = ctypes.create_string_buffer(1514)
        size = ctypes.c_size_t(1514)
        result = self.library.dlpi_recv(
            self.handle, sender, ctypes.byref(length), message, ctypes.byref(size), max(1, int(within_s * 1000)), None
        )
        if result == self.TIMED_OUT or result == self.SYSTEM_ERROR and ctypes.get_errno() == errno.EINTR:
            return None
        self.check_result(result)  # a read error does not prove that there is no reply
        return sender.raw[: length.value], message.raw[: size.value]

    def close(self) -> None:
        self.library.dlpi_close(self.handle)


def open_datalink(interface: str, kind: int) -> Any:
    """Open a datalink for the EtherType `kind`. Raises OSError."""
    return Dlpi(interface, kind, ctypes.CDLL("libdlpi.so.1", use_errno=True))


def probe_interface(run: Run, interface: str, address: str, most: int = 2, source: str = "") -> list[str]:
    """Call `probe_datalink` for any IP interface. Raises OSError, SundogError.

    The interface of an IPMP group is not a datalink, so the probe is sent on one of the group's members.
    """
    link, *other_links = ipadm.ipmp_members(run).get(interface) or [interface]
    return probe_datalink(link, address, connect=open_datalink, most=most, source=source, beside=other_links)


def local_mac_addresses(links: Sequence[str], connect: Callable[[str, int], Any]) -> list[bytes]:
    """Return the MAC addresses of these local datalinks.

    A datalink that cannot be opened cannot reply, and is skipped.
    """
    addresses = []
    for link in links:
        with contextlib.suppress(OSError), contextlib.closing(connect(link, ARP)) as datalink:
            addresses.append(datalink.mac)
    return addresses


def probe_datalink(
    interface: str,
    address: str,
    connect: Callable[[str, int], Any] = open_datalink,
    most: int = 2,
    source: str = "",
    beside: Sequence[str] = (),
) -> list[str]:
    """Return the MAC addresses of up to `most` other machines that use `address`, formatted as by arp(8).

    `beside` lists this host's other datalinks in the same network.

    `source` is an address of this host in that network. It is required if this host does not own `address`: a probe
    without a source counts as a claim, and makes a host that is just taking the address give it up (ip_arp.c,
    arp_process_packet). Raises OSError.
    """
    family = socket.AF_INET6 if ":" in address else socket.AF_INET
    raw = socket.inet_pton(family, address)
    raw_source = socket.inet_pton(family, source) if source else bytes(len(raw))
    kind = ARP if len(raw) == 4 else IPV6
    local_macs = local_mac_addresses(beside, connect)
    datalink = connect(interface, kind)
    try:
        if len(datalink.mac) != 6:
            return []
        if kind == ARP:
            datalink.send(
                BROADCAST, struct.pack("!HHBBH6s4s6x4s", 1, 0x0800, 6, 4, REQUEST, datalink.mac, raw_source, raw)
            )
        else:
            datalink.send(b"\x33\x33\xff" + raw[13:], build_solicitation(raw, raw_source, datalink.mac))
        responders: list[str] = []
        deadline = time.monotonic() + REPLY_TIMEOUT_S
        while len(responders) < most and (remaining_s := deadline - time.monotonic()) > 0:
            packet = datalink.receive(remaining_s)
            if packet is not None and packet[0] not in (datalink.mac, *local_macs) and is_address_claim(packet[1], raw):
                mac = ":".join(f"{byte:x}" for byte in packet[0])
                responders += [mac] if mac not in responders else []
        return responders
    finally:
        datalink.close()


def is_address_claim(message: bytes, raw: bytes) -> bool:
    """Return whether the sender of `message` claims the address `raw`."""
    if len(raw) == 4:
        return message[14:18] == raw
    return message[6:7] == bytes([ICMPV6]) and message[40:41] == bytes([ADVERTISEMENT]) and message[48:64] == raw


def build_solicitation(raw: bytes, source: bytes = bytes(16), mac: bytes = b"") -> bytes:
    """Build a neighbour solicitation (RFC 4861, 4.3): for duplicate address detection, or address resolution if there
    is a `source`.
    """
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


def probe_with_cache(
    interface: str, address: str, ask: Callable[[str, str], str], each_s: float = PROBE_INTERVAL_S, mark: str = ""
) -> str:
    """Return the result of the probe `ask`, from the cache while that is recent, or "" if the probe fails.

    `mark` is a prefix that separates the cache files of different kinds of probe. Raises CommandFailed.
    """
    path = f"{CACHE_DIRECTORY}/{mark}{address.replace(':', '.')}"
    try:
        age_s = time.time() - os.stat(path).st_mtime
        with open(path, encoding="ascii") as file:
            cached = file.read()
    except OSError:
        age_s = each_s
        cached = ""
    if 0 <= age_s < (CONFLICT_PROBE_INTERVAL_S if cached else each_s):
        return cached
    try:
        result = ask(interface, address)
        make_directory(CACHE_DIRECTORY, 0o700)
        with open(path, "w", encoding="ascii") as file:
            file.write(result)
    except CommandFailed:
        raise
    except (OSError, SundogError):
        return ""
    return result
