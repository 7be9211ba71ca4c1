"""Remembers on each node which local pool holds its copies, so that it imports no other pool of the same name.

The nodes' pools have no common GUID, so the record is a file on the node. Sundog never imports another pool than the
recorded one. A different pool that is imported under the name is therefore an operator's choice, and replaces the
record. Without a record, as on a reinstalled host, the name alone must identify the pool.
"""

import os
from collections.abc import Sequence

from sundog import directories
from sundog.atomic_files import write_atomically
from sundog.errors import SundogError
from sundog.messages import msg
from sundog.solaris.storage import zpool
from sundog.system.run import Run

DIRECTORY = "/var/sundog/replica-pools"


def read_pool_guid(pool: str, directory: str = DIRECTORY) -> str:
    """Return the GUID of the pool that this node has last used under the name, or "" if none is recorded."""
    try:
        with open(os.path.join(directory, pool), encoding="ascii") as file:
            guid = file.read().strip()
    except (OSError, ValueError):
        return ""
    return guid if guid.isdigit() else ""


def record_imported_pool(run: Run, pool: str, directory: str = DIRECTORY) -> None:
    """Record the pool that is imported under the name, if any. Raises CommandFailed, OSError."""
    imported = zpool.list_imported(run).get(pool)
    if imported is not None and imported.guid.isdigit() and imported.guid != read_pool_guid(pool, directory):
        directories.make_directory(directory, 0o755)
        write_atomically(os.path.join(directory, pool), f"{imported.guid}\n".encode(), 0o644)


def select_pool(importable: Sequence[zpool.ImportablePool], pool: str, guid: str) -> zpool.ImportablePool:
    """Return the pool that the node may import. One that an operator has renamed no longer counts.

    Raises PoolNotFound if no pool has the name, and PoolForeign if an operator must choose.
    """
    named = [candidate for candidate in importable if candidate.name == pool]
    if not named:
        raise zpool.not_found_error(pool)
    matching = [candidate for candidate in named if guid in ("", candidate.guid)]
    if len(matching) == 1:
        return matching[0]
    raise _choice_error(pool, guid if not matching else "")


def _choice_error(pool: str, missing_guid: str) -> SundogError:
    remedy = msg(
        "'zpool import' lists the pools; to use one of them, run 'zpool import -N -o cachefile=none ID {pool}'",
        pool=pool,
    )
    if not missing_guid:
        return zpool.PoolForeign(msg("there are several pools named {pool}", pool=pool), remedy)
    problem = msg(
        "the pool {pool} that this host has last used (ID {guid}) is missing, and another pool has its name",
        pool=pool,
        guid=missing_guid,
    )
    return zpool.PoolForeign(problem, remedy)
