"""Detects manual changes to a zone's configuration on this host, which would be lost when the zone moves.

zonecfg is run only if the modification time of the zone's XML file has changed. No function here raises an error,
because this check must never fail a start.
"""

import contextlib
import os
from typing import Iterator

from sundog.errors import SundogError
from sundog.resource.parts._zone.zone_file import read_text
from sundog.solaris.host import Host
from sundog.solaris.zone import zones

#: Suffixes of two files beside the copy of the cluster's zone file. One has the export that the copy produced; the
#: other has the XML file's time at the last comparison, and its result. A zone name cannot contain "+".
EXPORT_SUFFIX = "+export"
COMPARED_SUFFIX = "+compared"
SAME = "same"
EDITED = "edited"
_IGNORED_ERRORS = (SundogError, OSError, UnicodeError)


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
        compared_at = (read_text(copy + COMPARED_SUFFIX) or "").partition(" ")[0]
        return int(compared_at) > int(zones.config_mtime(zone))
    return False


def _compare(host: Host, zone: str, copy: str) -> str:
    """Return SAME or EDITED. Without a saved export the result is SAME. Raises one of `_IGNORED_ERRORS`."""
    baseline = read_text(copy + EXPORT_SUFFIX)
    if baseline is None:
        return SAME
    saved = zones.config_mtime(zone)
    compared_at, _, result = (read_text(copy + COMPARED_SUFFIX) or "").partition(" ")
    if is_reverted(zone, copy):
        return EDITED  # the record stays, so that the next start replaces the configuration
    if compared_at != saved:
        result = SAME if zones.export_config(host.run, zone) == baseline else EDITED
        with contextlib.suppress(OSError):  # a full /var must not hide the result
            _write_private(copy + COMPARED_SUFFIX, f"{saved} {result}")
    return result


@contextlib.contextmanager
def accept_brand_changes(host: Host, zone: str, copy: str) -> Iterator[None]:
    """Attribute changes within this block to the brand, such as the MAC address that OmniOS records at a boot."""
    untouched = False
    with contextlib.suppress(*_IGNORED_ERRORS):
        untouched = os.path.exists(copy) and _compare(host, zone, copy) == SAME
    try:
        yield
    finally:
        if untouched:
            save_baseline(host, zone, copy)


def save_baseline(host: Host, zone: str, copy: str) -> None:
    """Take the zone's present configuration as the one that `copy` produces."""
    try:
        compared = f"{zones.config_mtime(zone)} {SAME}"
        if read_text(copy + COMPARED_SUFFIX) != compared:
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
    with open(os.open(path, os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o600), "w", encoding="utf-8") as file:
        file.write(text)
