"""Detects what this host contributes to a cluster: its name, addresses and networks, blank disk slices and BMC."""

import glob
import ipaddress
import os
import re
import threading
from typing import NamedTuple

from sundog import platforms
from sundog.config.fields import BadValue, Name
from sundog.errors import SundogError
from sundog.messages import msg
from sundog.quorum.disk import signatures
from sundog.solaris import smf
from sundog.solaris.bmc_address import find_bmc_address as find_bmc_address
from sundog.solaris.virtual_machine import detect_virtual_machine as detect_virtual_machine
from sundog.system.run import Run

COORDINATOR = "svc:/system/sundog/coordinator:default"
RAW_DISKS = "/dev/rdsk"
QUORUM_DISK_BYTES = 4096 + 8 * 65536  # the size of a quorum disk for eight nodes
_DISK_SCAN_TIMEOUT_S = 10.0
_MAX_CANDIDATES = 8
#: Slice 2 is the whole disk, and slices 8 and 9 belong to the disk label.
_SLICE = re.compile(r"(c\d+(?:t\w+)?d\d+)s(\d+)")
_RESERVED_SLICES = ("2", "8", "9")


class HostAddress(NamedTuple):
    """An address at which other hosts can reach this host."""

    interface: str
    address: str
    network: str
    is_static: bool  # False for an address from DHCP
    routed: tuple[str, ...] = ()  # the subnets of other sites that the operator has put on the same link

    @property
    def subnets(self) -> tuple[str, ...]:
        return (self.network, *self.routed)


def local_node_name() -> str:
    """Return this host's name as a node name. Raises SundogError if the host name is not a valid node name."""
    name = os.uname().nodename.split(".")[0]
    try:
        return str(Name.parse(name))
    except BadValue as error:
        raise SundogError(
            msg("the host name is not a valid node name: {what}", what=error.what),
            msg("rename the host: svccfg -s system/identity:node, or hostname(1)"),
        ) from None


def find_primary_addresses(run: Run) -> list[HostAddress]:
    """Return one reachable address per interface, each in a different network. IPv4 is preferred.

    Raises SundogError if another machine also uses one of the addresses.
    """
    by_interface: dict[str, HostAddress] = {}
    for entry in sorted(platforms.current().addresses.list_addresses(run), key=lambda entry: ":" in entry.address):
        if not entry.is_primary_candidate:
            continue
        interface = ipaddress.ip_interface(f"{entry.address}/{entry.prefix}")
        if interface.ip.is_loopback or interface.ip.is_link_local or interface.network.num_addresses == 1:
            continue
        if entry.is_duplicate:
            raise SundogError(
                msg(
                    "address {address} of {interface} is taken: another machine in its network has it as well",
                    address=entry.address,
                    interface=entry.interface,
                ),
                msg(
                    "give this host another address; 'arp {address}' may show the other machine", address=entry.address
                ),
            )
        if entry.is_up and not any(
            ipaddress.ip_network(chosen.network).overlaps(interface.network) for chosen in by_interface.values()
        ):
            by_interface.setdefault(
                entry.interface,
                HostAddress(entry.interface, str(interface.ip), str(interface.network), entry.is_static),
            )
    return sorted(by_interface.values(), key=lambda chosen: chosen.interface)


def find_all_addresses(run: Run) -> tuple[str, ...]:
    """Return all addresses at which other hosts may reach this host, the primary ones first."""
    primary = [chosen.address for chosen in find_primary_addresses(run)]
    rest = [
        entry.address
        for entry in platforms.current().addresses.list_addresses(run)
        if entry.is_up
        and not ipaddress.ip_address(entry.address).is_loopback
        and not ipaddress.ip_address(entry.address).is_link_local
    ]
    return tuple(dict.fromkeys(primary + rest))


def find_subnet(run: Run, address: str) -> str:
    """Return the subnet of one of this host's addresses, or "" if other hosts cannot use it."""
    own = ipaddress.ip_address(address)
    if own.is_loopback or own.is_link_local:
        return ""
    for entry in platforms.current().addresses.list_addresses(run):
        if entry.is_up and ipaddress.ip_address(entry.address) == own:
            return str(ipaddress.ip_interface(f"{entry.address}/{entry.prefix}").network)
    return ""


def find_quorum_disk_candidates() -> list[str]:
    """Return blank slices on disks without a pool. Any of them may be shared, and so serve as a quorum disk.

    The scan has a timeout, so a hung disk does not block the caller.
    """
    candidates: list[str] = []

    def scan() -> None:
        disks: dict[str, list[str]] = {}
        for path in sorted(glob.glob(f"{RAW_DISKS}/*")):
            parts = _SLICE.fullmatch(os.path.basename(path))
            if parts and parts[2] not in _RESERVED_SLICES:
                disks.setdefault(parts[1], []).append(path)
        for slices in disks.values():
            candidates.extend(_blank_slices(slices))

    scanner = threading.Thread(target=scan, daemon=True)
    scanner.start()
    scanner.join(_DISK_SCAN_TIMEOUT_S)
    return candidates[:_MAX_CANDIDATES]


def _blank_slices(slices: list[str]) -> list[str]:
    """Return the slices of one disk that are blank and large enough, or none if any slice holds a pool."""
    blank = []
    for path in slices:
        try:
            content = signatures.detect_contents(path)
        except OSError:
            continue  # there is no such slice
        if content is None and _has_room(path):
            blank.append(path)
        elif content is not None and content.kind == "zfs":
            return []
    return blank


def _has_room(path: str) -> bool:
    fd = os.open(path, os.O_RDONLY | os.O_CLOEXEC)
    try:
        return len(os.pread(fd, 4096, QUORUM_DISK_BYTES - 4096)) == 4096
    except OSError:
        return False
    finally:
        os.close(fd)


def is_coordinator_in_maintenance(run: Run) -> bool:
    """Return whether the coordinator is in the SMF state maintenance, in which enabling it again has no effect.

    That happens if it was enabled before a configuration existed.
    """
    try:
        return any(instance.state == "maintenance" for instance in smf.read_states(run, COORDINATOR).values())
    except SundogError:
        return False  # SMF does not respond; starting the coordinator will show the error
