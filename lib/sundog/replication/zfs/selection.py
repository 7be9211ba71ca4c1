"""Chooses the ZFS adapter for this host: libzfs_core by pyzfs, else libzfs_core by ctypes, else the zfs command."""

import contextlib

from sundog.messages import text_of
from sundog.replication.zfs.command import CommandZfs
from sundog.replication.zfs.dialect import ZfsDialect, detect_dialect
from sundog.replication.zfs.interface import Zfs, ZfsError, ZfsFailure
from sundog.system.run import run

IMPLEMENTATIONS = ("pyzfs", "ctypes", "command")


def open_zfs(implementation: str | None = None) -> Zfs:
    """Return the best adapter, or the one of IMPLEMENTATIONS that is named.

    A daemon calls this once, before its first thread, because pyzfs may fork while it loads. Raises SundogError.
    """
    dialect = detect_dialect(run)
    if implementation is None:
        for candidate in IMPLEMENTATIONS[:-1]:
            with contextlib.suppress(ZfsError):
                return _open_library(dialect, candidate)
    if implementation in (None, "command"):
        return CommandZfs(dialect)
    return _open_library(dialect, str(implementation))


def _open_library(dialect: ZfsDialect, implementation: str) -> Zfs:
    action = "use libzfs_core by"
    # A library beside a command that cannot resume is too old, or belongs to another ZFS.
    if dialect.is_solaris or not dialect.capabilities.can_resume or implementation not in IMPLEMENTATIONS:
        raise ZfsError(ZfsFailure.UNSUPPORTED, action, implementation)
    # Imported late, so that a start method on other hosts does not pay for ctypes.
    from sundog.replication.zfs.ctypes_binding import CtypesBinding
    from sundog.replication.zfs.library import LibraryZfs
    from sundog.replication.zfs.pyzfs_binding import PyzfsBinding

    try:
        return LibraryZfs(dialect, PyzfsBinding() if implementation == "pyzfs" else CtypesBinding())
    except OSError as error:
        raise ZfsError(ZfsFailure.UNSUPPORTED, action, implementation, text_of(error)) from error
