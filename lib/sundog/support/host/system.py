"""Is the host itself as Sundog assumes it? Its system, how it ends, its services, the file system of the votes.

As outputs.py: "" where all is well.
"""

import ctypes
import glob
import os
import time
from typing import Mapping

from sundog.resource import zpool
from sundog.resource.parts import holding, instances, netprofile
from sundog.resource.parts.zoneattach import has_files
from sundog.resource.zone import ZONES, ZONES_STOP_S, zones_stop_s
from sundog.solaris import release, smf
from sundog.solaris.host import Host
from sundog.solaris.net import ipadm
from sundog.solaris.run import CommandFailed
from sundog.solaris.storage import mnttab, zfs
from sundog.solaris.storage import zpool as zpools
from sundog.solaris.zone import zones
from sundog.solaris.zone.brands import brand
from sundog.support.host.outputs import LOOK_S, global_zone

ZONENAME = "/usr/bin/zonename"
DUMPADM = "/usr/sbin/dumpadm"
UADMIN = "/sbin/uadmin"
#: uname -v of Solaris 11.4; of OmniOS and of OpenIndiana and Tribblix.
KNOWN = ("11.4", "omnios-", "illumos-")
VOTES = "/var/sundog"
#: Of this boot alone: who this node is, its deadline; and that it is being reset (failfast/server.py).
PASSING = ("/var/run", "/etc/svc/volatile")
RIGHTS = "/etc/security/prof_attr"
PROFILE = "Sundog Operation"
NEEDED = (
    "svc:/system/filesystem/local:default",
    "svc:/milestone/network:default",
    "svc:/system/manifest-import:default",
)
OWN = (
    "svc:/system/sundog/failfast:default",
    "svc:/system/sundog/coordinator:default",
    "svc:/system/sundog/monitor:default",
)
UPGRADE = "svc:/system/sundog/upgrade:default"
#: Commands that are only started where there is something for them to do.
OTHERS = (smf.SVCADM, smf.SVCCFG, instances.METHOD, ipadm.ARP, zpool.DD, "/usr/sbin/route", "/usr/bin/env")
#: Of libc, besides uadmin: what keeps the guards of a host from waiting for it.
CALLS = ("mlockall", "posix_spawnattr_setschedpolicy")
FINE_S = 0.001


def system(host: Host) -> str:
    said = _line(host, release.UNAME, "-s", "-r")
    return "" if said == "SunOS 5.11" else f"this host runs {said}"


def version(host: Host) -> str:
    said = release.release(host.run)
    return "" if said.startswith(KNOWN) else f"its version is {said}"


def processor(host: Host) -> str:
    said = _line(host, release.UNAME, "-p")
    return "" if said == "i386" else f"its processor is of kind {said}"


def zone(host: Host) -> str:
    name = _line(host, ZONENAME)
    return "" if name == "global" else f"this is the zone {name}"


def writable(host: Host) -> str:
    """Solaris 11.4 has a ninth field: the profile by which the host's own files are protected (zoneadm(8))."""
    profile = "".join(global_zone(host)[8:9])
    return "" if profile in ("", "none", "-") else f"its files are protected by the profile {profile}"


def hostid(host: Host) -> str:
    number = host.hostid()
    return "this host has none" if int(number, 16) == 0 else ""


def ending(host: Host) -> str:
    if hasattr(ctypes.CDLL(None), "uadmin") or os.access(UADMIN, os.X_OK):
        return ""
    return f"there is neither uadmin(2) in libc nor {UADMIN}"


def calls(host: Host) -> str:
    library = ctypes.CDLL(None)
    lacking = [name for name in CALLS if not hasattr(library, name)]
    return f"libc has no {', '.join(lacking)}" if lacking else ""


def urgency(host: Host) -> str:
    try:
        os.sched_get_priority_min(os.SCHED_RR)
    except AttributeError:
        return "this Python has no sched_get_priority_min"
    except OSError as error:
        return f"this host has no real-time class: {error.strerror}"
    return ""


def clock(host: Host) -> str:
    found = time.get_clock_info("monotonic")
    return (
        ""
        if found.monotonic and not found.adjustable and found.resolution <= FINE_S
        else f"{found.implementation} counts in steps of {found.resolution:g} s"
    )


def emptied_at_boot(host: Host) -> str:
    """By the device, as the folders are links on Solaris 11.4."""
    there = set()
    for one in mnttab.mounts(host.run):
        if one.kind == "tmpfs":
            try:
                there.add(os.stat(one.place).st_dev)
            except OSError:
                continue
    wrong = [path for path in PASSING if os.stat(path).st_dev not in there]
    return f"{', '.join(wrong)} is not on a tmpfs" if wrong else ""


def dump(host: Host) -> str:
    found = _dumpadm(host)
    if found.get("Dump device", "").startswith("none"):
        return "it has no dump device"
    if found.get("Dump content", "").startswith("all"):
        return "it dumps all pages, which takes long"
    return "nobody saves the dumps" if found.get("Savecore enabled") == "no" else ""


def _dumpadm(host: Host) -> dict[str, str]:
    done = host.run([DUMPADM], timeout_s=LOOK_S)
    if not done.ok:
        raise CommandFailed(done)
    rows = (line.partition(":") for line in done.out.splitlines())
    return {name.strip(): value.strip() for name, _, value in rows}


def boots_after_panic(host: Host) -> str:
    """As /etc/system sets halt_on_panic (os/panic.c)."""
    for path in ["/etc/system", *sorted(glob.glob("/etc/system.d/*"))]:
        try:
            with open(path, encoding="utf-8", errors="replace") as file:
                words = ["".join(line.split()) for line in file]
        except FileNotFoundError:
            continue
        if any(word.startswith("sethalt_on_panic=") and not word.endswith(("=0", "=0x0")) for word in words):
            return f"{path} sets halt_on_panic"
    return ""


def shared_spares(host: Host) -> str:
    """Of the pools that are imported here."""
    done = host.run([zpools.ZPOOL, "status"], timeout_s=LOOK_S)
    if not done.ok:
        raise CommandFailed(done)
    owners: dict[str, str] = {}
    pool = ""
    within = False
    for line in done.out.splitlines():
        words = line.split()
        if words[:1] == ["pool:"]:
            pool = words[1]
        within = words[:1] == ["spares"] or within and line.startswith("\t  ")
        if within and words[0] != "spares" and owners.setdefault(words[0], pool) != pool:
            return f"{words[0]} is a spare of pool {owners[words[0]]} and of pool {pool}"
    return ""


def served_volumes(host: Host) -> str:
    """Of the pools that groups have, and by no resource."""
    ours = smf.each(host.run, "sundog/pool", holding.POOLS).values()
    return "; ".join(said for pool in zpools.pools(host.run) if pool in ours for said in holding.volumes(host, pool))


def zones_without_files(host: Host) -> str:
    """What a crash leaves where a zone has moved on."""
    names = [
        name
        for name, one in zones.zones(host.run).items()
        if one.state == "installed" and brand(one.brand).files and not has_files(one.path)
    ]
    return f"{', '.join(names)} counts as installed and has no files here" if names else ""


def base_services(host: Host) -> str:
    found = smf.states(host.run, *NEEDED)
    return "; ".join(
        stands(name, found)
        for name in NEEDED
        if name not in found or found[name].state not in (smf.ONLINE, smf.DEGRADED)
    )


def stands(name: str, found: Mapping[str, smf.Seen]) -> str:
    state = found[name].state if name in found else "absent"
    return f"{name} is {'in ' if state == smf.MAINTENANCE else ''}{state}"


def own_services(host: Host) -> str:
    """Those that are disabled are so on purpose."""
    found = smf.states(host.run, *OWN)
    return "; ".join(stands(name, found) for name in OWN if name not in found or found[name].state == smf.MAINTENANCE)


def upgrade_service(host: Host) -> str:
    """A disabled upgrade service leaves the daemons of the old release running after an upgrade."""
    found = smf.states(host.run, UPGRADE)
    is_working = UPGRADE in found and found[UPGRADE].state not in ("disabled", smf.MAINTENANCE)
    return "" if is_working else stands(UPGRADE, found)


def time_for_zones(host: Host) -> str:
    said = zones_stop_s(host)
    return f"{ZONES} gives them {said} s" if 0 < said < ZONES_STOP_S else ""


def rights(host: Host) -> str:
    """Solaris reads the fragments of packages, illumos what svc:/system/rbac has made of them."""
    folder = f"{RIGHTS}.d"
    fragments = [os.path.join(folder, name) for name in os.listdir(folder)] if os.path.isdir(folder) else []
    merged = not release.release(host.run).startswith(KNOWN[0])
    for path in [RIGHTS] if merged else [RIGHTS, *fragments]:
        with open(path, encoding="utf-8", errors="replace") as file:
            if any(line.startswith(f"{PROFILE}:") for line in file):
                return ""
    return f"there is no profile '{PROFILE}'"


def network_profile(host: Host) -> str:
    return "; ".join(problem.what for problem in netprofile.problems(host))


def votes_of_environment(host: Host) -> str:
    dataset = _votes(host)
    return f"{VOTES} is part of the boot environment {dataset}" if "/ROOT/" in dataset else ""


def votes_written(host: Host) -> str:
    """An older ZFS has no such property, and writes."""
    dataset = _votes(host)
    done = host.run([zfs.ZFS, "get", "-H", "-o", "value", "sync", dataset], timeout_s=LOOK_S) if dataset else None
    return f"sync of {dataset} is disabled" if done is not None and done.out.strip() == "disabled" else ""


def _votes(host: Host) -> str:
    """The file system of the votes, or of where they will be."""
    return zfs.dataset(host.run, VOTES if os.path.isdir(VOTES) else os.path.dirname(VOTES))


def commands(host: Host) -> str:
    lacking = [path for path in OTHERS if not os.access(path, os.X_OK)]
    return f"this host has no {', '.join(lacking)}" if lacking else ""


def _line(host: Host, *argv: str) -> str:
    done = host.run(argv, timeout_s=LOOK_S)
    if not done.ok:
        raise CommandFailed(done)
    return done.out.strip()
