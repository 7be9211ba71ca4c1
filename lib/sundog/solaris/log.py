"""A line for the log that SMF keeps of a service: a file below /var, to which standard error leads."""

import os

from sundog.text import printable


def harmless(text: str) -> str:
    """`text`, which may quote anything, without what a terminal would obey."""
    return printable(text, keep="\n\t")


def log(text: str) -> None:
    """Say it if that can be done. A disk that is full, or fails, must stop nothing that is done besides.

    Not by sys.stderr: what that could not write fails again when the process ends, and changes its exit status.
    """
    try:
        os.write(2, f"{harmless(text)}\n".encode("utf-8", "backslashreplace"))
    except OSError:
        pass
