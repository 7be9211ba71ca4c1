"""Manages IP addresses and interfaces through ipadm(8). Addresses are always created as temporary (-t)."""

from functools import lru_cache
from typing import NamedTuple

from sundog.errors import SundogError
from sundog.messages import msg
from sundog.solaris.parsable_output import split_fields
from sundog.system._answers import require_answer, require_rows
from sundog.system.run import CommandFailed, Run

IPADM = "/usr/sbin/ipadm"
ARP = "/usr/sbin/arp"
IPMP_GROUPS_COMMAND = ("/usr/sbin/ipmpstat", "-g", "-P", "-o", "group,interfaces")
COMMAND_TIMEOUT_S = 30.0


class InterfaceMissing(SundogError):
    """There is no IP interface of that name."""


class NoLinkLocal(SundogError):
    """An interface accepts no IPv6 address until it has a link-local address (ip_sioctl_addr)."""


class AddressObjectExists(SundogError):
    """An address object of that name already exists."""


class AddressObject(NamedTuple):
    """An address object: its name ("net0/web"), type, state (ok, tentative, duplicate, down, …) and address/prefix."""

    name: str
    kind: str
    state: str
    cidr: str

    @property
    def interface(self) -> str:
        return self.name.partition("/")[0]

    @property
    def prefix(self) -> int:
        """The prefix length, or 0 if ipadm shows none."""
        text = self.cidr.partition("->")[0].partition("/")[2]
        return int(text) if text.isdigit() else 0

    @property
    def address(self) -> str:
        """The address without its prefix, zone identifier or remote tunnel endpoint."""
        return self.cidr.partition("->")[0].partition("/")[0].partition("%")[0]


def list_addresses(run: Run, *names: str) -> list[AddressObject]:
    """Return all address objects, or the named ones; an unknown name gives an empty list. Raises CommandFailed."""
    result = run([IPADM, "show-addr", "-p", "-o", "addrobj,type,state,addr", *names], timeout_s=COMMAND_TIMEOUT_S)
    if not result.ok:
        require_answer(result, *(("not found",) if names else ()))
        return []
    return require_rows(result, list(_parse_addresses(result.out)))


@lru_cache(2)  # a monitor parses the same output for each of hundreds of addresses
def _parse_addresses(text: str) -> list[AddressObject]:
    return [AddressObject(*(split_fields(line) + [""] * 4)[:4]) for line in text.splitlines() if ":" in line]


def list_interfaces(run: Run) -> dict[str, str]:
    """Map each IP interface to its state (ok, down, failed, …). Raises CommandFailed."""
    result = run([IPADM, "show-if", "-p", "-o", "ifname,state"], timeout_s=COMMAND_TIMEOUT_S)
    if not result.ok:
        raise CommandFailed(result)
    rows = (split_fields(line) for line in result.out.splitlines() if line)
    return {row[0]: row[1] for row in rows if len(row) >= 2}


def create_address(run: Run, name: str, cidr: str, up: bool = True) -> None:
    """Create a temporary static address. The caller must check its state, which may be `tentative` or `duplicate`.

    Raises InterfaceMissing, NoLinkLocal, `AddressObjectExists`, CommandFailed.
    """
    result = run(
        [IPADM, "create-addr", "-t", "-T", "static", *([] if up else ["-d"]), "-a", cidr, name],
        timeout_s=COMMAND_TIMEOUT_S,
    )
    if result.ok:
        return
    if ":" in cidr and "assign requested address" in result.said:
        raise NoLinkLocal(
            msg("interface {interface} has no link-local address", interface=name.partition("/")[0]),
            f"ipadm create-addr -T addrconf {name.partition('/')[0]}/v6",
            result.last_line,
        )
    if "object already exists" in result.said:
        raise AddressObjectExists(
            msg("there is an address object {name}", name=name), f"ipadm delete-addr {name}", result.last_line
        )
    if "nterface" in result.said and (
        "not exist" in result.said or "No such" in result.said or "not found" in result.said
    ):
        interface = name.partition("/")[0]
        raise InterfaceMissing(
            msg("there is no interface {interface}", interface=interface),
            "ipadm show-if; dladm show-link",
            result.last_line,
        )
    raise CommandFailed(result)


def create_link_local(run: Run, interface: str) -> None:
    """Create only the link-local address, without any address that routers announce. Raises CommandFailed."""
    result = run(
        [IPADM, "create-addr", "-t", "-T", "addrconf", "-p", "stateless=no,stateful=no", f"{interface}/linklocal"],
        timeout_s=COMMAND_TIMEOUT_S,
    )
    if not result.ok and "already exists" not in result.said:
        raise CommandFailed(result)


def set_property(run: Run, name: str, prop: str, value: str) -> None:
    """Set a property of an address until the next boot. Raises CommandFailed."""
    result = run([IPADM, "set-addrprop", "-t", "-p", f"{prop}={value}", name], timeout_s=COMMAND_TIMEOUT_S)
    if not result.ok:
        raise CommandFailed(result)


def bring_up_address(run: Run, name: str, again: bool = False) -> None:
    """Bring an address up. The caller must check its state, because another machine may have the address.

    Set `again` to retry an address that was a duplicate. Raises CommandFailed.
    """
    result = run([IPADM, *(["refresh-addr"] if again else ["up-addr", "-t"]), name], timeout_s=COMMAND_TIMEOUT_S)
    if not result.ok and "uplicate" not in result.said:
        raise CommandFailed(result)


def address_zones(run: Run) -> dict[str, str]:
    """Map each address object to its zone. Raises CommandFailed."""
    result = run([IPADM, "show-addrprop", "-c", "-o", "addrobj,current", "-p", "zone"], timeout_s=COMMAND_TIMEOUT_S)
    if not result.ok:
        raise CommandFailed(result)
    return {row[0]: row[1] for row in map(split_fields, result.out.splitlines()) if len(row) == 2}


def ipmp_group_by_interface(run: Run) -> dict[str, str]:
    """Map each interface in an IPMP group to the group's interface. The result is empty on a host without IPMP."""
    return {name: group for group, names in ipmp_members(run).items() for name in names}


def ipmp_members(run: Run) -> dict[str, list[str]]:
    """Map each IPMP group to its interfaces: first the active, then the inactive, then the unusable (ipmpstat(8)).

    Raises CommandFailed. A host without IPMP does not run in.mpathd.
    """
    result = require_answer(run(IPMP_GROUPS_COMMAND, timeout_s=COMMAND_TIMEOUT_S), "in.mpathd")
    rows = [split_fields(line) for line in result.out.splitlines() if line] if result.ok else []
    # All except the active interfaces are in brackets.
    return {row[0]: [name.strip("()[]") for name in row[1].split()] for row in rows if len(row) == 2}


def create_interface(run: Run, name: str) -> None:
    """Create a temporary IP interface on a datalink with create-ip, which older illumos calls create-if."""
    result = run([IPADM, "create-ip", "-t", name], timeout_s=COMMAND_TIMEOUT_S)
    if not result.ok and "nterface already exists" not in result.said:
        fallback = run([IPADM, "create-if", "-t", name], timeout_s=COMMAND_TIMEOUT_S)
        if not fallback.ok:
            raise CommandFailed(result, msg("'dladm show-link' lists the datalinks of this host"))


def delete_interface(run: Run, name: str) -> None:
    """Delete an IP interface with delete-ip, which older illumos calls delete-if. Raises CommandFailed."""
    result = run([IPADM, "delete-ip", name], timeout_s=COMMAND_TIMEOUT_S)
    if not result.ok and not run([IPADM, "delete-if", name], timeout_s=COMMAND_TIMEOUT_S).ok:
        raise CommandFailed(result)


def delete_address(run: Run, name: str) -> None:
    """Delete an address object if it exists. Raises CommandFailed."""
    result = run([IPADM, "delete-addr", name], timeout_s=COMMAND_TIMEOUT_S)
    if result.ok:
        return
    if "not found" not in result.said or any(entry.name == name and entry.address for entry in list_addresses(run)):
        raise CommandFailed(result)


def lookup_arp_entry(run: Run, address: str) -> str:
    """Return the line that arp(8) prints for an IPv4 neighbour, or "" if it has no entry."""
    result = run([ARP, address], timeout_s=COMMAND_TIMEOUT_S)
    return result.last_line if result.ok else ""
