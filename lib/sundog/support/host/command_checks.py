"""Checks that the host's commands print what Sundog's parsers expect. Each check queries an object that every host has.

A check returns a description of the deviation, or "" if it passes. It changes nothing, and may raise SundogError.
"""

import os
from collections.abc import Sequence

from sundog import fmris
from sundog.errors import SundogError
from sundog.messages import join, msg
from sundog.solaris import smf
from sundog.solaris.host import Host
from sundog.solaris.net import ipadm
from sundog.solaris.net.addresses import to_number
from sundog.solaris.parsable_output import split_fields
from sundog.solaris.process_contracts import list_contracts
from sundog.solaris.storage import fuser, zfs, zpool
from sundog.solaris.storage._listing import read_listing
from sundog.solaris.zone import services as zone_services
from sundog.solaris.zone import zones
from sundog.system.run import CommandFailed

CHECK_TIMEOUT_S = 30.0
#: An instance that exists on no host.
ABSENT = "svc:/system/sundog/absent:default"
GLOBAL_FIELDS = 7


class HostCheckInconclusive(SundogError):
    """The check cannot reach a result without changing the host."""


def check_addresses(host: Host) -> str:
    """Check the loopback addresses, because the IPv6 one contains the field separator.

    The interface may have more addresses, for example on a server behind a load balancer.
    """
    by_address = {address.address: address for address in ipadm.list_addresses(host.run) if address.interface == "lo0"}
    unexpected = [
        address
        for address in by_address.values()
        if address.address in ("127.0.0.1", "::1") and address[1:3] != ("static", "ok")
    ]
    if "127.0.0.1" not in by_address or unexpected or (0, 0) in map(to_number, by_address):
        addresses = ", ".join(" ".join(address) for address in by_address.values())
        if not addresses:
            return msg("the loopback interface has no address")
        return msg("the loopback interface has {addresses}", addresses=addresses)
    return ""


def check_interfaces(host: Host) -> str:
    state = ipadm.list_interfaces(host.run).get("lo0", msg("not listed"))
    return "" if state == "ok" else msg("lo0 is {state}", state=state)


def check_address_zones(host: Host) -> str:
    reported = ipadm.address_zones(host.run)
    return (
        "" if any(name.startswith("lo0/") for name in reported) else msg("it does not show the zone of lo0's addresses")
    )


def check_address_options(host: Host) -> str:
    return check_usage(host, [ipadm.IPADM, "create-addr"], ("-t", "-T", "-d", "-a"))


def check_ipmp_groups(host: Host) -> str:
    ipadm.ipmp_group_by_interface(host.run)
    return ""


def check_instance_names(host: Host) -> str:
    """svcs -R checks an FMRI by the rule for new instances (scf_parse_svc_fmri), and the instance need not exist."""
    fmri = fmris.resource_fmri("floating-ip", "my_web-1", "ip_v4-1", fmris.COMMA)
    result = host.run([smf.SVCS, "-H", "-R", fmri], timeout_s=CHECK_TIMEOUT_S)
    if result.timed_out:
        raise CommandFailed(result)
    return (
        msg("it refuses the name {fmri}: {output}", fmri=fmri, output=result.last_line)
        if not result.ok and "is invalid" in result.err
        else ""
    )


def check_service_states(host: Host) -> str:
    """Check that svcs lists the restarter, which is online on every running host, and ignores an absent instance."""
    reported = smf.read_states(host.run, smf.RESTARTER, ABSENT)
    state = join(" ", reported.get(smf.RESTARTER, (msg("not listed"),)))
    return "" if state == "online -" else msg("{restarter} is {state}", restarter=smf.RESTARTER, state=state)


def check_properties(host: Host) -> str:
    state = smf.read_property(host.run, smf.RESTARTER, "restarter/state", current=True)
    listed = smf.read_property_of_instances(host.run, "restarter/state", "svc:/system/svc/*").get(smf.RESTARTER)
    if (state, listed) != ("online", "online"):
        return msg(
            "restarter/state of {restarter} is '{state}', and '{listed}' among others",
            restarter=smf.RESTARTER,
            state=state,
            listed=listed,
        )
    return ""


def check_absent_properties(host: Host) -> str:
    value = smf.read_property(host.run, smf.RESTARTER, "sundog/absent")
    return (
        "" if value == "" and not smf.is_enabled(host.run, ABSENT) else msg("it reports a value for an absent property")
    )


def check_zone_services(host: Host) -> str:
    result = zone_services.list_in_all_zones(host.run, smf.RESTARTER)
    if result.rc == zone_services.USAGE_ERROR:
        return "" if os.access(zone_services.ZLOGIN, os.X_OK) else msg("svcs has no -Z, and there is no zlogin")
    return "" if "global" in result.out.split() else msg("it does not list the global zone")


def check_process_contracts(host: Host) -> str:
    """Check that ctstat lists a contract with members. svc.startd has started some process on every host."""
    reported = list_contracts(host.run)
    return (
        ""
        if any(contract.fmri.startswith("svc:/") and contract.members for contract in reported)
        else msg("of {count} contracts none has an instance and members", count=len(reported))
    )


def check_zone_list(host: Host) -> str:
    row = global_zone_fields(host)
    if len(row) < GLOBAL_FIELDS or row[2] != "running" or row[3] != "/":
        return msg("the global zone is listed as {output}", output=":".join(row) or msg("nothing"))
    return ""


def global_zone_fields(host: Host) -> Sequence[str]:
    """Return the fields of the global zone in `zoneadm list -cp`. Raises CommandFailed."""
    result = host.run([zones.ZONEADM, "list", "-cp"], timeout_s=CHECK_TIMEOUT_S)
    if not result.ok:
        raise CommandFailed(result)
    return next((row for row in map(split_fields, result.out.splitlines()) if row[1:2] == ["global"]), [])


def check_zone_commands(host: Host) -> str:
    return check_usage(host, [zones.ZONEADM, "help"], ("attach", "detach", "boot", "halt", "shutdown", "mark"))


def check_pools(host: Host) -> str:
    zpool.list_suspended(host.run)
    malformed = [
        name
        for name, pool in zpool.list_imported(host.run).items()
        if not pool.guid.isdigit() or not pool.health.isupper()
    ]
    return msg("pool {pool} has no GUID or no health", pool=malformed[0]) if malformed else ""


def check_pool_options(host: Host) -> str:
    return check_usage(host, [zpool.ZPOOL, "import", "-?"], ("-o", "-d", "-f"))


def check_file_systems(host: Host) -> str:
    first_pool = list(zpool.list_imported(host.run))[:1]
    for pool in first_pool:
        reported = zfs.list_file_systems(host.run, pool)
        if not reported or reported[0].name != pool or pool not in zfs.pool_usage_percent(host.run):
            return msg("pool {pool} is not listed correctly", pool=pool)
        query = ("list", "-H", "-d", "0", "-o", zfs.SHARE_PROPERTIES, pool)
        read_listing(host.run, *query, timeout_s=CHECK_TIMEOUT_S).checked_rows()
    return "" if zfs.dataset_of_path(host.run, "/proc") == "" else msg("/proc is reported as a ZFS file system")


def check_processes(host: Host) -> str:
    """Check that ps lists this process, and that fuser finds a user of the root file system."""
    pid = os.getpid()
    if pid not in fuser.command_names(host.run, [pid]):
        return msg("{ps} does not show the command of process {pid}", ps=fuser.PS, pid=pid)
    return (
        "" if fuser.find_processes(host.run, ["/"]) else msg("{fuser} lists no process that uses /", fuser=fuser.FUSER)
    )


def check_usage(host: Host, command: Sequence[str], words: Sequence[str]) -> str:
    """Report which of `words` are missing from a command's usage message. The arguments never make the command act."""
    output = host.run(command, timeout_s=CHECK_TIMEOUT_S).said
    missing = [word for word in words if word not in output]
    if len(missing) == len(words):
        raise HostCheckInconclusive(msg("'{command}' prints no usage message", command=" ".join(command)))
    return (
        msg("'{command}' does not name {missing}", command=" ".join(command), missing=", ".join(missing))
        if missing
        else ""
    )
