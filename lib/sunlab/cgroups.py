"""Control groups, version 2 (the kernel's cgroup-v2.rst).

The lab freezes and kills a node through its control group. Each process contract is also a control group.
"""

import errno
import os
import time
from pathlib import Path

from sunlab.linux import mount

_OWN_MOUNT = Path("/run/sunlab-cgroup")


def hierarchy_root() -> Path:
    """Return the mount point of the version 2 hierarchy. Mount the hierarchy first if necessary."""
    for line in Path("/proc/mounts").read_text().splitlines():
        _, mount_point, kind = line.split(" ")[:3]
        if kind == "cgroup2":
            return Path(mount_point)
    _OWN_MOUNT.mkdir(exist_ok=True)
    mount("none", str(_OWN_MOUNT), "cgroup2")
    return _OWN_MOUNT


def create(group: Path) -> Path:
    group.mkdir(parents=True, exist_ok=True)
    return group


def enter(group: Path, pid: int = 0) -> None:
    """Move `pid` (0: this process) into the group."""
    (group / "cgroup.procs").write_text(str(pid))


def freeze(group: Path, frozen: bool, within_s: float = 1.0) -> None:
    """Freeze or thaw the group, and wait up to `within_s` for the kernel to confirm the change.

    The wait is limited because a process that waits for a frozen one, such as its file system server, never counts as
    frozen.
    """
    (group / "cgroup.freeze").write_text("1" if frozen else "0")
    wanted = f"frozen {int(frozen)}"
    deadline = time.monotonic() + within_s
    while wanted not in (group / "cgroup.events").read_text() and time.monotonic() < deadline:
        time.sleep(0.001)


def is_frozen(group: Path) -> bool:
    """Return whether a freeze of the group has been requested."""
    return (group / "cgroup.freeze").read_text().strip() == "1"


def kill(group: Path) -> None:
    """Send SIGKILL to every process in the group and its descendants."""
    if group.exists():
        (group / "cgroup.kill").write_text("1")


def remove(group: Path, within_s: float = 5.0) -> None:
    """Remove the group and its descendants, whose processes must already be exiting.

    Raises OSError if processes remain after `within_s`.
    """
    deadline = time.monotonic() + within_s
    for directory, _, _ in sorted(os.walk(group), key=lambda entry: len(entry[0]), reverse=True):
        while True:
            try:
                os.rmdir(directory)
                break
            except FileNotFoundError:
                break
            except OSError as error:
                if error.errno != errno.EBUSY or time.monotonic() > deadline:
                    raise
                time.sleep(0.005)
