"""The address of a zone: placed into one that shares the host's IP stack, only looked at in one with its own stack.

Shared: an address belongs to one zone, which must be up, and goes with it when it halts (ip_sioctl_slifzone, zoneadmd).
Exclusive: the zone's own configuration has the address; the kernel brings it up and announces it as the zone boots.
"""

import time
from typing import Mapping, Optional, Sequence

from sundog.errors import SundogError
from sundog.kinds import MOVE, RESTART, Condition, State
from sundog.solaris.host import Host
from sundog.solaris.net import ipadm
from sundog.solaris.net.addresses import same
from sundog.solaris.net.ipadm import AddressObject
from sundog.solaris.run import Done
from sundog.solaris.zone import zones
from sundog.solaris.zone.services import ZLOGIN

#: Both within the start method's time. A zone has its network some seconds after it has begun to boot.
BOOT_S = 70.0
REBOOT_S = 45.0
HALTED_S = 2.0  # installed and without zoneadmd for so long, a zone is not rebooting
LOOK_EACH_S = 0.25
UP = ("ready", "running")
#: Of a zone that reboots itself, as of one that is halted (resource/zone.py).
DOWN = ("installed", "shutting_down", "down")


class ZoneNotUp(SundogError):
    """The zone does not run, so it can have no address."""


def alone(host: Host, zone: str, start: bool = False) -> bool:
    """Has it an IP stack of its own? `start`: waits for one that reboots; raises ZoneNotUp if it takes no address."""
    found = zones.zones(host.run).get(zone)
    began_at = alive_at = time.monotonic()
    while start and found is not None and found.state in DOWN:
        now = time.monotonic()
        if found.state != "installed" or zones.attended(zone):
            alive_at = now
        if now >= min(began_at + REBOOT_S * host.stretch, alive_at + HALTED_S * host.stretch):
            break
        time.sleep(LOOK_EACH_S)
        found = zones.zones(host.run).get(zone)
    if start and (found is None or found.state not in UP):
        raise ZoneNotUp(
            f"zone {zone} is {found.state if found else 'not configured'}, so it can have no address",
            "have the address need the resource of the zone: needs: [zone]",
        )
    return found is not None and found.ip.startswith("excl")


def stack(zone: str) -> str:
    """A zone's ip-type among what a group brings."""
    return f"stack of zone {zone}"


def will_be_alone(host: Host, zone: str, known: Mapping[str, str]) -> bool:
    """As `alone`, on a standby, where the zone may not be configured yet."""
    return known[stack(zone)].startswith("excl") if stack(zone) in known else alone(host, zone)


def addresses(host: Host, zone: str) -> list[AddressObject]:
    """Those that a running zone sees. Raises CommandFailed."""

    def inside(argv: Sequence[str], *, timeout_s: float, input: Optional[str] = None) -> Done:
        return host.run([ZLOGIN, zone, *argv], timeout_s=timeout_s)

    return ipadm.addresses(inside)


def probe(host: Host, zone: str, address: str) -> State:
    """Of an address that is not on the host itself: it went with the zone, or the zone has it in its own stack."""
    found = zones.zones(host.run).get(zone)
    if found is not None and found.state in DOWN:  # what ails a zone is the resource's to say that has it
        return State(Condition.UNKNOWN, f"zone {zone} is {found.state}, and address {address} is its")
    if found is None or found.state != "running" or not found.ip.startswith("excl"):
        return State(Condition.OFFLINE, f"address {address} is not in zone {zone}")
    mine = next((one for one in addresses(host, zone) if same(one.address, address)), None)
    if mine is None:
        return State(Condition.FAILED, f"zone {zone} has no address {address}")
    condition = {"ok": Condition.ONLINE, "tentative": Condition.UNKNOWN}.get(mine.state, Condition.FAILED)
    return State(
        condition, f"{mine.name} in zone {zone} is {mine.state}", MOVE if mine.state == "inaccessible" else RESTART
    )


def await_up(host: Host, zone: str, address: str) -> None:
    """Wait until a zone with its own stack has the address. Raises ZoneNotUp."""
    until = time.monotonic() + BOOT_S * host.stretch
    state = ""
    error = ""
    while time.monotonic() < until:
        try:
            state = next((one.state for one in addresses(host, zone) if same(one.address, address)), "")
        except SundogError as silent:  # it is booting
            error = silent.what
            alone(host, zone, start=True)  # raises where it has died
        if state == "ok":
            return
        time.sleep(LOOK_EACH_S)
    raise ZoneNotUp(
        f"address {address} is {state or 'not'} in zone {zone}, which has an IP stack of its own",
        "give it to the zone in its file: add anet or net, set allowed-address",
        error or None,
    )
