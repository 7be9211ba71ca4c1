"""Recognises a standby's copy with data errors, and words the advice for a copy that must be replaced."""

import zlib
from collections.abc import Sequence

from sundog.replication._store_properties import ACCEPT_DAMAGE_PROPERTY, HEAD_PROPERTY, is_standby_head
from sundog.replication.store import store_name
from sundog.solaris.storage import data_errors, zfs
from sundog.solaris.storage._listing import read_listing
from sundog.system.run import CommandFailed, Run

#: On the store: the checksum of the nameless errors that the pool had while this host had no copy.
OLD_ERRORS_PROPERTY = "sundog:old-errors"


def is_damaged_standby(run: Run, dataset: str, pool_errors: Sequence[str]) -> bool:
    """A source does not count: no other copy has all its writes. Raises CommandFailed."""
    errors = data_errors.select_errors(pool_errors, dataset)
    if not errors or not zfs.has_dataset(run, store_name(dataset)):
        return False
    if _read_store_property(run, dataset, OLD_ERRORS_PROPERTY) == _checksum(errors):
        return False
    return is_standby_head(_read_store_property(run, dataset, HEAD_PROPERTY))


def record_old_errors(run: Run, dataset: str) -> None:
    """Call this when the copy has been dropped. Raises CommandFailed.

    ZFS lists the errors of destroyed datasets until two scrubs have ended (spa_errlog.c), which can take days. The next
    copy shares no block with those datasets.
    """
    errors = list(filter(data_errors.is_in_destroyed_dataset, data_errors.find_errors(run, dataset.partition("/")[0])))
    if errors:
        setting = f"{OLD_ERRORS_PROPERTY}={_checksum(errors)}"
        result = run([zfs.ZFS, "set", setting, store_name(dataset)], timeout_s=zfs.QUERY_TIMEOUT_S)
        if not result.ok:
            raise CommandFailed(result)


def _checksum(errors: Sequence[str]) -> str:
    return f"{zlib.crc32(' '.join(sorted(errors)).encode(errors='replace')):08x}"


def is_damage_accepted(run: Run, dataset: str) -> bool:
    """Raises CommandFailed."""
    return _read_store_property(run, dataset, ACCEPT_DAMAGE_PROPERTY) == "on"


def rebuild_command(group: str, node: str, discards_kept: bool = False) -> str:
    words = ["sundog", "replica", "rebuild", group, "--node", node]
    return " ".join([*words, "--discard-kept"] if discards_kept else words)


def _read_store_property(run: Run, dataset: str, name: str) -> str:
    query = ("get", "-H", "-o", "value", name, store_name(dataset))
    return read_listing(run, *query, timeout_s=zfs.QUERY_TIMEOUT_S).checked_rows()[0][0]
