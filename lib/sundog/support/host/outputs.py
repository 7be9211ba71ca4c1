"""Do the host's commands answer as Sundog reads them? Each look asks for something that every host has.

A look returns what is there in place of what is wanted, "" where all is well. It changes nothing; it may raise
SundogError.
"""

import os
from typing import Sequence

from sundog import fmris
from sundog.errors import SundogError
from sundog.solaris import smf
from sundog.solaris.columns import fields
from sundog.solaris.contract import contracts
from sundog.solaris.host import Host
from sundog.solaris.net import ipadm
from sundog.solaris.net.addresses import numeric
from sundog.solaris.run import CommandFailed
from sundog.solaris.storage import users, zfs, zpool
from sundog.solaris.zone import services as zone_services
from sundog.solaris.zone import zones

LOOK_S = 30.0
#: As SMF has it nowhere.
ABSENT = "svc:/system/sundog/absent:default"
GLOBAL_FIELDS = 7


class NotSeen(SundogError):
    """It cannot be told without trying it."""


def addresses(host: Host) -> str:
    """Loopback, whose IPv6 address has the separator in it. Others may be there: of a server behind a load balancer."""
    found = {one.address: one for one in ipadm.addresses(host.run) if one.interface == "lo0"}
    wrong = [one for one in found.values() if one.address in ("127.0.0.1", "::1") and one[1:3] != ("static", "ok")]
    if "127.0.0.1" not in found or wrong or (0, 0) in map(numeric, found):
        return "the loopback interface has " + (", ".join(" ".join(one) for one in found.values()) or "no address")
    return ""


def interfaces(host: Host) -> str:
    state = ipadm.interfaces(host.run).get("lo0", "not listed")
    return "" if state == "ok" else f"lo0 is {state}"


def placed_addresses(host: Host) -> str:
    found = ipadm.zones_of(host.run)
    return "" if any(name.startswith("lo0/") for name in found) else "it does not tell the zone of lo0's addresses"


def address_options(host: Host) -> str:
    return unsaid(host, [ipadm.IPADM, "create-addr"], ("-t", "-T", "-d", "-a"))


def groups(host: Host) -> str:
    ipadm.groups(host.run)
    return ""


def instance_names(host: Host) -> str:
    """svcs -R checks an FMRI by the rule for new instances (scf_parse_svc_fmri), and the instance need not exist."""
    fmri = fmris.of_resource("floating-ip", "my_web-1", "ip_v4-1", fmris.COMMA)
    done = host.run([smf.SVCS, "-H", "-R", fmri], timeout_s=LOOK_S)
    if done.timed_out:
        raise CommandFailed(done)
    return f"it refuses the name {fmri}: {done.last_line}" if not done.ok and "is invalid" in done.err else ""


def services(host: Host) -> str:
    """The restarter is online on every host that is up, and the other is nowhere."""
    found = smf.states(host.run, smf.RESTARTER, ABSENT)
    state = " ".join(found.get(smf.RESTARTER, ("not listed",)))
    return "" if state == "online -" else f"{smf.RESTARTER} is {state}"


def properties(host: Host) -> str:
    state = smf.values(host.run, smf.RESTARTER, "restarter/state", current=True)
    listed = smf.each(host.run, "restarter/state", "svc:/system/svc/*").get(smf.RESTARTER)
    if (state, listed) != ("online", "online"):
        return f"restarter/state of {smf.RESTARTER} is '{state}', and '{listed}' among others"
    return ""


def absent_properties(host: Host) -> str:
    value = smf.values(host.run, smf.RESTARTER, "sundog/absent")
    return "" if value == "" and not smf.enabled(host.run, ABSENT) else "it has a value for what is not there"


def services_of_zones(host: Host) -> str:
    done = zone_services.list_in_all_zones(host.run, smf.RESTARTER)
    if done.rc == zone_services.USAGE_ERROR:
        return "" if os.access(zone_services.ZLOGIN, os.X_OK) else "svcs has no -Z, and there is no zlogin"
    return "" if "global" in done.out.split() else "it does not list the global zone"


def process_contracts(host: Host) -> str:
    """svc.startd has begun something on every host."""
    found = contracts(host.run)
    return (
        ""
        if any(one.fmri.startswith("svc:/") and one.members for one in found)
        else f"of {len(found)} contracts none has an instance and members"
    )


def zone_list(host: Host) -> str:
    row = global_zone(host)
    if len(row) < GLOBAL_FIELDS or row[2] != "running" or row[3] != "/":
        return f"the global zone is listed as {':'.join(row) or 'nothing'}"
    return ""


def global_zone(host: Host) -> Sequence[str]:
    """Its fields. Raises CommandFailed."""
    done = host.run([zones.ZONEADM, "list", "-cp"], timeout_s=LOOK_S)
    if not done.ok:
        raise CommandFailed(done)
    return next((row for row in map(fields, done.out.splitlines()) if row[1:2] == ["global"]), [])


def zone_commands(host: Host) -> str:
    return unsaid(host, [zones.ZONEADM, "help"], ("attach", "detach", "boot", "halt", "shutdown", "mark"))


def pools(host: Host) -> str:
    zpool.suspended(host.run)
    wrong = [name for name, one in zpool.pools(host.run).items() if not one.guid.isdigit() or not one.health.isupper()]
    return f"pool {wrong[0]} has no GUID or no health" if wrong else ""


def pool_options(host: Host) -> str:
    return unsaid(host, [zpool.ZPOOL, "import", "-?"], ("-o", "-d", "-f"))


def file_systems(host: Host) -> str:
    there = list(zpool.pools(host.run))[:1]
    for pool in there:
        found = zfs.file_systems(host.run, pool)
        if not found or found[0].name != pool or pool not in zfs.filled(host.run):
            return f"pool {pool} is not told of as it is"
        done = host.run([zfs.ZFS, "list", "-H", "-d", "0", "-o", zfs.SHARED, pool], timeout_s=LOOK_S)
        if not done.ok:
            raise CommandFailed(done)
    return "" if zfs.dataset(host.run, "/proc") == "" else "/proc is said to be of ZFS"


def processes(host: Host) -> str:
    """This one uses the file system of its program."""
    pid = os.getpid()
    if pid not in users.names(host.run, [pid]):
        return f"{users.PS} does not tell the command of process {pid}"
    return "" if users.users(host.run, ["/"]) else f"{users.FUSER} names nobody who uses /"


def unsaid(host: Host, command: Sequence[str], words: Sequence[str]) -> str:
    """Which of the words is not in what a command says of its use? It is given nothing that it could do."""
    said = host.run(command, timeout_s=LOOK_S).said
    lacking = [word for word in words if word not in said]
    if len(lacking) == len(words):
        raise NotSeen(f"'{' '.join(command)}' does not say how it is used")
    return f"'{' '.join(command)}' does not name {', '.join(lacking)}" if lacking else ""
