"""Resource type floating-ip: the IP address at which clients reach a group.

The address is temporary, so a host comes back from a reboot without it. The name of the address object is derived from
the address, so start, stop and probe find the object without any stored state.
"""

import time
from collections.abc import Iterator, Mapping
from socket import AF_INET
from typing import Annotated, NamedTuple

from sundog.config.fields import DIGITS, LETTERS, Cidr, Field, ZoneName, strangers
from sundog.errors import ConfigProblem, SundogError
from sundog.kinds import Activity, Condition, Permit, Problem, State
from sundog.messages import join, msg
from sundog.platforms._ratings import NextStart, rate, rating_errors
from sundog.platforms.problems import CodedProblem
from sundog.resource.parts._lost_links import describe_lost_link
from sundog.solaris.host import Host
from sundog.solaris.net import ipadm
from sundog.solaris.net.addresses import is_same_address, to_number
from sundog.solaris.net.ipadm import AddressObject
from sundog.system.log import log
from sundog.system.prefetch import Query
from sundog.system.run import CommandFailed, Run

TITLE = "floating IP address"
DRILL_ROLE = "address"
EXAMPLE = "{type: floating-ip, address: 10.0.0.100/24}"
INSPECT_COMMAND = "dladm show-link; ipadm show-addr"
METHOD_TIMEOUTS_S = (120, 120)
RECOVERY_ROLE = "support"
STARTING_TEXT = msg("is being configured")
STOPPING_TEXT = msg("is being removed")
IS_CHECKED_ON_NETWORK_CHANGE = IS_CLUSTER_WIDE = STOP_MAY_MISS_STRAYS = True

#: Duplicate address detection takes a few seconds, and longer on links with spanning tree (in.ndpd(8), ip(4P)).
DUPLICATE_DETECTION_TIMEOUT_S = 30.0
POLL_INTERVALS_S = (0.01, 0.02, 0.05, 0.1)
#: A previous owner that is being reset may respond for a few more seconds. IP itself retries only after 300 s.
DUPLICATE_GRACE_S = 5.0
DUPLICATE_RETRY_INTERVAL_S = 1.0
#: The second suffix is used if the first name is shown for another address: the kernel may reuse the number of an
#: address that disappeared with its zone.
NAME_SUFFIXES = ("", "x")
#: By address: the prefix length that `maintain_resource` has last seen configured.
_followed_prefixes: dict[str, int] = {}


class AddressInUse(SundogError):
    """Another machine on the network uses the address."""


class AddressNotReady(SundogError):
    """The address did not become usable in time."""


class NoLink(ConfigProblem):
    """The interface in the address's network has lost its link."""

    code = "link-down"


class InterfaceName(Field):
    """An IP interface: letters, digits and '_', beginning with a letter and ending with a digit."""

    kind = msg("the name of an interface")
    example = msg("net0, as 'ipadm show-if' prints it")

    @classmethod
    def objection(cls, text: str) -> str:
        if not text or text[0] not in LETTERS or text[-1] not in DIGITS:
            return msg("it must begin with a letter and end with a digit")
        return strangers(text, "_.") or (msg("it is longer than 31 characters") if len(text) > 31 else "")

    @property
    def beneath(self) -> tuple[tuple[str, str], ...]:
        return (("vnic", str(self)),)


class TargetZoneName(ZoneName):
    """The zone that gets an address. The name is not exclusive here, because the zone is another resource."""

    exclusive = ""


class Params(NamedTuple):
    address: Annotated[Cidr, "the IPv4 or IPv6 address with its prefix length, or one for each site"]
    interface: Annotated[
        InterfaceName | None,
        "the IP interface for the address",
        "the first interface with an address in the same network; for a /32 or /128, the first whose network contains "
        "the address",
    ] = None
    zone: Annotated[
        TargetZoneName | None,
        "the zone that gets the address, a resource of the same group in `needs`",
        "the global zone",
    ] = None

    @staticmethod
    def site_keys() -> tuple[str, ...]:
        return ("address", "interface")

    @property
    def follows_prefix(self) -> bool:
        """Whether the prefix length can change live. ipadm(8) sets 31 and 127 only for a new address."""
        return self.address.prefix != (127 if ":" in self.address else 31)


def get_stop_limit_s(params: Params) -> float:
    return METHOD_TIMEOUTS_S[1]


def start(host: Host, params: Params, permit: Permit) -> None:
    """Bring the address up and wait until it can be used.

    Raises AddressInUse, AddressNotReady, ZoneNotUp, ConfigProblem.
    """
    queries: list[Query] = [ipadm.list_addresses, ipadm.ipmp_members]
    if params.zone is not None:
        from sundog.solaris.zone import zones  # imported late: most addresses are in the global zone

        queries.append(zones.list_zones)
    with host.prefetching(*queries) as prefetched:
        bring_up(prefetched, params)


def bring_up(host: Host, params: Params) -> None:
    if params.zone is not None:
        from sundog.resource.parts._zone import zone_address

        if zone_address.is_exclusive_ip(host, params.zone, start=True):
            zone_address.wait_for_address(host, params.zone, params.address.address)
            return
    addresses = ipadm.list_addresses(host.run)
    refuse_unmanaged_address(params, addresses)
    existing = find_address_object(params, addresses)
    is_in_right_zone = existing is not None and (
        params.zone is None or ipadm.address_zones(host.run).get(existing.name) == params.zone
    )
    if existing is not None and is_in_right_zone and existing.state == "ok":
        return
    if existing is None or not is_in_right_zone or existing.state != "tentative":
        if existing is not None:
            ipadm.delete_address(host.run, existing.name)
        wait_until_usable(host, create_address_object(host, params, addresses, host.run), params.address)
    else:
        wait_until_usable(host, existing.name, params.address)


def create_address_object(host: Host, params: Params, addresses: list[AddressObject], run_group_query: Run) -> str:
    """Create the address object, set its properties before it comes up, and return its name.

    For `run_group_query`, see `choose_interface`.
    """
    try:
        interface, properties = choose_interface(params, addresses, run_group_query)
    except CommandFailed as failed:
        log(f"sundog: the IPMP groups could not be checked, and the start continues without them: {failed.what}")
        interface, properties = _resolve_ipmp_group(params, find_interface(params, addresses), {})
    used_names = {entry.name for entry in addresses if not is_same_address(entry.address, params.address.address)}
    name = next(
        name
        for name in (f"{interface}/{address_label(params.address.address)}{suffix}" for suffix in NAME_SUFFIXES)
        if name not in used_names
    )
    up = not properties

    def create_object() -> None:
        ipadm.create_address(host.run, name, params.address, up)

    try:
        create_object()
    except ipadm.AddressObjectExists:
        # The name exists without its address: ipadm was killed between its two steps, or the zone was halted.
        ipadm.delete_address(host.run, name)
        create_object()
    except ipadm.InterfaceMissing:
        # Solaris needs the interface to be created first; illumos creates it automatically.
        ipadm.create_interface(host.run, interface)
        create_object()
    except ipadm.NoLinkLocal:
        ipadm.create_link_local(host.run, interface)
        create_object()
    if properties:
        try:
            for prop, value in properties.items():
                ipadm.set_property(host.run, name, prop, value)
            ipadm.bring_up_address(host.run, name)
        except SundogError:
            ipadm.delete_address(host.run, name)
            raise
    return name


def choose_interface(
    params: Params, addresses: list[AddressObject], run_group_query: Run
) -> tuple[str, dict[str, str]]:
    """Return the interface, or its IPMP group, and the properties that the address needs there.

    `run_group_query` runs the command that lists the IPMP groups.
    """
    interface = find_interface(params, addresses)
    return _resolve_ipmp_group(params, interface, ipadm.ipmp_group_by_interface(run_group_query))


def _resolve_ipmp_group(params: Params, interface: str, groups: Mapping[str, str]) -> tuple[str, dict[str, str]]:
    interface = groups.get(interface, interface)
    if params.zone is not None:
        return interface, {"zone": params.zone}
    # IP rotates through the addresses of an IPMP group as the source of outgoing connections (ipif_select_source_v4).
    return interface, {"deprecated": "on"} if interface in groups.values() else {}


def wait_until_usable(host: Host, name: str, cidr: Cidr) -> None:
    """Wait until duplicate address detection ends. Delete the address and raise an error if it is not usable."""
    started_at = time.monotonic()
    deadline = started_at + DUPLICATE_DETECTION_TIMEOUT_S
    for pause_s in poll_intervals():
        state = next((entry.state for entry in ipadm.list_addresses(host.run, name)), "absent")
        if state == "ok":
            return
        if state == "tentative" and time.monotonic() < deadline:
            time.sleep(pause_s)
            continue
        if state == "duplicate" and time.monotonic() < started_at + DUPLICATE_GRACE_S:
            time.sleep(DUPLICATE_RETRY_INTERVAL_S)
            ipadm.bring_up_address(host.run, name, again=True)
            continue
        ipadm.delete_address(host.run, name)
        if state == "duplicate":
            arp_entry = describe_arp_entry(host, cidr)
            raise AddressInUse(
                msg(
                    "address {cidr} is in use by another machine on {interface}",
                    cidr=cidr,
                    interface=name.partition("/")[0],
                ),
                msg(
                    "find that machine with 'arp {address}' and 'is using my IP address' in /var/adm/messages; "
                    "a node may have failed to release the address",
                    address=cidr.address,
                ),
                arp_entry or None,
            )
        raise AddressNotReady(
            msg(
                "address {cidr} is {state} on {interface} after {timeout_s:g} s",
                cidr=cidr,
                state=state,
                interface=name.partition("/")[0],
                timeout_s=DUPLICATE_DETECTION_TIMEOUT_S,
            ),
            f"ipadm show-if {name.partition('/')[0]}; dladm show-link",
        )


def describe_arp_entry(host: Host, cidr: Cidr) -> str:
    """Return the output of arp(8) for an IPv4 address, or "" if there is no entry."""
    if ":" in cidr:
        return ""
    try:
        return ipadm.lookup_arp_entry(host.run, cidr.address)
    except SundogError as error:
        # Do not let this error hide the more important one, that the address is in use.
        return error.what


def poll_intervals() -> Iterator[float]:
    """Yield the intervals between polls, short ones first, because most addresses are usable at once."""
    yield from POLL_INTERVALS_S
    while True:
        yield POLL_INTERVALS_S[-1]


def stop(host: Host, params: Params) -> None:
    """Remove the address if it is present. An address that was configured outside the cluster is left alone."""
    for entry in ipadm.list_addresses(host.run):
        if find_address_object(params, [entry]):
            ipadm.delete_address(host.run, entry.name)


def probe(host: Host, params: Params) -> State:
    """Check the address's state, and whether another machine uses it. One ipadm command serves all addresses."""
    addresses = ipadm.list_addresses(host.run)
    existing = find_address_object(params, addresses)
    if existing is None and params.zone is not None:
        from sundog.resource.parts._zone import zone_address

        return zone_address.check_address(host, params.zone, params.address.address)
    if existing is None:
        return State(Condition.OFFLINE, msg("address {address} is not on this host", address=params.address))
    if params.zone is not None and ipadm.address_zones(host.run).get(existing.name) != params.zone:
        return State(
            Condition.FAILED, msg("address {address} is not in zone {zone}", address=params.address, zone=params.zone)
        )
    if existing.state == "ok":
        warning = duplicate_warning(host, existing, params)
        return State(Condition.ONLINE, msg("{existing} is ok", existing=existing.name), warning=warning)
    if existing.state == "tentative":
        return State(Condition.UNKNOWN, msg("{existing} is tentative", existing=existing.name))
    if existing.state == "inaccessible":  # the interface has no link (ipadm_addr.c: IFF_RUNNING is off)
        return describe_lost_link(
            msg(
                "address {address} is inaccessible: {interface} has no link",
                address=params.address,
                interface=existing.interface,
            )
        )
    if existing.state == "duplicate":
        arp_entry = describe_arp_entry(host, params.address)
        return State(
            Condition.FAILED,
            msg("address {address} is in use by another machine", address=params.address)
            + (msg(": {output}", output=arp_entry) if arp_entry else ""),
        )
    return State(Condition.FAILED, msg("address {address} is {state}", address=params.address, state=existing.state))


def maintain_resource(host: Host, params: Params) -> None:
    """Follow a change of the configured prefix length. Raises CommandFailed."""
    cidr = params.address
    if _followed_prefixes.get(cidr.address) != cidr.prefix:
        existing = find_address_object(params, ipadm.list_addresses(host.run))
        if existing is not None and existing.prefix != cidr.prefix:
            ipadm.set_property(host.run, existing.name, "prefixlen", str(cidr.prefix))
        _followed_prefixes[cidr.address] = cidr.prefix


def list_down_links(host: Host, params: Params) -> list[str]:
    """Return the interface for the address if it has no link, or its IPMP group has failed. Raises CommandFailed."""
    from sundog.solaris.net._link_states import is_down, list_links

    addresses = ipadm.list_addresses(host.run)
    existing = find_address_object(params, addresses)
    neighbours = (
        entry for state in ("ok", "inaccessible") for entry in _subnet_addresses(params.address, addresses, state)
    )
    if existing is not None:
        name = existing.interface
    elif params.interface is not None:
        name = choose_interface(params, addresses, host.run)[0]
    else:
        name = next((entry.interface for entry in neighbours), "")
    is_inaccessible = any(entry.interface == name and entry.state == "inaccessible" for entry in addresses)
    return [name] if name and (is_inaccessible or is_down(list_links(host), name)) else []


def duplicate_warning(host: Host, existing: AddressObject, params: Params) -> str:
    """Return a warning if another machine also responds for an address that works here, or else ""."""
    from sundog.solaris.net import address_conflicts

    def first_responder(interface: str, address: str) -> str:
        return "".join(address_conflicts.probe_interface(host.run, interface, address, most=1))

    try:
        mac = address_conflicts.probe_with_cache(existing.interface, params.address.address, first_responder)
    except CommandFailed:
        return msg("address {address} could not be checked for duplicates in time: ipmpstat -g", address=params.address)
    return (
        msg("duplicate address: another machine, {mac}, also uses {address}", mac=mac, address=params.address.address)
        if mac
        else ""
    )


def find_outside_uses(host: Host, params: Params) -> list[Problem]:
    """Check that neither this host nor another machine uses the address outside the cluster.

    Raises ConfigProblem.
    """
    from sundog.solaris.net import address_conflicts

    addresses = ipadm.list_addresses(host.run)
    refuse_unmanaged_address(params, addresses)
    try:
        interface = choose_interface(params._replace(interface=None), addresses, host.run)[0]
        source = local_address(interface, params, addresses)
        macs = (
            address_conflicts.probe_interface(host.run, interface, params.address.address, most=1, source=source)
            if source
            else []
        )
    except (ConfigProblem, OSError):
        return []  # this host cannot send a query in that network
    return _prefix_problems(params, addresses) + [
        Problem(
            msg(
                "another machine uses {address}: {mac} on {interface}",
                address=params.address.address,
                mac=mac,
                interface=interface,
            ),
            msg("choose a free address, or remove it from that machine"),
        )
        for mac in macs
    ]


def check_host_prerequisites(
    host: Host, params: Params, known: Mapping[str, str], files: Mapping[str, str]
) -> list[Problem]:
    """Run the checks of `preflight` that also apply while the address is up under the previous configuration."""
    if params.zone is not None:
        return []
    addresses = ipadm.list_addresses(host.run)
    with rating_errors(NextStart.FAILS_HERE):
        name, _ = choose_interface(params, addresses, host.run)
    problems = interface_problems(host, name, params) + link_problems(host, params, known)
    return problems + _prefix_problems(params, addresses)


def link_problems(host: Host, params: Params, known: Mapping[str, str]) -> list[Problem]:
    """Check that the interface exists, or that the start can create it on a datalink or on a VNIC of the group."""
    if params.interface is None:
        return []
    from sundog.resource.parts._zone import zone_requirements
    from sundog.solaris.net import dladm

    if (
        zone_requirements.link_key(params.interface) in known
        or params.interface in ipadm.list_interfaces(host.run)
        or params.interface in dladm.list_datalinks(host.run)
    ):
        return []
    return [
        rate(
            CodedProblem(
                "link-missing",
                msg(
                    "this host has no interface or link {interface} for {address}",
                    interface=params.interface,
                    address=params.address,
                ),
                msg("list them with 'ipadm show-if' and 'dladm show-link'"),
                may_be_supplied=True,
            ),
            NextStart.FAILS_HERE,
        )
    ]


def check_start(host: Host, params: Params, files: Mapping[str, str]) -> None:
    """Check that the interface or its datalink exists. Raises ConfigProblem."""
    for problem in link_problems(host, params, {}) if params.zone is None else ():
        raise ConfigProblem(problem.what, problem.remedy)


def interface_problems(host: Host, name: str, params: Params) -> list[Problem]:
    state = ipadm.list_interfaces(host.run).get(name, "")
    # The start creates a missing interface, and an interface is down until it has an address that is up.
    if state in ("", "ok", "down"):
        return []
    return [
        CodedProblem(
            "link-down",
            msg(
                "interface {name} is {state}, so {address} cannot be used",
                name=name,
                state=state,
                address=params.address,
            ),
            f"dladm show-link {name}",
        )
    ]


def find_activity(host: Host, params: Params, known: Mapping[str, str]) -> Activity | None:
    """Detect whether the address is on this host.

    A duplicate counts too, because the kernel brings it up as soon as the other host releases the address.
    """
    addresses = ipadm.list_addresses(host.run)
    for entry in addresses:
        if is_same_address(entry.address, params.address.address) and entry.state not in ("disabled", "down"):
            return Activity(
                msg("address {address} is on {entry}", address=params.address, entry=entry.name),
                f"ipadm delete-addr {entry.name}",
                adoptable=entry is find_address_object(params, addresses),
            )
    return None


def preflight(host: Host, params: Params, known: Mapping[str, str] = {}) -> list[Problem]:
    """Check that a working interface exists for the address, and that the host will not remove the address."""
    from sundog.resource.parts import network_profile_check

    problems = network_profile_check.profile_problems(host)
    addresses = ipadm.list_addresses(host.run)
    existing = next((entry for entry in addresses if is_same_address(entry.address, params.address.address)), None)
    if existing is not None:
        return [
            *problems,
            CodedProblem(
                "active-here",
                msg(
                    "address {address} is on {existing} here although its group does not run here",
                    address=params.address,
                    existing=existing.name,
                ),
                f"ipadm delete-addr {existing.name}",
            ),
        ]
    if params.zone is not None:
        from sundog.resource.parts._zone import zone_address

        if zone_address.will_be_exclusive_ip(host, params.zone, known):
            return problems
    try:
        name, _ = choose_interface(params, addresses, host.run)
    except ConfigProblem as error:
        code = "link-down" if isinstance(error, NoLink) else "link-missing"
        return [*problems, CodedProblem(code, error.what, error.remedy)]
    problems += interface_problems(host, name, params) + link_problems(host, params, known)
    if (
        params.zone is not None
        and ":" not in params.address
        and not any(entry.interface == name and ":" not in entry.address for entry in addresses)
    ):
        problems.append(
            CodedProblem(
                "network-unusable",
                msg(
                    "interface {name} has no address in the global zone, and its first address cannot belong to a zone",
                    name=name,
                ),
                f"ipadm create-addr -T static -a ADDRESS/PREFIX {name}/v4",
            )
        )
    return [*problems, *duplicate_problems(host, name, params, addresses)]


def local_address(interface: str, params: Params, addresses: list[AddressObject]) -> str:
    """Return an address of the same family that this host has on the interface, or "" if there is none."""
    return next(
        (
            entry.address
            for entry in addresses
            if entry.interface == interface
            and entry.state == "ok"
            and entry.address
            and to_number(entry.address)[0] == to_number(params.address.address)[0]
        ),
        "",
    )


def duplicate_problems(host: Host, interface: str, params: Params, addresses: list[AddressObject]) -> list[Problem]:
    """Check that no machine other than the group's owner responds for the address."""
    from sundog.solaris.net import address_conflicts

    source = local_address(interface, params, addresses)
    if not source:
        return []

    def list_responders(interface: str, address: str) -> str:
        macs = address_conflicts.probe_interface(host.run, interface, address, source=source)
        return join(msg(" and "), macs) if len(macs) > 1 else ""

    responders = address_conflicts.probe_with_cache(
        interface, params.address.address, list_responders, address_conflicts.CONFLICT_PROBE_INTERVAL_S, "both."
    )
    return (
        [
            CodedProblem(
                "address-duplicate",
                msg(
                    "duplicate address: two machines use {address}, {responders}",
                    address=params.address.address,
                    responders=responders,
                ),
                msg("one of them is not a node of the cluster: give it another address"),
                is_doubtful=True,  # the result may be minutes old, and a start tests the address itself
            )
        ]
        if responders
        else []
    )


# ---- address objects and interfaces


def address_label(address: str) -> str:
    """Return the second part of the address object's name: a letter, then at most 30 letters and digits (ipadm(8))."""
    _, number = to_number(address)
    digits = ""
    while number:
        number, digit = divmod(number, 36)
        digits = "0123456789abcdefghijklmnopqrstuvwxyz"[digit] + digits
    return "sd" + digits


def find_address_object(params: Params, addresses: list[AddressObject]) -> AddressObject | None:
    """Return the address object that the cluster created for this resource, or None."""
    suffixes = tuple(f"/{address_label(params.address.address)}{suffix}" for suffix in NAME_SUFFIXES)
    return next(
        (
            entry
            for entry in addresses
            if entry.name.endswith(suffixes)
            and (not entry.address or is_same_address(entry.address, params.address.address))
        ),
        None,
    )


def refuse_unmanaged_address(params: Params, addresses: list[AddressObject]) -> None:
    """Raise ConfigProblem if the address was configured outside the cluster: it would stay after the group stops."""
    existing = find_address_object(params, addresses)
    for entry in addresses:
        if entry is not existing and is_same_address(entry.address, params.address.address):
            raise ConfigProblem(
                msg(
                    "address {address} is configured on this host outside the cluster, as {entry}",
                    address=params.address,
                    entry=entry.name,
                ),
                f"ipadm delete-addr {entry.name}",
            )


def find_interface(params: Params, addresses: list[AddressObject]) -> str:
    """Return the configured interface, or the first one with an address in the same network. Raises ConfigProblem."""
    if params.interface is not None:
        return params.interface
    for entry in _subnet_addresses(params.address, addresses):
        return entry.interface
    for entry in _subnet_addresses(params.address, addresses, "inaccessible"):
        raise NoLink(
            msg(
                "address {address} is inaccessible: {interface} has no link",
                address=params.address,
                interface=entry.interface,
            ),
            msg("check its cable and switch port; see 'dladm show-link'"),
        )
    raise ConfigProblem(
        msg("no interface of this host has an address in the network of {address}", address=params.address),
        msg(
            "use an address in this host's subnet, one for each site; set interface only if that network is on its link"
        ),
    )


def _subnet_addresses(cidr: Cidr, addresses: list[AddressObject], state: str = "ok") -> Iterator[AddressObject]:
    """Yield the host's own addresses that share a subnet with `cidr`, by the prefix lengths of both."""
    family, wanted = to_number(cidr.address)
    length = 32 if family == AF_INET else 128
    for entry in addresses:
        if not entry.address or entry.state != state or entry.name.partition("/")[2] == address_label(entry.address):
            continue
        entry_family, number = to_number(entry.address)
        # A /32 or /128 says nothing about the subnet.
        bits = length - max((prefix for prefix in (cidr.prefix, entry.prefix) if 0 < prefix < length), default=length)
        if entry_family == family and number >> bits == wanted >> bits:
            yield entry


def _prefix_problems(params: Params, addresses: list[AddressObject]) -> list[Problem]:
    """Check that the address's network is no wider than its interface's.

    This refuses only a change of the configuration: without a routed neighbour, such an address works.
    """
    cidr = params.address
    prefix = min((entry.prefix for entry in _subnet_addresses(cidr, addresses)), default=0)
    if params.interface is not None or not cidr.prefix < prefix < (128 if ":" in cidr else 32):
        return []
    return [
        rate(
            CodedProblem(
                "settings-invalid",
                msg(
                    "the network of {cidr} is wider than this host's subnet, and hides the routes to the rest of it",
                    cidr=cidr,
                ),
                msg("write {address}/{prefix}", address=cidr.address, prefix=prefix),
            ),
            NextStart.UNHARMED,
        )
    ]
