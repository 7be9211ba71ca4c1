"""Finds out how the addresses of running zones can be checked, so that no zone gets a monitor that cannot pass.

A guest may drop pings, and a zone may be in a network to which its host has no route.
"""

import socket
import time
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress

from sundog.control.replies.inventory import HostZone
from sundog.errors import SundogError
from sundog.monitor.ping import PING
from sundog.resource.parts._zone.zone_addresses import list_numeric
from sundog.solaris.zone import services
from sundog.solaris.zone.brands import get_brand
from sundog.system.run import Run

#: Port 22 is missing on purpose: sshd logs each connection without a login, and may block its sender.
_PORTS = (443, 80)
_WAIT_S = 2
_THREADS = 32
#: No probe begins after this time, so that the inventory keeps its own limit.
_TOTAL_S = 10.0


def add_address_checks(run: Run, zones: Sequence[HostZone]) -> None:
    """Set `address_checks` of each running zone that has an address."""
    deadline = time.monotonic() + _TOTAL_S
    with ThreadPoolExecutor(_THREADS) as threads:
        probes = [
            (zone, address, threads.submit(_find_check, run, zone, address, deadline))
            for zone in zones
            if zone["state"] == "running"
            for address in list_numeric(zone["config"])
        ]
    for zone, address, probe in probes:
        zone.setdefault("address_checks", {})[address] = probe.result()


def _find_check(run: Run, zone: HostZone, address: str, deadline: float) -> str:
    if time.monotonic() > deadline:
        return ""
    arguments = [address, str(_WAIT_S)]
    with suppress(SundogError):
        if run([PING, *arguments], timeout_s=services.TIMEOUT_S).ok:
            return "ping"
        for port in _PORTS:
            if _is_listening(address, port):
                return f"tcp:{port}"
        if get_brand(zone["brand"]).smf and services.run_inside(run, zone["name"], PING, arguments).ok:
            return "ping-inside"
    return ""


def _is_listening(address: str, port: int) -> bool:
    try:
        socket.create_connection((address, port), _WAIT_S).close()
    except OSError:
        return False
    return True
