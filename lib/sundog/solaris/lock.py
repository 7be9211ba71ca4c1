"""Locks on files, which are released when the process ends, however it ends.

A user who can read a file can keep a lock on it, so lock files are created for their owner alone.
"""

import _thread
import contextlib
import errno
import fcntl
import os
from typing import BinaryIO, Iterator

from sundog.errors import ConfigProblem

_TAKEN = (errno.EACCES, errno.EAGAIN)
#: On Solaris flock is made of fcntl locks. They belong to the process: they do not keep its threads apart, and closing
#: any descriptor of the file releases them. So only the thread that has the file's lock here may open the file.
_thread_locks: dict[str, "_thread.LockType"] = {}
#: Held while `is_locked` has a file open.
_testing = _thread.allocate_lock()


class OnlyOne:
    """Held from here on. Raises ConfigProblem, with `taken` and `remedy`, if another process has it; OSError.

    `earlier` is the file that earlier releases locked, which users could open and may still hold a read lock on. A
    read lock of our own on it excludes a process of such a release, and does not conflict with theirs.
    """

    def __init__(self, path: str, taken: str, remedy: str, earlier: str = "") -> None:
        self._files: list[BinaryIO] = []
        try:
            self._lock(os.open(path, os.O_RDWR | os.O_CREAT, 0o600), fcntl.LOCK_EX, taken, remedy)
            if earlier and os.path.exists(earlier):
                self._lock(os.open(earlier, os.O_RDONLY), fcntl.LOCK_SH, taken, remedy)
        except (OSError, ConfigProblem):
            self.close()
            raise

    def _lock(self, descriptor: int, kind: int, taken: str, remedy: str) -> None:
        self._files.append(os.fdopen(descriptor, "rb"))
        if os.fstat(descriptor).st_mode & 0o077:
            os.fchmod(descriptor, 0o600)
        try:
            fcntl.lockf(descriptor, kind | fcntl.LOCK_NB)
        except OSError as error:
            if error.errno in _TAKEN:
                raise ConfigProblem(taken, remedy) from None
            raise

    def close(self) -> None:
        for file in self._files:
            file.close()


@contextlib.contextmanager
def exclusive(path: str, wait: bool) -> Iterator[bool]:
    """Keep other threads and processes out; yields whether the lock was taken.

    It is not taken if somebody has it and `wait` is false, or if the file cannot be created, as in a full /var/run.
    """
    with _testing:
        thread_lock = _thread_locks.setdefault(path, _thread.allocate_lock())
    if not thread_lock.acquire(wait):
        yield False
        return
    with contextlib.ExitStack() as held:
        held.callback(thread_lock.release)
        try:
            with _testing:
                descriptor = os.open(path, os.O_RDWR | os.O_CREAT, 0o600)
            held.callback(os.close, descriptor)
            fcntl.flock(descriptor, fcntl.LOCK_EX if wait else fcntl.LOCK_EX | fcntl.LOCK_NB)
            taken = True
        except OSError:
            taken = False
        yield taken


def is_locked(path: str) -> bool:
    """Whether a thread of this process, or another process, is inside `exclusive(path)`."""
    with _testing:
        if path in _thread_locks and _thread_locks[path].locked():
            return True
        try:
            descriptor = os.open(path, os.O_RDONLY)
        except OSError:
            return False
        try:
            fcntl.flock(descriptor, fcntl.LOCK_SH | fcntl.LOCK_NB)
        except OSError as error:
            return error.errno in _TAKEN
        finally:
            os.close(descriptor)
        return False
