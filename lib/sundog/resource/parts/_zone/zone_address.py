"""Supports floating IP addresses that belong to a zone.

In a shared-IP zone, the cluster assigns the address. The zone must be up, and loses the address when it halts
(ip_sioctl_slifzone, zoneadmd). In an exclusive-IP zone, the cluster only checks the address: the zone's configuration
contains it, and the kernel brings it up and announces it as the zone boots.
"""

import time
from collections.abc import Mapping, Sequence

from sundog import polling
from sundog.errors import SundogError
from sundog.kinds import Condition, State
from sundog.messages import msg
from sundog.resource.parts._lost_links import describe_lost_link
from sundog.solaris.host import Host
from sundog.solaris.net import ipadm
from sundog.solaris.net.addresses import is_same_address
from sundog.solaris.net.ipadm import AddressObject
from sundog.solaris.os_release import is_solaris
from sundog.solaris.zone import halt_detection, zones
from sundog.system.log import log
from sundog.system.run import CommandFailed, CommandResult, Run

#: Both fit in the start method's timeout. A zone's network comes up a few seconds after the boot begins.
BOOT_TIMEOUT_S = 70.0
REBOOT_TIMEOUT_S = 45.0
HALTED_S = 2.0  # a zone that seems halted for this long is not rebooting
POLL_INTERVAL_S = 0.25
INTERFACE_CHECK_INTERVAL_S = 3.0
NETWORK_SERVICE = "svc:/network/physical:default"
UP_STATES = ("ready", "running")
#: The states of a zone that is rebooting or halted (resource/zone.py).
DOWN_STATES = ("installed", "shutting_down", "down")


class ZoneNotUp(SundogError):
    """The zone is not running, so it cannot have an address."""


def is_exclusive_ip(host: Host, zone: str, start: bool = False) -> bool:
    """Return whether the zone has its own IP stack.

    With `start`, wait for a zone that is rebooting, and raise ZoneNotUp if it does not come up.
    """
    status = zones.list_zones(host.run).get(zone)
    began_at = alive_at = time.monotonic()
    while start and status is not None and status.state in DOWN_STATES:
        now = time.monotonic()
        if status.state != "installed" or not halt_detection.has_halted(host, zone):
            alive_at = time.monotonic()
        if now >= min(began_at + REBOOT_TIMEOUT_S * host.stretch, alive_at + HALTED_S * host.stretch):
            break
        time.sleep(POLL_INTERVAL_S)
        status = zones.list_zones(host.run).get(zone)
    if start and (status is None or status.state not in UP_STATES):
        raise ZoneNotUp(
            msg(
                "zone {zone} is {state}, so it cannot have an address",
                zone=zone,
                state=status.state if status else msg("not configured"),
            ),
            msg("add the zone's resource to the needs of the address: needs: [zone]"),
        )
    return status is not None and status.ip.startswith("excl")


def ip_type_key(zone: str) -> str:
    """Return the key of a zone's ip-type in the result of `list_provided_objects`."""
    return f"stack of zone {zone}"


def will_be_exclusive_ip(host: Host, zone: str, known: Mapping[str, str]) -> bool:
    """Like `is_exclusive_ip`, but for a standby, where the zone may not be configured yet."""
    return known[ip_type_key(zone)].startswith("excl") if ip_type_key(zone) in known else is_exclusive_ip(host, zone)


def list_addresses(host: Host, zone: str) -> list[AddressObject]:
    """Return the addresses inside a running zone. Raises CommandFailed."""
    return ipadm.list_addresses(_zone_runner(host, zone))


def _zone_runner(host: Host, zone: str) -> Run:
    from sundog.solaris.zone.services import ZLOGIN  # imported late: a shared-IP zone does not need it

    def run_in_zone(argv: Sequence[str], *, timeout_s: float, input: str | None = None) -> CommandResult:
        return host.run([ZLOGIN, zone, *argv], timeout_s=timeout_s)

    return run_in_zone


def create_missing_interface(host: Host, zone: str, address: str) -> None:
    """Create the zone's IP interface for an allowed address, if its boot has not. Raises CommandFailed.

    An illumos zone creates such interfaces only at its first boot (ipmgmt_main.c), so it ignores a `net` that was added
    or renamed later. Enabling the interface applies `allowed-address` and `defrouter`, as each later boot does.
    """
    from sundog.resource.parts._zone import zone_file
    from sundog.solaris.zone._own_state import read_own_state

    if is_solaris(host.run) or read_own_state(host.run, zone, NETWORK_SERVICE) != "online":
        return
    run = _zone_runner(host, zone)
    for _, properties in zone_file.zone_resources(zones.export_config(host.run, zone)):
        link = properties.get("physical", "")
        allowed = [entry.partition("/")[0] for entry in properties.get("allowed-address", "").split(",") if entry]
        if any(is_same_address(entry, address) for entry in allowed) and link not in ipadm.list_interfaces(run):
            log(f"sundog: creating the IP interface {link} in zone {zone}")
            for arguments in (["create-if"], ["disable-if", "-t"], ["enable-if", "-t"]):
                result = run([ipadm.IPADM, *arguments, link], timeout_s=ipadm.COMMAND_TIMEOUT_S)
                if not result.ok:
                    raise CommandFailed(result)


def check_address(host: Host, zone: str, address: str) -> State:
    """Check an address that the global zone does not list: it vanished with its zone, or is in the zone's own stack."""
    status = zones.list_zones(host.run).get(zone)
    if status is not None and status.state in DOWN_STATES:  # the zone's own resource reports a failure of the zone
        return State(
            Condition.UNKNOWN,
            msg("zone {zone}, which has address {address}, is {state}", zone=zone, address=address, state=status.state),
        )
    if status is None or status.state != "running" or not status.ip.startswith("excl"):
        return State(Condition.OFFLINE, msg("address {address} is not in zone {zone}", address=address, zone=zone))
    existing = next((entry for entry in list_addresses(host, zone) if is_same_address(entry.address, address)), None)
    if existing is None:
        return State(Condition.FAILED, msg("zone {zone} has no address {address}", zone=zone, address=address))
    detail = msg("{existing} in zone {zone} is {state}", existing=existing.name, zone=zone, state=existing.state)
    if existing.state == "inaccessible":
        return describe_lost_link(detail)
    return State({"ok": Condition.ONLINE, "tentative": Condition.UNKNOWN}.get(existing.state, Condition.FAILED), detail)


def wait_for_address(host: Host, zone: str, address: str) -> None:
    """Wait until an exclusive-IP zone has the address. Raises ZoneNotUp."""
    check_interface_at = time.monotonic() + INTERFACE_CHECK_INTERVAL_S
    state = ""
    error = ""
    for _ in polling.attempts(BOOT_TIMEOUT_S * host.stretch, POLL_INTERVAL_S):
        try:
            state = next(
                (entry.state for entry in list_addresses(host, zone) if is_same_address(entry.address, address)), ""
            )
            if not state and time.monotonic() >= check_interface_at:
                check_interface_at = time.monotonic() + INTERFACE_CHECK_INTERVAL_S
                create_missing_interface(host, zone, address)
        except SundogError as failure:  # the zone is still booting
            error = failure.said or failure.what
            is_exclusive_ip(host, zone, start=True)  # raises if the zone has died
        if state == "ok":
            return
    raise ZoneNotUp(
        msg(
            "address {address} is {state} in zone {zone}, which is an exclusive-IP zone",
            address=address,
            state=state,
            zone=zone,
        )
        if state
        else msg("address {address} is not in zone {zone}, which is an exclusive-IP zone", address=address, zone=zone),
        msg(
            "configure it in the zone's file: add anet or net, set allowed-address; on illumos, its datalink "
            "must be persistent"
        ),
        error or None,
    )
