"""What this host has that a cluster is made of: its name, its addresses and their networks, shared disks, its BMC."""

import glob
import ipaddress
import os
import re
import threading
from typing import NamedTuple

from sundog.config.fields import BadValue, Name
from sundog.errors import SundogError
from sundog.link.partition import label
from sundog.solaris import smf, watchdog
from sundog.solaris.net import ipadm
from sundog.solaris.run import CommandNotRun, Run

COORDINATOR = "svc:/system/sundog/coordinator:default"
RAW_DISKS = "/dev/rdsk"
VOTE_BYTES = 4096 + 8 * 65536  # of a vote partition for eight hosts
_DISKS_WITHIN_S = 10.0
_BMC_WITHIN_S = 10.0
_MOST_CANDIDATES = 8
#: Slice 2 is the whole disk, 8 and 9 are a label's own.
_SLICE = re.compile(r"(c\d+(?:t\w+)?d\d+)s(\d+)")
_NO_SLICES = ("2", "8", "9")


class Seat(NamedTuple):
    """An address of this host that other hosts reach."""

    interface: str
    address: str
    network: str
    lasting: bool  # not by DHCP


def own_name() -> str:
    """As a node is called. Raises SundogError for a host name that no node can have."""
    name = os.uname().nodename.split(".")[0]
    try:
        return str(Name.parse(name))
    except BadValue as error:
        raise SundogError(
            f"this host cannot be a node by its name: {error.what}",
            "give it another one: svccfg -s system/identity:node, or hostname(1)",
        ) from None


def seats(run: Run) -> list[Seat]:
    """Of each interface the address by which other hosts reach it, IPv4 first, each in a network of its own.

    Raises SundogError where another machine uses one of them as well.
    """
    under = ipadm.groups(run)
    found: dict[str, Seat] = {}
    for one in sorted(ipadm.addresses(run), key=lambda one: ":" in one.address):
        if one.kind not in ("static", "dhcp") or one.interface in under or "->" in one.cidr or "/" not in one.cidr:
            continue
        face = ipaddress.ip_interface(f"{one.address}/{one.prefix}")
        if face.ip.is_loopback or face.ip.is_link_local or face.network.num_addresses == 1:
            continue
        if one.state == "duplicate":
            raise SundogError(
                f"address {one.address} of {one.interface} is taken: another machine in its network has it as well",
                f"give this host another one; 'arp {one.address}' may tell whose it is",
            )
        if one.state == "ok" and not any(
            ipaddress.ip_network(seat.network).overlaps(face.network) for seat in found.values()
        ):
            found.setdefault(one.interface, Seat(one.interface, str(face.ip), str(face.network), one.kind == "static"))
    return sorted(found.values(), key=lambda seat: seat.interface)


def addresses(run: Run) -> tuple[str, ...]:
    """All by which other hosts may reach this one."""
    first = [seat.address for seat in seats(run)]
    rest = [
        one.address
        for one in ipadm.addresses(run)
        if one.state == "ok"
        and one.kind in ("static", "dhcp")
        and "/" in one.cidr
        and not ipaddress.ip_address(one.address).is_loopback
        and not ipaddress.ip_address(one.address).is_link_local
    ]
    return tuple(dict.fromkeys(first + rest))


def vote_candidates() -> list[str]:
    """Blank slices of disks without a pool: any may be shared, and hold votes. What hangs is left out."""
    found: list[str] = []

    def look() -> None:
        disks: dict[str, list[str]] = {}
        for path in sorted(glob.glob(f"{RAW_DISKS}/*")):
            parts = _SLICE.fullmatch(os.path.basename(path))
            if parts and parts[2] not in _NO_SLICES:
                disks.setdefault(parts[1], []).append(path)
        for slices in disks.values():
            found.extend(_blank(slices))

    looking = threading.Thread(target=look, daemon=True)
    looking.start()
    looking.join(_DISKS_WITHIN_S)
    return found[:_MOST_CANDIDATES]


def _blank(slices: list[str]) -> list[str]:
    """Those that hold nothing and have room; none where one of them has a pool."""
    blank = []
    for path in slices:
        try:
            what = label.found(path)
        except OSError:
            continue  # there is no such slice
        if what is None and _has_room(path):
            blank.append(path)
        elif what is not None and what.kind == "zfs":
            return []
    return blank


def _has_room(path: str) -> bool:
    fd = os.open(path, os.O_RDONLY | os.O_CLOEXEC)
    try:
        return len(os.pread(fd, 4096, VOTE_BYTES - 4096)) == 4096
    except OSError:
        return False
    finally:
        os.close(fd)


def gave_up(run: Run) -> bool:
    """Has the coordinator been enabled before there was a configuration? Then enabling it again does nothing."""
    try:
        return any(seen.state == "maintenance" for seen in smf.states(run, COORDINATOR).values())
    except SundogError:
        return False  # SMF does not answer: who starts it will hear why


def controller(run: Run) -> str:
    """The address of this host's own BMC, by the host's driver for it; "" where none is told."""
    tool = watchdog.program()
    for interface in ("bmc", "open") if tool else ():
        try:
            done = run([tool, "-I", interface, "lan", "print"], timeout_s=_BMC_WITHIN_S)
        except CommandNotRun:
            return ""
        told = re.search(r"^IP Address\s*:\s*([0-9a-fA-F.:]+)\s*$", done.out, re.MULTILINE)
        if done.ok and told and told[1] != "0.0.0.0":
            return told[1]
    return ""
