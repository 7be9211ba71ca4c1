"""Resource type filesystem: UFS, or another file system that mount(8) supports, on a shared disk.

Unlike a pool's label, nothing in such a file system keeps a second host from mounting it. Only the permit does. The
exit statuses of fsck are in usr/src/cmd/fs.d/ufs/fsck/main.c.
"""

import os
from collections.abc import Iterator, Mapping
from typing import Annotated, NamedTuple

from sundog.config.fields import AbsPath, Field, Word, strangers
from sundog.errors import SundogError
from sundog.kinds import MOVE, Activity, Condition, Permit, Problem, State
from sundog.messages import msg
from sundog.platforms._ratings import NextStart, rate
from sundog.platforms.problems import CodedProblem
from sundog.resource.parts import host_dependencies, mount_operations
from sundog.resource.parts.mount_operations import FileSystemBusy, MountOptions, Mountpoint
from sundog.solaris.host import Host
from sundog.solaris.storage import mnttab
from sundog.system._answers import is_cut_off, require_end
from sundog.system.log import log
from sundog.system.run import CommandFailed, CommandResult

TITLE = "file system on a shared disk"
DRILL_ROLE = "other-storage"
EXAMPLE = "{type: filesystem, device: /dev/dsk/c0t1d0s0, mountpoint: /shop}"
INSPECT_COMMAND = "df -h {mountpoint}; iostat -En"
#: Without logging, fsck reads the whole disk.
METHOD_TIMEOUTS_S = (7200, 600)
RECOVERY_ROLE = "support"
STARTING_TEXT = msg("is being mounted")
STOPPING_TEXT = msg("is being unmounted")
MAY_STORE_PROGRAMS = True

FSCK = "/usr/sbin/fsck"
FSTYP = "/usr/sbin/fstyp"
VFSTAB = "/etc/vfstab"
FSCK_NEEDS_CHECK = 32
DD = "/usr/bin/dd"
QUERY_TIMEOUT_S = 60.0
MOUNT_TIMEOUT_S = 300.0
FSCK_TIMEOUT_S = 6800.0
#: A change of the path to a disk delays a read for less than this.
LOST_DISK_S = 45.0
READ_TIMEOUT_S = 5.0
DEV = "/dev/"
MAX_SYMLINKS = 8
_READ_ONLY_TYPES = ("hsfs", "udfs")


class NotRepaired(SundogError):
    """fsck found damage that it does not repair without confirmation."""


class BlockDevice(AbsPath):
    """A block device with a file system on it."""

    kind = msg("the block device of a disk")
    example = "/dev/dsk/c0t1d0s0"
    exclusive = "disk"
    fragile = True

    @classmethod
    def objection(cls, text: str) -> str:
        if not text.startswith("/dev/"):
            return msg("it is not below /dev")
        return msg("it is the raw device") if "/rdsk/" in text else super().objection(text)

    @property
    def raw(self) -> str:
        return self.replace("/dsk/", "/rdsk/", 1)


class FileSystemType(Field):
    """A file system type that `mount -F` supports."""

    kind = msg("a file system type")
    example = msg("ufs, pcfs, hsfs or udfs")

    @classmethod
    def objection(cls, text: str) -> str:
        if text in ("zfs", "nfs"):
            return msg("use the resource type {type} for that", type="zpool" if text == "zfs" else "nas")
        return strangers(text, "") or ("" if 0 < len(text) <= 8 else msg("it must have 1 to 8 letters"))


class RepairMode(Word):
    """The repairs that fsck may make unattended: `safe` ones as at boot, or `all`, even if they discard data."""

    allowed = ("safe", "all")


class Params(NamedTuple):
    device: Annotated[BlockDevice, "the disk, as a block device"]
    mountpoint: Annotated[Mountpoint, "the mount point; the directory is created if it is missing"]
    fstype: Annotated[FileSystemType | None, "a file system type that `mount -F` supports", "`ufs`"] = None
    options: Annotated[MountOptions | None, "options of mount(8)", "the defaults of the file system type"] = None
    repair: Annotated[
        RepairMode | None, "the repairs that fsck makes unattended: `safe` (lossless, as at boot) or `all`", "`safe`"
    ] = None

    def defaults(self) -> Mapping[str, str]:
        return {"fstype": "ufs", "repair": "safe"}

    @property
    def is_writable_ufs(self) -> bool:
        """Whether a kernel may flush this file system while it panics (config/lease_doubts.py)."""
        options = (self.options or "").split(",")
        return self.fstype in (None, "ufs") and ("ro" not in options or "rw" in options)


def get_smf_properties(params: Params) -> Mapping[str, Mapping[str, str]]:
    """The device may be an iSCSI disk."""
    return host_dependencies.stop_before(*host_dependencies.DISK_SERVICES)


def start(host: Host, params: Params, permit: Permit) -> None:
    """Check the file system if it was not cleanly unmounted, then mount it.

    Raises PlaceTaken, NotRepaired, CommandFailed.
    """
    if mount_operations.is_mounted(host, params.device, params.mountpoint):
        return
    run_fsck(host, params)
    result = mount_operations.mount(
        host, params.fstype or "ufs", params.device, params.mountpoint, params.options or "", MOUNT_TIMEOUT_S
    )
    if not result.ok:
        raise CommandFailed(result)


def run_fsck(host: Host, params: Params) -> None:
    """Run fsck if its sanity check (-m) asks for that. A file system type without that check is left to mount(8)."""
    command = [FSCK, "-F", params.fstype or "ufs"]
    if require_end(host.run([*command, "-m", params.device.raw], timeout_s=QUERY_TIMEOUT_S)).rc != FSCK_NEEDS_CHECK:
        return
    log(f"sundog: {params.device} was not cleanly unmounted; running fsck")
    options = ["-y"] if params.repair == "all" else ["-o", "p"]
    result = host.run([*command, *options, params.device.raw], timeout_s=FSCK_TIMEOUT_S)
    if result.timed_out:
        raise CommandFailed(result)
    if not result.ok:
        raise NotRepaired(
            msg("{device} is damaged, and fsck cannot repair it without confirmation", device=params.device),
            msg(
                "run 'fsck {raw}', which may discard files; 'repair: all' does that automatically",
                raw=params.device.raw,
            ),
            result.last_line or None,
        )


def stop(host: Host, params: Params) -> None:
    """Unmount the file system wherever it is mounted on this host.

    Raises FileSystemBusy, which names the blocking processes, or CommandFailed.
    """
    for mount in list_mounts(host, params):
        mount_operations.unmount(host, mount.source, mount.place)
    remaining = list_mountpoints(host, params)
    if remaining:  # the next host would write to it as well
        raise FileSystemBusy(
            msg(
                "cannot unmount {device}: another file system is mounted over it on {mountpoint}",
                device=params.device,
                mountpoint=remaining[0],
            ),
            msg(
                "run 'umount {mountpoint}' until 'mount -p' no longer lists {device}",
                mountpoint=remaining[0],
                device=params.device,
            ),
        )


def list_mountpoints(host: Host, params: Params) -> list[str]:
    return [mount.place for mount in list_mounts(host, params)]


def list_mounts(host: Host, params: Params) -> list[mnttab.Mount]:
    """Return the mounts of the device on this host, the latest first. Raises CommandFailed."""
    return [mount for mount in reversed(mnttab.list_mounts(host.run)) if is_same_disk(mount.source, params.device)]


def is_same_disk(name: str, device: str) -> bool:
    """Return whether two paths name one disk. A symbolic link may give a disk the same name on every host."""
    return name == device or name.startswith(DEV) and resolve_device(name) == resolve_device(device)


def resolve_device(name: str) -> str:
    """Follow symbolic links below /dev. Unlike realpath, this avoids /devices, where a missing disk can block."""
    for _ in range(MAX_SYMLINKS):
        if not name.startswith(DEV) or not os.path.islink(name):
            break
        name = os.path.normpath(os.path.join(os.path.dirname(name), os.readlink(name)))
    return name


def probe(host: Host, params: Params) -> State:
    """Check that the file system is mounted and its disk is readable.

    UFS serves requests from memory long after the disk is gone.
    """
    state = mount_operations.check_mount(host, params.device, params.mountpoint)
    if state.condition is not Condition.ONLINE:
        return state
    result = read_first_block(host, params)
    if is_cut_off(result):
        return State(Condition.UNKNOWN, msg("{device} does not respond", device=params.device))
    if not result.ok:
        return unreadable_state(params)
    if params.fstype in _READ_ONLY_TYPES:
        return state
    return mount_operations.check_writable(host, state, params.mountpoint, params.options)


def run_secondary_check(host: Host, params: Params) -> State:
    """Read the disk with a long timeout.

    A busy disk or a path change only delays the read; a silent disk has failed.
    """
    result = read_first_block(host, params, mount_operations.FALLBACK_CHECK_TIMEOUT_S)
    return (
        State(Condition.UNKNOWN, msg("{device} can be read", device=params.device))
        if result.ok
        else unreadable_state(params)
    )


def explain_lost_storage(host: Host, params: Params) -> str:
    return "" if read_first_block(host, params, LOST_DISK_S).ok else unreadable_state(params).detail


def read_first_block(host: Host, params: Params, timeout_s: float = READ_TIMEOUT_S) -> CommandResult:
    return host.run([DD, f"if={params.device.raw}", "of=/dev/null", "bs=8k", "count=1"], timeout_s=timeout_s)


def unreadable_state(params: Params) -> State:
    return State(Condition.FAILED, msg("this host cannot read {device}", device=params.device), MOVE)


def list_holders(host: Host, params: Params) -> list[str]:
    return mount_operations.list_blockers(host, params.mountpoint)


def end_holders(host: Host, params: Params) -> Iterator[str]:
    from sundog.resource.parts import _storage_holders

    return _storage_holders.end_mount_holders(host, list_mountpoints(host, params))


def force_unmount(host: Host, params: Params) -> Iterator[str]:
    from sundog.resource.parts import _forced_unmount

    return _forced_unmount.unmount_all(host, list_mounts(host, params))


def recover_after_boot(host: Host, params: Params) -> bool:
    """Return whether this host mounted the file system at boot, without a permit."""
    try:
        return bool(list_mountpoints(host, params))
    except SundogError:
        return is_mounted_at_boot(params.device)


def find_activity(host: Host, params: Params, known: Mapping[str, str]) -> Activity | None:
    """Detect whether the disk is mounted anywhere on this host."""
    mountpoints = list_mountpoints(host, params)
    if not mountpoints:
        return None
    return Activity(
        msg("{device} is mounted on {mountpoint}", device=params.device, mountpoint=mountpoints[0]),
        f"umount {mountpoints[0]}",
        adoptable=mountpoints == [params.mountpoint],
        writes=True,
    )


def preflight(host: Host, params: Params, known: Mapping[str, str] = {}) -> list[Problem]:
    """Check that this host sees the disk and its file system, and does not mount it at boot."""
    problems = mount_operations.mountpoint_problems(host, params.device, params.mountpoint)
    problems += [
        CodedProblem(
            "active-here",
            msg(
                "{device} is mounted on {mountpoint} here although its group does not run here",
                device=params.device,
                mountpoint=mountpoint,
            ),
            f"umount {mountpoint}",
        )
        for mountpoint in list_mountpoints(host, params)
        if mountpoint != params.mountpoint
    ]
    return problems + check_host_prerequisites(host, params, known, {})


def check_host_prerequisites(
    host: Host, params: Params, known: Mapping[str, str], files: Mapping[str, str]
) -> list[Problem]:
    """Run the checks of `preflight` that concern the disk."""
    problems: list[Problem] = []
    if is_mounted_at_boot(params.device):
        problems.append(
            rate(
                CodedProblem(
                    "starts-outside-cluster",
                    msg(
                        "{vfstab} mounts {device} at boot, when another host may be writing to it",
                        vfstab=VFSTAB,
                        device=params.device,
                    ),
                    msg("write 'no' in the column 'mount at boot' of {vfstab}", vfstab=VFSTAB),
                ),
                NextStart.UNHARMED,
            )
        )
    if not os.path.exists(params.device):
        return [
            *problems,
            rate(
                CodedProblem(
                    "storage-missing",
                    msg("this host has no disk {device}", device=params.device),
                    msg(
                        "connect it ('format' lists the disks); if it has another name here, give it the same name "
                        "on all hosts with a symbolic link in /dev/dsk"
                    ),
                ),
                NextStart.FAILS_HERE,
            ),
        ]
    fstype = params.fstype or "ufs"
    result = host.run([FSTYP, params.device.raw], timeout_s=QUERY_TIMEOUT_S)
    if require_end(result).out.strip() != fstype:
        problems.append(
            CodedProblem(
                "storage-unusable",
                msg(
                    "this host finds no {fstype} file system on {device}: {output}",
                    fstype=fstype,
                    device=params.device,
                    output=result.last_line,
                ),
                msg("compare the output of 'fstyp {raw}' here and on a host that can mount it", raw=params.device.raw),
            )
        )
    return problems


def is_mounted_at_boot(device: str) -> bool:
    """Return whether vfstab(5) mounts the device at boot, which includes the start of the iSCSI initiator."""
    try:
        with open(VFSTAB, encoding="utf-8", errors="replace") as file:
            rows = [line.split() for line in file if not line.startswith("#")]
    except OSError:
        return False
    return any(len(row) > 5 and row[5] in ("yes", "iscsi") and is_same_disk(row[0], device) for row in rows)
