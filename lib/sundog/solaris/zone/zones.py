"""Zones through zoneadm(8) and zonecfg(8)."""

import glob
import os
import re
from typing import NamedTuple, Optional, Sequence

from sundog.errors import SundogError
from sundog.folders import is_own_file
from sundog.solaris.columns import fields
from sundog.solaris.run import CommandFailed, Run

ZONEADM = "/usr/sbin/zoneadm"
ZONECFG = "/usr/sbin/zonecfg"
ENV = "/usr/bin/env"
ATTACH_LOGS = "/var/tmp"
CONFIGURATIONS = "/etc/zones"
DOORS = "/var/run/zones"
LOOK_S = 60.0
EXPORT_S = 5.0  # a look and a start wait for it


class ZoneFailed(SundogError):
    """zoneadm refused or failed."""

    @property
    def busy(self) -> bool:
        """Somebody uses its files, or another zoneadm works on it (vplat.c, unmount_filesystems; zoneadm.c)."""
        return any(
            word in (self.said or "")
            for word in ("busy", "unable to unmount", "mounted on subdirectories", "operation in progress")
        )

    @property
    def ending(self) -> bool:
        """Somebody else has told it to shut down (zoneadmd.c, zone_graceful_shutdown)."""
        return "shutdown already in progress" in (self.said or "")

    @property
    def needs_dataset(self) -> bool:
        """The parent of its zonepath is no dataset, or is the boot environment (omniosorg/pkg5, ipkg/common.ksh)."""
        return any(words in (self.said or "") for words in ("must be a ZFS dataset", "root pool's 'ROOT' dataset"))

    @property
    def full(self) -> bool:
        """Its pool takes no more."""
        return "out of space" in (self.said or "") or "No space left" in (self.said or "")


class Zone(NamedTuple):
    """A zone as `zoneadm list -cp` shows it. Only fields that Solaris and illumos agree on."""

    state: str
    path: str
    brand: str
    ip: str = ""  # shared | excl: with an IP stack of its own


def zones(run: Run) -> dict[str, Zone]:
    """Name -> zone, the global one left out. Raises CommandFailed."""
    done = run([ZONEADM, "list", "-cp"], timeout_s=LOOK_S)
    if not done.ok:
        raise CommandFailed(done)
    found = {}
    for line in done.out.splitlines():
        row = (fields(line) + [""] * 7)[:7]
        if row[1] and row[1] != "global":
            found[row[1]] = Zone(row[2], row[3], row[5], row[6])
    return found


def act(run: Run, zone: str, *command: str, timeout_s: float, environment: Sequence[str] = ()) -> None:
    """zoneadm -z ZONE COMMAND…. `environment`: NAME=VALUE for the brand's scripts. Raises ZoneFailed."""
    prefix = [ENV, *environment] if environment else []
    done = run([*prefix, ZONEADM, "-z", zone, *command], timeout_s=timeout_s)
    if done.ok:
        return
    how = f"did not end within {done.took_s:.0f} s" if done.timed_out else "failed"
    raise ZoneFailed(
        f"zone {zone}: {command[0]} {how}",
        f"zoneadm -z {zone} {' '.join(command)}, by hand, tells more",
        " ".join(done.said.split()) or None,
    )


def logged(zone: str) -> Optional[str]:
    """What the newest attach has written into its log: scripts of illumos tell it there alone (shared/log.ksh)."""
    logs = [path for path in glob.glob(f"{ATTACH_LOGS}/{zone}.attach_log.*") if is_own_file(path)]
    if not logs:
        return None
    with open(max(logs, key=os.path.getmtime), encoding="utf-8", errors="replace") as file:
        lines = [line.strip() for line in file if line.strip()]
    telling = [line for line in lines if any(word in line for word in ("ERROR", "Evaluation", "space", "pkg"))]
    return " ".join((telling or lines)[-2:]) or None


def configure(run: Run, zone: str, file: str) -> None:
    """Make the zone's configuration from a file of zonecfg subcommands. Raises CommandFailed."""
    done = run([ZONECFG, "-z", zone, "-f", file], timeout_s=LOOK_S)
    if not done.ok:
        raise CommandFailed(done, f"correct the zone's file in the cluster's configuration, then sundog apply: {file}")


def saved_at(zone: str) -> str:
    """When its configuration was last written, in nanoseconds. Raises OSError."""
    return str(os.stat(f"{CONFIGURATIONS}/{zone}.xml").st_mtime_ns)


def saved_xml(name: str) -> str:
    """The file that zonecfg(8) keeps of a zone or template; "" if it cannot be read."""
    try:
        with open(f"{CONFIGURATIONS}/{name}.xml", encoding="utf-8", errors="replace") as file:
            return file.read()
    except OSError:
        return ""


def template_ip_type(template: str) -> str:
    """The ip-type that this host's template sets; "" if there is no such file or it sets none."""
    xml = saved_xml(template) or saved_xml(f"OMNI{template}")
    found = re.search(r"""<zone\s[^>]*\bip-type=["'](\w+)""", xml)
    return found[1] if found else ""


def exported(run: Run, zone: str) -> str:
    """Its configuration as subcommands. Raises CommandFailed."""
    done = run([ZONECFG, "-z", zone, "export"], timeout_s=EXPORT_S)
    if not done.ok:
        raise CommandFailed(done)
    return done.out


def forget(run: Run, zone: str) -> None:
    """Delete the configuration of a zone that is detached. Raises CommandFailed."""
    done = run([ZONECFG, "-z", zone, "delete", "-F"], timeout_s=LOOK_S)
    if not done.ok:
        raise CommandFailed(done)


def boots_by_itself(run: Run, zone: str) -> bool:
    """Is the configured zone's autoboot set? Raises CommandFailed."""
    done = run([ZONECFG, "-z", zone, "info", "autoboot"], timeout_s=LOOK_S)
    if not done.ok:
        raise CommandFailed(done)
    return done.out.partition(":")[2].strip() == "true"


def attended(zone: str) -> bool:
    """Has it a zoneadmd yet? For a moment a zone that reboots itself counts as installed (zoneadmd.c, Z_REBOOT)."""
    door = os.path.join(DOORS, f"{zone}.zoneadmd_door")
    return os.path.exists(door) and not os.path.isfile(door)  # where none is attached there is an empty file
