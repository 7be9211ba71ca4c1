"""floating-ip: an address that clients know the group by. Temporary, so that a rebooted host comes back without it.

The address object's name is made from the address, so start, stop and probe find it without being told more.
"""

import socket
import time
from typing import Annotated, Iterator, Mapping, NamedTuple, Optional

from sundog.config.fields import DIGITS, LETTERS, Cidr, Field, ZoneName, strangers
from sundog.errors import ConfigProblem, SundogError
from sundog.kinds import MOVE, Activity, Condition, Permit, Problem, State
from sundog.solaris.host import Host
from sundog.solaris.net import ipadm
from sundog.solaris.net.addresses import numeric, same
from sundog.solaris.net.ipadm import AddressObject
from sundog.solaris.run import Run

TITLE = "floating IP address"
EXAMPLE = "{type: floating-ip, address: 10.0.0.100/24}"
METHODS_S = (120, 120)
STARTING = "comes up"
STOPPING = "is being taken away"
ON_NETWORK = CLUSTER_WIDE = STOP_MAY_MISS = True

#: Duplicate address detection: up to some seconds, and longer on links with spanning tree (in.ndpd(8), ip(4P)).
DETECTION_S = 30.0
PAUSES_S = (0.01, 0.02, 0.05, 0.1)
#: A last owner that is being reset may answer for some seconds more; IP itself asks again only after 300 s.
HELD_S = 5.0
ASK_AGAIN_S = 1.0
#: Where the first one names an address of somebody else: the kernel's number of one that went with its zone.
ENDINGS = ("", "x")


class AddressInUse(SundogError):
    """Another machine on the network answers for the address."""


class AddressNotReady(SundogError):
    """The address did not become usable in time."""


class Interface(Field):
    """An IP interface: letters, digits and '_', beginning with a letter and ending with a digit."""

    kind = "the name of an interface"
    example = "net0, as 'ipadm show-if' prints it"

    @classmethod
    def objection(cls, text: str) -> str:
        if not text or text[0] not in LETTERS or text[-1] not in DIGITS:
            return "it does not begin with a letter and end with a digit"
        return strangers(text, "_.") or ("it is longer than 31 characters" if len(text) > 31 else "")

    @property
    def beneath(self) -> tuple[tuple[str, str], ...]:
        return (("vnic", str(self)),)


class InZone(ZoneName):
    """The zone that an address is for; another resource has the zone itself."""

    exclusive = ""


class Params(NamedTuple):
    address: Annotated[Cidr, "address and prefix, IPv4 or IPv6"]
    interface: Annotated[
        Optional[Interface],
        "the IP interface that carries it",
        "the first one with an address in the same network; for a /32 or /128, in whose network the address is",
    ] = None
    zone: Annotated[
        Optional[InZone], "the zone that it is for, a resource of the same group that it needs", "it is the host's own"
    ] = None


def stopped_within_s(p: Params) -> float:
    return METHODS_S[1]


def start(host: Host, p: Params, permit: Permit) -> None:
    """Bring the address up and wait until it can be used.

    Raises AddressInUse, AddressNotReady, ZoneNotUp, ConfigProblem.
    """
    if p.zone is not None:
        from sundog.resource.parts import zoneaddress  # here: most addresses are the host's

        if zoneaddress.alone(host, p.zone, start=True):
            zoneaddress.await_up(host, p.zone, p.address.address)
            return
    grouped = host.ahead(ipadm.GROUPS, timeout_s=ipadm.PATIENCE_S)
    present = ipadm.addresses(host.run)
    refuse_foreign(p, present)
    mine = ours(p, present)
    placed = mine is not None and (p.zone is None or ipadm.zones_of(host.run).get(mine.name) == p.zone)
    if mine is not None and placed and mine.state == "ok":
        return
    if mine is None or not placed or mine.state != "tentative":
        if mine is not None:
            ipadm.delete_address(host.run, mine.name)
        settle(host, create(host, p, present, grouped), p.address)
    else:
        settle(host, mine.name, p.address)


def create(host: Host, p: Params, present: list[AddressObject], grouped: Run) -> str:
    """Make the address, with its properties before it is used; the name of its object. `grouped`: see `carrier`."""
    interface, properties = carrier(p, present, grouped)
    shown = {one.name for one in present if not same(one.address, p.address.address)}
    name = next(
        name for name in (f"{interface}/{label(p.address.address)}{end}" for end in ENDINGS) if name not in shown
    )
    up = not properties

    def make() -> None:
        ipadm.create_address(host.run, name, p.address, up)

    try:
        make()
    except ipadm.NameTaken:
        # By an address that is not there: ipadm was killed between the one and the other, or its zone was halted.
        ipadm.delete_address(host.run, name)
        make()
    except ipadm.InterfaceMissing:
        # Solaris wants the interface made first; illumos makes it by itself.
        ipadm.create_interface(host.run, interface)
        make()
    except ipadm.NoLinkLocal:
        ipadm.create_link_local(host.run, interface)
        make()
    if properties:
        try:
            for prop, value in properties.items():
                ipadm.set_property(host.run, name, prop, value)
            ipadm.up_address(host.run, name)
        except SundogError:
            ipadm.delete_address(host.run, name)
            raise
    return name


def carrier(p: Params, present: list[AddressObject], grouped: Run) -> tuple[str, dict[str, str]]:
    """The interface, or the IPMP group that it is in, and the properties that the address needs there.

    `grouped` is asked which groups there are.
    """
    interface = interface_for(p, present)
    groups = ipadm.groups(grouped)
    interface = groups.get(interface, interface)
    if p.zone is not None:
        return interface, {"zone": p.zone}
    # IP takes the addresses of a group in turn as the source of what the host begins (ipif_select_source_v4).
    return interface, {"deprecated": "on"} if interface in groups.values() else {}


def settle(host: Host, name: str, cidr: Cidr) -> None:
    """Wait for the end of duplicate address detection; an address that is not usable is taken away again."""
    begun = time.monotonic()
    deadline = begun + DETECTION_S
    for pause_s in patience():
        state = next((one.state for one in ipadm.addresses(host.run, name)), "absent")
        if state == "ok":
            return
        if state == "tentative" and time.monotonic() < deadline:
            time.sleep(pause_s)
            continue
        if state == "duplicate" and time.monotonic() < begun + HELD_S:
            time.sleep(ASK_AGAIN_S)
            ipadm.up_address(host.run, name, again=True)
            continue
        ipadm.delete_address(host.run, name)
        if state == "duplicate":
            who = holder(host, cidr)
            raise AddressInUse(
                f"address {cidr} is held by another machine on {name.partition('/')[0]}",
                f"find it: arp {cidr.address}, and 'is using my IP address' in /var/adm/messages; "
                "a node that should have let go of it has not",
                who or None,
            )
        raise AddressNotReady(
            f"address {cidr} is {state} on {name.partition('/')[0]} after {DETECTION_S:g} s",
            f"ipadm show-if {name.partition('/')[0]}; dladm show-link",
        )


def holder(host: Host, cidr: Cidr) -> str:
    """Who answers for an IPv4 address, in the words of arp(8); "" if that is not known."""
    if ":" in cidr:
        return ""
    try:
        return ipadm.neighbour(host.run, cidr.address)
    except SundogError as error:
        # That it is held is what the operator must know first.
        return error.what


def patience() -> Iterator[float]:
    """Short pauses first: most addresses are usable at once."""
    yield from PAUSES_S
    while True:
        yield PAUSES_S[-1]


def stop(host: Host, p: Params) -> None:
    """Take the address away; success if it is not there. One that somebody else configured is left alone."""
    mine = ours(p, ipadm.addresses(host.run))
    if mine is not None:
        ipadm.delete_address(host.run, mine.name)


def probe(host: Host, p: Params) -> State:
    """As ipadm says, by one command for all addresses; and whether another machine answers for it."""
    mine = ours(p, ipadm.addresses(host.run))
    if mine is None and p.zone is not None:
        from sundog.resource.parts import zoneaddress

        return zoneaddress.probe(host, p.zone, p.address.address)
    if mine is None:
        return State(Condition.OFFLINE, f"address {p.address} is not on this host")
    if p.zone is not None and ipadm.zones_of(host.run).get(mine.name) != p.zone:
        return State(Condition.FAILED, f"address {p.address} is not in zone {p.zone}")
    if mine.state == "ok":
        return State(Condition.ONLINE, f"{mine.name} is ok", warning=contested(host, mine, p))
    if mine.state == "tentative":
        return State(Condition.UNKNOWN, f"{mine.name} is tentative")
    if mine.state == "inaccessible":  # the interface has no link (ipadm_addr.c: IFF_RUNNING is off)
        return State(Condition.FAILED, f"address {p.address} is inaccessible: {mine.interface} has no link", MOVE)
    if mine.state == "duplicate":
        who = holder(host, p.address)
        return State(Condition.FAILED, f"address {p.address} is held by another machine{f': {who}' if who else ''}")
    return State(Condition.FAILED, f"address {p.address} is {mine.state}")


def contested(host: Host, mine: AddressObject, p: Params) -> str:
    """What is to be said of another machine that answers for an address that works here."""
    from sundog.solaris.net import neighbours

    def one(interface: str, address: str) -> str:
        return "".join(neighbours.answering(host.run, interface, address, most=1))

    mac = neighbours.watched(mine.interface, p.address.address, one)
    return f"another machine, {mac}, answers for {p.address.address} too" if mac else ""


def conflicts(host: Host, p: Params) -> list[Problem]:
    """Has this host the address outside the cluster, or does another machine answer for it? Raises ConfigProblem."""
    from sundog.solaris.net import neighbours

    present = ipadm.addresses(host.run)
    refuse_foreign(p, present)
    try:
        interface = carrier(p._replace(interface=None), present, host.run)[0]
        source = own_address(interface, p, present)
        found = neighbours.answering(host.run, interface, p.address.address, most=1, source=source) if source else []
    except (ConfigProblem, OSError):
        return []  # this host cannot ask in that network
    return [
        Problem(
            f"another machine answers for {p.address.address}: {mac} on {interface}",
            "choose a free address, or take it from that machine",
        )
        for mac in found
    ]


def prerequisites(host: Host, p: Params, known: Mapping[str, str], files: Mapping[str, str]) -> list[Problem]:
    """As `preflight`, where the address is up by the previous configuration."""
    if p.zone is not None:
        return []
    name, _ = carrier(p, ipadm.addresses(host.run), host.run)
    return interface_problems(host, name, p) + missing_link(host, p, known)


def missing_link(host: Host, p: Params, known: Mapping[str, str]) -> list[Problem]:
    """An interface that is not there is made at the start, but only on a link: the host's, or a VNIC of the group."""
    from sundog.resource.parts import zoneneeds
    from sundog.solaris.net import dladm

    if (
        p.interface is None
        or zoneneeds.link(p.interface) in known
        or p.interface in ipadm.interfaces(host.run)
        or p.interface in dladm.links(host.run)
    ):
        return []
    return [
        Problem(
            f"this host has no interface or link {p.interface} for {p.address}",
            "ipadm show-if and dladm show-link name them",
        )
    ]


def check_start(host: Host, p: Params, files: Mapping[str, str]) -> None:
    """Raises ConfigProblem."""
    for problem in missing_link(host, p, {}) if p.zone is None else ():
        raise ConfigProblem(problem.what, problem.remedy)


def interface_problems(host: Host, name: str, p: Params) -> list[Problem]:
    state = ipadm.interfaces(host.run).get(name, "")
    # One that is not there yet is made at the start; one without an address that is up is down, until it has one.
    if state in ("", "ok", "down"):
        return []
    return [Problem(f"interface {name} is {state}, so {p.address} cannot be used", f"dladm show-link {name}")]


def activity(host: Host, p: Params, known: Mapping[str, str]) -> Optional[Activity]:
    """Is the address on this host? A duplicate counts: the kernel brings it up when the other host gives it up."""
    present = ipadm.addresses(host.run)
    for one in present:
        if same(one.address, p.address.address) and one.state not in ("disabled", "down"):
            return Activity(
                f"address {p.address} is on {one.name}",
                f"ipadm delete-addr {one.name}",
                adoptable=one is ours(p, present),
            )
    return None


def preflight(host: Host, p: Params, known: Mapping[str, str] = {}) -> list[Problem]:
    """Is there an interface for the address, does it work, and will the host leave the address alone?"""
    from sundog.resource.parts import netprofile

    problems = netprofile.problems(host)
    present = ipadm.addresses(host.run)
    holder = next((one for one in present if same(one.address, p.address.address)), None)
    if holder is not None:
        return [
            *problems,
            Problem(
                f"address {p.address} is on {holder.name} here although its group does not run here",
                f"ipadm delete-addr {holder.name}",
            ),
        ]
    if p.zone is not None:
        from sundog.resource.parts import zoneaddress

        if zoneaddress.will_be_alone(host, p.zone, known):
            return problems
    try:
        name, _ = carrier(p, present, host.run)
    except ConfigProblem as wrong:
        return [*problems, Problem(wrong.what, wrong.remedy)]
    problems += interface_problems(host, name, p)
    if (
        p.zone is not None
        and ":" not in p.address
        and not any(one.interface == name and ":" not in one.address for one in present)
    ):
        problems.append(
            Problem(
                f"interface {name} has no address of this host, and its first one cannot be a zone's",
                f"ipadm create-addr -T static -a ADDRESS/PREFIX {name}/v4",
            )
        )
    return [*problems, *taken(host, name, p, present)]


def own_address(interface: str, p: Params, present: list[AddressObject]) -> str:
    """One that this host has on the interface, of the same family; "" if there is none."""
    return next(
        (
            one.address
            for one in present
            if one.interface == interface
            and one.state == "ok"
            and one.address
            and numeric(one.address)[0] == numeric(p.address.address)[0]
        ),
        "",
    )


def taken(host: Host, interface: str, p: Params, present: list[AddressObject]) -> list[Problem]:
    """Does anybody answer for the address beside the host that has it?"""
    from sundog.solaris.net import neighbours

    own = own_address(interface, p, present)
    if not own:
        return []

    def two(interface: str, address: str) -> str:
        found = neighbours.answering(host.run, interface, address, source=own)
        return " and ".join(found) if len(found) > 1 else ""

    both = neighbours.watched(interface, p.address.address, two, neighbours.AFTER_ANSWER_S, "both.")
    return (
        [
            Problem(
                f"two machines answer for {p.address.address}, {both}",
                "one of them is no host of the cluster: give it another address",
            )
        ]
        if both
        else []
    )


# ---- names and numbers


def label(address: str) -> str:
    """The second half of the address object's name: at most 31 letters and digits, a letter first (ipadm(8))."""
    _, number = numeric(address)
    digits = ""
    while number:
        number, digit = divmod(number, 36)
        digits = "0123456789abcdefghijklmnopqrstuvwxyz"[digit] + digits
    return "sd" + digits


def ours(p: Params, present: list[AddressObject]) -> Optional[AddressObject]:
    mine = tuple(f"/{label(p.address.address)}{end}" for end in ENDINGS)
    return next(
        (
            one
            for one in present
            if one.name.endswith(mine) and (not one.address or same(one.address, p.address.address))
        ),
        None,
    )


def refuse_foreign(p: Params, present: list[AddressObject]) -> None:
    """An address that somebody configured for this host itself would outlive the group here."""
    mine = ours(p, present)
    for one in present:
        if one is not mine and same(one.address, p.address.address):
            raise ConfigProblem(
                f"address {p.address} is configured on this host outside the cluster, as {one.name}",
                f"ipadm delete-addr {one.name}",
            )


def interface_for(p: Params, present: list[AddressObject]) -> str:
    """The interface named, or the first that has an address in the same network. Raises ConfigProblem."""
    if p.interface is not None:
        return p.interface
    family, wanted = numeric(p.address.address)
    below = (32 if family == socket.AF_INET else 128) - p.address.prefix
    for one in present:
        if not one.address or one.state != "ok" or one.name.partition("/")[2] == label(one.address):
            continue
        kind, number = numeric(one.address)
        # An address of its own network, /32 or /128, goes where the host's own address has it in its network.
        bits = below or (32 if family == socket.AF_INET else 128) - one.prefix
        if kind == family and (below or one.prefix) and number >> bits == wanted >> bits:
            return one.interface
    raise ConfigProblem(
        f"no interface of this host has an address in the network of {p.address}",
        "give this host an address in it, or name an interface for the address in the configuration",
    )
