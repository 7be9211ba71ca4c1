"""Detects manual changes to a zone's configuration on this host, which would be lost when the zone moves.

zonecfg is run only if the modification time of the zone's XML file has changed. No function here raises an error,
because this check must never fail a start.
"""

import contextlib
import os
from typing import Iterator

from sundog.errors import SundogError
from sundog.resource.parts.zonefile import text_of
from sundog.solaris.host import Host
from sundog.solaris.zone import zones

#: Suffixes of two files beside the copy of the cluster's zone file. One has the export that the copy produced; the
#: other has the XML file's time at the last comparison, and its result. A zone name cannot contain "+".
EXPORT = "+export"
COMPARED = "+compared"
SAME = "same"
EDITED = "edited"
_TROUBLE = (SundogError, OSError, UnicodeError)


def edited(host: Host, zone: str, copy: str) -> bool:
    """Return whether the zone was changed by hand, or False if that is unknown.

    `copy` is the path of the file from which the zone was configured.
    """
    with contextlib.suppress(*_TROUBLE):
        return _compare(host, zone, copy) == EDITED
    return False


def _compare(host: Host, zone: str, copy: str) -> str:
    """Return SAME or EDITED. Without a saved export the result is SAME. Raises one of `_TROUBLE`."""
    baseline = text_of(copy + EXPORT)
    if baseline is None:
        return SAME
    saved = zones.saved_at(zone)
    compared_at, _, result = (text_of(copy + COMPARED) or "").partition(" ")
    if compared_at != saved:
        result = SAME if zones.exported(host.run, zone) == baseline else EDITED
        with contextlib.suppress(OSError):  # a full /var must not hide the result
            _write(copy + COMPARED, f"{saved} {result}")
    return result


@contextlib.contextmanager
def by_zoneadm(host: Host, zone: str, copy: str) -> Iterator[None]:
    """Attribute changes within this block to the brand, such as the MAC address that OmniOS records at a boot."""
    untouched = False
    with contextlib.suppress(*_TROUBLE):
        untouched = os.path.exists(copy) and _compare(host, zone, copy) == SAME
    try:
        yield
    finally:
        if untouched:
            _keep(host, zone, copy)


def _keep(host: Host, zone: str, copy: str) -> None:
    try:
        compared = f"{zones.saved_at(zone)} {SAME}"
        if text_of(copy + COMPARED) != compared:
            _write(copy + EXPORT, zones.exported(host.run, zone))
            _write(copy + COMPARED, compared)
    except _TROUBLE:
        forget(copy)  # an older export would make the brand's change look like a manual one


def forget(copy: str) -> None:
    for ending in (EXPORT, COMPARED):
        with contextlib.suppress(OSError):
            os.unlink(copy + ending)


def _write(path: str, text: str) -> None:
    """Write a file that only root can read, because the export of a kernel zone contains its key."""
    with open(os.open(path, os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o600), "w", encoding="utf-8") as file:
        file.write(text)
