"""What a kernel zone keeps on its boot disk about its host (Creating and Using Oracle Solaris Kernel Zones, Host Data).

In the disk's first sector, readable only with the key of the zone's configuration.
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
FOREIGN = "zone '{zone}': error: its host data was not written with the key of this configuration\n"


def disk(own: ZoneConfig) -> str:
    """`dev:dsk/c0t1d0s0`, or with the whole path; "" for none."""
    storage = next((one.get("storage") for one in own.all_of("device") if one.get("bootpri")), "")
    path = storage.removeprefix("dev:")
    return path if path.startswith("/") or not path else f"/dev/{path}"


def key(own: ZoneConfig) -> str:
    return next((one.get("raw") for one in own.all_of("keysource")), "")


def write(own: ZoneConfig, host: str) -> None:
    """`host`: who has the zone; "-" for none."""
    file = os.open(disk(own), os.O_WRONLY | os.O_DSYNC)
    try:
        os.pwrite(file, f"hostdata {key(own)} {host}\n".encode().ljust(SECTOR, b"\0"), 0)
    finally:
        os.close(file)


def objection(zone: str, own: ZoneConfig) -> str:
    """Why the zone cannot be this host's as it is; "" for nothing."""
    with open(disk(own), "rb", buffering=0) as file:
        words = file.read(SECTOR).rstrip(b"\0").decode("latin-1").split()
    if words[:1] != ["hostdata"] or words[1] != key(own):
        return FOREIGN.format(zone=zone)
    if words[2] in ("-", os.uname().nodename):
        return ""
    return IN_USE.format(zone=zone, host=words[2], hostid="848611d4")
