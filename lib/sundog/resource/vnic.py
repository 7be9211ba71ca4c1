"""Resource type vnic: a virtual network interface, optionally with a MAC address that moves with the group.

With a fixed MAC address, clients need not learn a new one after a switchover or failover, but the VNIC may then be up
on only one host. It is therefore temporary, so that a reboot removes it. The exception is a VNIC that a zone borrows,
because a zone configures IP only on a persistent link (ipadm_ngz.c). The coordinator deletes that one after a boot.
"""

from collections.abc import Mapping
from typing import Annotated, NamedTuple

from sundog._cautions import after_drain
from sundog.config.fields import Field, strangers
from sundog.errors import ConfigProblem, SundogError
from sundog.kinds import MOVE, Activity, Condition, Permit, Problem, State
from sundog.messages import join, msg
from sundog.method_args import decode_value
from sundog.platforms._ratings import NextStart, rate
from sundog.platforms.problems import CodedProblem
from sundog.resource.floating_ip import InterfaceName, address_label
from sundog.resource.parts._lost_links import describe_lost_link
from sundog.solaris.host import Host
from sundog.solaris.net import ipadm
from sundog.solaris.net._link_states import Datalink, is_down, list_links
from sundog.solaris.net.dladm import DLADM
from sundog.system.run import CommandFailed, CommandResult

TITLE = "virtual network interface"
EXAMPLE = "{type: vnic, vnic: shop0, over: net0, mac: '2:8:20:1:2:3'}"
INSPECT_COMMAND = "dladm show-link"
METHOD_TIMEOUTS_S = (120, 120)
RECOVERY_ROLE = "support"
STARTING_TEXT = msg("is being created")
STOPPING_TEXT = msg("is being deleted")
IS_CHECKED_ON_NETWORK_CHANGE = True

DLADM_TIMEOUT_S = 30.0


class VnicInUse(SundogError):
    """An address or a zone still uses the VNIC."""


class VnicName(InterfaceName):
    """The name of a VNIC, which only one resource may use."""

    kind = msg("the name of a VNIC")
    example = "shop0"
    exclusive = "vnic"

    @property
    def refusal(self) -> str:
        number = self[len(self.rstrip("0123456789")) :]
        return msg("dladm refuses a number with a leading zero at its end") if number != str(int(number)) else ""


class MacAddress(Field):
    """A MAC address as Solaris writes it."""

    kind = msg("a MAC address")
    example = msg("'2:8:20:1:2:3', in quotes")
    exclusive = "MAC address"

    @classmethod
    def objection(cls, text: str) -> str:
        parts = text.split(":")
        if len(parts) != 6 or any(not 1 <= len(part) <= 2 or strangers(part, "") for part in parts):
            return msg("it must have six parts of one or two digits")
        try:
            first = [int(part, 16) for part in parts][0]
        except ValueError:
            return msg("one part is not a hexadecimal number")
        return msg("it is a multicast address") if first & 1 else ""

    @property
    def identity(self) -> str:
        return ":".join(f"{int(part, 16):x}" for part in self.split(":"))

    @property
    def canonical(self) -> str:
        return self.identity


class VlanId(Field):
    """A VLAN ID."""

    kind = msg("a VLAN ID")
    example = msg("12, from 1 to 4094")

    @classmethod
    def objection(cls, text: str) -> str:
        return "" if text.isascii() and text.isdigit() and 0 < int(text) < 4095 else msg("it is not from 1 to 4094")


class Params(NamedTuple):
    vnic: Annotated[VnicName, "the name of the VNIC"]
    over: Annotated[InterfaceName, "the underlying datalink, which has the same name on every host"]
    mac: Annotated[MacAddress | None, "the MAC address", "a different one on each host"] = None
    vlan: Annotated[VlanId | None, "the VLAN ID", "the VLAN of the underlying datalink"] = None


def start(host: Host, params: Params, permit: Permit) -> None:
    """Create the VNIC. Raises ConfigProblem if another datalink has its name, or CommandFailed."""
    listed = list_links(host)
    existing = listed.get(params.vnic)
    if existing is not None and (existing.kind, existing.over) != ("vnic", params.over):
        raise ConfigProblem(
            msg(
                "{vnic} is already the name of another link on this host: {link}",
                vnic=params.vnic,
                link=f"{existing.kind} {existing.over}".rstrip(),
            ),
            msg("give the VNIC a name that no host has yet"),
        )
    if existing is None:
        result = create_vnic(host, params, is_persistent=is_borrowed(host, params))
        if not result.ok and "temporary object" in result.said:  # the underlying link is temporary
            result = create_vnic(host, params, is_persistent=False)
        # Only the attempt shows whether a zone's link of that name is this VNIC.
        if not result.ok and not ("already exists" in result.said and find_vnic(listed, params)):
            raise CommandFailed(result, msg("dladm show-link; dladm show-vnic: is the MAC address in use?"))


def create_vnic(host: Host, params: Params, is_persistent: bool) -> CommandResult:
    return run_dladm(
        host,
        "create-vnic",
        *([] if is_persistent else ["-t"]),
        "-l",
        params.over,
        *(["-m", params.mac] if params.mac else []),
        *(["-v", params.vlan] if params.vlan else []),
        params.vnic,
    )


def is_borrowed(host: Host, params: Params) -> bool:
    """Return whether an exclusive-IP zone of the cluster takes the VNIC. Raises CommandFailed."""
    from sundog.resource.parts import stop_blockers
    from sundog.resource.parts._zone import zone_file
    from sundog.solaris import smf

    paths = smf.read_property_of_instances(host.run, "sundog/config", stop_blockers.ZONE_INSTANCES).values()
    texts = (zone_file.normalize(zone_file.read_text(decode_value(path)) or "") for path in paths)
    return any(params.vnic in zone_file.exclusive_links(text) for text in texts)


def recover_after_boot(host: Host, params: Params) -> bool:
    """Delete a persistent VNIC that a crash has left, and return False. Raises SundogError.

    While it exists, this host cannot reach the same MAC address on the group's new owner.
    """
    if params.vnic in list_links(host) and is_borrowed(host, params):
        stop(host, params)
    return False


def stop(host: Host, params: Params) -> None:
    """Delete the VNIC and the IP interface that its addresses have left behind. Raises VnicInUse, CommandFailed."""
    listed = list_links(host)
    existing = find_vnic(listed, params)
    # A stop also follows a start that refused one of the host's own links, which must stay.
    if existing is None or (existing.kind, existing.over) != ("vnic", params.over):
        return
    blockers = list_holders(host, params, everybody=True)
    if not blockers and params.vnic in ipadm.list_interfaces(host.run):
        ipadm.delete_interface(host.run, params.vnic)
    result = run_dladm(host, "delete-vnic", params.vnic)
    if not result.ok and "busy" in result.said:
        raise VnicInUse(
            msg(
                "{vnic} is in use: {blockers}",
                vnic=params.vnic,
                blockers=join(", ", blockers) or msg("a zone may have it"),
            ),
            msg("find its users with 'ipadm show-addr' and 'zoneadm list -v'"),
        )
    # A link that only a zone lists, and that dladm refuses to delete, is that zone's own.
    if result.timed_out or result.rc < 0 or not result.ok and params.vnic in listed:
        raise CommandFailed(result)


def run_dladm(host: Host, *args: str) -> CommandResult:
    return host.run([DLADM, *args], timeout_s=DLADM_TIMEOUT_S)


def find_vnic(listed: Mapping[str, Datalink], params: Params) -> Datalink | None:
    """Return the VNIC's link.

    One that is lent to a zone keeps its name on illumos (link_is_visible), but is ZONE/NAME on Solaris 11.4.
    """
    lent = (
        link
        for name, link in listed.items()
        if name.endswith(f"/{params.vnic}") and (link.kind, link.over) == ("vnic", params.over)
    )
    return listed.get(params.vnic) or next(lent, None)


def probe(host: Host, params: Params) -> State:
    """Check that the VNIC exists and that the underlying link is up. One dladm command serves all VNICs."""
    datalinks = list_links(host)
    own_link = find_vnic(datalinks, params)
    if own_link is None:
        return State(Condition.OFFLINE, msg("there is no {vnic} on this host", vnic=params.vnic))
    detail = msg("{over}, which carries {vnic}, is down", over=params.over, vnic=params.vnic)
    if params.over not in datalinks:
        return State(Condition.FAILED, detail, MOVE)
    if own_link.state == "down" or is_down(datalinks, params.over):
        return describe_lost_link(detail)
    return State(Condition.ONLINE, msg("{vnic} is over {over}", vnic=params.vnic, over=params.over))


def list_down_links(host: Host, params: Params) -> list[str]:
    """Return the underlying link if it is down. Raises CommandFailed."""
    return [str(params.over)] if is_down(list_links(host), params.over) else []


def list_holders(host: Host, params: Params, everybody: bool = False) -> list[str]:
    """Describe the addresses that are still on the VNIC.

    The cluster's own addresses are removed first, so they are listed only with `everybody`.
    """
    addresses = [
        entry
        for entry in ipadm.list_addresses(host.run)
        if entry.interface == params.vnic and entry.address and entry.name != f"{params.vnic}/linklocal"
    ]  # the link-local address came with an IPv6 address, and is deleted with the interface
    return [
        msg("address {address} is on {vnic}", address=entry.address, vnic=params.vnic)
        for entry in addresses
        if everybody or not entry.name.endswith(f"/{address_label(entry.address)}")
    ]


def list_provided_objects(host: Host, params: Params) -> dict[str, str]:
    """Return the datalink that the start creates, which a zone of the group may use."""
    from sundog.resource.parts._zone import zone_requirements

    return {zone_requirements.link_key(params.vnic): params.over}


def find_activity(host: Host, params: Params, known: Mapping[str, str]) -> Activity | None:
    """Detect whether the VNIC exists on this host. Another kind of link with its name does not count."""
    existing = list_links(host).get(params.vnic)
    if existing is None or (existing.kind, existing.over) != ("vnic", params.over):
        return None
    return Activity(msg("VNIC {vnic} exists", vnic=params.vnic), f"dladm delete-vnic {params.vnic}", adoptable=True)


def preflight(host: Host, params: Params, known: Mapping[str, str] = {}) -> list[Problem]:
    """Check that the VNIC's name is free and that the underlying link works."""
    datalinks = list_links(host)
    if params.vnic in datalinks:
        return [
            CodedProblem(
                "active-here",
                msg("{vnic} is on this host although its group does not run here", vnic=params.vnic),
                f"dladm delete-vnic {params.vnic}",
            )
        ]
    return check_host_prerequisites(host, params, known, {}) or _compare_lower_link(host, params, known)


def read_identities(host: Host, params: Params) -> dict[str, str]:
    """Return the properties of the underlying link, for the standbys."""
    from sundog.resource.parts import _link_comparison
    from sundog.solaris.net._link_layout import LinkLayout

    return {_hint_key(params): word for word in _link_comparison.describe_links(LinkLayout(host.run), [params.over])}


def _compare_lower_link(host: Host, params: Params, known: Mapping[str, str]) -> list[Problem]:
    from sundog.resource.parts import _link_comparison
    from sundog.solaris.net._link_layout import LinkLayout

    record = _link_comparison.parse_records(known.get(_hint_key(params), "")).get(params.over)
    user = msg("VNIC {vnic}", vnic=params.vnic)
    return list(_link_comparison.compare_link(LinkLayout(host.run), record, user)) if record else []


def _hint_key(params: Params) -> str:
    from sundog.core.group.readiness import hint_key  # imported late: a stop does not need it

    return hint_key(f"link {params.over}")


def check_host_prerequisites(
    host: Host, params: Params, known: Mapping[str, str], files: Mapping[str, str]
) -> list[Problem]:
    """Check that the underlying link exists, can carry a VNIC and is up."""
    datalinks = list_links(host)
    if params.over not in datalinks:
        return [
            rate(
                CodedProblem(
                    "link-missing",
                    msg("this host has no link {over} for {vnic}", over=params.over, vnic=params.vnic),
                    after_drain(
                        msg(
                            "dladm show-link; to give a link that name: dladm rename-link LINK {over}", over=params.over
                        )
                    ),
                ),
                NextStart.FAILS_HERE,
            )
        ]
    if datalinks[params.over].kind in ("vnic", "vlan"):  # dladm_vnic_create
        return [
            rate(
                CodedProblem(
                    "network-unusable",
                    msg(
                        "{over} is of class {kind} on this host, and cannot carry {vnic}",
                        over=params.over,
                        kind=datalinks[params.over].kind,
                        vnic=params.vnic,
                    ),
                    msg("set `over` to its underlying link, and `vlan` to its VLAN ID"),
                ),
                NextStart.FAILS_HERE,
            )
        ]
    return (
        [
            CodedProblem(
                "link-down",
                msg("link {over}, which {vnic} needs, is down", over=params.over, vnic=params.vnic),
                f"dladm show-phys {params.over}",
            )
        ]
        if datalinks[params.over].state == "down"
        else []
    )


def describe_released_resource(params: Params, name: str) -> str:
    options = [*(("-m", params.mac) if params.mac else ()), *(("-v", params.vlan) if params.vlan else ())]
    create = " ".join(["dladm", "create-vnic", "-l", params.over, *options, params.vnic])
    return msg("VNIC {vnic} ends with the next reboot; then run: {command}", vnic=params.vnic, command=create)
