"""Calls libzfs_core through pyzfs, the binding that comes with OpenZFS. Its module is named libzfs_core too."""

import errno
import importlib
import os
from collections.abc import Sequence
from typing import Any

from sundog.messages import msg
from sundog.replication.zfs.interface import Properties


class PyzfsBinding:
    """See `CoreBinding`. The constructor raises OSError if pyzfs is missing, too old, or cannot reach ZFS."""

    name = "pyzfs"

    def __init__(self) -> None:
        try:
            self._pyzfs = importlib.import_module("libzfs_core")
            self._error = importlib.import_module("libzfs_core.exceptions").ZFSError
        except ImportError as error:
            raise OSError(errno.ENOENT, str(error)) from error
        # The release on PyPI lacks this function, and crashes with today's library.
        if not hasattr(self._pyzfs, "lzc_receive_resumable"):
            raise OSError(errno.ENOSYS, msg("pyzfs is too old"))
        # pyzfs loads its libraries at the first call, and may fork to find them. That must happen now.
        self.destroy_snaps([])

    def snapshot(self, snapshot: str, properties: Properties) -> None:
        values = {os.fsencode(name): os.fsencode(value) for name, value in properties.items()}
        self._call("lzc_snapshot", [os.fsencode(snapshot)], values)

    def destroy_snaps(self, snapshots: Sequence[str]) -> None:
        self._call("lzc_destroy_snaps", [os.fsencode(snapshot) for snapshot in snapshots], defer=False)

    def get_holds(self, snapshot: str) -> list[str]:
        return [os.fsdecode(tag) for tag in self._call("lzc_get_holds", snapshot)]

    def hold(self, tag: str, snapshots: Sequence[str]) -> None:
        self._call("lzc_hold", {os.fsencode(snapshot): os.fsencode(tag) for snapshot in snapshots})

    def release(self, tag: str, snapshots: Sequence[str]) -> None:
        self._call("lzc_release", {os.fsencode(snapshot): [os.fsencode(tag)] for snapshot in snapshots})

    def bookmark(self, snapshot: str, bookmark: str) -> None:
        self._call("lzc_bookmark", {os.fsencode(bookmark): os.fsencode(snapshot)})

    def destroy_bookmark(self, bookmark: str) -> None:
        self._call("lzc_destroy_bookmarks", [os.fsencode(bookmark)])

    def clone(self, snapshot: str, dataset: str) -> None:
        self._call("lzc_clone", dataset, snapshot)

    def promote(self, dataset: str) -> None:
        self._call("lzc_promote", dataset)

    def rename(self, name: str, new_name: str) -> None:
        self._call("lzc_rename", name, new_name)

    def rollback_to(self, dataset: str, snapshot: str) -> None:
        self._call("lzc_rollback_to", dataset, snapshot)

    def send_space(self, snapshot: str, base: str | None, flags: Sequence[str]) -> int:
        return int(self._call("lzc_send_space", snapshot, base, flags))

    def send(self, snapshot: str, base: str | None, fd: int, flags: Sequence[str]) -> None:
        self._call("lzc_send", snapshot, base, fd, flags)

    def receive_resumable(self, snapshot: str, origin: str | None, fd: int) -> None:
        self._call("lzc_receive_resumable", snapshot, fd, force=False, origin=os.fsencode(origin) if origin else None)

    def _call(self, function: str, *arguments: Any, **options: Any) -> Any:
        """Call pyzfs, which takes names as bytes."""
        encoded = [os.fsencode(value) if isinstance(value, str) else value for value in arguments]
        try:
            return getattr(self._pyzfs, function)(*encoded, **options)
        except self._error as error:
            raise OSError(error.errno, error.message) from error
