"""Finds and removes what a drill has left after a crash."""

import contextlib
import time

from sundog import polling
from sundog.errors import SundogError
from sundog.replication import drill_site
from sundog.replication._drill_markers import list_marked_datasets
from sundog.replication.drill_site import DrillSite
from sundog.solaris.storage import zfs
from sundog.system.log import log
from sundog.system.run import run

#: How long to wait for a running drill to end, and after a boot for the replication service to import the pool.
WAIT_S = 60.0


def _list_sites() -> list[DrillSite]:
    return [DrillSite(dataset) for dataset in list_marked_datasets(drill_site.MARKERS)]


def _read_group(site: DrillSite) -> str:
    with contextlib.suppress(FileNotFoundError), open(site.marker, encoding="utf-8") as file:
        return file.read()
    return ""


def clean(group: str = "") -> bool:
    """End and remove the drill of a group, or of all groups. Return whether nothing is left."""
    is_clean = True
    deadline = time.monotonic() + WAIT_S
    for site in _list_sites():
        try:
            if group and _read_group(site) not in ("", group):
                continue
            for _ in polling.attempts(polling.time_left(deadline), 1.0):
                if zfs.has_dataset(run, site.dataset.partition("/")[0]):
                    break
            with site.occupy(WAIT_S):
                site.remove()
        except (SundogError, OSError) as error:
            log(f"sundog: cannot remove the drill of {site.dataset}: {error}")
            is_clean = False
    return is_clean
