"""Runs an operator's command as a user of the host. Nothing is assumed about the command's output or exit status.

The command gets the environment that SMF gives its methods, not the one in which the host's own commands run.
"""

import os
import pwd
from collections.abc import Mapping, Sequence
from typing import Any

from sundog.system import _accounts, _untrusted, process
from sundog.system.run import CommandResult, run, spawn

#: A command that prints this much is killed.
MAX_OUTPUT_BYTES = _untrusted.Report.MAX_BYTES
PATH = "/usr/sbin:/usr/bin"
LOGIN_SCRIPT = _accounts.LOGIN_SCRIPT


def start_as(
    user: process.Account,
    folder: str,
    argv: Sequence[str],
    environment: Mapping[str, str],
    streams: process.Streams | None = None,
) -> int:
    """Start a command as `user`, in the user's project and with the user's privileges, as after a login. Return its
    pid.

    If the host refuses the project or the privileges, the process prints the reason and exits with status 126.
    """
    locale = f"LC_CTYPE={environment['LC_CTYPE']}" if "LC_CTYPE" in environment else "-"
    own = pwd.struct_passwd(("root", "x", os.geteuid(), os.getegid(), "", "/", ""))
    return process.start_as(own, folder, [*_accounts.build_login(user.pw_name, locale), *argv], environment, streams)


def spawn_as(user: Any, argv: Sequence[str], stdin: int | None, out: int, err: int) -> int:
    """Start a command as `run_as` does, and return its pid. Raises OSError."""
    if user is None:
        return spawn(argv, stdin, out, err, {"PATH": PATH})
    environment = {"PATH": PATH, "HOME": user.pw_dir, "LOGNAME": user.pw_name, "USER": user.pw_name}
    return start_as(user, "/", argv, environment, (None, out, err))


def run_as(user: Any, argv: Sequence[str], *, timeout_s: float) -> CommandResult:
    """Run a command as `user`, an entry of passwd(5), or as the current user if that is None.

    Only the ends of the output are kept, unless `argv` has other limits (system/_untrusted.py).
    """

    def start(args: Sequence[str], stdin: int | None, out: int, err: int) -> int:
        return spawn_as(user, args, stdin, out, err)

    return run(argv, timeout_s=timeout_s, start=start, most=MAX_OUTPUT_BYTES)
