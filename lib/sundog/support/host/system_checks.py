"""Checks the host's operating system, reset mechanism, services, and the file system that stores the votes.

As in support/host/command_checks.py, a check returns a description of the deviation, or "" if it passes.
"""

import ctypes
import glob
import os
import socket
import time
from collections.abc import Mapping

from sundog.messages import join, msg, strerror
from sundog.resource import zpool
from sundog.resource._callers import smf_instances
from sundog.resource.parts import network_profile_check, stop_blockers
from sundog.resource.parts._zone.zone_attach import has_files
from sundog.resource.zone import DEFAULT_ZONES_STOP_TIMEOUT_S, ZONES_SERVICE, zones_stop_timeout_s
from sundog.solaris import os_release, smf
from sundog.solaris.host import Host
from sundog.solaris.net import ipadm
from sundog.solaris.storage import mnttab, zfs
from sundog.solaris.storage import zpool as zpools
from sundog.solaris.storage._state_file_system import find_boot_environment
from sundog.solaris.zone import zones
from sundog.solaris.zone.brands import get_brand
from sundog.support.host.command_checks import CHECK_TIMEOUT_S, global_zone_fields
from sundog.system._answers import require_answer
from sundog.system.run import CommandFailed

ZONENAME = "/usr/bin/zonename"
DUMPADM = "/usr/sbin/dumpadm"
UADMIN = "/sbin/uadmin"
#: uname -v of Solaris 11.4; of OmniOS and of OpenIndiana and Tribblix.
SUPPORTED_VERSIONS = ("11.4", "omnios-", "illumos-")
VOTES_DIRECTORY = "/var/sundog"
#: Directories for state that must not survive a boot: the node's identity, its deadline, and the mark of a reset in
#: progress (failfast/server.py).
VOLATILE_DIRECTORIES = ("/var/run", "/etc/svc/volatile")
PROF_ATTR = "/etc/security/prof_attr"
PROFILE = "Sundog Operation"
BASE_SERVICES = (
    "svc:/system/filesystem/local:default",
    "svc:/milestone/network:default",
    "svc:/system/manifest-import:default",
)
SUNDOG_SERVICES = (
    "svc:/system/sundog/failfast:default",
    "svc:/system/sundog/coordinator:default",
    "svc:/system/sundog/monitor:default",
)
UPGRADE_SERVICE = "svc:/system/sundog/upgrade:default"
#: Commands that Sundog runs only on occasion, so that no other check would miss them.
OTHER_COMMANDS = (smf.SVCADM, smf.SVCCFG, smf_instances.METHOD, ipadm.ARP, zpool.DD, "/usr/sbin/route", "/usr/bin/env")
#: The libc functions, besides uadmin, that keep the self-fencing processes responsive on an overloaded host.
LIBC_CALLS = ("mlockall", "posix_spawnattr_setschedpolicy")
MAX_CLOCK_RESOLUTION_S = 0.001


def check_system(host: Host) -> str:
    output = _command_output(host, os_release.UNAME, "-s", "-r")
    return "" if output == "SunOS 5.11" else msg("this host runs {output}", output=output)


def check_version(host: Host) -> str:
    output = os_release.read_release(host.run)
    return "" if output.startswith(SUPPORTED_VERSIONS) else msg("its version is {output}", output=output)


def check_processor(host: Host) -> str:
    output = _command_output(host, os_release.UNAME, "-p")
    return "" if output == "i386" else msg("its processor is of kind {output}", output=output)


def check_global_zone(host: Host) -> str:
    name = _command_output(host, ZONENAME)
    return "" if name == "global" else msg("this is the zone {name}", name=name)


def check_writable(host: Host) -> str:
    """Check the ninth field of Solaris 11.4: the profile that write-protects the host's own files (zoneadm(8))."""
    profile = "".join(global_zone_fields(host)[8:9])
    return (
        "" if profile in ("", "none", "-") else msg("its files are protected by the profile {profile}", profile=profile)
    )


def check_hostid(host: Host) -> str:
    number = host.hostid()
    return msg("this host has none") if int(number, 16) == 0 else ""


def check_uadmin(host: Host) -> str:
    if hasattr(ctypes.CDLL(None), "uadmin") or os.access(UADMIN, os.X_OK):
        return ""
    return msg("there is neither uadmin(2) in libc nor {uadmin}", uadmin=UADMIN)


def check_libc_calls(host: Host) -> str:
    library = ctypes.CDLL(None)
    missing = [name for name in LIBC_CALLS if not hasattr(library, name)]
    return msg("libc has no {missing}", missing=", ".join(missing)) if missing else ""


def check_descriptor_passing(host: Host) -> str:
    return "" if hasattr(socket, "send_fds") else msg("this Python has no socket.send_fds")


def check_realtime_class(host: Host) -> str:
    try:
        os.sched_get_priority_min(os.SCHED_RR)
    except AttributeError:
        return msg("this Python has no sched_get_priority_min")
    except OSError as error:
        return msg("this host has no real-time class: {error}", error=strerror(error))
    return ""


def check_clock(host: Host) -> str:
    reported = time.get_clock_info("monotonic")
    return (
        ""
        if reported.monotonic and not reported.adjustable and reported.resolution <= MAX_CLOCK_RESOLUTION_S
        else msg(
            "{implementation} counts in steps of {resolution:g} s",
            implementation=reported.implementation,
            resolution=reported.resolution,
        )
    )


def check_volatile_directories(host: Host) -> str:
    """Check that the directories are on a tmpfs. Compare devices, because they are symbolic links on Solaris 11.4."""
    tmpfs_devices = set()
    for mount in mnttab.list_mounts(host.run):
        if mount.kind == "tmpfs":
            try:
                tmpfs_devices.add(os.stat(mount.place).st_dev)
            except OSError:
                continue
    persistent = [path for path in VOLATILE_DIRECTORIES if os.stat(path).st_dev not in tmpfs_devices]
    return msg("{persistent} is not on a tmpfs", persistent=", ".join(persistent)) if persistent else ""


def check_crash_dump(host: Host) -> str:
    reported = _dumpadm(host)
    if reported.get("Dump device", "").startswith("none"):
        return msg("it has no dump device")
    if reported.get("Dump content", "").startswith("all"):
        return msg("it dumps all pages, which takes long")
    return msg("savecore is disabled") if reported.get("Savecore enabled") == "no" else ""


def _dumpadm(host: Host) -> dict[str, str]:
    result = host.run([DUMPADM], timeout_s=CHECK_TIMEOUT_S)
    if not result.ok:
        raise CommandFailed(result)
    rows = (line.partition(":") for line in result.out.splitlines())
    return {name.strip(): value.strip() for name, _, value in rows}


def check_reboot_after_panic(host: Host) -> str:
    """Check that /etc/system does not set halt_on_panic (os/panic.c)."""
    for path in ["/etc/system", *sorted(glob.glob("/etc/system.d/*"))]:
        try:
            with open(path, encoding="utf-8", errors="replace") as file:
                words = ["".join(line.split()) for line in file]
        except FileNotFoundError:
            continue
        if any(word.startswith("sethalt_on_panic=") and not word.endswith(("=0", "=0x0")) for word in words):
            return msg("{path} sets halt_on_panic", path=path)
    return ""


def check_shared_spares(host: Host) -> str:
    """Check that no two imported pools share a spare disk."""
    result = host.run([zpools.ZPOOL, "status"], timeout_s=CHECK_TIMEOUT_S)
    if not result.ok:
        raise CommandFailed(result)
    owners: dict[str, str] = {}
    pool = ""
    within = False
    for line in result.out.splitlines():
        words = line.split()
        if words[:1] == ["pool:"]:
            pool = words[1]
        within = words[:1] == ["spares"] or within and line.startswith("\t  ")
        if within and words[0] != "spares" and owners.setdefault(words[0], pool) != pool:
            return msg(
                "{disk} is a spare of pool {other_pool} and of pool {pool}",
                disk=words[0],
                other_pool=owners[words[0]],
                pool=pool,
            )
    return ""


def check_exported_volumes(host: Host) -> str:
    """Check that no volume in a group's pool is exported other than by a resource."""
    ours = smf.read_property_of_instances(host.run, "sundog/pool", stop_blockers.POOL_INSTANCES).values()
    return join(
        "; ",
        (
            problem
            for pool in zpools.list_imported(host.run)
            if pool in ours
            for problem in stop_blockers.blocking_volumes(host, pool)
        ),
    )


def check_zone_files(host: Host) -> str:
    """Check for installed zones without files, which a crash leaves behind when the zone has failed over."""
    names = [
        name
        for name, entry in zones.list_zones(host.run).items()
        if entry.state == "installed" and get_brand(entry.brand).files and not has_files(entry.path)
    ]
    return msg("{names} counts as installed and has no files here", names=", ".join(names)) if names else ""


def check_base_services(host: Host) -> str:
    reported = smf.read_states(host.run, *BASE_SERVICES)
    return join(
        "; ",
        (
            describe_service_state(name, reported)
            for name in BASE_SERVICES
            if name not in reported or reported[name].state not in (smf.ONLINE, smf.DEGRADED)
        ),
    )


def describe_service_state(name: str, reported: Mapping[str, smf.InstanceState]) -> str:
    state = reported[name].state if name in reported else msg("absent")
    return (
        msg("{service} is in maintenance", service=name)
        if state == smf.MAINTENANCE
        else msg("{service} is {state}", service=name, state=state)
    )


def check_sundog_services(host: Host) -> str:
    """Check that Sundog's services are present and not in maintenance. A disabled one is assumed to be intentional."""
    reported = smf.read_states(host.run, *SUNDOG_SERVICES)
    return join(
        "; ",
        (
            describe_service_state(name, reported)
            for name in SUNDOG_SERVICES
            if name not in reported or reported[name].state == smf.MAINTENANCE
        ),
    )


def check_upgrade_service(host: Host) -> str:
    """Check the upgrade service. If it is disabled, the daemons of the old release keep running after an upgrade."""
    reported = smf.read_states(host.run, UPGRADE_SERVICE)
    is_working = UPGRADE_SERVICE in reported and reported[UPGRADE_SERVICE].state not in ("disabled", smf.MAINTENANCE)
    return "" if is_working else describe_service_state(UPGRADE_SERVICE, reported)


def check_zone_stop_timeout(host: Host) -> str:
    timeout_s = zones_stop_timeout_s(host)
    return (
        msg("{zones_service} gives them {timeout_s} s", zones_service=ZONES_SERVICE, timeout_s=timeout_s)
        if 0 < timeout_s < DEFAULT_ZONES_STOP_TIMEOUT_S
        else ""
    )


def check_rights_profile(host: Host) -> str:
    """Check for Sundog's rights profile.

    Solaris reads package fragments; illumos reads what svc:/system/rbac merged.
    """
    directory = f"{PROF_ATTR}.d"
    fragments = [os.path.join(directory, name) for name in os.listdir(directory)] if os.path.isdir(directory) else []
    merged = not os_release.read_release(host.run).startswith(SUPPORTED_VERSIONS[0])
    for path in [PROF_ATTR] if merged else [PROF_ATTR, *fragments]:
        with open(path, encoding="utf-8", errors="replace") as file:
            if any(line.startswith(f"{PROFILE}:") for line in file):
                return ""
    return msg("there is no profile '{profile}'", profile=PROFILE)


def check_network_profile(host: Host) -> str:
    return join("; ", (problem.what for problem in network_profile_check.profile_problems(host)))


def check_votes_location(host: Host) -> str:
    dataset = find_boot_environment(host.run)
    return (
        msg(
            "{votes_directory} is part of the boot environment {dataset}",
            votes_directory=VOTES_DIRECTORY,
            dataset=dataset,
        )
        if dataset
        else ""
    )


def check_votes_sync(host: Host) -> str:
    """Check that synchronous writes are not disabled. An older ZFS has no `sync` property, and always honours them."""
    dataset = _votes_dataset(host)
    result = (
        host.run([zfs.ZFS, "get", "-H", "-o", "value", "sync", dataset], timeout_s=CHECK_TIMEOUT_S) if dataset else None
    )
    if result is not None:
        require_answer(result, "invalid property")
    return (
        msg("sync of {dataset} is disabled", dataset=dataset)
        if result is not None and result.out.strip() == "disabled"
        else ""
    )


def _votes_dataset(host: Host) -> str:
    """Return the dataset that stores the votes, or that will store them."""
    return zfs.dataset_of_path(
        host.run, VOTES_DIRECTORY if os.path.isdir(VOTES_DIRECTORY) else os.path.dirname(VOTES_DIRECTORY)
    )


def check_commands(host: Host) -> str:
    missing = [path for path in OTHER_COMMANDS if not os.access(path, os.X_OK)]
    return msg("this host has no {missing}", missing=", ".join(missing)) if missing else ""


def _command_output(host: Host, *argv: str) -> str:
    result = host.run(argv, timeout_s=CHECK_TIMEOUT_S)
    if not result.ok:
        raise CommandFailed(result)
    return result.out.strip()
