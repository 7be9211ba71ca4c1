"""Standard output of a command: what the locale has no character for is escaped, what cannot be written is told."""

import errno
import io
import os
import sys
from typing import Callable

from sundog.solaris.log import log

FAILED = 1


def printing(program: str, command: Callable[[], int]) -> int:
    """Run what prints; its exit status, or FAILED when its output cannot be written.

    A reader that has gone has heard enough, as in `sundog log | head`: that is not said.
    """
    if sys.stdout is None:
        # Called with standard output closed: whatever is opened next would take its place.
        sys.stdout = os.fdopen(os.open(os.devnull, os.O_WRONLY), "w")
    if isinstance(sys.stdout, io.TextIOWrapper):
        sys.stdout.reconfigure(errors="backslashreplace")
    try:
        status = command()
        sys.stdout.flush()
        return status
    except OSError as error:
        if error.errno != errno.EPIPE:
            log(f"{program}: {error.filename or 'standard output'}: {error.strerror}")
        # What is still to be written would fail again when the process ends.
        os.dup2(os.open(os.devnull, os.O_WRONLY), 1)
        return FAILED
