"""Manages zones through zoneadm(8) and zonecfg(8)."""

import os
import re
from collections.abc import Sequence
from typing import NamedTuple

from sundog.directories import is_own_file
from sundog.errors import SundogError
from sundog.messages import msg
from sundog.solaris.parsable_output import split_fields
from sundog.system import _untrusted
from sundog.system._answers import require_answer, require_rows
from sundog.system.run import CommandFailed, Run
from sundog.text import printable

ZONEADM = "/usr/sbin/zoneadm"
ZONECFG = "/usr/sbin/zonecfg"
ENV = "/usr/bin/env"
ATTACH_LOGS = "/var/tmp"
CONFIGURATIONS = "/etc/zones"
DOORS = "/var/run/zones"
QUERY_TIMEOUT_S = 60.0
EXPORT_TIMEOUT_S = 5.0  # health checks and starts wait for this command


class ZoneFailed(SundogError):
    """zoneadm refused or failed."""

    @property
    def is_busy(self) -> bool:
        """Whether the zone's files are in use, or another zoneadm is working on it (vplat.c, unmount_filesystems;
        zoneadm.c).

        A detach also refuses a dataset below the zonepath but outside the root, which stays mounted with its pool.
        """
        said = self.said or ""
        if "mounted on subdirectories" in said:
            return "/root/" in said
        return any(phrase in said for phrase in ("busy", "unable to unmount", "operation in progress"))

    @property
    def is_shutting_down(self) -> bool:
        """Whether a shutdown of the zone is already in progress (zoneadmd.c, zone_graceful_shutdown)."""
        return "shutdown already in progress" in (self.said or "")

    @property
    def needs_dataset(self) -> bool:
        """Whether the zonepath's parent is not a dataset, or is the boot environment (omniosorg/pkg5,
        ipkg/common.ksh).
        """
        return any(phrase in (self.said or "") for phrase in ("must be a ZFS dataset", "root pool's 'ROOT' dataset"))

    @property
    def is_pool_full(self) -> bool:
        """Whether the zone's pool is out of space."""
        return "out of space" in (self.said or "") or "No space left" in (self.said or "")


class Zone(NamedTuple):
    """A zone as `zoneadm list -cp` shows it, with only the fields that Solaris and illumos have in common."""

    state: str
    path: str
    brand: str
    ip: str = ""  # "shared", or "excl" for a zone with its own IP stack


def list_zones(run: Run) -> dict[str, Zone]:
    """Return the non-global zones by name. Raises CommandFailed."""
    result = run([ZONEADM, "list", "-cp"], timeout_s=QUERY_TIMEOUT_S)
    lines = [line for line in require_answer(result).out.splitlines() if ":" in line]
    by_name = {}
    for line in require_rows(result, lines):
        row = (split_fields(line) + [""] * 7)[:7]
        if row[1] and row[1] != "global":
            by_name[row[1]] = Zone(row[2], row[3], row[5], row[6])
    return by_name


def read_running_id(run: Run, zone: str) -> int | None:
    """Return the zone's ID, which changes at each of its boots, or None if it is not running. Raises CommandFailed."""
    result = run([ZONEADM, "list", "-cp"], timeout_s=QUERY_TIMEOUT_S)
    if not result.ok:
        raise CommandFailed(result)
    rows = map(split_fields, result.out.splitlines())
    return next((int(row[0]) for row in rows if row[1:3] == [zone, "running"]), None)


def run_zoneadm(run: Run, zone: str, *command: str, timeout_s: float, environment: Sequence[str] = ()) -> None:
    """Run `zoneadm -z ZONE COMMAND…`. `environment` holds NAME=VALUE for the brand's scripts. Raises ZoneFailed."""
    prefix = [ENV, *environment] if environment else []
    result = run(_untrusted.Report([*prefix, ZONEADM, "-z", zone, *command]), timeout_s=timeout_s)
    if result.ok:
        return
    if result.timed_out:
        problem = msg("zone {zone}: {command} did not end within {took_s:.0f} s")
    else:
        problem = msg("zone {zone}: {command} failed")
    raise ZoneFailed(
        problem.format(zone=zone, command=command[0], took_s=result.took_s),
        msg("run 'zoneadm -z {zone} {command}' by hand for details", zone=zone, command=" ".join(command)),
        " ".join(printable(result.said).split()) or None,
    )


def list_attach_logs(zone: str) -> list[str]:
    import glob  # imported late: a successful start does not need it

    return [path for path in glob.glob(f"{ATTACH_LOGS}/{zone}.attach_log.*") if is_own_file(path)]


def configure(run: Run, zone: str, file: str) -> None:
    """Create the zone's configuration from a file of zonecfg subcommands. Raises CommandFailed."""
    result = run([ZONECFG, "-z", zone, "-f", file], timeout_s=QUERY_TIMEOUT_S)
    if not result.ok:
        raise CommandFailed(
            result, msg("correct the zone's file in the cluster's configuration, then sundog apply: {file}", file=file)
        )


def config_mtime(zone: str) -> str:
    """Return when the zone's configuration was last written, in nanoseconds. Raises OSError."""
    return str(os.stat(f"{CONFIGURATIONS}/{zone}.xml").st_mtime_ns)


def read_config_xml(name: str) -> str:
    """Return the XML file that zonecfg(8) keeps for a zone or template, or "" if it cannot be read."""
    try:
        with open(f"{CONFIGURATIONS}/{name}.xml", encoding="utf-8", errors="replace") as file:
            return file.read()
    except OSError:
        return ""


def template_ip_type(template: str) -> str:
    """Return the ip-type that this host's template sets, or "" if the template is missing or sets none."""
    xml = read_config_xml(template) or read_config_xml(f"OMNI{template}")
    match = re.search(r"""<zone\s[^>]*\bip-type=["'](\w+)""", xml)
    return match[1] if match else ""


def export_config(run: Run, zone: str) -> str:
    """Return the zone's configuration as zonecfg subcommands. Raises CommandFailed."""
    result = run([ZONECFG, "-z", zone, "export"], timeout_s=EXPORT_TIMEOUT_S)
    if not result.ok:
        raise CommandFailed(result)
    return result.out


def delete_config(run: Run, zone: str) -> None:
    """Delete the configuration of a zone that is detached. Raises CommandFailed."""
    result = run([ZONECFG, "-z", zone, "delete", "-F"], timeout_s=QUERY_TIMEOUT_S)
    if not result.ok:
        raise CommandFailed(result)


def has_autoboot(run: Run, zone: str) -> bool:
    """Return whether the configured zone has autoboot set. Raises CommandFailed."""
    result = run([ZONECFG, "-z", zone, "info", "autoboot"], timeout_s=QUERY_TIMEOUT_S)
    if not result.ok:
        raise CommandFailed(result)
    return result.out.partition(":")[2].strip() == "true"


def has_zoneadmd(zone: str) -> bool:
    """Return whether the zone still has a zoneadmd.

    A rebooting zone briefly counts as installed (zoneadmd.c, Z_REBOOT). On Solaris, a halted zone has a zoneadmd too;
    use halt_detection.py to tell the two apart.
    """
    door = os.path.join(DOORS, f"{zone}.zoneadmd_door")
    return os.path.exists(door) and not os.path.isfile(door)  # without an attached door, the path is an empty file
