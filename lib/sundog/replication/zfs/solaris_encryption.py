"""What Solaris needs to unlock or clone an encrypted dataset, and to receive one from `zfs send -w crypto`.

The rules for streams are from "Sending and Receiving Encrypted ZFS Data" in Managing ZFS File Systems in Oracle
Solaris 11.4.
"""

import os
from collections.abc import Callable

from sundog.errors import SundogError
from sundog.messages import msg
from sundog.replication.planning.properties import TUNING_PROPERTIES, replicated_properties
from sundog.replication.zfs._queries import query_zfs
from sundog.replication.zfs.interface import Properties, ZfsError, ZfsFailure
from sundog.replication.zfs.invocation import TIMEOUT_S, check_property
from sundog.solaris.storage import encryption_keys, zpool
from sundog.solaris.storage.dataset_trees import is_in_tree
from sundog.system.run import run

MIN_POOL_VERSION = 50
#: Oracle does not document the message for a wrong key.
_POSSIBLE_FAILURES = (ZfsFailure.KEY, ZfsFailure.UNSUPPORTED, ZfsFailure.NOT_FOUND, ZfsFailure.OTHER)


def exclusion_options(properties: Properties) -> list[str]:
    """Return the options that keep the source's properties, which such a stream carries, from taking effect early."""
    names = replicated_properties(properties).keys() - TUNING_PROPERTIES - {"keysource"}
    return [word for name in sorted(names) for word in ("-x", check_property(name))]


def read_pool_version(pool: str) -> int:
    """Return 0 if the version cannot be read."""
    rows = map(str.split, run([zpool.ZPOOL, "get", "version", pool], timeout_s=TIMEOUT_S).out.splitlines())
    return next((int(row[2]) for row in rows if len(row) > 2 and row[1] == "version" and row[2].isdecimal()), 0)


def check_receiver(
    snapshot: str, properties: Properties, pool_version: int, has_file: Callable[[str], bool] = os.path.exists
) -> None:
    """Raise ZfsError if this host is known to lack something that the receive of `snapshot` needs."""
    pool = snapshot.partition("/")[0]
    path = properties.get("keysource", "").partition(",file://")[2]
    if 0 < pool_version < MIN_POOL_VERSION:
        failure = ZfsFailure.UNSUPPORTED
        remedy = msg(
            "encrypted data needs pool version {min_pool_version}: run 'zpool upgrade {pool}' on the standby",
            min_pool_version=MIN_POOL_VERSION,
            pool=pool,
        )
    elif path and not has_file(path):
        failure = ZfsFailure.KEY
        remedy = msg("copy the key file {path} from the source to the standby", path=path)
    else:
        return
    error = ZfsError(failure, "receive", snapshot)
    error.remedy = remedy
    raise error


def find_remedy(error: ZfsError, properties: Properties | None = None) -> str:
    """Return the advice for a receive that has failed despite `check_receiver`, or "" if the key is not the cause."""
    if error.failure not in _POSSIBLE_FAILURES:
        return ""
    if properties and properties.get("keysource", "").endswith(",prompt"):
        return msg(
            "the standby cannot prompt for a key: keep it in a file on each node, and set the keysource of "
            "{dataset} on the source",
            dataset=error.name.partition("@")[0],
        )
    return msg("check that the dataset's keysource gives the same key on the standby as on the source")


def load_keys(top: str, is_wanted: Callable[[str], bool] = bool) -> bool:
    """Load the missing keys from `top` down, and return whether there were any. Raises ZfsError."""
    try:
        tried, locked = encryption_keys.load_missing_keys(run, top, is_wanted)
    except SundogError as failed:
        error = ZfsError(ZfsFailure.KEY, "load the key of", top, failed.what)
        error.remedy = failed.remedy
        raise error from failed
    for key in (key for key in locked if not key.is_zoned):
        error = ZfsError(ZfsFailure.KEY, "load the key of", key.name)
        error.remedy = msg("enter it with 'zfs key -l -M -S {dataset}', or keep it in a file", dataset=key.name)
        raise error
    return bool(tried)


def _unlock(dataset: str) -> bool:
    """Load the key of a dataset, and those above it, one of which it may inherit. Raises ZfsError."""
    enclosing = {key.name for key in _list_keys_down_to(dataset)}
    return bool(enclosing) and load_keys(min(enclosing), enclosing.__contains__)


def _list_keys_down_to(dataset: str) -> list[encryption_keys.EncryptionKey]:
    try:
        keys = encryption_keys.list_solaris_keys(run, dataset.partition("/")[0])
    except SundogError as failed:
        raise ZfsError(ZfsFailure.OTHER, "read", dataset, failed.what) from failed
    return [key for key in keys if is_in_tree(dataset, key.name)]


def unlock_after(error: ZfsError, dataset: str) -> bool:
    """Load the keys whose lack may have caused an error, and return whether another attempt may now succeed.

    Oracle does not say whether a receive or a rollback loads the key that it needs.
    """
    try:
        return error.failure in _POSSIBLE_FAILURES and _unlock(dataset)
    except ZfsError:
        return False


def prepare_clone(origin: str, clone: str) -> dict[str, str]:
    """Load the key of the dataset `origin`, and return the properties that give its clone the same key.

    A clone takes its keysource from its own parent, and without one there asks for a passphrase. Raises ZfsError.
    """
    parent = clone.rpartition("/")[0]
    rows = query_zfs("read", origin, "get", "-H", "-o", "name,property,value", "keysource,keystatus", origin, parent)
    values = {(name, prop): value for name, prop, value in rows}
    if values[origin, "keystatus"] == "unavailable":
        _unlock(origin)
    source = values[origin, "keysource"]
    return {"keysource": source} if "," in source and source != values[parent, "keysource"] else {}
