"""Lists and loads the keys of encrypted ZFS datasets: `zfs load-key` on illumos, and `zfs key -l` on Solaris."""

import os
from collections.abc import Callable
from typing import NamedTuple

from sundog.messages import msg
from sundog.solaris.storage._listing import read_listing
from sundog.solaris.storage._zone_values import find_zoned
from sundog.solaris.storage.zfs import QUERY_TIMEOUT_S, ZFS
from sundog.system.run import CommandFailed, Run


class EncryptionKey(NamedTuple):
    """The encryption key of a file system or volume.

    `status` is "available" or "unavailable". The location is "prompt", a URL, or "none" if the key is inherited.
    Solaris shows the location of an inherited key too.
    """

    name: str
    status: str
    place: str
    is_solaris: bool = False
    is_zoned: bool = False  # the zone can change the location, and can load the key from its own files

    @property
    def is_locked(self) -> bool:
        return self.status == "unavailable"

    @property
    def load_command(self) -> list[str]:
        """Solaris would also mount and share the dataset, without -M and -S."""
        return ["key", "-l", "-M", "-S", self.name] if self.is_solaris else ["load-key", self.name]


def list_keys(run: Run, pool: str) -> list[EncryptionKey]:
    """Return the keys of a pool that uses encryption (see `has_encryption` in solaris/storage/zpool.py).

    Raises CommandFailed.
    """
    query = ("list", "-H", "-r", "-t", "filesystem,volume", "-o", "name,keystatus,keylocation,zoned", pool)
    listing = read_listing(run, *query, timeout_s=QUERY_TIMEOUT_S)
    if not listing.result.ok and "invalid property" in listing.result.said:
        return list_solaris_keys(run, pool)
    zoned = find_zoned((name, value) for name, _, _, value in listing.checked_rows())
    return [EncryptionKey(name, status, place, is_zoned=name in zoned) for name, status, place, _ in listing.rows]


def list_solaris_keys(run: Run, top: str) -> list[EncryptionKey]:
    """Return the keys of the encrypted datasets from `top` down, parents first; none on another ZFS.

    Raises CommandFailed.
    """
    query = ("list", "-H", "-r", "-t", "filesystem,volume", "-o", "name,keystatus,zoned,keysource", top)
    listing = read_listing(run, *query, timeout_s=QUERY_TIMEOUT_S)
    if not listing.result.ok and "invalid property" not in listing.result.said:
        raise CommandFailed(listing.result)
    zoned = find_zoned((name, value) for name, _, value, _ in listing.rows)
    return [
        EncryptionKey(name, status, source.partition(",")[2], is_solaris=True, is_zoned=name in zoned)
        for name, status, _, source in listing.rows
        if status in ("available", "unavailable")
    ]


def load_missing_keys(
    run: Run, top: str, is_wanted: Callable[[str], bool] = bool
) -> tuple[set[str], list[EncryptionKey]]:
    """Load the keys from `top` down that need no prompt, and mount nothing.

    Return the datasets whose keys were tried, and the keys that stay locked. The key of a zone's dataset is left to the
    zone, unless it is at a location that a dataset of the host uses too. Raises CommandFailed for a key of the host.
    """
    tried: set[str] = set()
    while True:
        keys = list_keys(run, top)
        locked = {key.name: key for key in keys if key.is_locked and key.place != "none" and is_wanted(key.name)}
        waiting = {name: key for name, key in locked.items() if key.place != "prompt" and name not in tried}
        if "/" in top and any(key.is_zoned for key in waiting.values()):
            keys = list_keys(run, top.partition("/")[0])
        host_places = {key.place for key in keys if not key.is_zoned}
        waiting = {name: key for name, key in waiting.items() if not key.is_zoned or key.place in host_places}
        if not waiting:
            return tried, list(locked.values())
        for name, key in waiting.items():
            parent = waiting.get(name.rpartition("/")[0])
            if key.is_solaris and parent is not None and parent.place == key.place:
                continue  # the next listing shows whether the parent's key has unlocked it
            tried.add(name)
            try:
                load_key(run, key)
            except CommandFailed as failed:
                if failed.done.timed_out or not key.is_zoned:
                    raise


def load_key(run: Run, key: EncryptionKey) -> None:
    """Load an encryption key, unless it is already loaded. Raises CommandFailed."""
    result = run([ZFS, *key.load_command], timeout_s=QUERY_TIMEOUT_S)
    if result.ok or "already loaded" in result.said:
        return
    # Oracle does not document the message for a key that is loaded.
    if key.is_solaris and key._replace(status="available") in list_solaris_keys(run, key.name):
        return
    path = key.place.removeprefix("file://")
    if path != key.place and os.path.exists(path) and not result.timed_out:
        remedy = msg("check that {path} on this host has the key of {dataset}", path=path, dataset=key.name)
        raise CommandFailed(result, remedy)
    raise CommandFailed(result, msg("this host needs the key of {key}, too: {place}", key=key.name, place=key.place))


def describe_locked(key: EncryptionKey) -> str:
    """Return a line for the log, with the command that loads the key."""
    if key.is_zoned:
        return (
            f"sundog: {key.name} stays locked until its zone loads the key; the host loads a zone's key only from a "
            "location that one of its own datasets in the pool uses too"
        )
    reason = "needs a prompt" if key.place == "prompt" else f"is not at {key.place}"
    return f"sundog: {key.name} stays locked because its key {reason}: zfs {' '.join(key.load_command)}; zfs mount -a"
