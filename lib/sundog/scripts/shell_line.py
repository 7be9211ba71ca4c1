"""Turns an operator's command and its variables into a line for the shell.

A distributed script runs in its own folder, so that it finds the files beside it. The installed scripts are private to
root, because they may contain passwords. A command of another user therefore runs in a copy that only this user can
read.
"""

import contextlib
import os
import shlex
import sys
from collections.abc import Mapping

from sundog.atomic_files import write_atomically
from sundog.config.script_files import script_of
from sundog.directories import RUN, make_directory
from sundog.errors import SundogError
from sundog.kinds import CARRIED
from sundog.messages import join, msg, strerror

USER_COPIES = f"{RUN}/scripts"
_SYSTEM_PATH = ("/usr/sbin", "/usr/bin")
_SHELL_OPERATORS = frozenset(";&|()")


def shell_line(command: str, user: str | None, variables: Mapping[str, str] = {}, replaces_shell: bool = False) -> str:
    """Return the line that runs `command` with these additional variables. Raises SundogError.

    With `replaces_shell`, a simple command keeps the shell's pid.
    """
    steps = []
    if variables:
        steps.append("export " + " ".join(f"{name}={shlex.quote(value)}" for name, value in variables.items()))
    script = script_of(command)
    if script:
        path = _copy_for_user(script, user) if user and user != "root" else installed_path(script)
        steps.append(f"cd {shlex.quote(os.path.dirname(path))} || exit 127")
        command = shlex.quote(path) + command[len(script) :]
    if replaces_shell and _SHELL_OPERATORS.isdisjoint(command.replace(">&", "")):
        command = f"exec {command}"
    return join("; ", [*steps, command])


def installed_path(script: str) -> str:
    return os.path.join(CARRIED, script)


def clusterpro_search_path() -> str:
    """Return a PATH with the clp commands. The IPS package has them in /usr/sbin, and the wheel beside its Python."""
    beside_python = os.path.dirname(sys.executable)
    has_commands = beside_python not in _SYSTEM_PATH and os.path.exists(os.path.join(beside_python, "clpstat"))
    return ":".join([*_SYSTEM_PATH, *([beside_python] if has_commands else [])])


def _copy_for_user(script: str, user: str) -> str:
    """Update the user's copy of the script's folder, and return the script's path there.

    The directories stay root's, so that the user cannot redirect what root writes.
    """
    from sundog.system._accounts import find_user

    top = os.path.join(USER_COPIES, user)
    try:
        uid = find_user(user).pw_uid
        for folder, _, names in os.walk(installed_path(os.path.dirname(script))):
            copy = os.path.join(top, os.path.relpath(folder, CARRIED))
            make_directory(copy, 0o755)
            for name in names:
                with contextlib.suppress(FileNotFoundError):  # the temporary file of a configuration change
                    _update_copy(os.path.join(folder, name), os.path.join(copy, name), uid)
    except KeyError:
        if os.path.exists(os.path.join(top, script)):  # the start has made this copy, before a name service failed
            return os.path.join(top, script)
        raise SundogError(
            msg("there is no user {user} on this host", user=user),
            msg("useradd {user}, or correct the name", user=user),
        ) from None
    except OSError as error:
        raise SundogError(
            msg("cannot copy {script} for user {user}: {error}", script=script, user=user, error=strerror(error)),
            f"df -h {RUN}",
        ) from None
    return os.path.join(top, script)


def _update_copy(source: str, target: str, uid: int) -> None:
    with open(source, "rb") as original:
        wanted = os.fstat(original.fileno())
        with contextlib.suppress(FileNotFoundError):
            present = os.stat(target)
            if (present.st_mtime_ns, present.st_size, present.st_uid) == (wanted.st_mtime_ns, wanted.st_size, uid):
                return
        times_ns = wanted.st_atime_ns, wanted.st_mtime_ns
        write_atomically(target, original.read(), 0o500, sync=False, owner=(uid, -1), times_ns=times_ns)
