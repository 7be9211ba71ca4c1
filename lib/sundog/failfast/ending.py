"""How failfast ends this host: uadmin(2), and beside it a child that waits since the start to become uadmin(8).

A panic stops nothing, needs no disk, and no process has to be made for it. Standard library only, as server.py.
"""

from __future__ import annotations

import ctypes
import os
import signal
import time

UADMIN = "/sbin/uadmin"
#: uadmin(2): command and function of what a host can be told to do. A_REBOOT, A_DUMP; AD_BOOT.
EXPIRIES = {"reset": (1, 1), "panic": (5, 1)}
PRESET = "panic"
#: A_DUMP, AD_NOSYNC: changes the next panic.
NOSYNC = (5, 7)
GLOBAL_ZONEID = 0
IN_A_ZONE = "this is a non-global zone, which cannot be a node: a zone cannot panic when its lease expires"
USE_GLOBAL_ZONE = "run Sundog in the global zone, where it can fail this zone over as a resource"

_TRY_AGAIN_S = 0.2
_REBOOTS_WITHIN_S = 0.05  # half of the shortest guard of a lease
_libc = ctypes.CDLL(None, use_errno=True)
_call = getattr(_libc, "uadmin", None)


class Ready:
    """A child that waits to become uadmin(8): no process has to be made when the process table is full.

    Orders are signals, for which the kernel needs no memory; a pipe tells the child that failfast has ended.
    """

    ORDERS = {signal.SIGUSR1: "reset", signal.SIGUSR2: "panic"}

    def __init__(self) -> None:
        ended, self._held = os.pipe()
        self.pid = os.fork()
        if self.pid == 0:
            os.setpgid(0, 0)
            os.close(self._held)
            self._wait(ended)
        os.close(ended)

    def _wait(self, ended: int) -> None:
        """In the child. SMF's SIGTERM goes to it as well: it stays as long as failfast."""
        signal.signal(signal.SIGTERM, signal.SIG_IGN)
        for number in self.ORDERS:
            signal.signal(number, self._become)
        os.read(ended, 1)
        os._exit(0)

    def _become(self, number: int, frame: object) -> None:
        try:
            words = EXPIRIES[self.ORDERS[signal.Signals(number)]]
            uadmin(*words)
            os.execve(UADMIN, [UADMIN, *map(str, words)], {"PATH": "/usr/sbin:/usr/bin"})
        finally:
            os._exit(1)

    def go(self, how: str) -> None:
        try:
            os.kill(self.pid, next(number for number, name in self.ORDERS.items() if name == how))
        except OSError:
            pass  # it has gone already, and failed


def is_in_non_global_zone() -> bool:
    """There the kernel refuses A_DUMP (zone.c, zone_kadmin)."""
    return hasattr(_libc, "getzoneid") and _libc.getzoneid() != GLOBAL_ZONEID


def uadmin(command: int, function: int) -> bool:
    """The system call, which needs no disk; a host in trouble may not have one. False: it failed, or libc lacks it."""
    return _call is not None and _call(command, function, None) == 0


def run_uadmin(command: int, function: int) -> bool:
    """The same by uadmin(8)."""
    try:
        pid = os.posix_spawn(UADMIN, [UADMIN, str(command), str(function)], {"PATH": "/usr/sbin:/usr/bin"}, setpgroup=0)
        return os.waitpid(pid, 0)[1] == 0
    except OSError:
        return False


def reset(how: str = PRESET, ready: Ready | None = None) -> None:
    """End this host at once, stopping nothing (uadmin(2)). Comes back only if that failed.

    A_DUMP stops the processors first. A_REBOOT lets them write on while a device is being attached, up to 3 s, and on
    x86 libc first loads libscf and asks svc.configd, which may need a disk. So the child calls it, and a host that is
    still there a moment later ends by A_DUMP. Without a child this is a second guard, which lets failfast act first.
    """
    if how == "reset":
        if ready is not None:
            ready.go(how)
        time.sleep(_REBOOTS_WITHIN_S if ready is not None else 2 * _REBOOTS_WITHIN_S)
    uadmin(*EXPIRIES["panic"])
    if ready is not None:
        if how != "reset":
            ready.go("panic")
        time.sleep(_TRY_AGAIN_S)
    run_uadmin(*EXPIRIES["panic"])


def flush_nothing_in_a_panic() -> str:
    """Else a panic writes what UFS holds, for seconds, and perhaps after this host's lease (panic.c, vfs_syncall).

    Returns "", or why the call failed. It takes the same privilege as the panic, so that would fail too.
    """
    if _call is not None:
        return "" if uadmin(*NOSYNC) else f"uadmin(A_DUMP, AD_NOSYNC): {os.strerror(ctypes.get_errno())}"
    return "" if run_uadmin(*NOSYNC) else f"libc has no uadmin(2), and '{UADMIN} 5 7' failed"
