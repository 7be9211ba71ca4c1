"""Starts a process and waits for its exit. All of Sundog's commands are started here.

A daemon with threads must not fork on illumos, so its spawner forks for it (system/spawner.py). The process is then
not a child of the daemon: use `wait`, never os.waitpid. SMF methods and the command line start their processes
directly.
"""

import os
import signal
import threading
import time
from collections.abc import Mapping, Sequence
from typing import Any, Protocol

from sundog.system.realtime import child_spawn_options, restore_child_class

#: An entry of passwd(5), as the pwd module returns it.
Account = Any
#: The standard input (None: /dev/null), output and error of a process.
Streams = Sequence[int | None]
FOREVER = float("inf")
_FIRST_PAUSE_S = 0.001
_LONGEST_PAUSE_S = 0.02


class ProcessStarter(Protocol):
    """Starts processes on behalf of this process, and waits for them."""

    def start(
        self,
        argv: Sequence[str],
        environment: Mapping[str, str],
        streams: Streams,
        user: Account | None,
        folder: str | None,
    ) -> int: ...

    def is_parent_of(self, pid: int) -> bool: ...

    def wait(self, pid: int, within_s: float) -> int | None: ...


#: Set by spawner.enable.
spawner: ProcessStarter | None = None


def open_pipe() -> tuple[int, int]:
    """Return the read and write ends of a pipe, one of which may be passed to `start`. Raises OSError."""
    return os.pipe()


def kill_group(pid: int) -> None:
    """Kill the process group of a process for which `wait` has not yet returned a status."""
    try:
        os.killpg(pid, signal.SIGKILL)
    except ProcessLookupError:
        # illumos reports this for a group whose processes have all exited but are not yet reaped.
        pass


def start(argv: Sequence[str], environment: Mapping[str, str], streams: Streams | None = None) -> int:
    """Start `argv` in its own process group, outside the real-time class, and return its pid. Raises OSError.

    Without `streams`, the child inherits the streams of this process.
    """
    if spawner is not None:
        return spawner.start(argv, environment, streams or (0, 1, 2), None, None)
    if streams and threading.active_count() > 1:
        # An SMF method has no threads, and should not pay for importing ctypes.
        from sundog.system.spawn import posix_spawn

        return posix_spawn(argv[0], argv, environment, ends=streams, sigdef=[signal.SIGPIPE], **child_spawn_options())
    actions = [
        (os.POSIX_SPAWN_OPEN, number, os.devnull, os.O_RDONLY, 0) if fd is None else (os.POSIX_SPAWN_DUP2, fd, number)
        for number, fd in enumerate(streams or ())
    ]
    return os.posix_spawn(
        argv[0],
        list(argv),
        environment,
        setpgroup=0,
        setsigdef=[signal.SIGPIPE],
        file_actions=actions,
        **child_spawn_options(),
    )


def start_as(
    user: Account, folder: str, argv: Sequence[str], environment: Mapping[str, str], streams: Streams | None = None
) -> int:
    """Like `start`, but with the ids and groups of `user`, in the directory `folder` and in its own session."""
    if spawner is not None:
        return spawner.start(argv, environment, streams or (0, 1, 2), user, folder)
    import subprocess

    stdin, out, err = [subprocess.DEVNULL if fd is None else fd for fd in streams] if streams else (None, None, None)
    child = subprocess.Popen(
        argv,
        stdin=stdin,
        stdout=out,
        stderr=err,
        env=environment,
        cwd=folder,
        user=user.pw_uid,
        group=user.pw_gid,
        start_new_session=True,
        extra_groups=None if user.pw_uid == os.geteuid() else os.getgrouplist(user.pw_name, user.pw_gid),
    )
    child.returncode = 0  # `wait` reaps it, not subprocess
    restore_child_class(child.pid)
    return child.pid


def wait(pid: int, within_s: float = FOREVER) -> int | None:
    """Wait for a process. Return its exit status, the negated number of the signal that killed it, or None on timeout.

    The pid is no longer valid once a status has been returned.
    """
    if spawner is not None and spawner.is_parent_of(pid):
        return spawner.wait(pid, within_s)
    deadline = time.monotonic() + within_s
    pause_s = _FIRST_PAUSE_S
    while True:
        exited, status = os.waitpid(pid, 0 if within_s == FOREVER else os.WNOHANG)
        if exited:
            return os.waitstatus_to_exitcode(status)
        remaining_s = deadline - time.monotonic()
        if remaining_s <= 0:
            return None
        time.sleep(min(pause_s, remaining_s))
        pause_s = min(pause_s * 2, _LONGEST_PAUSE_S)
