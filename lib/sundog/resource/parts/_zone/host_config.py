"""Keeps this host's configuration of a zone in line with the cluster's file.

The host keeps a copy of the file from which it has configured the zone. A difference between the two shows that the
cluster's file has changed. An export beside the copy shows manual changes (zone_edits.py).
"""

import contextlib
import os
from collections.abc import Iterator
from typing import Protocol

from sundog.config._zone_file_meaning import has_same_meaning
from sundog.errors import ConfigProblem, SundogError
from sundog.kinds import CARRIED, Problem
from sundog.messages import msg
from sundog.platforms._ratings import NextStart, rate
from sundog.platforms.problems import CodedProblem
from sundog.resource.parts._zone import zone_file, zone_vnic_cleanup
from sundog.solaris.host import Host
from sundog.solaris.zone import zones
from sundog.system.log import log
from sundog.system.run import CommandFailed
from sundog.text import clean

CONFIG_COPIES_DIR = "/var/sundog/zones"  # copies of the files from which this host's zones were configured
#: Suffixes of two files beside the copy of the cluster's zone file. One has the export that the copy produced; the
#: other has the XML file's time at the last comparison, and its result. A zone name cannot contain "+".
EXPORT_SUFFIX = "+export"
COMPARED_SUFFIX = "+compared"
#: With a number, the suffix of an edited configuration that a start has replaced.
_KEPT_SUFFIX = "+edit"
SAME = "same"
EDITED = "edited"
_IGNORED_ERRORS = (SundogError, OSError, UnicodeError)


class ZoneParams(Protocol):
    """The keys of a resource of type zone."""

    @property
    def zone(self) -> str: ...

    @property
    def config(self) -> str: ...


def copy_path(zone: str) -> str:
    """Return the path of the file from which this host's zone was configured."""
    return os.path.join(CONFIG_COPIES_DIR, zone)


def config_path(params: ZoneParams) -> str:
    """Return the path of the zone's file on this host."""
    return os.path.join(CARRIED, params.config)


def read_config(params: ZoneParams) -> str | None:
    """Return the text of the zone's file, normalised for zonecfg, or None if the file is not on this host."""
    text = zone_file.read_text(config_path(params))
    return None if text is None else zone_file.normalize(text)


def config_versions(params: ZoneParams) -> list[str]:
    """Return the text of the zone's file, and the text from which this host's zone was configured."""
    return [text for text in (read_config(params), zone_file.read_text(copy_path(params.zone))) if text]


def mismatch_problem(params: ZoneParams, existing: zones.Zone | None) -> Problem | None:
    """Return a problem if this host's zone of that name is not the group's, unless it is about to be reconfigured."""
    text = read_config(params)
    if existing is None or text is None:
        return None
    if has_file_changed(params) and _is_configured_by_cluster(params.zone, existing):
        return None
    return zone_file.mismatch_problem(params.zone, text, existing)


def _is_configured_by_cluster(name: str, existing: zones.Zone) -> bool:
    """Return whether this host's zone fits the recorded file. An operator may since have given its name to another."""
    recorded = zone_file.read_text(copy_path(name))
    return recorded is not None and zone_file.mismatch_problem(name, recorded, existing) is None


def has_config_changed(params: ZoneParams) -> bool:
    """Return whether the zone's file differs from the one from which this host's zone was configured."""
    is_ours = os.path.exists(copy_path(params.zone))
    return is_ours and (has_file_changed(params) or _is_reverted(params))


def has_file_changed(params: ZoneParams) -> bool:
    previous = zone_file.read_text(copy_path(params.zone))
    if previous is None:
        return False
    # An earlier release gave zonecfg the file as it was, and zonecfg drops a last line without a newline.
    return not has_same_meaning(previous[: previous.rfind("\n") + 1], read_config(params) or "")


def _is_reverted(params: ZoneParams) -> bool:
    return is_reverted(params.zone, copy_path(params.zone))


def configure_zone(host: Host, params: ZoneParams, existing: zones.Zone | None) -> None:
    """Configure the zone from the cluster's file, unless it was configured by hand on this host."""
    path = config_path(params)
    copy = copy_path(params.zone)
    text = read_config(params)
    previous = zone_file.read_text(copy)
    if text is None:
        raise ConfigProblem(
            msg("zone {zone}: {path} does not exist", zone=params.zone, path=path), msg("run 'sundog apply' again")
        )
    by_hand = existing is not None and previous is None
    if zone_file.sets_autoboot(text) or by_hand and zones.has_autoboot(host.run, params.zone):
        raise autoboot_error(params.zone)
    if existing is not None and not has_config_changed(params):
        return
    for what, remedy in zone_file.find_errors(text):
        raise ConfigProblem(msg("zone {zone}: {what}", zone=params.zone, what=what), remedy)
    if existing is not None:
        _keep_edit(host, params)
        zone_vnic_cleanup.delete_vnics(
            host, params.zone, config_versions(params)
        )  # the brand would reuse a VNIC of the old configuration unchanged
        zones.delete_config(host.run, params.zone)
    delete_baseline(copy)
    try:
        zones.configure(host.run, params.zone, ensure_file_with_text(text, path, f"{copy}~"))
    except CommandFailed:
        # zonecfg(8) keeps the subcommands before the error. That partial configuration would look like a manual one.
        if params.zone in zones.list_zones(host.run):
            zones.delete_config(host.run, params.zone)
        raise
    _save_copy(copy, text)


def remove_revoked_admins(host: Host, params: ZoneParams, existing: zones.Zone) -> None:
    """Edit a zone that a crash has left attached, and whose configuration therefore cannot be deleted.

    The copy of the file records each removal, so the next start here reconfigures the zone. Raises CommandFailed.
    """
    zone = params.zone
    copy = copy_path(zone)
    recorded = zone_file.read_text(copy) or ""
    kept = zone_file.admins(read_config(params) or "")
    users = [admin.get("user", "") for admin in zone_file.admins(recorded) if admin not in kept]
    for user in users if _is_configured_by_cluster(zone, existing) else ():
        removal = f'remove admin user="{user}"'
        if removal in recorded.splitlines():
            continue
        if any(admin.get("user") == user for admin in zone_file.admins(zones.export_config(host.run, zone))):
            was_edited = is_edited(host, zone, copy)
            result = host.run([zones.ZONECFG, "-z", zone, removal], timeout_s=zones.QUERY_TIMEOUT_S)
            if not result.ok:
                raise CommandFailed(result)
            if not was_edited:
                save_baseline(host, zone, copy)
        recorded += f"\n{removal}\n"
        _save_copy(copy, recorded)


def adopt_config(host: Host, params: ZoneParams) -> None:
    """Turn a running zone's autoboot off, and treat its configuration as the cluster's if the file means the same.

    Otherwise later changes of the file would reach every host but this one. An error must not stop the running zone.
    """
    with contextlib.suppress(SundogError, OSError):
        text = read_config(params)
        if not text:
            return
        export = zones.export_config(host.run, params.zone)
        if zone_file.sets_autoboot(export):  # the owner's check of the next start reports a failure
            host.run([zones.ZONECFG, "-z", params.zone, "set autoboot=false"], timeout_s=zones.QUERY_TIMEOUT_S)
        if has_same_meaning(zone_file.without_autoboot(export), text):
            record_source(host, params.zone, text)
        elif read_baseline(params.zone) is None:
            save_baseline(host, params.zone, copy_path(params.zone))


def record_source(host: Host, zone: str, text: str) -> None:
    """Take the zone's present configuration as the one that this text of its file produces. Raises OSError."""
    _save_copy(copy_path(zone), text)
    save_baseline(host, zone, copy_path(zone))


def _save_copy(copy: str, text: str) -> None:
    os.makedirs(CONFIG_COPIES_DIR, 0o700, exist_ok=True)
    with open(copy, "w", encoding="utf-8") as file:
        file.write(text)


def ensure_file_with_text(text: str, path: str, fallback_path: str) -> str:
    """Return a file with exactly this text: `path` if it matches, so that zonecfg's errors name it, or else
    `fallback_path`.
    """
    with open(path, "rb") as file:
        if file.read() == text.encode():
            return path
    os.makedirs(os.path.dirname(fallback_path), 0o700, exist_ok=True)
    with open(os.open(fallback_path, os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o600), "w", encoding="utf-8") as copy:
        copy.write(text)
    return fallback_path


def autoboot_error(zone: str) -> ConfigProblem:
    return ConfigProblem(
        msg("zone {zone} has autoboot=true, so the host would boot it on its own", zone=zone),
        msg("set autoboot=false in the zone's file, or: zonecfg -z {zone} set autoboot=false", zone=zone),
    )


def try_file(host: Host, zone: str, text: str) -> list[Problem]:
    """Let zonecfg judge a file that waits for the next boot, which may be a failover. Raises CommandFailed.

    zonecfg has no dry run: even `exit -F` commits (zonecfg.c, cleanup). It therefore gets a zone that nothing uses.
    """
    name = f"sundog-check-{os.urandom(4).hex()}"
    path = os.path.join(CONFIG_COPIES_DIR, f"{name}~")
    try:
        zones.configure(host.run, name, ensure_file_with_text(text, os.devnull, path))
    except CommandFailed as failed:
        if failed.done.timed_out:
            raise
        what = msg("zone {zone}: zonecfg refuses its file: {error}", zone=zone, error=clean(failed.done.said))
        return [
            rate(
                CodedProblem("settings-invalid", what, msg("correct the file, and apply it again")),
                NextStart.FAILS_HERE,
            )
        ]
    finally:
        with contextlib.suppress(CommandFailed):  # after an error, there may be no such zone
            zones.delete_config(host.run, name)
        with contextlib.suppress(OSError):
            os.unlink(path)
    return []


# ---- manual changes
#
# zonecfg is run only if the modification time of the zone's XML file has changed, or the zone is edited. The functions
# that a start calls raise no error, because this check must never fail a start.


def read_present_edit(host: Host, params: ZoneParams) -> str:
    """Return the zone's configuration if it was changed by hand, or else "". Raises one of `_IGNORED_ERRORS`.

    An edit ends when the zone's file means the same. The configuration of an earlier boot environment is no edit.
    """
    zone = params.zone
    copy = copy_path(zone)
    try:
        if is_reverted(zone, copy) or _compare(host, zone, copy) == SAME:
            return ""
    except FileNotFoundError:
        return ""  # an operator has deleted the configuration
    export = zone_file.without_autoboot(zones.export_config(host.run, zone))
    text = read_config(params) or ""
    if has_same_meaning(export, text):
        record_source(host, zone, text)
        return ""
    return export


def _keep_edit(host: Host, params: ZoneParams) -> None:
    """Set an edit aside before the zone is configured anew."""
    try:
        if text := read_present_edit(host, params):
            numbers = [int(path.rpartition(_KEPT_SUFFIX)[2]) for path in list_kept_edits(params.zone)]
            _write_private(f"{copy_path(params.zone)}{_KEPT_SUFFIX}{max(numbers, default=0) + 1:04}", text)
    except _IGNORED_ERRORS as error:
        log(f"sundog: a change of zone {params.zone} with zonecfg may be lost: {error}")


def list_kept_edits(zone: str) -> list[str]:
    """Return the files with the edits that were set aside, oldest first. Raises OSError."""
    names = os.listdir(CONFIG_COPIES_DIR) if os.path.isdir(CONFIG_COPIES_DIR) else []
    prefix = zone + _KEPT_SUFFIX
    return sorted(copy_path(name) for name in names if name.startswith(prefix) and name[len(prefix) :].isdigit())


def read_baseline(zone: str) -> str | None:
    return zone_file.read_text(copy_path(zone) + EXPORT_SUFFIX)


def is_edited(host: Host, zone: str, copy: str) -> bool:
    """Return whether the zone was changed by hand, or False if that is unknown.

    `copy` is the path of the file from which the zone was configured.
    """
    with contextlib.suppress(*_IGNORED_ERRORS):
        return _compare(host, zone, copy) == EDITED
    return False


def is_reverted(zone: str, copy: str) -> bool:
    """Return whether the zone's configuration is older than the one last seen, as in an earlier boot environment."""
    with contextlib.suppress(*_IGNORED_ERRORS, ValueError):
        compared_at = (zone_file.read_text(copy + COMPARED_SUFFIX) or "").partition(" ")[0]
        return int(compared_at) > int(zones.config_mtime(zone))
    return False


def _compare(host: Host, zone: str, copy: str) -> str:
    """Return SAME or EDITED. Without a saved export the result is SAME. Raises one of `_IGNORED_ERRORS`."""
    baseline = zone_file.read_text(copy + EXPORT_SUFFIX)
    if baseline is None:
        return SAME
    saved = zones.config_mtime(zone)
    compared_at, _, result = (zone_file.read_text(copy + COMPARED_SUFFIX) or "").partition(" ")
    if is_reverted(zone, copy):
        return EDITED  # the record stays, so that the next start replaces the configuration
    if compared_at != saved:
        # zadm writes all resources anew, in any order. autoboot has a check of its own.
        exports = map(zone_file.without_autoboot, (zones.export_config(host.run, zone), baseline))
        result = SAME if has_same_meaning(*exports) else EDITED
        with contextlib.suppress(OSError):  # a full /var must not hide the result
            _write_private(copy + COMPARED_SUFFIX, f"{saved} {result}")
    return result


@contextlib.contextmanager
def accept_brand_changes(host: Host, zone: str, copy: str) -> Iterator[None]:
    """Attribute changes within this block to the brand, such as the MAC address that OmniOS records at a boot."""
    untouched = False
    with contextlib.suppress(*_IGNORED_ERRORS):
        untouched = _compare(host, zone, copy) == SAME
    try:
        yield
    finally:
        if untouched:
            save_baseline(host, zone, copy)


def save_baseline(host: Host, zone: str, copy: str) -> None:
    """Take the zone's present configuration as the one that `copy` produces."""
    try:
        compared = f"{zones.config_mtime(zone)} {SAME}"
        if zone_file.read_text(copy + COMPARED_SUFFIX) != compared:
            _write_private(copy + EXPORT_SUFFIX, zones.export_config(host.run, zone))
            _write_private(copy + COMPARED_SUFFIX, compared)
    except _IGNORED_ERRORS:
        delete_baseline(copy)  # an older export would make the brand's change look like a manual one


def delete_baseline(copy: str) -> None:
    for ending in (EXPORT_SUFFIX, COMPARED_SUFFIX):
        with contextlib.suppress(OSError):
            os.unlink(copy + ending)


def _write_private(path: str, text: str) -> None:
    """Write a file that only root can read, because the export of a kernel zone contains its key."""
    os.makedirs(os.path.dirname(path), 0o700, exist_ok=True)
    with open(os.open(path, os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o600), "w", encoding="utf-8") as file:
        file.write(text)
