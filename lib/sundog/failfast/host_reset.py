"""Resets or panics this host with uadmin(2), with a pre-forked child that can execute uadmin(8) as a fallback.

A panic stops no services, needs no disk and needs no new process. Linux has failfast/linux_reset.py instead. Like
failfast/server.py, this module uses only the standard library.
"""

from __future__ import annotations

import _signal  # type: ignore[import-not-found]
import ctypes
import os
import time

from sundog.failfast import linux_reset

UADMIN = "/sbin/uadmin"
#: The uadmin(2) command and function of each expiry action: A_REBOOT or A_DUMP, with AD_BOOT or AD_POWEROFF.
#: After "halt", an x86 host may keep its power and wait for a key (apic_shutdown).
EXPIRY_ACTIONS = {"reset": (1, 1), "panic": (5, 1), "halt": (5, 6)}
DEFAULT_EXPIRY = "panic"
#: A_DUMP with AD_NOSYNC, which on illumos only changes the behaviour of the next panic.
NOSYNC = (5, 7)
GLOBAL_ZONEID = 0
IN_A_ZONE = "this is a non-global zone, which cannot be a node: a zone cannot panic when its lease expires"
USE_GLOBAL_ZONE = "run Sundog in the global zone, where it can fail this zone over as a resource"

_RETRY_DELAY_S = 0.2
_REBOOT_GRACE_S = 0.05  # half of the shortest guard time of a lease
_libc = ctypes.CDLL(None, use_errno=True)
_uadmin_call = getattr(_libc, "uadmin", None)


class ResetChild:
    """A pre-forked child that waits to reset the host, so that a reset works even if the process table is full.

    The child is triggered by a signal, for which the kernel needs no memory. It detects the exit of failfast through a
    pipe.
    """

    ACTION_BY_SIGNAL = {_signal.SIGUSR1: "reset", _signal.SIGUSR2: "panic"}

    def __init__(self) -> None:
        parent_pipe, self._alive_pipe = os.pipe()
        self.pid = os.fork()
        if self.pid == 0:
            os.setpgid(0, 0)
            os.close(self._alive_pipe)
            self._wait(parent_pipe)
        os.close(parent_pipe)

    def _wait(self, parent_pipe: int) -> None:
        """Wait in the child until failfast exits. SMF sends its SIGTERM to the child too, so that signal is ignored."""
        _signal.signal(_signal.SIGTERM, _signal.SIG_IGN)
        for number in self.ACTION_BY_SIGNAL:
            _signal.signal(number, self._execute_action)
        os.read(parent_pipe, 1)
        os._exit(0)

    def _execute_action(self, number: int, frame: object) -> None:
        try:
            args = EXPIRY_ACTIONS[self.ACTION_BY_SIGNAL[number]]
            uadmin(*args)
            os.execve(UADMIN, [UADMIN, *map(str, args)], {"PATH": "/usr/sbin:/usr/bin"})
        finally:
            os._exit(1)

    def trigger(self, action: str) -> None:
        """Make the child carry out the expiry action `action`."""
        try:
            os.kill(self.pid, next(number for number, name in self.ACTION_BY_SIGNAL.items() if name == action))
        except OSError:
            pass  # the child has already failed and exited


def is_in_non_global_zone() -> bool:
    """Return whether this is a non-global zone, in which the kernel refuses A_DUMP (zone.c, zone_kadmin)."""
    return hasattr(_libc, "getzoneid") and _libc.getzoneid() != GLOBAL_ZONEID


def uadmin(command: int, function: int) -> bool:
    """Call uadmin(2), which works without a disk. Return False if the call failed or libc does not have it."""
    return _uadmin_call is not None and _uadmin_call(command, function, None) == 0


def run_uadmin(command: int, function: int) -> bool:
    """Run uadmin(8), and return whether it succeeded."""
    try:
        pid = os.posix_spawn(UADMIN, [UADMIN, str(command), str(function)], {"PATH": "/usr/sbin:/usr/bin"}, setpgroup=0)
        return os.waitpid(pid, 0)[1] == 0
    except OSError:
        return False


def reset_host(how: str = DEFAULT_EXPIRY, ready: ResetChild | None = None) -> None:
    """Reset or panic this host immediately, without stopping any service. Returns only if that failed.

    A_DUMP stops the processors first. A_REBOOT lets them continue to write for up to 3 s while a device is being
    attached, and on x86 libc first loads libscf and calls svc.configd, which may need a disk. So the child calls
    A_REBOOT, and if the host still runs a moment later, this process calls A_DUMP. A caller without a child is a second
    line of defence, and waits longer so that failfast can act first.
    """
    if linux_reset.is_available():
        linux_reset.end_boot(how)
        return
    if how == "reset":
        if ready is not None:
            ready.trigger(how)
        time.sleep(_REBOOT_GRACE_S if ready is not None else 2 * _REBOOT_GRACE_S)
    uadmin(*EXPIRY_ACTIONS["halt" if how == "halt" else "panic"])
    if ready is not None:
        if how != "reset":
            ready.trigger("panic")
        time.sleep(_RETRY_DELAY_S)
    run_uadmin(*EXPIRY_ACTIONS["panic"])


def check_privilege() -> str:
    """Return the reason why uadmin(2) would be refused, or "". This does not call uadmin."""
    return "" if _libc.priv_ineffect(b"sys_config") else "uadmin(2) would be refused"


def disable_sync_on_panic() -> str:
    """Keep a panic of illumos from flushing UFS, which takes seconds and could write after the lease expired (panic.c,
    vfs_syncall).

    Returns "", or the reason why the panic would be refused: it needs the same privilege as this call. Oracle's
    uadmin(2) does not list AD_NOSYNC, and says that A_DUMP panics at once. On Solaris, this therefore only checks the
    privilege.
    """
    if os.uname().version.startswith("11."):  # as is_solaris in solaris/os_release.py, which failfast must not load
        return check_privilege()
    if _uadmin_call is not None:
        return "" if uadmin(*NOSYNC) else f"uadmin(A_DUMP, AD_NOSYNC): {os.strerror(ctypes.get_errno())}"
    return "" if run_uadmin(*NOSYNC) else f"libc has no uadmin(2), and '{UADMIN} 5 7' failed"
