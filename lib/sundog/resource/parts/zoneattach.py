"""Attaching a zone by the rules of its brand, and letting go of one that cannot be detached."""

import os
import shutil
import time
from typing import Optional

from sundog.errors import SundogError
from sundog.kinds import Permit
from sundog.resource.parts import zoneparent
from sundog.solaris.host import Host
from sundog.solaris.zone import zoneroot, zones
from sundog.solaris.zone.brands import Brand, brand
from sundog.solaris.zone.zones import ZoneFailed

ATTACH_S = 900.0
MARK_S = 60.0
CONFIGURED = ("-F", "configured")  # Solaris 11.4 knows "unavailable" instead (zoneadm(8) of both)
#: No further way is tried after that: the start method has 40 min.
TRY_S = 1200.0
#: An attach without -u needs no catalog, but its script fetches them first (pkg copy-publishers-from) and goes on if
#: that fails. With pkg(1)'s defaults an unreachable server would delay each failover by four tries of 60 s.
SHORT_PKG_TIMEOUTS = ("PKG_CLIENT_CONNECT_TIMEOUT=2", "PKG_CLIENT_LOWSPEED_TIMEOUT=2", "PKG_CLIENT_MAX_TIMEOUT=1")


class ZoneNotInstalled(SundogError):
    """There is nothing at its path to attach: its pool is not here, or it has never been installed."""


def attach(host: Host, name: str, permit: Permit) -> None:
    """In the way that its brand takes first. Raises ZoneNotInstalled, ZoneFailed, RootUnknown, CommandFailed."""
    zone = zones.zones(host.run)[name]
    rules = brand(zone.brand)
    if rules.roots:
        zoneroot.mount_last(host.run, zone.path)
    if rules.stale:
        remove(zone.path, rules.stale)
    ways = [*rules.attach, *([rules.force] if rules.force and permit.force else [])]
    refused: Optional[ZoneFailed] = None
    until = time.monotonic() + TRY_S
    for options in ways:
        environment = SHORT_PKG_TIMEOUTS if rules.refreshes and "-u" not in options else ()
        try:
            zones.act(host.run, name, "attach", *options, timeout_s=ATTACH_S, environment=environment)
            break
        except ZoneFailed as failed:
            failed.said = failed.said or zones.logged(name)
            if failed.full and rules.roots:
                # Its root is as this host has left it, or a boot finds none: only the last one is active (keep).
                zones.act(host.run, name, "mark", "-F", "installed", timeout_s=MARK_S)
                return
            if rules.files and not has_files(zone.path):
                raise without_files(name, zone.path, failed.said) from None
            if failed.needs_dataset:
                problem = zoneparent.problem(name, zone.path)
                raise ZoneFailed(problem.what, problem.remedy, failed.said) from None
            refused = refused or failed
            if options == ways[-1] or time.monotonic() > until:
                raise refused from None
    if rules.roots:
        zoneroot.keep(host.run, zone.path)


def without_files(name: str, zonepath: str, said: Optional[str]) -> ZoneNotInstalled:
    """An install comes last: without its pool it would make a second zone, on the host's own disks."""
    missing = ""
    path = zonepath
    while path and not os.path.exists(path):
        missing = path
        path = os.path.dirname(path)
    return ZoneNotInstalled(
        f"zone {name} has no files at {zonepath}: " + (f"{missing} is not there" if missing else "it is empty"),
        "its pool or file system must start first: name that resource in the zone's needs. Only "
        f"for a new zone, once, where its pool is imported: zoneadm -z {name} install; then "
        f"zoneadm -z {name} detach; then zonecfg -z {name} delete -F",
        said,
    )


def remove(zonepath: str, below: str) -> None:
    """What a detach would have removed; whoever is root in the zone may have made a link of the way to it."""
    place = os.path.join(os.path.realpath(zonepath), "root", below)
    if os.path.realpath(place) == place:
        shutil.rmtree(place, ignore_errors=True)


def has_files(path: str) -> bool:
    """Has it more than the log that a boot without its pool makes there (mounts.TRACE)?"""
    return os.path.isdir(path) and bool(set(os.listdir(path)) - {"log"})


def let_go(host: Host, name: str, rules: Brand) -> str:
    """Have a halted zone be no more than configured here, without a look at its files; its state. Raises ZoneFailed."""
    last = "unavailable" if rules.let_go == CONFIGURED else "configured"
    try:
        zones.act(host.run, name, "mark", *rules.let_go, timeout_s=MARK_S)
        return rules.let_go[-1]
    except ZoneFailed:
        zones.act(host.run, name, "mark", *(CONFIGURED if last == "configured" else (last,)), timeout_s=MARK_S)
        return last
