"""Decides whether a command has answered a question. "Could not find out" must never become an empty answer.

A command has answered if it has succeeded, or has ended by itself with a message that its adapter knows, such as "no
such pool". Whatever else it has printed may be incomplete.
"""

from collections.abc import Sized

from sundog.messages import msg
from sundog.system.run import CommandFailed, CommandResult, describe_command

#: The errors of zfs(8) for a path that is missing, or is not on ZFS (libzfs_util.c, zfs_path_to_zhandle).
NO_DATASET_AT_PATH = ("not a ZFS", "No such file", "Not a directory", "does not exist")


def is_cut_off(result: CommandResult) -> bool:
    """Return whether a timeout or a signal has ended the command."""
    return result.timed_out or result.rc < 0


def require_end(result: CommandResult) -> CommandResult:
    """Return the result of a command whose exit status is itself an answer. Raises CommandFailed."""
    if is_cut_off(result):
        raise CommandFailed(result)
    return result


def require_answer(result: CommandResult, *known_errors: str) -> CommandResult:
    """Return the result of a command that has succeeded, or has printed one of these phrases. Raises CommandFailed."""
    if not result.ok and not any(phrase in require_end(result).said for phrase in known_errors):
        raise CommandFailed(result)
    return result


def require_rows[Rows: Sized](result: CommandResult, rows: Rows) -> Rows:
    """Return the rows of a listing. Raises CommandFailed if there is output, and no row of it was understood."""
    if not rows and result.out.strip():
        error = CommandFailed(result)
        error.what = msg("the output of '{command}' is not understood", command=describe_command(result.argv))
        raise error
    return rows
