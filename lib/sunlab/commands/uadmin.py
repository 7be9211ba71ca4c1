"""uadmin(8): panics, reboots or shuts down the node (uadmin.c, kadmin()).

A_DUMP (5) acts at once. A_REBOOT (1) acts when no device is being attached. A_SHUTDOWN (2) first kills the processes
and flushes the disks. standin/libc.c decides which calls are refused, such as A_DUMP in a zone.

The lab's own `uadmin sunlab-panic MESSAGE` stands in for a fault of the kernel.
"""

import ctypes
import errno
import os
import sys

from sunlab import system_halt

#: AD_HALT, AD_BOOT, AD_POWEROFF, AD_FASTREBOOT
FUNCTIONS = {"0": "halt", "1": "reboot", "6": "power off", "8": "reboot"}
NOSYNC = ["5", "7"]  # A_DUMP with AD_NOSYNC only affects the next panic.
REFUSALS = {errno.EPERM: "Not owner", errno.ENOTSUP: "Operation not supported", errno.EINVAL: "Invalid argument"}
NOT_MODELLED = ("3", "4", "7", "15", "16", "23", "25")


def main(argv: "list[str]") -> int:
    if len(argv) == 2 and argv[0] == "sunlab-panic" and not ctypes.CDLL("libc.so.1").sunlab_uadmin_refusal(5, 1):
        system_halt.panic(message=argv[1])
    args = [arg for arg in argv if arg not in ("-n", "-u", "-nu")]
    if len(args) not in (2, 3) or not all(arg.isdigit() for arg in args[:2]):
        sys.stderr.write("Usage: uadmin [-nu] cmd fcn [mdep]\n")
        return 1
    command, function = args[:2]
    libc = ctypes.CDLL("libc.so.1")
    refusal = libc.sunlab_uadmin_refusal(int(command), int(function))
    if refusal and not (refusal == errno.EINVAL and command in NOT_MODELLED):
        sys.stderr.write(f"uadmin: {REFUSALS[refusal]}\n")
        return 1
    if command == "5" and libc.sunlab_punishes_dump(int(function)):
        system_halt.panic()
    if args[:2] == NOSYNC:
        os.close(os.open(system_halt.NOSYNC, os.O_WRONLY | os.O_CREAT, 0o600))
        return 0
    if command not in ("1", "2", "5") or function not in FUNCTIONS:
        sys.stderr.write(
            "uadmin: Invalid argument\n"
            if command not in NOT_MODELLED
            else f"uadmin: {command} {function}: not modelled in this lab\n"
        )
        return 1
    if command == "5":
        system_halt.panic(FUNCTIONS[function])
    if command == "2":
        system_halt.kill_all(asked=False)
        system_halt.flush_file_systems()
    system_halt.freeze_devices()
    system_halt.reboot_or_power_off(FUNCTIONS[function])
    return 1
