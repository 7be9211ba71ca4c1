"""The table of Sundog's requirements for a host. Each row has the expectation, its check and a remedy.

The rows follow the manuals and sources. Requirements that can only be tested by changing the host are not listed.
"""

from collections.abc import Callable, Collection
from typing import Any, NamedTuple

from sundog._cautions import after_drain, with_orderly_reboot
from sundog.errors import SundogError
from sundog.messages import msg, strerror
from sundog.resource import RESOURCES
from sundog.solaris.host import Host
from sundog.support.host import _omnios_release, command_checks, system_checks
from sundog.system.run import CommandFailed, CommandMissing

AS_ASSUMED = "as assumed"
DIFFERS = "differs"
UNKNOWN = "unknown"
INSTALL_REMEDY = msg(
    "find its package with 'pkg search' and that path, then use 'pkg install', or 'pkg fix' if it is installed"
)
REPORT_BUG_REMEDY = msg("Sundog cannot parse this output: report a bug with the output of 'sundog check --here --json'")


class HostRequirement(NamedTuple):
    """One requirement for a host."""

    name: str
    made_for: str
    how: str  # the command with which an operator can see the same
    check: Callable[[Host], str]  # returns the deviation, or "" if the requirement is met
    remedy: str = REPORT_BUG_REMEDY
    must: bool = True  # without it, this host cannot be a node, or cannot run such resources
    types: tuple[str, ...] = ()  # the resource types that need it; empty if every host does


class RequirementResult(NamedTuple):
    """The result of checking one requirement."""

    row: HostRequirement
    state: str
    seen: str = ""

    @property
    def is_blocking(self) -> bool:
        return self.state == DIFFERS and self.row.must

    def __str__(self) -> str:
        if self.state == UNKNOWN:
            return msg("{requirement}: not known: {seen}", requirement=self.row.name, seen=self.seen)
        return msg(
            "{requirement}: {seen}; Sundog expects {made_for}; {remedy}",
            requirement=self.row.name,
            seen=self.seen,
            made_for=self.row.made_for,
            remedy=self.row.remedy,
        )

    def plain(self) -> dict[str, Any]:
        """Return the result as JSON data."""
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


IP, ZONE = (RESOURCES.having(kind) for kind in ("address", "zone"))
POOL = (*RESOURCES.having("pool"), *RESOURCES.having("dataset"))

SYSTEM = HostRequirement(
    msg("system"),
    msg("SunOS 5.11: Solaris 11.4 and illumos"),
    "uname -sr",
    system_checks.check_system,
    msg(
        "this host can check a configuration, but cannot run a cluster; on Linux, single mode needs systemd as "
        "process 1"
    ),
)
REQUIREMENTS: tuple[HostRequirement, ...] = (
    HostRequirement(
        msg("release"),
        msg("Solaris 11.4, OmniOS and OpenIndiana"),
        "uname -v",
        system_checks.check_version,
        msg("test all operations of your groups before you rely on this release"),
        must=False,
    ),
    HostRequirement(
        msg("ZFS intent log"),
        msg("r151054ad, r151056d, r151058 or later on OmniOS"),
        "cat /etc/os-release",
        _omnios_release.check_intent_log_fix,
        with_orderly_reboot(
            msg("an earlier ZFS can damage files when it imports a pool after a crash, as in a failover: update OmniOS")
        ),
        must=False,
        types=POOL,
    ),
    HostRequirement(
        msg("processor"),
        msg("x86, for which the reset behaviour is known from the sources"),
        "uname -p",
        system_checks.check_processor,
        msg("run 'uadmin 5 1' on an idle host, and verify that it resets at once and boots"),
        must=False,
    ),
    HostRequirement(
        msg("global zone"),
        msg("a host's global zone"),
        "zonename",
        system_checks.check_global_zone,
        msg("run Sundog in the global zone, which can fail this zone over as a whole"),
    ),
    HostRequirement(
        msg("files of the host"),
        msg("a host with writable /etc and /var"),
        "zoneadm list -cp",
        system_checks.check_writable,
        with_orderly_reboot(msg("zonecfg -z global set file-mac-profile=none, and reboot")),
    ),
    HostRequirement(
        "hostid",
        msg("a unique hostid, which ZFS uses to identify a pool's owner"),
        "hostid",
        system_checks.check_hostid,
        with_orderly_reboot(msg("svcadm restart svc:/system/hostid, then reboot")),
        types=POOL,
    ),
    HostRequirement(
        msg("services"),
        msg("a fully booted host"),
        "svcs -x",
        system_checks.check_base_services,
        msg("'svcs -x' shows what a service waits for; enable a disabled one with 'svcadm enable -r'"),
    ),
    HostRequirement(
        msg("Sundog's services"),
        msg("all three known to SMF and none in maintenance"),
        "svcs '*/sundog/*'",
        system_checks.check_sundog_services,
        msg(
            "for a service in maintenance, read the log that 'svcs -x' names, then run 'svcadm clear'; for an "
            "absent one, run 'svcadm restart manifest-import'"
        ),
        must=False,
    ),
    HostRequirement(
        msg("upgrade service"),
        msg("an enabled service that restarts the daemons after an upgrade"),
        "svcs sundog/upgrade",
        system_checks.check_upgrade_service,
        msg("run 'svcadm enable sundog/upgrade', or 'svcadm clear' if it is in maintenance"),
        must=False,
    ),
    HostRequirement(
        msg("commands"),
        msg("the standard Solaris commands"),
        "pkg verify",
        system_checks.check_commands,
        msg("'pkg verify' names their package, and 'pkg fix' restores them"),
    ),
    HostRequirement(
        "/var/run",
        msg("directories that are emptied at every boot"),
        "df -n /var/run /etc/svc/volatile",
        system_checks.check_volatile_directories,
        msg("mount a tmpfs there, or the node will mistake a reboot for a restart of its daemon"),
    ),
    HostRequirement(
        msg("clock"),
        msg("a monotonic clock with a resolution of a millisecond or better"),
        "python3 -c 'import time; print(time.get_clock_info(\"monotonic\"))'",
        system_checks.check_clock,
        msg("leases depend on this clock: use the processor's clock source, or do not use this host as a node"),
    ),
    HostRequirement(
        msg("end of a host"),
        msg("uadmin(2), which failfast uses to reset the host"),
        "ls -l /sbin/uadmin",
        system_checks.check_uadmin,
        msg("without it, self-fencing cannot stop an isolated node from writing: configure a fence device"),
    ),
    HostRequirement(
        msg("calls of libc"),
        msg("calls that lock failfast in memory and give it top priority"),
        "nm -D /lib/libc.so.1",
        system_checks.check_libc_calls,
        msg("a host that swaps may self-fence too late"),
        must=False,
    ),
    HostRequirement(
        msg("descriptor passing"),
        msg("a Python that lets the daemons start commands while a disk hangs"),
        "python3 -c 'from socket import send_fds'",
        system_checks.check_descriptor_passing,
        msg(
            "use the Python of the operating system's own packages, or a failed disk can prevent an automatic failover"
        ),
        must=False,
    ),
    HostRequirement(
        msg("real-time class"),
        msg("a real-time class, so that other programs cannot delay the coordinator"),
        "priocntl -l",
        system_checks.check_realtime_class,
        msg("a busy host may lose its lease: raise timing.timeout"),
        must=False,
    ),
    HostRequirement(
        msg("crash dump"),
        msg("a kernel dump that savecore saves"),
        "dumpadm",
        system_checks.check_crash_dump,
        msg("otherwise a self-reset leaves no trace, or takes long: run 'dumpadm -c kernel -d DEVICE -y'"),
        must=False,
    ),
    HostRequirement(
        msg("boot after a panic"),
        msg("a host that reboots after a panic"),
        "grep halt_on_panic /etc/system /etc/system.d/*",
        system_checks.check_reboot_after_panic,
        with_orderly_reboot(msg("remove that line and reboot, or the host stays down after a self-reset")),
        must=False,
    ),
    HostRequirement(
        msg("rights"),
        msg("the rights profile of its package"),
        "profiles -l",
        system_checks.check_rights_profile,
        msg("svcadm restart rbac (illumos), or pkg fix sundog; only root can operate groups until then"),
        must=False,
    ),
    HostRequirement(
        msg("place of the votes"),
        msg("a file system that no boot environment clones"),
        "zfs list /var/sundog",
        system_checks.check_votes_location,
        msg(
            "after booting a clone, this node has lost the data that it acknowledged since, and has no vote "
            "until the other nodes admit it again; run 'sundog node separate-var'"
        ),
        must=False,
    ),
    HostRequirement(
        msg("votes on disk"),
        msg("a file system that honours synchronous writes"),
        "zfs get sync /var/sundog",
        system_checks.check_votes_sync,
        msg("run 'zfs inherit sync DATASET', or a power cut can lose votes that this node has acknowledged"),
    ),
    HostRequirement(
        "svcs",
        msg("an svcs that prints state, next state and FMRI"),
        "svcs -H -o state,nstate,fmri restarter",
        command_checks.check_service_states,
    ),
    HostRequirement(
        msg("instance names"),
        msg("an SMF that accepts GROUP,RESOURCE as the name of an instance"),
        "svcs -R svc:/system/sundog/resource/floating-ip:web,ip",
        command_checks.check_instance_names,
    ),
    HostRequirement(
        "svcprop",
        msg("an svcprop that prints bare values, and with -f the instance before them"),
        "svcprop -f -p restarter/state restarter",
        command_checks.check_properties,
    ),
    HostRequirement(
        msg("svcprop of what is absent"),
        msg("an svcprop that reports an absent property as absent"),
        "svcprop -p sundog/absent restarter",
        command_checks.check_absent_properties,
    ),
    HostRequirement(
        "ctstat",
        msg("a ctstat that prints the instance and the members of a contract"),
        "ctstat -v -t process",
        command_checks.check_process_contracts,
    ),
    HostRequirement(
        msg("ps and fuser"),
        msg("commands that list the processes using a file system"),
        "fuser -cu /",
        command_checks.check_processes,
        must=False,
    ),
    HostRequirement(
        msg("network profile"),
        msg("a host whose addresses are managed only by ipadm"),
        "svcs network/physical",
        system_checks.check_network_profile,
        after_drain("svcadm disable network/physical:nwam; svcadm enable network/physical:default"),
        types=IP,
    ),
    HostRequirement(
        "ipadm show-addr",
        msg("an ipadm that prints name, type, state and address, with ':' escaped"),
        "ipadm show-addr -p -o addrobj,type,state,addr",
        command_checks.check_addresses,
        types=IP,
    ),
    HostRequirement(
        "ipadm show-if",
        msg("an ipadm that prints the state of interfaces"),
        "ipadm show-if -p -o ifname,state",
        command_checks.check_interfaces,
        types=IP,
    ),
    HostRequirement(
        "ipadm create-addr",
        msg("an ipadm that can create temporary addresses"),
        "ipadm create-addr",
        command_checks.check_address_options,
        types=IP,
    ),
    HostRequirement(
        "ipmpstat",
        msg("an ipmpstat that prints the interfaces of IPMP groups"),
        "ipmpstat -g -P -o group,interfaces",
        command_checks.check_ipmp_groups,
        must=False,
        types=IP,
    ),
    HostRequirement(
        "zpool list",
        msg("a zpool that prints health and GUID"),
        "zpool list -H -o name,health,guid",
        command_checks.check_pools,
        types=POOL,
    ),
    HostRequirement(
        "zpool import",
        msg("a zpool that can keep a pool out of the cache file"),
        "zpool import -?",
        command_checks.check_pool_options,
        types=POOL,
    ),
    HostRequirement(
        "zfs list",
        msg("a zfs that prints mount points and shares"),
        "zfs list -H -o name,mounted,sharenfs,sharesmb",
        command_checks.check_file_systems,
        types=POOL,
    ),
    HostRequirement(
        msg("spares"),
        msg("each spare in only one pool"),
        "zpool status",
        system_checks.check_shared_spares,
        msg("zpool remove POOL DISK: a pool that uses it cannot be exported, and two hosts could use it at once"),
        must=False,
        types=POOL,
    ),
    HostRequirement(
        msg("volumes"),
        msg("pools without manually exported volumes"),
        "stmfadm list-lu -v",
        system_checks.check_exported_volumes,
        msg("until then that group cannot stop here"),
        must=False,
        types=POOL,
    ),
    HostRequirement(
        msg("zones left behind"),
        msg("zones with their files"),
        "zoneadm list -cv",
        system_checks.check_zone_files,
        msg(
            "zoneadm -z ZONE mark -F configured (illumos), or mark unavailable (Solaris 11.4): pkg update "
            "fails until then"
        ),
        must=False,
        types=ZONE,
    ),
    HostRequirement(
        "zoneadm list",
        msg("seven fields of each zone, or more"),
        "zoneadm list -cp",
        command_checks.check_zone_list,
        types=ZONE,
    ),
    HostRequirement(
        "zoneadm",
        msg("a zoneadm that can shut down, detach and attach"),
        "zoneadm help",
        command_checks.check_zone_commands,
        types=ZONE,
    ),
    HostRequirement(
        msg("services of zones"),
        msg("an svcs that lists the services of all zones, or zlogin"),
        "svcs -Z -H -o zone,state restarter",
        command_checks.check_zone_services,
        must=False,
        types=ZONE,
    ),
    HostRequirement(
        msg("zones of addresses"),
        msg("an ipadm that prints the zone of each address"),
        "ipadm show-addrprop -c -o addrobj,current -p zone",
        command_checks.check_address_zones,
        must=False,
        types=ZONE,
    ),
    HostRequirement(
        msg("time for zones"),
        msg("100 s for zones that the host shuts down"),
        "svcprop -p stop/timeout_seconds system/zones",
        system_checks.check_zone_stop_timeout,
        "svccfg -s system/zones setprop stop/timeout_seconds = 100; svcadm refresh system/zones",
        must=False,
        types=ZONE,
    ),
)


def check_requirements(host: Host, types: Collection[str]) -> list[RequirementResult]:
    """Check each requirement that applies to a node with these resource types.

    On another operating system, only the first requirement is checked.
    """
    first = check_requirement(host, SYSTEM)
    if first.state != AS_ASSUMED:
        return [first]
    return [
        first,
        *(check_requirement(host, row) for row in REQUIREMENTS if not row.types or set(row.types) & set(types)),
    ]


def check_requirement(host: Host, row: HostRequirement) -> RequirementResult:
    """Check one requirement. Output that the adapter cannot parse is a deviation; a timeout gives an unknown result."""
    try:
        seen = row.check(host)
    except CommandMissing as missing:
        return RequirementResult(row._replace(remedy=INSTALL_REMEDY), DIFFERS, missing.what)
    except CommandFailed as failed:
        state = UNKNOWN if failed.done.timed_out else DIFFERS
        return RequirementResult(
            row, state, failed.what + (msg(": {output}", output=failed.said) if failed.said else "")
        )
    except SundogError as error:
        return RequirementResult(row, UNKNOWN, str(error))
    except OSError as error:
        return RequirementResult(
            row,
            UNKNOWN,
            msg("{filename}: {error}", filename=error.filename or msg("it cannot be checked"), error=strerror(error)),
        )
    return RequirementResult(row, DIFFERS if seen else AS_ASSUMED, seen)
