"""Chooses the directory for a temporary file. Any user can fill /tmp, and `tempfile` tests it only once."""

import contextlib
import os
import tempfile

_SPARE_DIRECTORIES = ("/var/run", "/var/tmp")
_MIN_FREE_BYTES = 16 << 20


def find_scratch_directory() -> str | None:
    """Return the first writable directory that has space now, or None, with which `tempfile` uses its default."""
    for directory in (tempfile.gettempdir(), *_SPARE_DIRECTORIES):
        with contextlib.suppress(OSError):
            space = os.statvfs(directory)
            if space.f_bavail * space.f_frsize >= _MIN_FREE_BYTES and os.access(directory, os.W_OK):
                return directory
    return None
