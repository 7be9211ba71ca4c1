"""What Sundog assumes of a host, one row each: what it was made for, how it is looked at, what to do about another.

None of it was tried on a real host yet: a row tells where one is not as the manuals and sources have it. What can only
be seen by doing it is not here.
"""

from typing import Any, Callable, Collection, NamedTuple

from sundog.errors import SundogError
from sundog.resource import RESOURCES
from sundog.solaris.host import Host
from sundog.solaris.run import CommandFailed, CommandMissing
from sundog.support.host import outputs, system

AS_ASSUMED = "as assumed"
DIFFERS = "differs"
UNKNOWN = "unknown"
INSTALL = "'pkg search' with that path names its package: pkg install brings it, and pkg fix brings it back"
TELL = "Sundog cannot read that: have its makers see what 'sundog check --here --json' prints"


class Row(NamedTuple):
    name: str
    made_for: str
    how: str  # by what an operator sees the same
    look: Callable[[Host], str]  # what is there in its place; "" where all is well
    remedy: str = TELL
    must: bool = True  # without it this host can be no node, or not run such resources
    types: tuple[str, ...] = ()  # of resources that need it; none: every host does


class Found(NamedTuple):
    row: Row
    state: str
    seen: str = ""

    @property
    def lacks(self) -> bool:
        return self.state == DIFFERS and self.row.must

    def __str__(self) -> str:
        if self.state == UNKNOWN:
            return f"{self.row.name}: not known: {self.seen}"
        return f"{self.row.name}: {self.seen}; Sundog was made for {self.row.made_for}; {self.row.remedy}"

    def plain(self) -> dict[str, Any]:
        """For --json."""
        return {
            "name": self.row.name,
            "state": self.state,
            "seen": self.seen,
            "made_for": self.row.made_for,
            "how": self.row.how,
            "remedy": self.row.remedy,
            "must": self.row.must,
            "types": list(self.row.types),
        }


IP, POOL, ZONE = (RESOURCES.having(thing) for thing in ("address", "pool", "zone"))

SYSTEM = Row(
    "system",
    "SunOS 5.11: Solaris 11.4 and illumos",
    "uname -sr",
    system.system,
    "a configuration can be checked here, and no cluster run",
)
TABLE: tuple[Row, ...] = (
    Row(
        "release",
        "Solaris 11.4, OmniOS and OpenIndiana",
        "uname -v",
        system.version,
        "try all that your groups do before you rely on it",
        must=False,
    ),
    Row(
        "processor",
        "x86, whose sources tell how a host ends",
        "uname -p",
        system.processor,
        "see by 'uadmin 5 1' on an idle host that it ends at once and boots",
        must=False,
    ),
    Row(
        "global zone",
        "a host's global zone",
        "zonename",
        system.zone,
        "have Sundog run there; it moves this zone as a whole",
    ),
    Row(
        "files of the host",
        "a host that lets its /etc and /var be written",
        "zoneadm list -cp",
        system.writable,
        "zonecfg -z global set file-mac-profile=none, and reboot",
    ),
    Row(
        "hostid",
        "a number of its own for each host, by which a pool knows its owner",
        "hostid",
        system.hostid,
        "svcadm restart svc:/system/hostid, then reboot",
        types=POOL,
    ),
    Row(
        "services",
        "a host that is up",
        "svcs -x",
        system.base_services,
        "svcs -x tells what one waits for; one that is disabled: svcadm enable -r",
    ),
    Row(
        "Sundog's services",
        "all three known to SMF and none in maintenance",
        "svcs '*/sundog/*'",
        system.own_services,
        "svcs -x names the log of one in maintenance, svcadm clear has it try again; one that is absent: svcadm "
        "restart manifest-import",
        must=False,
    ),
    Row(
        "upgrade service",
        "an enabled service that restarts the daemons after an upgrade",
        "svcs sundog/upgrade",
        system.upgrade_service,
        "run 'svcadm enable sundog/upgrade', or 'svcadm clear' if it is in maintenance",
        must=False,
    ),
    Row(
        "commands",
        "those that each Solaris has",
        "pkg verify",
        system.commands,
        "pkg verify names their package, pkg fix brings them",
    ),
    Row(
        "/var/run",
        "folders that each boot empties",
        "df -n /var/run /etc/svc/volatile",
        system.emptied_at_boot,
        "mount a tmpfs there: a node would take a boot for a restart of its daemon",
    ),
    Row(
        "clock",
        "one that nobody sets, in steps of a millisecond or less",
        "python3 -c 'import time; print(time.get_clock_info(\"monotonic\"))'",
        system.clock,
        "leases are measured by it: have this host count by its processor's clock, or be no node",
    ),
    Row(
        "end of a host",
        "uadmin(2), by which failfast ends it",
        "ls -l /sbin/uadmin",
        system.ending,
        "without it nothing keeps a host that is cut off from writing: fence it by a device",
    ),
    Row(
        "calls of libc",
        "failfast locked in memory, above all others",
        "nm -D /lib/libc.so.1",
        system.calls,
        "a host that swaps may end itself late",
        must=False,
    ),
    Row(
        "real-time class",
        "a coordinator that waits for no other program",
        "priocntl -l",
        system.urgency,
        "a busy host may lose its lease: raise timing.timeout",
        must=False,
    ),
    Row(
        "crash dump",
        "a dump of the kernel, that savecore keeps",
        "dumpadm",
        system.dump,
        "a host that ends itself leaves no trace then, or is away for long: dumpadm -c kernel -d DEVICE -y",
        must=False,
    ),
    Row(
        "boot after a panic",
        "a host that comes back by itself",
        "grep halt_on_panic /etc/system /etc/system.d/*",
        system.boots_after_panic,
        "take that line out and reboot: a host that ends itself would stay off",
        must=False,
    ),
    Row(
        "rights",
        "the profile of its package",
        "profiles -l",
        system.rights,
        "svcadm restart rbac (illumos), or pkg fix sundog; only root can switch groups until then",
        must=False,
    ),
    Row(
        "place of the votes",
        "a file system that no boot environment clones",
        "zfs list /var/sundog",
        system.votes_of_environment,
        "when a clone of that is booted, what this node has acknowledged since is not "
        "there, and it has no vote until the others take it in; docs/reference/quorum.md "
        "tells how to give it a file system of "
        "its own",
        must=False,
    ),
    Row(
        "votes on disk",
        "a file system that has written what it says it has",
        "zfs get sync /var/sundog",
        system.votes_written,
        "zfs inherit sync DATASET: after a power cut this node could break its word",
    ),
    Row(
        "svcs", "one that tells state, next state and FMRI", "svcs -H -o state,nstate,fmri restarter", outputs.services
    ),
    Row(
        "instance names",
        "an SMF that accepts GROUP,RESOURCE as the name of an instance",
        "svcs -R svc:/system/sundog/resource/floating-ip:web,ip",
        outputs.instance_names,
    ),
    Row(
        "svcprop",
        "one that prints values alone, and with -f behind the instance",
        "svcprop -f -p restarter/state restarter",
        outputs.properties,
    ),
    Row(
        "svcprop of what is absent",
        "one that says that it is",
        "svcprop -p sundog/absent restarter",
        outputs.absent_properties,
    ),
    Row(
        "ctstat",
        "one that tells the instance and the members of a contract",
        "ctstat -v -t process",
        outputs.process_contracts,
    ),
    Row("ps and fuser", "those that tell who uses a file system", "fuser -cu /", outputs.processes, must=False),
    Row(
        "network profile",
        "a host whose addresses are ipadm's alone",
        "netadm list -p ncp; svcs network/physical",
        system.network_profile,
        "netadm enable -p ncp DefaultFixed (Solaris 11.4); svcadm disable "
        "network/physical:nwam and enable network/physical:default (illumos)",
        types=IP,
    ),
    Row(
        "ipadm show-addr",
        "one that tells name, kind, state and address, with ':' escaped",
        "ipadm show-addr -p -o addrobj,type,state,addr",
        outputs.addresses,
        types=IP,
    ),
    Row(
        "ipadm show-if",
        "one that tells the state of interfaces",
        "ipadm show-if -p -o ifname,state",
        outputs.interfaces,
        types=IP,
    ),
    Row(
        "ipadm create-addr",
        "one that makes addresses until the next boot",
        "ipadm create-addr",
        outputs.address_options,
        types=IP,
    ),
    Row(
        "ipmpstat",
        "one that tells the interfaces of IPMP groups",
        "ipmpstat -g -P -o group,interfaces",
        outputs.groups,
        must=False,
        types=IP,
    ),
    Row("zpool list", "one that tells health and GUID", "zpool list -H -o name,health,guid", outputs.pools, types=POOL),
    Row(
        "zpool import",
        "one that can keep a pool out of the cache file",
        "zpool import -?",
        outputs.pool_options,
        types=POOL,
    ),
    Row(
        "zfs list",
        "one that tells mount points and shares",
        "zfs list -H -o name,mounted,sharenfs,sharesmb",
        outputs.file_systems,
        types=POOL,
    ),
    Row(
        "spares",
        "spares of one pool alone",
        "zpool status",
        system.shared_spares,
        "zpool remove POOL DISK: a pool that uses it cannot be exported, and two hosts could use it at once",
        must=False,
        types=POOL,
    ),
    Row(
        "volumes",
        "pools of which nothing is served by hand",
        "stmfadm list-lu -v",
        system.served_volumes,
        "until then that group cannot stop here",
        must=False,
        types=POOL,
    ),
    Row(
        "zones left behind",
        "zones with their files",
        "zoneadm list -cv",
        system.zones_without_files,
        "zoneadm -z ZONE mark -F configured (illumos), or mark unavailable (Solaris 11.4): pkg update fails until then",
        must=False,
        types=ZONE,
    ),
    Row("zoneadm list", "seven fields of each zone, or more", "zoneadm list -cp", outputs.zone_list, types=ZONE),
    Row("zoneadm", "one that can shut down, detach and attach", "zoneadm help", outputs.zone_commands, types=ZONE),
    Row(
        "services of zones",
        "an svcs that lists those of all zones, or zlogin",
        "svcs -Z -H -o zone,state restarter",
        outputs.services_of_zones,
        must=False,
        types=ZONE,
    ),
    Row(
        "zones of addresses",
        "an ipadm that tells the zone of each address",
        "ipadm show-addrprop -c -o addrobj,current -p zone",
        outputs.placed_addresses,
        must=False,
        types=ZONE,
    ),
    Row(
        "time for zones",
        "100 s for zones that the host shuts down",
        "svcprop -p stop/timeout_seconds system/zones",
        system.time_for_zones,
        "svccfg -s system/zones setprop stop/timeout_seconds = 100; svcadm refresh system/zones",
        must=False,
        types=ZONE,
    ),
)


def looked_at(host: Host, types: Collection[str]) -> list[Found]:
    """Each row that matters to a node with such resources. On another system none but the first does."""
    first = one(host, SYSTEM)
    if first.state != AS_ASSUMED:
        return [first]
    return [first, *(one(host, row) for row in TABLE if not row.types or set(row.types) & set(types))]


def one(host: Host, row: Row) -> Found:
    """An answer that the adapter cannot read is another than the one it was made for; no answer is none."""
    try:
        seen = row.look(host)
    except CommandMissing as missing:
        return Found(row._replace(remedy=INSTALL), DIFFERS, missing.what)
    except CommandFailed as failed:
        state = UNKNOWN if failed.done.timed_out else DIFFERS
        return Found(row, state, failed.what + (f": {failed.said}" if failed.said else ""))
    except SundogError as error:
        return Found(row, UNKNOWN, str(error))
    except OSError as error:
        return Found(row, UNKNOWN, f"{error.filename or 'it cannot be looked at'}: {error.strerror}")
    return Found(row, DIFFERS if seen else AS_ASSUMED, seen)
