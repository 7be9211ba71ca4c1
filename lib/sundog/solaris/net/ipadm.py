"""IP addresses and interfaces through ipadm(8). Addresses are only ever made temporary (-t)."""

from functools import lru_cache
from typing import NamedTuple

from sundog.errors import SundogError
from sundog.solaris.columns import fields
from sundog.solaris.run import CommandFailed, Run

IPADM = "/usr/sbin/ipadm"
ARP = "/usr/sbin/arp"
GROUPS = ("/usr/sbin/ipmpstat", "-g", "-P", "-o", "group,interfaces")
PATIENCE_S = 30.0


class InterfaceMissing(SundogError):
    """There is no IP interface of that name."""


class NoLinkLocal(SundogError):
    """An interface takes no IPv6 address before it has its link-local one (ip_sioctl_addr)."""


class NameTaken(SundogError):
    """There is an address object of that name."""


class AddressObject(NamedTuple):
    """One address object: "net0/web", its kind, its state (ok, tentative, duplicate, down, …), its address/prefix."""

    name: str
    kind: str
    state: str
    cidr: str

    @property
    def interface(self) -> str:
        return self.name.partition("/")[0]

    @property
    def prefix(self) -> int:
        """0 where ipadm shows none."""
        text = self.cidr.partition("->")[0].partition("/")[2]
        return int(text) if text.isdigit() else 0

    @property
    def address(self) -> str:
        """Without prefix, zone identifier or the far end of a tunnel."""
        return self.cidr.partition("->")[0].partition("/")[0].partition("%")[0]


def addresses(run: Run, *names: str) -> list[AddressObject]:
    """All address objects, or those named. Raises CommandFailed; an unknown name gives none."""
    done = run([IPADM, "show-addr", "-p", "-o", "addrobj,type,state,addr", *names], timeout_s=PATIENCE_S)
    if not done.ok:
        if names and "not found" in done.said:
            return []
        raise CommandFailed(done)
    return list(_listed(done.out))


@lru_cache(2)  # a monitor reads one answer for each of hundreds of addresses
def _listed(text: str) -> list[AddressObject]:
    return [AddressObject(*(fields(line) + [""] * 4)[:4]) for line in text.splitlines() if line]


def interfaces(run: Run) -> dict[str, str]:
    """IP interface -> state (ok, down, failed, …). Raises CommandFailed."""
    done = run([IPADM, "show-if", "-p", "-o", "ifname,state"], timeout_s=PATIENCE_S)
    if not done.ok:
        raise CommandFailed(done)
    rows = (fields(line) for line in done.out.splitlines() if line)
    return {row[0]: row[1] for row in rows if len(row) >= 2}


def create_address(run: Run, name: str, cidr: str, up: bool = True) -> None:
    """Make a static address until the next boot. It may still be `tentative`, or `duplicate`: look at its state.

    Raises InterfaceMissing, NoLinkLocal, NameTaken, CommandFailed.
    """
    done = run(
        [IPADM, "create-addr", "-t", "-T", "static", *([] if up else ["-d"]), "-a", cidr, name], timeout_s=PATIENCE_S
    )
    if done.ok:
        return
    if ":" in cidr and "assign requested address" in done.said:
        raise NoLinkLocal(
            f"interface {name.partition('/')[0]} has no link-local address",
            f"ipadm create-addr -T addrconf {name.partition('/')[0]}/v6",
            done.last_line,
        )
    if "object already exists" in done.said:
        raise NameTaken(f"there is an address object {name}", f"ipadm delete-addr {name}", done.last_line)
    if "nterface" in done.said and ("not exist" in done.said or "No such" in done.said or "not found" in done.said):
        interface = name.partition("/")[0]
        raise InterfaceMissing(f"there is no interface {interface}", "ipadm show-if; dladm show-link", done.last_line)
    raise CommandFailed(done)


def create_link_local(run: Run, interface: str) -> None:
    """The link-local address alone: nothing that routers announce. Raises CommandFailed."""
    done = run(
        [IPADM, "create-addr", "-t", "-T", "addrconf", "-p", "stateless=no,stateful=no", f"{interface}/linklocal"],
        timeout_s=PATIENCE_S,
    )
    if not done.ok and "already exists" not in done.said:
        raise CommandFailed(done)


def set_property(run: Run, name: str, prop: str, value: str) -> None:
    """Of an address, until the next boot. Raises CommandFailed."""
    done = run([IPADM, "set-addrprop", "-t", "-p", f"{prop}={value}", name], timeout_s=PATIENCE_S)
    if not done.ok:
        raise CommandFailed(done)


def up_address(run: Run, name: str, again: bool = False) -> None:
    """Have it used, if no other machine has it: look at its state. `again`: one that was a duplicate.

    Raises CommandFailed.
    """
    done = run([IPADM, *(["refresh-addr"] if again else ["up-addr", "-t"]), name], timeout_s=PATIENCE_S)
    if not done.ok and "uplicate" not in done.said:
        raise CommandFailed(done)


def zones_of(run: Run) -> dict[str, str]:
    """Address object -> the zone that it is in. Raises CommandFailed."""
    done = run([IPADM, "show-addrprop", "-c", "-o", "addrobj,current", "-p", "zone"], timeout_s=PATIENCE_S)
    if not done.ok:
        raise CommandFailed(done)
    return {row[0]: row[1] for row in map(fields, done.out.splitlines()) if len(row) == 2}


def groups(run: Run) -> dict[str, str]:
    """Interface -> the interface of the IPMP group that it is in; of a host without IPMP nothing."""
    return {name: group for group, names in members(run).items() for name in names}


def members(run: Run) -> dict[str, list[str]]:
    """IPMP group -> its interfaces: the active ones first, then those in reserve, then the unusable (ipmpstat(8))."""
    done = run(GROUPS, timeout_s=PATIENCE_S)
    rows = [fields(line) for line in done.out.splitlines() if line] if done.ok else []
    # All but the active ones are in brackets.
    return {row[0]: [name.strip("()[]") for name in row[1].split()] for row in rows if len(row) == 2}


def create_interface(run: Run, name: str) -> None:
    """Make an IP interface on a link until the next boot: create-ip, which older illumos calls create-if."""
    done = run([IPADM, "create-ip", "-t", name], timeout_s=PATIENCE_S)
    if not done.ok and "nterface already exists" not in done.said:
        older = run([IPADM, "create-if", "-t", name], timeout_s=PATIENCE_S)
        if not older.ok:
            raise CommandFailed(done, "dladm show-link names the links of this host")


def delete_interface(run: Run, name: str) -> None:
    """By delete-ip, which older illumos calls delete-if. Raises CommandFailed."""
    done = run([IPADM, "delete-ip", name], timeout_s=PATIENCE_S)
    if not done.ok and not run([IPADM, "delete-if", name], timeout_s=PATIENCE_S).ok:
        raise CommandFailed(done)


def delete_address(run: Run, name: str) -> None:
    """Raises CommandFailed; an object that is not there is no error."""
    done = run([IPADM, "delete-addr", name], timeout_s=PATIENCE_S)
    if not done.ok and "not found" not in done.said:
        raise CommandFailed(done)


def neighbour(run: Run, address: str) -> str:
    """What arp(8) knows of an IPv4 neighbour, in its words; "" if nothing."""
    done = run([ARP, address], timeout_s=PATIENCE_S)
    return done.last_line if done.ok else ""
