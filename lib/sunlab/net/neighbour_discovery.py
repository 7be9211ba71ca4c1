"""Duplicate address detection and address announcements (RFC 826, 5227, 4861 and 4862).

The module sends whole Ethernet frames through a packet socket, so it does not depend on the kernel's addresses. It
requires root.
"""

from __future__ import annotations

import _socket
import os
import select
import time
from _struct import pack, unpack_from

ARP = 0x0806
IPV6 = 0x86DD
ICMPV6 = 58
BROADCAST = b"\xff" * 6
ARP_REQUEST = 1
ARP_REPLY = 2
SOLICITATION = 135
ADVERTISEMENT = 136
OVERRIDE = 0x20000000
ALL_NODES = _socket.inet_pton(_socket.AF_INET6, "ff02::1")
#: The time to wait for a reply. The kernel at the other end of a bridge replies in well under a millisecond. illumos
#: sends three probes 150 ms apart (ip_tunables.c, _arp_fastprobe_interval), so a real host is slower.
PROBE_TIMEOUT_S = 0.01


def arp_frame(mac: bytes, kind: int, sender: bytes, target_mac: bytes, target: bytes) -> bytes:
    return BROADCAST + mac + pack("!HHHBBH", ARP, 1, 0x0800, 6, 4, kind) + mac + sender + target_mac + target


def checksum(source: bytes, target: bytes, message: bytes) -> int:
    """Return the checksum of an ICMPv6 message, which covers its pseudo-header (RFC 8200, 8.1)."""
    data = source + target + pack("!II", len(message), ICMPV6) + message
    total: int = sum(unpack_from(f"!{len(data) // 2}H", data))
    while total >> 16:
        total = (total & 0xFFFF) + (total >> 16)
    return 0xFFFF - total


def neighbour_message(
    mac: bytes, kind: int, flags: int, source: bytes, target: bytes, address: bytes, option: bytes
) -> bytes:
    """Return a neighbour discovery frame for the multicast address `target`."""
    body = pack("!I", flags) + address + option
    icmp_checksum = checksum(source, target, pack("!BBH", kind, 0, 0) + body)
    message = pack("!BBH", kind, 0, icmp_checksum) + body
    return (
        b"\x33\x33"
        + target[12:]
        + mac
        + pack("!HIHBB", IPV6, 6 << 28, len(message), ICMPV6, 255)
        + source
        + target
        + message
    )


def is_conflicting_claim(frame: bytes, address: bytes, mac: bytes) -> bool:
    """Return whether the frame shows that a machine with another MAC address has the address."""
    if len(address) == 4:
        return frame[28:32] == address and frame[22:28] != mac
    return frame[20] == ICMPV6 and frame[54] == ADVERTISEMENT and frame[62:78] == address and frame[6:12] != mac


class AddressProbe:
    """A packet socket on an interface, for probing and announcing one address of 4 or 16 bytes."""

    def __init__(self, interface: str, address: bytes) -> None:
        protocol = ARP if len(address) == 4 else IPV6
        # Use protocol 0 until bind. If the socket were already listening, bind would wait for the kernel's grace
        # period.
        self.socket = _socket.socket(_socket.AF_PACKET, _socket.SOCK_RAW, 0)
        self.socket.bind((interface, protocol))
        self.mac = self.socket.getsockname()[4]
        self.address = address

    def is_in_use(self) -> bool:
        """Return whether another machine answers for the address.

        The probe has no sender address, so it changes no cache.
        """
        if len(self.address) == 4:
            self.socket.send(arp_frame(self.mac, ARP_REQUEST, b"\0" * 4, b"\0" * 6, self.address))
        else:
            solicited_node = ALL_NODES[:11] + b"\x01\xff" + self.address[13:]
            self.socket.send(
                neighbour_message(self.mac, SOLICITATION, 0, b"\0" * 16, solicited_node, self.address, b"")
            )
        deadline = time.monotonic() + PROBE_TIMEOUT_S
        while True:
            remaining_s = deadline - time.monotonic()
            if remaining_s <= 0 or not select.select([self.socket], [], [], remaining_s)[0]:
                return False
            if is_conflicting_claim(self.socket.recv(1514), self.address, self.mac):
                return True

    def announce(self) -> None:
        """Announce the address to every machine on the link.

        For IPv4, send a gratuitous ARP as both request and reply, because some hosts accept only one form (RFC 5227,
        3). For IPv6, send an unsolicited neighbour advertisement with the override flag (RFC 4861, 7.2.6).
        """
        address = self.address
        mac = self.mac
        if len(address) == 4:
            self.socket.send(arp_frame(mac, ARP_REQUEST, address, b"\0" * 6, address))
            self.socket.send(arp_frame(mac, ARP_REPLY, address, BROADCAST, address))
        else:
            option = b"\x02\x01" + mac
            self.socket.send(neighbour_message(mac, ADVERTISEMENT, OVERRIDE, address, ALL_NODES, address, option))

    def close(self) -> None:
        """Close the socket. A child does the last close, which the kernel delays by tens of milliseconds."""
        pipe_read, pipe_write = os.pipe()
        if os.fork() == 0:
            for descriptor in (0, 1, 2, pipe_write):
                os.close(descriptor)
            os.read(pipe_read, 1)
            os._exit(0)
        self.socket.close()
        os.close(pipe_write)
        os.close(pipe_read)
