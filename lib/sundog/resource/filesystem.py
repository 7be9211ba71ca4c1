"""filesystem: UFS, or another type that the host's mount(8) knows, on a disk that the group's hosts share.

Nothing in such a file system keeps a second host from it, as a pool's label does: only the permit stands before it.
Exit statuses of fsck: usr/src/cmd/fs.d/ufs/fsck/main.c.
"""

import os
from typing import Annotated, Mapping, NamedTuple, Optional

from sundog.config.fields import AbsPath, Field, Word, strangers
from sundog.errors import SundogError
from sundog.kinds import MOVE, Activity, Condition, Permit, Problem, State
from sundog.resource.parts import mounting
from sundog.resource.parts.mounting import FileSystemBusy, MountOptions, Mountpoint
from sundog.solaris.host import Host
from sundog.solaris.log import log
from sundog.solaris.run import CommandFailed, Done
from sundog.solaris.storage import mnttab

TITLE = "file system of a shared disk"
EXAMPLE = "{type: filesystem, device: /dev/dsk/c0t1d0s0, mountpoint: /shop}"
#: Without a log fsck reads the whole disk.
METHODS_S = (7200, 600)
STARTING = "is being mounted"
STOPPING = "is being unmounted"
CARRIES = True

FSCK = "/usr/sbin/fsck"
FSTYP = "/usr/sbin/fstyp"
VFSTAB = "/etc/vfstab"
NEEDS_CHECK = 32
DD = "/usr/bin/dd"
LOOK_S = 60.0
MOUNT_S = 300.0
FSCK_S = 6800.0
READ_S = 5.0
DEV = "/dev/"
MOST_LINKS = 8


class NotRepaired(SundogError):
    """fsck has found what it does not repair without being told to."""


class Device(AbsPath):
    """A block device with a file system on it."""

    kind = "the block device of a disk"
    example = "/dev/dsk/c0t1d0s0"
    exclusive = "disk"
    fragile = True

    @classmethod
    def objection(cls, text: str) -> str:
        if not text.startswith("/dev/"):
            return "it is not below /dev"
        return "it is the raw device" if "/rdsk/" in text else super().objection(text)

    @property
    def raw(self) -> str:
        return self.replace("/dsk/", "/rdsk/", 1)


class FileSystemType(Field):
    """A type that mount -F knows."""

    kind = "a type of file system"
    example = "ufs, pcfs, hsfs or udfs"

    @classmethod
    def objection(cls, text: str) -> str:
        if text in ("zfs", "nfs"):
            return f"that is a type of its own, {'zpool' if text == 'zfs' else 'nas'}"
        return strangers(text, "") or ("" if 0 < len(text) <= 8 else "it has not 1 to 8 letters")


class Repair(Word):
    """What fsck may do unasked: what loses nothing, as at a boot of the host; or all, whatever it throws away."""

    allowed = ("safe", "all")


class Params(NamedTuple):
    device: Annotated[Device, "the disk, as a block device"]
    mountpoint: Annotated[Mountpoint, "where it is mounted; the folder is made if it is not there"]
    fstype: Annotated[Optional[FileSystemType], "a type that `mount -F` knows", "`ufs`"] = None
    options: Annotated[Optional[MountOptions], "options of mount(8)", "those of the type"] = None
    repair: Annotated[
        Optional[Repair], "what fsck may do unasked: `safe`, what loses nothing, as at a boot; or `all`", "`safe`"
    ] = None


def start(host: Host, p: Params, permit: Permit) -> None:
    """Check it if its last host has left it unclean, and mount it. Raises PlaceTaken, NotRepaired, CommandFailed."""
    if mounting.is_mounted(host, p.device, p.mountpoint):
        return
    check(host, p)
    done = mounting.mount(host, p.fstype or "ufs", p.device, p.mountpoint, p.options or "", MOUNT_S)
    if not done.ok:
        raise CommandFailed(done)


def check(host: Host, p: Params) -> None:
    """Only what the type's own sanity check asks for: a type without one is left to mount(8)."""
    command = [FSCK, "-F", p.fstype or "ufs"]
    if host.run([*command, "-m", p.device.raw], timeout_s=LOOK_S).rc != NEEDS_CHECK:
        return
    log(f"sundog: {p.device} was not unmounted by its last host: fsck begins")
    how = ["-y"] if p.repair == "all" else ["-o", "p"]
    done = host.run([*command, *how, p.device.raw], timeout_s=FSCK_S)
    if done.timed_out:
        raise CommandFailed(done)
    if not done.ok:
        raise NotRepaired(
            f"{p.device} is damaged, and fsck repairs the rest only when it is told to",
            f"fsck {p.device.raw}, which may throw files away; 'repair: all' has it done unasked",
            done.last_line or None,
        )


def stop(host: Host, p: Params) -> None:
    """Unmount it, wherever this host has it. Raises FileSystemBusy, which names who uses it, CommandFailed."""
    for one in here(host, p):
        mounting.unmount(host, one.source, one.place)
    left = places(host, p)
    if left:  # the next host would write to it as well
        raise FileSystemBusy(
            f"{p.device} is not unmounted: something else is mounted over it on {left[0]}",
            f"umount {left[0]}, until 'mount -p' has no {p.device}",
        )


def places(host: Host, p: Params) -> list[str]:
    return [one.place for one in here(host, p)]


def here(host: Host, p: Params) -> list[mnttab.Mount]:
    """Where this host has it mounted, the last one first. Raises CommandFailed."""
    return [one for one in reversed(mnttab.mounts(host.run)) if same_disk(one.source, p.device)]


def same_disk(name: str, device: str) -> bool:
    """A disk has two names where a link gives it the same one on each host."""
    return name == device or name.startswith(DEV) and node_of(name) == node_of(device)


def node_of(name: str) -> str:
    """Where its links lead. Not realpath: a look into /devices may wait for a disk that is gone."""
    for _ in range(MOST_LINKS):
        if not name.startswith(DEV) or not os.path.islink(name):
            break
        name = os.path.normpath(os.path.join(os.path.dirname(name), os.readlink(name)))
    return name


def probe(host: Host, p: Params) -> State:
    """Is it mounted, and can its disk be read? UFS answers from memory for long after that has gone."""
    state = mounting.look(host, p.device, p.mountpoint)
    if state.condition is not Condition.ONLINE:
        return state
    done = read(host, p)
    if done.timed_out:
        return State(Condition.UNKNOWN, f"{p.device} does not answer")
    return state if done.ok else unreadable(p)


def second_look(host: Host, p: Params) -> State:
    """A disk that stays silent is as good as gone; one that is busy, or changes its path, answers late."""
    done = read(host, p, mounting.SECOND_LOOK_S)
    return State(Condition.UNKNOWN, f"{p.device} can be read") if done.ok else unreadable(p)


def read(host: Host, p: Params, within_s: float = READ_S) -> Done:
    return host.run([DD, f"if={p.device.raw}", "of=/dev/null", "bs=8k", "count=1"], timeout_s=within_s)


def unreadable(p: Params) -> State:
    return State(Condition.FAILED, f"this host cannot read {p.device}", MOVE)


def holders(host: Host, p: Params) -> list[str]:
    return mounting.holders(host, p.mountpoint)


def came_up(host: Host, p: Params) -> bool:
    """Has this host mounted it at boot, without a permit?"""
    return bool(places(host, p))


def activity(host: Host, p: Params, known: Mapping[str, str]) -> Optional[Activity]:
    """Is the disk mounted here, in any place?"""
    found = places(host, p)
    if not found:
        return None
    return Activity(
        f"{p.device} is mounted on {found[0]}", f"umount {found[0]}", adoptable=found == [p.mountpoint], writes=True
    )


def preflight(host: Host, p: Params, known: Mapping[str, str] = {}) -> list[Problem]:
    """Does this host see the disk with its file system, and does it leave it alone at boot?"""
    problems = mounting.left_here(host, p.device, p.mountpoint)
    problems += [
        Problem(f"{p.device} is mounted on {place} here although its group does not run here", f"umount {place}")
        for place in places(host, p)
        if place != p.mountpoint
    ]
    return problems + prerequisites(host, p, known, {})


def prerequisites(host: Host, p: Params, known: Mapping[str, str], files: Mapping[str, str]) -> list[Problem]:
    """The part of `preflight` that is about the disk."""
    problems = []
    if booted_with(p.device):
        problems.append(
            Problem(
                f"{VFSTAB} has this host mount {p.device} at boot, while another host may write to it",
                f"write 'no' in the column 'mount at boot' of {VFSTAB}",
            )
        )
    if not os.path.exists(p.device):
        return [
            *problems,
            Problem(
                f"this host has no disk {p.device}",
                "connect it; format names the disks; if it has another name here, give both hosts "
                "one by a link below /dev/dsk",
            ),
        ]
    kind = p.fstype or "ufs"
    done = host.run([FSTYP, p.device.raw], timeout_s=LOOK_S)
    if not done.timed_out and done.out.strip() != kind:
        problems.append(
            Problem(
                f"{p.device} has no {kind} file system, as this host reads it: {done.last_line}",
                f"compare 'fstyp {p.device.raw}' here with a host that has it",
            )
        )
    return problems


def booted_with(device: str) -> bool:
    """Is it in vfstab(5) as one that is mounted at boot?"""
    try:
        with open(VFSTAB, encoding="utf-8", errors="replace") as file:
            rows = [line.split() for line in file if not line.startswith("#")]
    except OSError:
        return False
    return any(len(row) > 5 and row[5] == "yes" and same_disk(row[0], device) for row in rows)
