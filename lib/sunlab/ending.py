"""The end of a boot: what halt(8), reboot(8), uadmin(8) and init(8) do to a node's processes and file systems."""

from __future__ import annotations

import contextlib
import os
import signal
import time

from sunlab import linux
from sunlab.smf import client
from sunlab.storage.mounts import Served

KERNEL = ("zfs-fuse", "sunlab-disks", "sunlab-nfs")  # stands for what is in the kernel on Solaris
TERM_S = 5.0  # halt.c gives processes so long after SIGTERM
WRITE_S = 2.0  # and a disk that hangs does not keep the host from its end for longer
RESETTING = "/etc/svc/volatile/resetting"  # there from before anybody is killed (halt.c, uadmin.c)
ATTACHING = "/run/sunlab-attaching"  # while it is there a driver's attach(9E) is under way
FREEZES_WITHIN = 3  # seconds that mdboot() waits for that (devcfg.c, devtree_freeze)
NOSYNC = "/run/sunlab-nosync"  # uadmin(A_DUMP, AD_NOSYNC) has been called since the boot


def others() -> list[int]:
    """Every process but init, this one and what stands for the kernel."""
    found = []
    for name in os.listdir("/proc"):
        if name.isdigit() and int(name) not in (1, os.getpid()):
            try:
                with open(f"/proc/{name}/stat", encoding="utf-8", errors="replace") as file:
                    text = file.read()
            except OSError:
                continue
            comm = text[text.index("(") + 1 : text.rindex(")")]
            state = text[text.rindex(")") + 2]
            if comm not in KERNEL and state != "Z":
                found.append(int(name))
    return found


def kill_all(asked: bool = True) -> None:
    """SIGTERM to everybody if they are `asked`, SIGKILL to who is left 5 s later.

    Nobody's stop method runs, and nothing starts again.
    """
    client.call("ending", [])
    with contextlib.suppress(OSError):  # a zone has no such folder
        os.close(os.open(RESETTING, os.O_WRONLY | os.O_CREAT, 0o755))
    for number, wait_s in ((signal.SIGTERM, TERM_S), (signal.SIGKILL, 1.0))[0 if asked else 1 :]:
        for pid in others():
            try:
                os.kill(pid, number)
            except ProcessLookupError:
                pass
        deadline = time.monotonic() + wait_s
        while others() and time.monotonic() < deadline:
            time.sleep(0.01)


def flush() -> None:
    """Write everything that file systems still hold, by unmounting those of ZFS and UFS; a zone's are its host's."""
    disks = ufs()
    for place in disks:  # sync(2) would write those of every other node and lab too
        with contextlib.suppress(OSError):
            linux.syncfs(place)
    if os.path.exists("/run/zonename"):
        return
    with open("/proc/mounts", encoding="utf-8") as file:
        mounts = [line.split() for line in file]
    places = [place for _, place, kind, *_ in mounts if kind == "fuse.zfs"]
    served = Served()
    for place in reversed([place for _, place, *_ in mounts if place in places + disks]):
        if os.spawnv(os.P_WAIT, "/bin/umount", ["umount", place]):
            os.spawnv(os.P_WAIT, "/bin/umount", ["umount", "-l", place])
    served.await_fewer(len(places), WRITE_S)


def freeze_devices() -> None:
    """What A_REBOOT does before it stops the other processors: the node goes on meanwhile."""
    for _ in range(FREEZES_WITHIN):
        if not os.path.exists(ATTACHING):
            return
        time.sleep(1)


def panic() -> None:
    """A_DUMP: nobody runs any more, but UFS is written unless AD_NOSYNC came first; ZFS is not (panic.c)."""
    places = [] if os.path.exists(NOSYNC) else ufs()
    # Who called waits anyway, and who waits outside for one that is stopped would not see its end.
    for pid in set(others()) - {os.getppid()} if places else ():
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, signal.SIGSTOP)
    for place in places:
        linux.syncfs(place)
    linux.restart()


def ufs() -> list[str]:
    """Where file systems of type ufs are mounted."""
    with open("/proc/mounts", encoding="utf-8") as file:
        mounts = [line.split() for line in file]
    return [place for source, place, kind, *_ in mounts if kind == "ext4" and source.startswith("/dev/dsk/")]


def act(what: str) -> None:
    """reboot, halt or power off; does not return."""
    if what == "reboot":
        linux.restart()
    linux.power_off()
