"""The identity, the shutdown and the reset of a Solaris host."""

import re
import time

from sundog.failfast.host_reset import reset_host
from sundog.platforms.host_control import HostControl
from sundog.solaris import smf
from sundog.solaris.host import COMMAND_TIMEOUT_S, Host
from sundog.system.run import CommandFailed, Run

WHO = "/usr/bin/who"
FMDUMP = "/usr/sbin/fmdump"
_KSTAT = "/usr/bin/kstat"
_BOOT_TIME = "unix:0:system_misc:boot_time"
#: savecore raises this event at every boot that finds an unsaved crash dump (savecore.c, raise_event).
_DUMP_EVENT = "ireport.os.sunos.panic.dump_pending_on_device"
#: The message of a panic that failfast or an operator has asked for (uadmin.c, kadmin).
_REQUESTED_PANIC = "forced crash dump initiated at user request"


class SolarisHostControl(HostControl):
    def read_hostid(self, run: Run) -> str:
        return Host(run).hostid()

    def shut_down(self, run: Run, is_reboot: bool) -> None:
        Host(run).shut_down(is_reboot)

    def is_shutting_down(self, run: Run) -> bool:
        return smf.current_milestone(run) in ("none", "svc:/milestone/single-user:default")

    def is_powering_off(self, run: Run) -> bool:
        """svc.startd records the new run level before it stops a service (graph.c, dgraph_set_runlevel)."""
        output = run([WHO, "-r"], timeout_s=COMMAND_TIMEOUT_S).out
        return "run-level 0" in output or "run-level 5" in output

    def has_panicked(self, run: Run) -> bool:
        boot_time = _read_boot_time(run)
        found = _list_crash_times(run, "-t", _format_boot_age(boot_time))
        return bool(found and found - _list_crash_times(run, "-T", _format_boot_age(boot_time)))

    def reset(self, how: str) -> None:
        reset_host(how)


def _read_boot_time(run: Run) -> int:
    """Return the time of day at which the host has booted, in whole seconds since 1970. Raises CommandFailed."""
    done = run([_KSTAT, "-p", _BOOT_TIME], timeout_s=COMMAND_TIMEOUT_S)
    seconds = done.out.removeprefix(_BOOT_TIME).strip()
    if not done.ok or not seconds.isdecimal():
        raise CommandFailed(done)
    return int(seconds)


def _format_boot_age(boot_time: int) -> str:
    """Return the time since the boot as an argument of fmdump, which refuses an age below one second.

    Either clock can overstate that time, so the smaller figure counts. The kernel does not correct `boot_time` when the
    time of day is set (clock.c, clkset). On x86, the monotonic clock may keep running across a reboot (timestamp.c).
    A time of day that was set back understates it, which can only hide a panic.
    """
    age_s = min(time.time() - boot_time, time.monotonic())
    return f"{max(int(age_s), 0) + 1}s"


def _list_crash_times(run: Run, *period: str) -> set[str]:
    """Return the times of the panics whose dumps were found in this period, except those that were requested."""
    done = run([FMDUMP, "-I", "-V", "-c", _DUMP_EVENT, *period], timeout_s=COMMAND_TIMEOUT_S)
    if not done.ok:
        raise CommandFailed(done)
    events = (event for event in done.out.split(_DUMP_EVENT) if _REQUESTED_PANIC not in event)
    return {found for event in events for found in re.findall(r"(?m)^\s*crashtime = (\S+)$", event)}
