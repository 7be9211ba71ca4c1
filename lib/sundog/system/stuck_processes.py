"""Tracks commands that were killed but have not exited, because they are blocked on a device in the kernel.

This process started the commands, so there is one list for the whole process. Threads share it without a lock: a pid is
removed from the list before it is waited for, so no two threads wait for the same pid.
"""

from collections.abc import Sequence

from sundog.system import process

_killed: dict[int, tuple[str, ...]] = {}
_abandoned: list[int] = []  # the killed processes for which no thread waits any more


def add(pid: int, argv: Sequence[str]) -> None:
    """Record a process that is being sent SIGKILL. The sender still waits for its exit."""
    _killed[pid] = tuple(argv)


def abandon(pid: int) -> None:
    """Record that the sender no longer waits for the process. The next query checks whether it has exited."""
    _abandoned.append(pid)


def discard(pid: int) -> None:
    """Forget a process that has exited."""
    _killed.pop(pid, None)


def pids_of_command(argv: Sequence[str]) -> list[int]:
    """Return the pids of the stuck processes that run exactly this command."""
    _reap()
    return sorted(pid for pid, args in list(_killed.items()) if args == tuple(argv))


def pids_using_path(path: str) -> list[int]:
    """Return the pids of the stuck processes that have `path` among their arguments."""
    _reap()
    return sorted(pid for pid, args in list(_killed.items()) if path in args)


def _reap() -> None:
    for _ in range(len(_abandoned)):
        try:
            pid = _abandoned.pop(0)
        except IndexError:
            # Another thread is checking the remaining processes.
            return
        if process.wait(pid, 0) is not None:
            discard(pid)
        else:
            _abandoned.append(pid)
