"""vnic: a virtual network interface, with a MAC address that may go along. Temporary, so that a reboot takes it away.

With a MAC address of its own clients need not learn another one after a move; so it may be up on one host only.
"""

from typing import Annotated, Mapping, NamedTuple, Optional

from sundog.config.fields import Field, strangers
from sundog.errors import ConfigProblem, SundogError
from sundog.kinds import MOVE, Activity, Condition, Permit, Problem, State
from sundog.resource.floating_ip import Interface, label
from sundog.solaris.columns import fields
from sundog.solaris.host import Host
from sundog.solaris.net import ipadm
from sundog.solaris.net.dladm import DLADM
from sundog.solaris.run import CommandFailed, Done

TITLE = "virtual network interface"
EXAMPLE = "{type: vnic, vnic: shop0, over: net0, mac: '2:8:20:1:2:3'}"
METHODS_S = (120, 120)
STARTING = "is being made"
STOPPING = "is being taken away"
ON_NETWORK = True

LOOK_S = 30.0


class VnicInUse(SundogError):
    """An address or a zone is on it yet."""


class VnicName(Interface):
    """A link that the group has for itself."""

    kind = "the name of a VNIC"
    example = "shop0"
    exclusive = "vnic"

    @property
    def refusal(self) -> str:
        number = self[len(self.rstrip("0123456789")) :]
        return "dladm refuses a number with a leading zero at its end" if number != str(int(number)) else ""


class Mac(Field):
    """A MAC address as Solaris writes it."""

    kind = "a MAC address"
    example = "'2:8:20:1:2:3', in quotes"
    exclusive = "MAC address"

    @classmethod
    def objection(cls, text: str) -> str:
        parts = text.split(":")
        if len(parts) != 6 or any(not 1 <= len(part) <= 2 or strangers(part, "") for part in parts):
            return "it has not six parts of one or two digits"
        try:
            first = [int(part, 16) for part in parts][0]
        except ValueError:
            return "a part is no hexadecimal number"
        return "it is one of a group of receivers" if first & 1 else ""

    @property
    def identity(self) -> str:
        return ":".join(f"{int(part, 16):x}" for part in self.split(":"))


class Vlan(Field):
    """The number of a VLAN."""

    kind = "the number of a VLAN"
    example = "12, from 1 to 4094"

    @classmethod
    def objection(cls, text: str) -> str:
        return "" if text.isascii() and text.isdigit() and 0 < int(text) < 4095 else "it is not from 1 to 4094"


class Params(NamedTuple):
    vnic: Annotated[VnicName, "its name"]
    over: Annotated[Interface, "the link that carries it, of the same name on each host"]
    mac: Annotated[Optional[Mac], "its MAC address", "another one on each host"] = None
    vlan: Annotated[Optional[Vlan], "its VLAN", "that of the link"] = None


class Link(NamedTuple):
    kind: str
    state: str
    over: str


def start(host: Host, p: Params, permit: Permit) -> None:
    """Make it. Raises ConfigProblem where another link has its name, CommandFailed."""
    listed = links(host)
    there = listed.get(p.vnic)
    if there is not None and (there.kind, there.over) != ("vnic", p.over):
        raise ConfigProblem(
            f"{p.vnic} is another link on this host: {there.kind} {there.over}".rstrip(),
            "give the VNIC a name that no host has yet",
        )
    if there is None:
        done = dladm(
            host,
            "create-vnic",
            "-t",
            "-l",
            p.over,
            *(["-m", p.mac] if p.mac else []),
            *(["-v", p.vlan] if p.vlan else []),
            p.vnic,
        )
        # Only the attempt tells whether a zone's link of that name is ours.
        if not done.ok and not ("already exists" in done.said and find(listed, p)):
            raise CommandFailed(done, "dladm show-link; dladm show-vnic: is the MAC address taken?")


def stop(host: Host, p: Params) -> None:
    """Take it away, with the IP interface that its addresses have left. Raises VnicInUse, CommandFailed."""
    listed = links(host)
    there = find(listed, p)
    # A stop follows the start that has refused a link of the host's own.
    if there is None or (there.kind, there.over) != ("vnic", p.over):
        return
    on_it = holders(host, p, everybody=True)
    if not on_it and p.vnic in ipadm.interfaces(host.run):
        ipadm.delete_interface(host.run, p.vnic)
    done = dladm(host, "delete-vnic", "-t", p.vnic)
    if not done.ok and "busy" in done.said:
        raise VnicInUse(
            f"{p.vnic} is in use: {', '.join(on_it) or 'a zone may have it'}",
            "ipadm show-addr and zoneadm list -v tell by whom",
        )
    if not done.ok and p.vnic in listed:  # else it was a zone's own link of the same name
        raise CommandFailed(done)


def dladm(host: Host, *words: str) -> Done:
    return host.run([DLADM, *words], timeout_s=LOOK_S)


def links(host: Host) -> dict[str, Link]:
    """All links of the host. Raises CommandFailed."""
    done = dladm(host, "show-link", "-p", "-o", "link,class,state,over")
    if not done.ok:
        raise CommandFailed(done)
    rows = [fields(line) for line in done.out.splitlines()]
    return {row[0]: Link(*row[1:4]) for row in rows if len(row) == 4}


def find(listed: Mapping[str, Link], p: Params) -> Optional[Link]:
    """The link of its name. Lent to a zone it keeps that on illumos (link_is_visible); Solaris 11.4 has ZONE/NAME."""
    lent = (
        link
        for name, link in listed.items()
        if name.endswith(f"/{p.vnic}") and (link.kind, link.over) == ("vnic", p.over)
    )
    return listed.get(p.vnic) or next(lent, None)


def probe(host: Host, p: Params) -> State:
    """As dladm says, by one command for all VNICs; a link without a cable is as ill as the VNIC over it."""
    there = links(host)
    mine = find(there, p)
    if mine is None:
        return State(Condition.OFFLINE, f"there is no {p.vnic} on this host")
    if "down" in (mine.state, there[p.over].state if p.over in there else "down"):
        return State(Condition.FAILED, f"{p.over}, which carries {p.vnic}, is down", MOVE)
    return State(Condition.ONLINE, f"{p.vnic} is over {p.over}")


def holders(host: Host, p: Params, everybody: bool = False) -> list[str]:
    """The addresses that are on it yet; `everybody`: those of the cluster, which go before it, too."""
    there = [
        one
        for one in ipadm.addresses(host.run)
        if one.interface == p.vnic and one.address and one.name != f"{p.vnic}/linklocal"
    ]  # it came with an IPv6 address, and goes with the interface
    return [
        f"address {one.address} is on {p.vnic}"
        for one in there
        if everybody or not one.name.endswith(f"/{label(one.address)}")
    ]


def brings(host: Host, p: Params) -> dict[str, str]:
    """Its link, which a zone of the group may have its network on."""
    from sundog.resource.parts import zoneneeds

    return {zoneneeds.link(p.vnic): p.over}


def activity(host: Host, p: Params, known: Mapping[str, str]) -> Optional[Activity]:
    """Is the VNIC on this host? Another link with its name is not the group's."""
    there = links(host).get(p.vnic)
    if there is None or (there.kind, there.over) != ("vnic", p.over):
        return None
    return Activity(f"VNIC {p.vnic} exists", f"dladm delete-vnic {p.vnic}", adoptable=True)


def preflight(host: Host, p: Params, known: Mapping[str, str] = {}) -> list[Problem]:
    """Is there a link for it that works, and is its name free?"""
    there = links(host)
    if p.vnic in there:
        return [
            Problem(f"{p.vnic} is on this host although its group does not run here", f"dladm delete-vnic {p.vnic}")
        ]
    return prerequisites(host, p, known, {})


def prerequisites(host: Host, p: Params, known: Mapping[str, str], files: Mapping[str, str]) -> list[Problem]:
    """Is there a link for it that works?"""
    there = links(host)
    if p.over not in there:
        return [
            Problem(
                f"this host has no link {p.over} for {p.vnic}",
                f"dladm show-link; give a link that name: dladm rename-link LINK {p.over}",
            )
        ]
    if there[p.over].kind in ("vnic", "vlan"):  # dladm_vnic_create
        return [
            Problem(
                f"{p.over} is of class {there[p.over].kind} on this host, and cannot carry {p.vnic}",
                "name the link below it as `over`, and its VLAN as `vlan`",
            )
        ]
    return (
        [Problem(f"{p.over} is down, which is to carry {p.vnic}", f"dladm show-phys {p.over}")]
        if there[p.over].state == "down"
        else []
    )
