"""The effect of halt(8), reboot(8), uadmin(8) and init(8) on a node's processes and file systems."""

from __future__ import annotations

import contextlib
import os
import signal
import time

from sunlab import linux
from sunlab.fault import _crash_dumps
from sunlab.smf import client
from sunlab.storage.unmount_wait import ZfsFuseMounts

KERNEL_PROCESSES = (
    "zfs-fuse",
    "sunlab-disks",
    "sunlab-nfs",
    "sunlab-queries",
)  # These processes stand in for parts of the Solaris kernel.
SIGTERM_GRACE_S = 5.0  # The time that halt.c gives processes after SIGTERM.
FLUSH_TIMEOUT_S = 2.0  # A hung disk delays the halt by at most this long.
RESETTING = "/etc/svc/volatile/resetting"  # Created before any process is killed (halt.c, uadmin.c).
ATTACHING = "/run/sunlab-attaching"  # Exists while a driver's attach(9E) is in progress.
DEVICE_FREEZE_TIMEOUT_S = 3  # Seconds that mdboot() waits for an attach (devcfg.c, devtree_freeze).
NOSYNC = "/run/sunlab-nosync"  # Exists if uadmin(A_DUMP, AD_NOSYNC) was called since the boot.
RUN_LEVEL = "/run/sunlab-run-level"  # Has the run level during a shutdown.


def other_processes() -> list[int]:
    """Return the pids of all processes except init, this process and the stand-ins for the kernel."""
    pids = []
    for name in os.listdir("/proc"):
        if name.isdigit() and int(name) not in (1, os.getpid()):
            try:
                with open(f"/proc/{name}/stat", encoding="utf-8", errors="replace") as file:
                    text = file.read()
            except OSError:
                continue
            comm = text[text.index("(") + 1 : text.rindex(")")]
            state = text[text.rindex(")") + 2]
            if comm not in KERNEL_PROCESSES and state != "Z":
                pids.append(int(name))
    return pids


def kill_all(asked: bool = True) -> None:
    """Kill all processes. If `asked` is true, send SIGTERM first, and SIGKILL to those that remain 5 s later.

    No stop method runs, and no service is restarted.
    """
    client.call("ending", [])
    with contextlib.suppress(OSError):  # A zone does not have this directory.
        os.close(os.open(RESETTING, os.O_WRONLY | os.O_CREAT, 0o755))
    for number, wait_s in ((signal.SIGTERM, SIGTERM_GRACE_S), (signal.SIGKILL, 1.0))[0 if asked else 1 :]:
        for pid in other_processes():
            try:
                os.kill(pid, number)
            except ProcessLookupError:
                pass
        deadline = time.monotonic() + wait_s
        while other_processes() and time.monotonic() < deadline:
            time.sleep(0.01)


def flush_file_systems() -> None:
    """Write out all cached data by unmounting the ZFS and UFS file systems. In a zone, leave unmounting to the host."""
    disks = ufs_mount_points()
    for mount_point in disks:  # sync(2) would also flush the file systems of all other nodes and labs.
        with contextlib.suppress(OSError):
            linux.syncfs(mount_point)
    if os.path.exists("/run/zonename"):
        return
    with open("/proc/mounts", encoding="utf-8") as file:
        mounts = [line.split() for line in file]
    mount_points = [mount_point for _, mount_point, kind, *_ in mounts if kind == "fuse.zfs"]
    served = ZfsFuseMounts()
    for mount_point in reversed([mount_point for _, mount_point, *_ in mounts if mount_point in mount_points + disks]):
        if os.spawnv(os.P_WAIT, "/bin/umount", ["umount", mount_point]):
            os.spawnv(os.P_WAIT, "/bin/umount", ["umount", "-l", mount_point])
    served.wait_for_unmounts(len(mount_points), FLUSH_TIMEOUT_S)


def freeze_devices() -> None:
    """Wait for a device attach to finish, as A_REBOOT does before it stops the other processors.

    The node keeps running meanwhile.
    """
    for _ in range(DEVICE_FREEZE_TIMEOUT_S):
        if not os.path.exists(ATTACHING):
            return
        time.sleep(1)


def panic(action: str = "reboot", message: str = "") -> None:
    """Imitate A_DUMP (panic.c): stop all processes, flush UFS unless AD_NOSYNC came first, and reset or halt.

    ZFS is not flushed. `message` is that of a panic that nobody has requested.
    """
    mount_points = [] if os.path.exists(NOSYNC) else ufs_mount_points()
    # Leave the parent running: it is waiting anyway, and if it were stopped, a caller outside the node would not see it
    # exit.
    for pid in set(other_processes()) - {os.getppid()} if mount_points else ():
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, signal.SIGSTOP)
    for mount_point in mount_points:
        linux.syncfs(mount_point)
    _crash_dumps.write_dump(message)
    reboot_or_power_off(action)


def ufs_mount_points() -> list[str]:
    """Return the mount points of all UFS file systems."""
    with open("/proc/mounts", encoding="utf-8") as file:
        mounts = [line.split() for line in file]
    return [
        mount_point for source, mount_point, kind, *_ in mounts if kind == "ext4" and source.startswith("/dev/dsk/")
    ]


def reboot_or_power_off(action: str) -> None:
    """Reboot, halt or power off the node. Does not return."""
    if action == "reboot":
        linux.restart()
    linux.power_off()
