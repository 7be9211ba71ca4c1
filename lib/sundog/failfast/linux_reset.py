"""Resets a Linux host with reboot(2), without stopping services or flushing file systems.

In a container, that call ends only the container. A panic or a magic SysRq key would take down the machine around it,
and by default Linux does not even boot after a panic, so neither is used. Like failfast/server.py, this module uses
only the standard library.
"""

from __future__ import annotations

import ctypes
import os

#: This directory exists if systemd is process 1 (sd_booted(3)).
SYSTEMD_RUNS = "/run/systemd/system"
OWN_PROCESS = "/proc/self"
#: The units that may reset the host.
UNITS = ("sundog-failfast.service", "sundog-coordinator.service")
_RB_AUTOBOOT = 0x01234567
_RB_POWER_OFF = 0x4321FEDC
_CAP_SYS_BOOT = 22


def is_own_unit() -> bool:
    """Return whether systemd runs this process as failfast or as the coordinator.

    Nothing else may reset the host: a test or a rehearsal runs the same code on a workstation, perhaps as root.
    """
    if not os.path.isdir(SYSTEMD_RUNS):
        return False
    try:
        with open(f"{OWN_PROCESS}/cgroup", "rb") as file:
            return any(os.fsdecode(line).strip().rpartition("/")[2] in UNITS for line in file)
    except OSError:
        return False


def has_capability() -> bool:
    """Return whether the kernel lets this process call reboot(2). Raises OSError."""
    with open(f"{OWN_PROCESS}/status", "rb") as file:
        masks = [int(line.split()[1], 16) for line in file if line.startswith(b"CapEff:")]
    return any(mask >> _CAP_SYS_BOOT & 1 for mask in masks)


# Both are looked up now, because a host that must be reset may have no memory or descriptor left.
_reboot_call = ctypes.CDLL(None, use_errno=True).reboot if is_own_unit() else None


def is_available() -> bool:
    """Return whether this process resets its host with `reboot`."""
    return _reboot_call is not None


def reboot() -> None:
    """Reset the host at once. Returns only if that failed, or if this process may not do it."""
    if _reboot_call is not None:
        _reboot_call(_RB_AUTOBOOT)


def end_boot(how: str) -> None:
    """Carry out an expiry action. Returns as `reboot` does."""
    if how == "halt" and _reboot_call is not None:
        _reboot_call(_RB_POWER_OFF)
    reboot()
