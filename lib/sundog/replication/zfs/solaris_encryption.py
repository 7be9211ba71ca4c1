"""What a Solaris standby needs to receive an encrypted dataset as stored, from `zfs send -w crypto`.

The rules are from "Sending and Receiving Encrypted ZFS Data" in Managing ZFS File Systems in Oracle Solaris 11.4.
"""

import os
from typing import Callable

from sundog.messages import msg
from sundog.replication.planning.properties import TUNING_PROPERTIES, replicated_properties
from sundog.replication.zfs.interface import Properties, ZfsError, ZfsFailure
from sundog.replication.zfs.invocation import TIMEOUT_S, check_property
from sundog.solaris.storage import zpool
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


def find_remedy(error: ZfsError) -> str:
    """Return the advice for a receive that has failed despite `check_receiver`, or "" if the key is not the cause."""
    if error.failure not in _POSSIBLE_FAILURES:
        return ""
    return msg("check that the dataset's keysource gives the same key on the standby as on the source")
