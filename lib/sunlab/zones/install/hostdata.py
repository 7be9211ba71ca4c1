"""The host data on a kernel zone's boot disk (Creating and Using Oracle Solaris Kernel Zones, Host Data).

The lab stores it in the disk's first sector. It is accepted only with the key in the zone's configuration.
"""

from __future__ import annotations

import os

from sunlab.zones.config import ZoneConfig

BRAND = "solaris-kz"
FORCE = "force-takeover"
SECTOR = 512
IN_USE = """zone '{zone}': error: ERROR: zone {zone} is in use by host with  hostid {hostid}
zone '{zone}': error:       last known state: installed
zone '{zone}': error:               hostname: {host}
zone '{zone}': error: To fix, detach the zone from the other host then attach it to this host
zone '{zone}': error: If the zone is not active on another host, attach it with
zone '{zone}': error:    zoneadm -z {zone} attach -x force-takeover
"""
WRONG_KEY = "zone '{zone}': error: its host data was not written with the key of this configuration\n"


def boot_disk(zone_config: ZoneConfig) -> str:
    """Return the path of the boot disk, which is configured as `dev:dsk/c0t1d0s0` or with a full path.

    Return "" if there is none.
    """
    storage = next(
        (resource.get("storage") for resource in zone_config.resources_of_kind("device") if resource.get("bootpri")), ""
    )
    path = storage.removeprefix("dev:")
    return path if path.startswith("/") or not path else f"/dev/{path}"


def key(zone_config: ZoneConfig) -> str:
    return next((resource.get("raw") for resource in zone_config.resources_of_kind("keysource")), "")


def write(zone_config: ZoneConfig, host: str) -> None:
    """Record `host` as the zone's owner. "-" means that it has no owner."""
    file = os.open(boot_disk(zone_config), os.O_WRONLY | os.O_DSYNC)
    try:
        os.pwrite(file, f"hostdata {key(zone_config)} {host}\n".encode().ljust(SECTOR, b"\0"), 0)
    finally:
        os.close(file)


def ownership_error(zone: str, zone_config: ZoneConfig) -> str:
    """Return why this host cannot use the zone, or "" if it can."""
    with open(boot_disk(zone_config), "rb", buffering=0) as file:
        fields = file.read(SECTOR).rstrip(b"\0").decode("latin-1").split()
    if fields[:1] != ["hostdata"] or fields[1] != key(zone_config):
        return WRONG_KEY.format(zone=zone)
    if fields[2] in ("-", os.uname().nodename):
        return ""
    return IN_USE.format(zone=zone, host=fields[2], hostid="848611d4")
