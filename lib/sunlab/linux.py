"""Linux system calls that Python's standard library lacks: namespaces, mounts, reboot and the wait for any process.

Sources: unshare(2), setns(2), mount(2), umount2(2), pivot_root(2), reboot(2), sethostname(2), prctl(2).
"""

import contextlib
import ctypes
import os
import select

from sunlab.process_calls import open_pidfd

_libc = ctypes.CDLL(None, use_errno=True)

CLONE_NEWNS = 0x00020000
CLONE_NEWCGROUP = 0x02000000
CLONE_NEWUTS = 0x04000000
CLONE_NEWIPC = 0x08000000
CLONE_NEWPID = 0x20000000
CLONE_NEWNET = 0x40000000
MS_RDONLY = 1
MS_NOSUID = 2
MS_NODEV = 4
MS_NOEXEC = 8
MS_REMOUNT = 32
MS_NOATIME = 1024
MS_BIND = 4096
MS_REC = 16384
MS_PRIVATE = 1 << 18
MS_SHARED = 1 << 20
MNT_FORCE = 1
MNT_DETACH = 2
_PIVOT_ROOT = {"x86_64": 155, "aarch64": 41}
_PR_CAPBSET_DROP = 24
_RESTART = 0x01234567
_HALT = 0xCDEF0123
EXIT_TIMEOUT_S = 10.0


def _raise_on_error(result: int, operation: str) -> None:
    if result != 0:
        number = ctypes.get_errno()
        raise OSError(number, f"{operation}: {os.strerror(number)}")


def unshare(flags: int) -> None:
    _raise_on_error(_libc.unshare(flags), "unshare")


class in_network:
    """Context manager that moves this thread into the network namespace at a path. Sockets created there stay there."""

    def __init__(self, netns: str) -> None:
        self._netns = netns

    def __enter__(self) -> None:
        with open(self._netns, "rb") as other:
            self._own = open("/proc/thread-self/ns/net", "rb")
            _raise_on_error(_libc.setns(other.fileno(), CLONE_NEWNET), f"setns {self._netns}")

    def __exit__(self, *_: object) -> None:
        with self._own:
            _raise_on_error(_libc.setns(self._own.fileno(), CLONE_NEWNET), "setns")


def mount(source: str, target: str, kind: str = "", flags: int = 0, options: str = "") -> None:
    _raise_on_error(
        _libc.mount(source.encode(), target.encode(), kind.encode(), ctypes.c_ulong(flags), options.encode()),
        f"mount {source} on {target}",
    )


def umount(target: str, flags: int = 0) -> None:
    _raise_on_error(_libc.umount2(target.encode(), flags), f"umount {target}")


def pivot_root(new: str, old: str) -> None:
    number = _PIVOT_ROOT[os.uname().machine]
    _raise_on_error(_libc.syscall(number, new.encode(), old.encode()), f"pivot_root {new}")


def change_root(root: str) -> None:
    """Make `root` the root of this mount namespace, and detach all other mounts. Its /run must be writable."""
    os.makedirs(f"{root}/run/old")
    pivot_root(root, f"{root}/run/old")
    os.chdir("/")
    umount("/run/old", MNT_DETACH)
    os.rmdir("/run/old")


def drop_capability(number: int) -> None:
    """Remove a capability from the bounding set, so that no program that this process executes has it."""
    unused = ctypes.c_ulong(0)
    _raise_on_error(_libc.prctl(_PR_CAPBSET_DROP, ctypes.c_ulong(number), unused, unused, unused), "prctl")


def sethostname(name: str) -> None:
    _raise_on_error(_libc.sethostname(name.encode(), len(name)), "sethostname")


def enter_real_time_class() -> None:
    """Move this process into the real-time class, so that busy programs do not delay it.

    This is for processes that stand in for hardware or a kernel thread. Such a process must never busy-wait. If the
    change is not permitted, the process keeps its class.
    """
    with contextlib.suppress(PermissionError):
        os.sched_setscheduler(0, os.SCHED_RR, os.sched_param(os.sched_get_priority_min(os.SCHED_RR)))


def syncfs(path: str) -> None:
    """Flush the file system that contains the given path."""
    descriptor = os.open(path, os.O_RDONLY)
    try:
        _raise_on_error(_libc.syncfs(descriptor), f"syncfs {path}")
    finally:
        os.close(descriptor)


def restart() -> None:
    """Reset this pid namespace: its init dies of SIGHUP, and all its processes die at once (reboot(2))."""
    _raise_on_error(_libc.reboot(ctypes.c_int(_RESTART)), "reboot")


def power_off() -> None:
    """Like `restart`, but the init dies of SIGINT."""
    _raise_on_error(_libc.reboot(ctypes.c_int(_HALT - (1 << 32))), "reboot")


def wait_for_exit(pid: int) -> None:
    """Wait until the process has exited.

    An init exits only when its namespace is empty. Raises RuntimeError after 10 s.
    """
    if not exits_within(pid, EXIT_TIMEOUT_S):
        raise RuntimeError(f"process {pid} did not die within {EXIT_TIMEOUT_S:g} s of SIGKILL")


def exits_within(pid: int, within_s: float) -> bool:
    try:
        handle = open_pidfd(pid)
    except ProcessLookupError:
        return True
    result = select.select([handle], [], [], within_s)[0]
    os.close(handle)
    return bool(result)
