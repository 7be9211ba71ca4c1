"""Protects a command's standard output: escapes characters that the locale cannot encode, and reports write errors."""

import errno
import io
import os
import sys
from collections.abc import Callable

from sundog.system.log import log

FAILED = 1


def run_with_output(program: str, command: Callable[[], int]) -> int:
    """Call `command`, which prints. Return its exit status, or `FAILED` if its output cannot be written.

    A closed pipe, as in `sundog log | head`, is not reported.
    """
    if sys.stdout is None:
        # Standard output is closed, so the next file that is opened would take its descriptor.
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
        # The unwritten buffer would fail again when the process exits.
        os.dup2(os.open(os.devnull, os.O_WRONLY), 1)
        return FAILED
