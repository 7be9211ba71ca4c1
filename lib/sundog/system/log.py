"""Writes lines to standard error, which SMF redirects to the service's log file below /var."""

import os

from sundog.text import printable


def sanitize(text: str) -> str:
    """Return `text` without the control characters that a terminal would interpret."""
    return printable(text, keep="\n\t")


def write_lines(lines: bytes) -> None:
    os.write(2, lines)


def log(text: str) -> None:
    """Write a line to the log, and ignore errors: a full or failing disk must not stop the caller.

    This bypasses sys.stderr, whose unwritten buffer would fail again at exit and change the exit status.
    """
    try:
        write_lines(f"{sanitize(text)}\n".encode("utf-8", "backslashreplace"))
    except OSError:
        pass
