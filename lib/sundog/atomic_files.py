"""Replaces a file so that a reader sees either its old or its new contents. SMF methods import this module."""

from __future__ import annotations

import os

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Iterator

TEMP_SUFFIX = ".new"
#: Leaves room for the rest of a temporary name within NAME_MAX, even with four bytes for each character.
_MAX_STEM_CHARACTERS = 56


def write_atomically(
    path: str,
    text: bytes | Iterator[bytes],
    mode: int = 0o600,
    *,
    sync: bool = True,
    owner: tuple[int, int] | None = None,
    times_ns: tuple[int, int] | None = None,
) -> None:
    """Create or replace a file. On failure, raise an OSError that names `path`, and leave no temporary file.

    With `sync`, the contents survive a crash once this returns. The umask does not reduce `mode`. `owner` is a UID and
    a GID as for chown(2), and `times_ns` are the times of access and modification.

    Several threads or processes may write the same path. A symbolic link at `path` is replaced, not followed.
    """
    directory, name = os.path.split(path)
    number = int.from_bytes(os.urandom(6), "big")
    temporary = os.path.join(directory, f"{name[:_MAX_STEM_CHARACTERS]}.{number}{TEMP_SUFFIX}")
    try:
        descriptor = os.open(temporary, os.O_WRONLY | os.O_CREAT | os.O_EXCL, mode)
        try:
            with open(descriptor, "wb") as file:
                file.writelines([text] if isinstance(text, (bytes, bytearray, memoryview)) else text)
                file.flush()
                _set_attributes(descriptor, mode, owner, times_ns)
                if sync:
                    os.fsync(descriptor)
            os.replace(temporary, path)
        except BaseException:
            _discard(temporary)
            raise
        if sync:
            sync_directory(directory)
    except OSError as error:
        if error.errno is None:
            raise
        raise OSError(error.errno, error.strerror, path) from None


def rename(path: str, new_path: str, *, sync: bool = True) -> None:
    """Give an existing file another name in its directory, replacing any file of that name."""
    os.replace(path, new_path)
    if sync:
        sync_directory(os.path.dirname(new_path))


def sync_directory(path: str) -> None:
    """Make the creation, renaming and removal of the directory's files survive a crash."""
    descriptor = os.open(path or ".", os.O_RDONLY)
    try:
        os.fsync(descriptor)
    finally:
        os.close(descriptor)


def _set_attributes(
    descriptor: int, mode: int, owner: tuple[int, int] | None, times_ns: tuple[int, int] | None
) -> None:
    # Some file systems refuse every chmod, such as ZFS with aclmode=restricted.
    if mode & ~os.fstat(descriptor).st_mode:
        os.fchmod(descriptor, mode)
    if times_ns is not None:
        os.utime(descriptor, ns=times_ns)
    if owner is not None:
        os.fchown(descriptor, *owner)


def _discard(path: str) -> None:
    try:
        os.unlink(path)
    except OSError:
        pass  # the caller reports the error that came first
