"""Runs a command of an operator's own, as one of the host's users: what it prints and how it ends is not known before.

Its environment is what SMF gives its methods, not the one in which the host's own commands are run.
"""

import os
import sys
from typing import Any, Mapping, Optional, Sequence

from sundog.solaris import process
from sundog.solaris.run import Done, run, spawn

#: Who prints so much does not come to the point, and is killed.
MOST_BYTES = 1_000_000
PATH = "/usr/sbin:/usr/bin"
LOGIN = os.path.join(os.path.dirname(os.path.abspath(__file__)), "login.py")


def start_as(
    user: process.Account,
    folder: str,
    argv: Sequence[str],
    environment: Mapping[str, str],
    streams: Optional[process.Streams] = None,
) -> int:
    """As process.start_as, and in the user's project and with the user's privileges, as after a login.

    Where the host refuses those, the process says why and exits with status 126.
    """
    if not sys.platform.startswith("sunos"):
        return process.start_as(user, folder, argv, environment, streams)
    import pwd

    locale = f"LC_CTYPE={environment['LC_CTYPE']}" if "LC_CTYPE" in environment else "-"
    words = [sys.executable, "-IS", LOGIN, user.pw_name, locale, *argv]
    return process.start_as(pwd.getpwuid(os.geteuid()), folder, words, environment, streams)


def run_as(user: Any, argv: Sequence[str], *, timeout_s: float) -> Done:
    """As run(). `user`: an entry of passwd(5), or None for whoever runs this. Of the output the beginning is kept."""

    def start(words: Sequence[str], stdin: Optional[int], out: int, err: int) -> int:
        if user is None:
            return spawn(words, stdin, out, err, {"PATH": PATH})
        environment = {"PATH": PATH, "HOME": user.pw_dir, "LOGNAME": user.pw_name, "USER": user.pw_name}
        return start_as(user, "/", words, environment, (None, out, err))

    return run(argv, timeout_s=timeout_s, start=start, most=MOST_BYTES)
