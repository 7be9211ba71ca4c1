"""Resets or panics this host with uadmin(2), with a pre-forked child that can execute uadmin(8) as a fallback.

A panic stops no services, needs no disk and needs no new process. Like failfast/server.py, this module uses only the
standard library.
"""

from __future__ import annotations

import ctypes
import os
import signal
import time

UADMIN = "/sbin/uadmin"
#: The uadmin(2) command and function of each expiry action: A_REBOOT or A_DUMP, with AD_BOOT.
EXPIRIES = {"reset": (1, 1), "panic": (5, 1)}
PRESET = "panic"
#: A_DUMP with AD_NOSYNC, which only changes the behaviour of the next panic.
NOSYNC = (5, 7)
GLOBAL_ZONEID = 0
IN_A_ZONE = "this is a non-global zone, which cannot be a node: a zone cannot panic when its lease expires"
USE_GLOBAL_ZONE = "run Sundog in the global zone, where it can fail this zone over as a resource"

_TRY_AGAIN_S = 0.2
_REBOOTS_WITHIN_S = 0.05  # half of the shortest guard time of a lease
_libc = ctypes.CDLL(None, use_errno=True)
_call = getattr(_libc, "uadmin", None)


class Ready:
    """A pre-forked child that waits to reset the host, so that a reset works even if the process table is full.

    The child is triggered by a signal, for which the kernel needs no memory. It detects the exit of failfast through a
    pipe.
    """

    ORDERS = {signal.SIGUSR1: "reset", signal.SIGUSR2: "panic"}

    def __init__(self) -> None:
        parent_pipe, self._held = os.pipe()
        self.pid = os.fork()
        if self.pid == 0:
            os.setpgid(0, 0)
            os.close(self._held)
            self._wait(parent_pipe)
        os.close(parent_pipe)

    def _wait(self, parent_pipe: int) -> None:
        """Wait in the child until failfast exits. SMF sends its SIGTERM to the child too, so that signal is ignored."""
        signal.signal(signal.SIGTERM, signal.SIG_IGN)
        for number in self.ORDERS:
            signal.signal(number, self._become)
        os.read(parent_pipe, 1)
        os._exit(0)

    def _become(self, number: int, frame: object) -> None:
        try:
            args = EXPIRIES[self.ORDERS[signal.Signals(number)]]
            uadmin(*args)
            os.execve(UADMIN, [UADMIN, *map(str, args)], {"PATH": "/usr/sbin:/usr/bin"})
        finally:
            os._exit(1)

    def go(self, action: str) -> None:
        """Make the child carry out the expiry action `action`."""
        try:
            os.kill(self.pid, next(number for number, name in self.ORDERS.items() if name == action))
        except OSError:
            pass  # the child has already failed and exited


def is_in_non_global_zone() -> bool:
    """Return whether this is a non-global zone, in which the kernel refuses A_DUMP (zone.c, zone_kadmin)."""
    return hasattr(_libc, "getzoneid") and _libc.getzoneid() != GLOBAL_ZONEID


def uadmin(command: int, function: int) -> bool:
    """Call uadmin(2), which works without a disk. Return False if the call failed or libc does not have it."""
    return _call is not None and _call(command, function, None) == 0


def run_uadmin(command: int, function: int) -> bool:
    """Run uadmin(8), and return whether it succeeded."""
    try:
        pid = os.posix_spawn(UADMIN, [UADMIN, str(command), str(function)], {"PATH": "/usr/sbin:/usr/bin"}, setpgroup=0)
        return os.waitpid(pid, 0)[1] == 0
    except OSError:
        return False


def reset(how: str = PRESET, ready: Ready | None = None) -> None:
    """Reset or panic this host immediately, without stopping any service. Returns only if that failed.

    A_DUMP stops the processors first. A_REBOOT lets them continue to write for up to 3 s while a device is being
    attached, and on x86 libc first loads libscf and calls svc.configd, which may need a disk. So the child calls
    A_REBOOT, and if the host still runs a moment later, this process calls A_DUMP. A caller without a child is a second
    line of defence, and waits longer so that failfast can act first.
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
    """Keep a panic from flushing UFS, which takes seconds and could write after the lease expired (panic.c,
    vfs_syncall).

    Returns "", or the reason why the call failed. The call needs the same privilege as the panic, which would then fail
    too.
    """
    if _call is not None:
        return "" if uadmin(*NOSYNC) else f"uadmin(A_DUMP, AD_NOSYNC): {os.strerror(ctypes.get_errno())}"
    return "" if run_uadmin(*NOSYNC) else f"libc has no uadmin(2), and '{UADMIN} 5 7' failed"
