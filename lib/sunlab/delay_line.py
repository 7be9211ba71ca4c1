"""The daemon that delays a router's packets and limits their rate.

Usage: python -m sunlab.delay_line SECONDS BYTES_PER_SECOND DEVICE...

It reads packets from each TUN device, and later writes them back to it. The command returns when the daemon is ready.
"""

import fcntl
import os
import select
import struct
import sys
import time
from collections import deque

from sunlab import linux

TUNSETIFF = 0x400454CA
IFF_TUN = 0x0001
IFF_NO_PI = 0x1000
LARGEST_PACKET = 65535
#: The size of a line's buffer. A packet that would wait longer for its turn is dropped.
BUFFER_S = 0.2


class DelayLine:
    """One direction of a long line. `limit` is in bytes per second, and 0 means no limit."""

    def __init__(self, delay_s: float, limit: int) -> None:
        self._delay_s = delay_s
        self._limit = limit
        self._busy_until = 0.0
        self.in_flight: deque[tuple[float, bytes]] = deque()  # each packet after the time of its arrival

    def send(self, packet: bytes, now: float) -> None:
        if self._busy_until - now > BUFFER_S:
            return
        self._busy_until = max(self._busy_until, now) + (len(packet) / self._limit if self._limit else 0)
        self.in_flight.append((self._busy_until + self._delay_s, packet))

    def take_arrived(self, now: float) -> list[bytes]:
        packets = []
        while self.in_flight and self.in_flight[0][0] <= now:
            packets.append(self.in_flight.popleft()[1])
        return packets


def open_device(name: str) -> int:
    descriptor = os.open("/dev/net/tun", os.O_RDWR)
    fcntl.ioctl(descriptor, TUNSETIFF, struct.pack("16sH22x", name.encode(), IFF_TUN | IFF_NO_PI))
    return descriptor


def serve(lines: dict[int, DelayLine]) -> None:
    while True:
        arrivals = [line.in_flight[0][0] for line in lines.values() if line.in_flight]
        wait_s = max(0.0, min(arrivals) - time.monotonic()) if arrivals else None
        for descriptor in select.select(list(lines), [], [], wait_s)[0]:
            lines[descriptor].send(os.read(descriptor, LARGEST_PACKET), time.monotonic())
        for descriptor, line in lines.items():
            for packet in line.take_arrived(time.monotonic()):
                os.write(descriptor, packet)


def main(delay_s: str, limit: str, *devices: str) -> None:
    lines = {open_device(name): DelayLine(float(delay_s), int(limit)) for name in devices}
    if os.fork() == 0:
        linux.enter_real_time_class()
        serve(lines)


if __name__ == "__main__":
    main(*sys.argv[1:])
