"""Starts the method server for the coordinator, or keeps it running."""

import contextlib
import math
import os
import stat
import time
from typing import Collection

from sundog._compat.method_server.files import DIRECTORY, FAILED, REQUESTS, TURNED_OFF
from sundog.directories import make_directory
from sundog.system import process
from sundog.system.run import ENVIRONMENT

#: The server gets a process contract of its own. SMF signals the coordinator's whole contract, and does not start the
#: next coordinator until that is empty.
CTRUN = "/usr/bin/ctrun"
COMMAND = (CTRUN, "-l", "none", "/usr/lib/sundog/python", "-S", "-m", "sundog._compat.method_server.main")
#: The methods need these to use a server.
SHELL_TOOLS = ("/usr/bin/mkfifo", "/usr/bin/setpgrp")


def is_available() -> bool:
    """Return whether this host can have a method server. Linux cannot."""
    return all(map(os.path.exists, (CTRUN, *SHELL_TOOLS)))


def is_turned_off(directory: str = DIRECTORY) -> bool:
    """Return whether methods avoid the server, because an operator says so or because it has failed."""
    return os.path.exists(TURNED_OFF) or os.path.exists(f"{directory}/{FAILED}")


def keep_running(seconds: float, directory: str = DIRECTORY) -> bool:
    """Tell the server to wait this long for a method. Return False if no server runs. Never blocks."""
    return _send(b"stay %d\n" % math.ceil(seconds), directory)


def dismiss(directory: str = DIRECTORY) -> None:
    """Tell the server, if one runs, to exit when its methods have ended. Never blocks."""
    _send(b"leave\n", directory)


def _send(line: bytes, directory: str) -> bool:
    try:
        descriptor = os.open(f"{directory}/{REQUESTS}", os.O_WRONLY | os.O_NONBLOCK)
        try:
            if not stat.S_ISFIFO(os.fstat(descriptor).st_mode):
                return False  # a method's shell has created a file, by opening the FIFO just after its removal
            os.write(descriptor, line)
        finally:
            os.close(descriptor)
    except OSError:
        return False
    return True


def create_requests(directory: str = DIRECTORY) -> int:
    """Create the FIFO of requests for a new server, and return its descriptor. Raises OSError.

    From now on methods wait for that server, instead of each repeating its imports.
    """
    path = f"{directory}/{REQUESTS}"
    make_directory(directory, 0o700)
    with contextlib.suppress(FileNotFoundError):
        os.unlink(path)
    os.mkfifo(path, 0o600)
    return os.open(path, os.O_RDWR)


def start_server(requests: int, seconds: float, type_names: Collection[str]) -> None:
    """Start a server for these resource types, which waits this long for a method. Raises OSError."""
    argv = [*COMMAND, str(time.time()), str(seconds), *type_names]
    process.wait(process.start(argv, ENVIRONMENT, (requests, 2, 2)))
