"""Attaches a zone by the rules of its brand, and releases a zone that cannot be detached."""

import os
import time

from sundog.errors import SundogError
from sundog.kinds import Permit
from sundog.messages import msg
from sundog.resource.parts._zone import attach_log, zonepath_parent
from sundog.solaris.host import Host
from sundog.solaris.zone import root_datasets, zones
from sundog.solaris.zone._root_descendants import confine_descendants
from sundog.solaris.zone.brands import Brand, get_brand
from sundog.solaris.zone.zones import ZoneFailed

ATTACH_TIMEOUT_S = 900.0
MARK_TIMEOUT_S = 60.0
MARK_CONFIGURED = ("-F", "configured")  # Solaris 11.4 has "unavailable" instead (zoneadm(8) of both)
#: No further attach variant is tried after this time. The start method's timeout is 40 minutes.
ATTACH_DEADLINE_S = 1200.0
#: An attach without -u needs no catalog, but its script fetches them first (pkg copy-publishers-from) and goes on if
#: that fails. With pkg(1)'s defaults an unreachable server would delay each failover by four tries of 60 s.
SHORT_PKG_TIMEOUTS = ("PKG_CLIENT_CONNECT_TIMEOUT=2", "PKG_CLIENT_LOWSPEED_TIMEOUT=2", "PKG_CLIENT_MAX_TIMEOUT=1")


class ZoneNotInstalled(SundogError):
    """The zonepath has nothing to attach: the pool is not imported, or the zone has never been installed."""


def attach_zone(host: Host, name: str, permit: Permit, listed: zones.Zone | None = None) -> None:
    """Attach the zone, trying its brand's variants of attach in order.

    `listed` is the zone as the caller has just listed it, if its configuration has not been written since.
    Raises ZoneNotInstalled, ZoneFailed, RootUnknown, CommandFailed.
    """
    zone = listed or zones.list_zones(host.run)[name]
    rules = get_brand(zone.brand)
    dataset = root_datasets.mount_last_root(host.run, zone.path) if rules.roots else ""
    if rules.stale_path:
        remove_in_zone_root(zone.path, rules.stale_path)
    variants = [*rules.attach, *([rules.force_options] if rules.force_options and permit.force else [])]
    first_error: ZoneFailed | None = None
    deadline = time.monotonic() + ATTACH_DEADLINE_S
    run = attach_log.quote_log_on_failure(host.run, name)
    is_repeated = False
    while True:
        options = variants.pop(0)
        environment = SHORT_PKG_TIMEOUTS if rules.refreshes_catalogs and "-u" not in options else ()
        try:
            zones.run_zoneadm(run, name, "attach", *options, timeout_s=ATTACH_TIMEOUT_S, environment=environment)
            break
        except ZoneFailed as failed:
            if dataset and not failed.is_pool_full:
                is_repaired = confine_descendants(host.run, zone.path, zone.brand, dataset)
                if is_repaired and not is_repeated:  # the next variant would update the zone
                    is_repeated = True
                    variants.insert(0, options)
                    continue
            if failed.is_pool_full and rules.roots:
                # pkg cannot check the packages on a full pool, so the zone may boot only where it last ran. If the
                # script could not even claim the root, a boot elsewhere finds none, because only that root is active.
                if not root_datasets.reclaim_mounted_root(host.run, zone.path):
                    raise
                zones.run_zoneadm(host.run, name, "mark", "-F", "installed", timeout_s=MARK_TIMEOUT_S)
                return
            if rules.files and not has_files(zone.path):
                raise not_installed_error(name, zone.path, failed.said) from None
            if failed.needs_dataset:
                problem = zonepath_parent.parent_problem(name, zone.path)
                raise ZoneFailed(problem.what, problem.remedy, failed.said) from None
            first_error = first_error or failed
            if not variants or time.monotonic() > deadline:
                # After a difference of versions, the first error only advises -u, and the last has the reason.
                first_error.said = " ".join(dict.fromkeys(filter(None, (failed.said, first_error.said)))) or None
                raise first_error from None
    if rules.roots:
        with host.prefetching(
            lambda run: root_datasets.find_datasets(run, zone.path),
            lambda run: root_datasets.list_roots_below(run, dataset),
        ) as prefetched:
            root_datasets.record_mounted_root(prefetched.run, zone.path)


def not_installed_error(name: str, zonepath: str, output: str | None) -> ZoneNotInstalled:
    """Return the error for an empty zonepath.

    The remedy mentions an install last: without the pool, it would create a second zone on the host's own disks.
    """
    missing = ""
    path = zonepath
    while path and not os.path.exists(path):
        missing = path
        path = os.path.dirname(path)
    return ZoneNotInstalled(
        msg(
            "zone {name} has no files at {zonepath}: {missing} does not exist",
            name=name,
            zonepath=zonepath,
            missing=missing,
        )
        if missing
        else msg("zone {name} has no files at {zonepath}: it is empty", name=name, zonepath=zonepath),
        msg(
            "its pool or file system must start first: name that resource in the zone's needs. Only for a new "
            "zone, once, where its pool is imported: zoneadm -z {name} install; then zoneadm -z {name} detach; "
            "then zonecfg -z {name} delete -F",
            name=name,
        ),
        output,
    )


def remove_in_zone_root(zonepath: str, relative_path: str) -> None:
    """Remove a directory of the zone, unless the zone's root user has put a symlink in its path."""
    path = os.path.join(os.path.realpath(zonepath), "root", relative_path)
    if os.path.realpath(path) == path and os.path.exists(path):
        import shutil  # imported late, because it loads the compression libraries

        shutil.rmtree(path, ignore_errors=True)


def has_files(path: str) -> bool:
    """Return whether the zonepath contains more than the log that a boot without the pool writes
    (`mountpoints.ZONE_BOOT_LOG`).
    """
    return os.path.isdir(path) and bool(set(os.listdir(path)) - {"log"})


def release_zone(host: Host, name: str, rules: Brand) -> str:
    """Mark a halted zone as detached without touching its files, and return its new state. Raises ZoneFailed."""
    fallback = "unavailable" if rules.mark_args == MARK_CONFIGURED else "configured"
    try:
        zones.run_zoneadm(host.run, name, "mark", *rules.mark_args, timeout_s=MARK_TIMEOUT_S)
        return rules.mark_args[-1]
    except ZoneFailed:
        zones.run_zoneadm(
            host.run,
            name,
            "mark",
            *(MARK_CONFIGURED if fallback == "configured" else (fallback,)),
            timeout_s=MARK_TIMEOUT_S,
        )
        return fallback
