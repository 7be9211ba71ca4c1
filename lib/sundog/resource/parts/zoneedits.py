"""Has a zone's configuration been changed by hand on this host? Such a change does not move with the zone.

zonecfg is asked only when the time of the zone's XML file is a new one. Nothing here raises: it is worth no start.
"""

import contextlib
import os
from typing import Iterator

from sundog.errors import SundogError
from sundog.resource.parts.zonefile import text_of
from sundog.solaris.host import Host
from sundog.solaris.zone import zones

#: Beside the copy of the cluster's file: the export that it led to; the XML file's time at the last comparison, and
#: what that found. No zone's name has a "+".
EXPORT = "+export"
COMPARED = "+compared"
SAME = "same"
EDITED = "edited"
_TROUBLE = (SundogError, OSError, UnicodeError)


def edited(host: Host, zone: str, copy: str) -> bool:
    """`copy`: the path of what the zone was configured from. False where it cannot be told."""
    with contextlib.suppress(*_TROUBLE):
        return _compare(host, zone, copy) == EDITED
    return False


def _compare(host: Host, zone: str, copy: str) -> str:
    """SAME also where nothing was kept. Raises _TROUBLE."""
    kept = text_of(copy + EXPORT)
    if kept is None:
        return SAME
    saved = zones.saved_at(zone)
    at, _, found = (text_of(copy + COMPARED) or "").partition(" ")
    if at != saved:
        found = SAME if zones.exported(host.run, zone) == kept else EDITED
        with contextlib.suppress(OSError):  # a full /var must not hide the answer
            _write(copy + COMPARED, f"{saved} {found}")
    return found


@contextlib.contextmanager
def by_zoneadm(host: Host, zone: str, copy: str) -> Iterator[None]:
    """What changes meanwhile is the brand's doing, as the MAC address that OmniOS notes at a boot."""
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
        forget(copy)  # an older export would blame a person for what the brand did


def forget(copy: str) -> None:
    for ending in (EXPORT, COMPARED):
        with contextlib.suppress(OSError):
            os.unlink(copy + ending)


def _write(path: str, text: str) -> None:
    """For root alone: the export of a kernel zone has its key."""
    with open(os.open(path, os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o600), "w", encoding="utf-8") as file:
        file.write(text)
