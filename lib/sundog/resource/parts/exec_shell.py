"""Starts the shell for a command of an `exec` resource on the host, and interprets a command's exit status."""

import contextlib
import os
import pwd
import signal
from collections.abc import Mapping

from sundog.errors import ConfigProblem
from sundog.kinds import CommandAbsent, CommandRefused, CommandStatus
from sundog.messages import msg, msg_in
from sundog.system import _accounts, process
from sundog.system.run_as_user import start_as

SHELL = "/sbin/sh" if os.path.exists("/sbin/sh") else "/bin/sh"
_ACTION_NAMES = {
    "start": msg_in("kind of command", "start"),
    "stop": msg_in("kind of command", "stop"),
    "drill": msg_in("kind of command", "drill"),
}


def make_command_error(
    action: str, command: str, status: int | None, timeout_s: float, log_description: str
) -> CommandStatus:
    """Return the error for a command that has failed, or that has timed out if `status` is None."""
    if status is None:
        return CommandStatus(
            msg(
                "{action} command {program} timed out after {timeout_s:g} s",
                action=_ACTION_NAMES.get(action, action),
                program=program_name(command),
                timeout_s=timeout_s,
            ),
            msg("raise stop_timeout")
            if action == "stop"
            else msg("append '&' if it is a server that stays in the foreground, or raise timeout"),
        )
    problem = (
        msg(
            "{action} command {program} was killed by signal {signal}",
            action=_ACTION_NAMES.get(action, action),
            program=program_name(command),
            signal=-status,
        )
        if status < 0
        else msg(
            "{action} command {program} failed with status {status}",
            action=_ACTION_NAMES.get(action, action),
            program=program_name(command),
            status=status,
        )
    )
    return error_class_for(status)(
        problem,
        msg("see its output in {log_description}", log_description=log_description),
    )


def program_name(command: str) -> str:
    """Return the first word of a command for error messages. The arguments may contain secrets."""
    return (command.split() or [""])[0]


def error_class_for(status: int) -> type[CommandStatus]:
    """Return the error class for an exit status. From 128 up, the shell reports that a signal killed its child."""
    if status in (126, 127):
        return CommandAbsent
    return CommandRefused if 0 < status < 128 else CommandStatus


def kill_process_group(pid: int) -> None:
    """Kill a process group. illumos reports a group whose processes have all exited as missing."""
    with contextlib.suppress(ProcessLookupError):
        os.killpg(pid, signal.SIGKILL)


def spawn_shell(
    command: str, user: str | None, variables: Mapping[str, str] = {}, account: pwd.struct_passwd | None = None
) -> int:
    """Start a shell that runs `command`, as `user` if one is given, and return its pid. Raises ConfigProblem.

    `account` stands in for a user whom the host no longer knows.
    """
    argv = [SHELL, "-c", command]
    environment = {name: value for name, value in os.environ.items() if not name.startswith("PYTHON")}
    environment.update(variables)
    entry = account or look_up_user(user)
    if entry is None:
        return process.start(argv, environment)
    environment.update(HOME=entry.pw_dir, LOGNAME=entry.pw_name, USER=entry.pw_name)
    return start_as(entry, entry.pw_dir if os.path.isdir(entry.pw_dir) else "/", argv, environment)


def look_up_user(user: str | None):  # type: ignore[no-untyped-def]
    """Return the user's passwd entry, or None if no user is given. Raises ConfigProblem."""
    if user is None:
        return None
    try:
        return _accounts.find_user(user)
    except KeyError:
        raise ConfigProblem(
            msg("there is no user {user} on this host", user=user),
            msg("check the name and the name service, or run 'useradd {user}'", user=user),
        ) from None
