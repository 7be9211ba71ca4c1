"""File locks that are released when the process exits, for whatever reason.

Any user who can read a file can hold a lock on it, so lock files are accessible only to their owner.
"""

import contextlib
import errno
import fcntl
import os
import threading
from collections.abc import Iterator

from sundog.errors import ConfigProblem

_LOCK_BUSY_ERRNOS = (errno.EACCES, errno.EAGAIN)
#: On Solaris, flock is implemented with fcntl locks. These belong to the process: they do not exclude its threads from
#: each other, and closing any descriptor of the file releases them. So a thread must hold the file's entry in this
#: table before it opens the file.
_thread_locks: dict[str, threading.Lock] = {}
#: Held while `is_locked` has a file open.
_probe_lock = threading.Lock()


class SingleInstanceLock:
    """A lock that allows only one instance of a program. It is held from construction until `close`.

    Raises ConfigProblem with the message `taken` and `remedy` if another process holds the lock, and OSError.
    """

    def __init__(self, path: str, taken: str, remedy: str) -> None:
        self._file = os.fdopen(os.open(path, os.O_RDWR | os.O_CREAT, 0o600), "rb")
        try:
            if os.fstat(self._file.fileno()).st_mode & 0o077:
                os.fchmod(self._file.fileno(), 0o600)
            fcntl.lockf(self._file, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except OSError as error:
            self.close()
            if error.errno in _LOCK_BUSY_ERRNOS:
                raise ConfigProblem(taken, remedy) from None
            raise

    def close(self) -> None:
        self._file.close()


def has_instance(path: str) -> bool:
    """Return whether another process holds the `SingleInstanceLock` at `path`. The test itself takes no lock."""
    try:
        descriptor = os.open(path, os.O_RDWR)
    except OSError:
        return False
    try:
        os.lockf(descriptor, os.F_TEST, 0)
    except OSError as error:
        return error.errno in _LOCK_BUSY_ERRNOS
    finally:
        os.close(descriptor)
    return False


@contextlib.contextmanager
def exclusive_lock(path: str, wait: bool) -> Iterator[bool]:
    """Lock out other threads and processes, and yield whether the lock was acquired.

    The lock is not acquired if it is held and `wait` is false, or if the file cannot be created, as in a full /var/run.
    """
    with _probe_lock:
        thread_lock = _thread_locks.setdefault(path, threading.Lock())
    if not thread_lock.acquire(wait):
        yield False
        return
    with contextlib.ExitStack() as cleanup:
        cleanup.callback(thread_lock.release)
        try:
            with _probe_lock:
                descriptor = os.open(path, os.O_RDWR | os.O_CREAT, 0o600)
            cleanup.callback(os.close, descriptor)
            fcntl.flock(descriptor, fcntl.LOCK_EX if wait else fcntl.LOCK_EX | fcntl.LOCK_NB)
            acquired = True
        except OSError:
            acquired = False
        yield acquired


def is_locked(path: str) -> bool:
    """Return whether a thread of this process, or another process, holds the lock that `exclusive_lock` takes on
    `path`.
    """
    with _probe_lock:
        if path in _thread_locks and _thread_locks[path].locked():
            return True
        try:
            descriptor = os.open(path, os.O_RDONLY)
        except OSError:
            return False
        try:
            fcntl.flock(descriptor, fcntl.LOCK_SH | fcntl.LOCK_NB)
        except OSError as error:
            return error.errno in _LOCK_BUSY_ERRNOS
        finally:
            os.close(descriptor)
        return False
