"""Finds the changes around a running zone that would keep it from booting again."""

import contextlib
import itertools
import os
import re
import stat
from collections.abc import Iterator, Mapping, Sequence

from sundog.errors import SundogError
from sundog.kinds import Problem
from sundog.messages import msg
from sundog.platforms._ratings import FailsBecauseOf, NextStart, StartRating, rate
from sundog.platforms.problems import CodedProblem
from sundog.resource.parts._zone import zone_file, zone_requirements, zone_update
from sundog.resource.parts._zone.guest_files import list_guest_files
from sundog.solaris.host import Host
from sundog.solaris.storage import zfs
from sundog.solaris.storage._listing import read_listing
from sundog.solaris.zone import _core_packages, zones
from sundog.solaris.zone.brands import get_brand
from sundog.system.run import CommandFailed, CommandNotRun, Run

#: A path may be on storage that hangs, so a command tests it.
_LIST_MISSING = 'for f; do [ -e "$f" ] || printf "%s\\n" "$f"; done'
_PATH_TIMEOUT_S = 10.0
_AUTOBOOT = re.compile(r"""<zone\s[^>]*\bautoboot=["']true""")


def find_problems(host: Host, zone: str, text: str, known: Mapping[str, str]) -> list[Problem]:
    """`text` is the zone's file. Raises CommandFailed."""
    problems: list[Problem] = []
    for path in _list_missing_paths(host.run, text):
        what = msg("zone {zone} uses {path}, which does not exist", zone=zone, path=path)
        problems.append(rate(CodedProblem("file-missing", what, _describe_remedy()), _rate_missing(text, path)))
    for name in _list_missing_datasets(host.run, text):
        what = msg("zone {zone} uses dataset {dataset}, which does not exist", zone=zone, dataset=name)
        problems.append(rate(CodedProblem("storage-missing", what, _describe_remedy()), _rate_missing(text, name)))
    existing = zones.list_zones(host.run).get(zone)
    if existing is not None and get_brand(existing.brand).files:
        problems += _check_parent(zone, existing.path)
        problems += filter(None, [zone_requirements.parent_problem(host, zone, known, text)])
    if existing is not None and existing.state == "running" and zone_update.is_updated_by_host(existing.brand):
        problems += _compare_packages(host.run, zone, existing.path)
    if _AUTOBOOT.search(zones.read_config_xml(zone)):
        what = msg("zone {zone} has autoboot=true, so the host would boot it on its own", zone=zone)
        problems.append(
            rate(
                CodedProblem("starts-outside-cluster", what, f"zonecfg -z {zone} set autoboot=false"),
                NextStart.UNHARMED,
            )
        )
    return problems


def _rate_missing(text: str, name: str) -> StartRating:
    """zoneadm verifies mounts and delegated datasets. A device or a guest's file is left to the zone's brand."""
    keys = {"fs": "special", "dataset": "name"}
    verified = [properties.get(keys[kind]) for kind, properties in zone_file.zone_resources(text) if kind in keys]
    return FailsBecauseOf(name) if name in verified else NextStart.MAY_FAIL


def explain_failed_boot(run: Run, zone: str, text: str) -> zones.ZoneFailed | None:
    """Return an error that names a missing path or dataset of the zone, or None if it is not known to lack one."""
    # zoneadm boots a zone without a missing device (zoneadm.c, verify_handle), so that would hide the real error.
    devices = [properties.get("match") for kind, properties in zone_file.zone_resources(text) if kind == "device"]
    with contextlib.suppress(CommandFailed, CommandNotRun):
        paths = (path for path in _list_missing_paths(run, text) if path not in devices)
        for missing in itertools.chain(paths, _list_missing_datasets(run, text)):
            what = msg("zone {zone} cannot boot: {path} does not exist", zone=zone, path=missing)
            return zones.ZoneFailed(what, _describe_remedy())
    return None


def _compare_packages(run: Run, zone: str, zonepath: str) -> Iterator[Problem]:
    try:
        in_zone = _core_packages.list_in_zone(run, zone, zonepath)
        on_host = _core_packages.list_on_host(run)
    except SundogError as error:  # the zone's other problems still count
        yield CodedProblem("not-checked", error.what, error.remedy, is_doubtful=True)
        return
    # A zone can claim any version. It must not rule out a standby that is as new as this host, and so prevent a drain.
    _core_packages.write_record(zonepath, in_zone, on_host)
    for name in [name for name in in_zone if on_host.get(name, in_zone[name]) != in_zone[name]][:1]:
        yield rate(
            CodedProblem(
                "zone-outdated",
                msg(
                    "the core packages of zone {zone} differ from those of its host: {package} is {in_zone} in the "
                    "zone, and {on_host} on the host",
                    zone=zone,
                    package=name,
                    in_zone=in_zone[name],
                    on_host=on_host[name],
                ),
                msg("when all nodes are patched, run on the zone's host: sundog resource restart RESOURCE --update"),
            ),
            NextStart.UNHARMED,
        )


def _list_missing_paths(run: Run, text: str) -> Iterator[str]:
    """A mount in the zone survives the rename of its source, but the next boot needs the old name."""
    paths = zone_file.host_paths(text)
    if not paths:
        return
    # A guest's password may be the value itself. It counts as a file only in an existing directory other than "/".
    guest_files = list_guest_files(zone_file.zone_resources(text))
    directories = {
        guest_file.path: os.path.dirname(guest_file.path) for guest_file in guest_files if guest_file.is_password
    }
    result = run(["/bin/sh", "-c", _LIST_MISSING, "sh", *paths, *directories.values()], timeout_s=_PATH_TIMEOUT_S)
    if not result.ok:
        raise CommandFailed(result)
    missing = result.out.splitlines()
    yield from (path for path in paths if path in missing and directories.get(path) not in ("/", *missing))


def _list_missing_datasets(run: Run, text: str) -> Iterator[str]:
    for name in dict.fromkeys(zone_file.ZoneFile.datasets(text)):
        if name and not set(name) & set("*?[%@") and name not in _list_datasets(run, name.partition("/")[0]):
            yield name


def _describe_remedy() -> str:
    return msg("restore it, or correct the zone's file and run 'sundog apply'")


def _list_datasets(run: Run, pool: str) -> Sequence[str]:
    """One listing serves all zones of a pool."""
    query = ("list", "-H", "-r", "-t", "filesystem,volume", "-o", "name", pool)
    listing = read_listing(run, *query, timeout_s=zfs.QUERY_TIMEOUT_S)
    if not listing.result.ok and "does not exist" not in listing.result.said:
        raise CommandFailed(listing.result)
    return listing.values


def _check_parent(zone: str, zonepath: str) -> Iterator[Problem]:
    """Apply the rules of zoneadm.c, validate_zonepath. A boot corrects the owner and mode of the zonepath itself."""
    path = os.path.dirname(os.path.normpath(zonepath))
    try:
        status = os.stat(path)
    except FileNotFoundError:
        return  # `check_start` reports a missing zonepath
    if status.st_uid or stat.S_IMODE(status.st_mode) & 0o722 != stat.S_IRWXU:
        what = msg("zoneadm would refuse zone {zone} because of the owner or mode of {path}", zone=zone, path=path)
        yield rate(
            CodedProblem("zone-unusable", what, f"chown root {path}; chmod u+rwx,go-w {path}"), FailsBecauseOf(path)
        )
