"""Mounts, unmounts and checks file systems for the types dataset, filesystem and nas.

A health check first reads the mount table, which touches no file system. It then runs df(1) on the one file system, in
a process with a timeout. df finds the file system by the device numbers in the table (df.c, devid_matches), so no other
file system can hang it.
"""

import os
import re
import time
from collections.abc import Sequence

from sundog._cautions import interrupting_users
from sundog.config.fields import Field, TablePath, strangers
from sundog.errors import ConfigProblem, SundogError
from sundog.kinds import Condition, Problem, State
from sundog.messages import join, msg
from sundog.platforms.problems import CodedProblem
from sundog.resource.parts import stop_blockers
from sundog.solaris.host import Host
from sundog.solaris.storage import mnttab
from sundog.system._answers import is_cut_off
from sundog.system.run import CommandFailed, CommandResult

UMOUNT = "/usr/sbin/umount"
DF = "/usr/sbin/df"
UNMOUNT_TIMEOUT_S = 120.0
DF_TIMEOUT_S = 10.0
FALLBACK_CHECK_TIMEOUT_S = 600.0  # watch.within shortens it
BUSY_RETRY_DELAYS_S = (0.05, 0.1, 0.2, 0.4, 0.8, 1.6, 2.0, 2.0, 2.0)
FULL_WARNING_PERCENT = 95  # usage from which the health check warns


class MountpointInUse(ConfigProblem):
    """Another file system is mounted on the mount point."""


class FileSystemBusy(SundogError):
    """The file system cannot be unmounted because it is in use."""


class Mountpoint(TablePath):
    """The mount point of a file system."""

    kind = msg("a mount point")
    example = "/shop"
    exclusive = "mountpoint"


class MountOptions(Field):
    """The argument of `mount -o`."""

    kind = msg("options of mount(8)")
    example = "noatime,logging"

    @classmethod
    def objection(cls, text: str) -> str:
        if "bg" in text.split(","):
            return msg(
                "with bg, a failed mount counts as a success, and dependent resources would write to the "
                "empty directory"
            )
        return strangers(text, ",=_-.:/") if text else msg("it is empty")

    @property
    def refusal(self) -> str:
        """Refuse m: mount(8) accepts it (ufs/mount/mount.c, MS_NOMNTTAB), and the next owner would mount it too."""
        hidden = "m" in self.split(",")
        return msg("with m the mount table does not list the mount, so a stop would leave it mounted") if hidden else ""


def find_mount(host: Host, mountpoint: str) -> mnttab.Mount | None:
    """Return the topmost mount on a mount point, or None. Raises CommandFailed."""
    return next((entry for entry in reversed(mnttab.list_mounts(host.run)) if entry.place == mountpoint), None)


def is_mounted(host: Host, source: str, mountpoint: str) -> bool:
    """Return whether `source` is mounted there. Raises MountpointInUse if something else is, or CommandFailed."""
    current = find_mount(host, mountpoint)
    if current is not None and current.source != source:
        raise MountpointInUse(
            msg(
                "{source} is mounted on {mountpoint}, the mount point of {expected}",
                source=current.source,
                mountpoint=mountpoint,
                expected=source,
            ),
            interrupting_users(f"umount {mountpoint}"),
        )
    return current is not None


def refuse_symlink(mountpoint: str) -> None:
    """Raise ConfigProblem if the path contains a symbolic link."""
    if os.path.realpath(mountpoint) != mountpoint:
        raise ConfigProblem(
            msg(
                "{mountpoint} contains a symbolic link, so this host lists it under another path", mountpoint=mountpoint
            ),
            msg("write {path}", path=os.path.realpath(mountpoint)),
        )


def mount(host: Host, fstype: str, source: str, mountpoint: str, options: str, timeout_s: float) -> CommandResult:
    """Create the mount point if it is missing, run mount(8) and return its result. Raises ConfigProblem, OSError."""
    refusal = MountOptions(options).refusal
    if refusal:
        raise ConfigProblem(
            msg("cannot mount {source}: {refusal}", source=source, refusal=refusal), msg("remove that option")
        )
    refuse_symlink(mountpoint)
    os.makedirs(mountpoint, 0o755, exist_ok=True)
    return host.run(
        [mnttab.MOUNT, "-F", fstype, *(["-o", options] if options else []), source, mountpoint], timeout_s=timeout_s
    )


def unmount(host: Host, source: str, mountpoint: str, timeout_s: float = UNMOUNT_TIMEOUT_S, deaf: bool = False) -> None:
    """Unmount `source` if it is mounted. With `deaf`, use force if it does not respond.

    Raises FileSystemBusy, CommandFailed.
    """
    for pause_s in (*BUSY_RETRY_DELAYS_S, None):
        current = find_mount(host, mountpoint)
        if current is None or current.source != source:
            return
        result = host.run([UMOUNT, mountpoint], timeout_s=timeout_s)
        # A process that waits for an unresponsive server keeps the mount busy indefinitely.
        if (
            deaf
            and not result.ok
            and (result.timed_out or check_mount(host, source, mountpoint).condition is not Condition.ONLINE)
        ):
            result = host.run([UMOUNT, "-f", mountpoint], timeout_s=timeout_s)
        if result.ok:
            return
        if "busy" not in result.said.lower():
            # NFSv3 unmounts first, and then blocks while it informs the server (nfs/umount/umount.c, inform_server).
            if find_mount(host, mountpoint) != current:
                return
            raise CommandFailed(result)
        if pause_s is None:
            break
        # Processes that were just signalled may not have exited yet.
        time.sleep(pause_s)
    raise busy_error(host, source, mountpoint)


def require_unmounted(remaining: Sequence[mnttab.Mount]) -> None:
    """Raise FileSystemBusy if a stop has left mounts. An unmount takes the topmost mount, whichever that is."""
    if remaining:
        raise FileSystemBusy(
            msg("{source} is still mounted on {mountpoint}", source=remaining[0].source, mountpoint=remaining[0].place),
            msg("look in 'mount -p' for a file system that covers it, or a zone that has mounted it"),
        )


def busy_error(host: Host, source: str, mountpoint: str, pool: str = "") -> FileSystemBusy:
    """Return the error for a busy file system, with the blocking processes and mounts."""
    try:
        blockers = join(", ", list_blockers(host, mountpoint, pool, everybody=True))
    except SundogError as error:
        # Do not let this error hide the more important one, that the file system is busy.
        blockers = msg("cannot list the blocking processes: {what}", what=error.what)
    return FileSystemBusy(
        msg("cannot unmount {source}: {mountpoint} is in use", source=source, mountpoint=mountpoint)
        + (msg(" ({blockers})", blockers=blockers) if blockers else ""),
        msg("stop the processes that use it: fuser -cu {mountpoint}", mountpoint=mountpoint),
    )


def list_blockers(host: Host, mountpoint: str, pool: str = "", everybody: bool = False) -> list[str]:
    """Describe the processes and mounts that would block the unmount.

    The list is empty if nothing is mounted, because fuser would then report the users of the parent file system. Mounts
    of `pool` below the mount point do not count, because they are unmounted too.
    """
    if find_mount(host, mountpoint) is None:
        return []
    return stop_blockers.describe_holders(host, [mountpoint], pool, everybody)


def check_mount(host: Host, source: str, mountpoint: str) -> State:
    """Check that `source` is mounted on its mount point and responds. Raises CommandFailed, CommandNotRun."""
    current = find_mount(host, mountpoint)
    if current is None:
        return State(
            Condition.OFFLINE, msg("{source} is not mounted on {mountpoint}", source=source, mountpoint=mountpoint)
        )
    if current.source != source:
        return State(
            Condition.FAILED,
            msg(
                "{source} is mounted on {mountpoint}, not {expected}",
                source=current.source,
                mountpoint=mountpoint,
                expected=source,
            ),
        )
    result = host.run([DF, "-k", mountpoint], timeout_s=DF_TIMEOUT_S)
    if is_cut_off(result):
        return State(
            Condition.UNKNOWN, msg("{source} does not respond on {mountpoint}", source=source, mountpoint=mountpoint)
        )
    if not result.ok:
        return State(Condition.FAILED, msg("{mountpoint}: {output}", mountpoint=mountpoint, output=result.last_line))
    used = re.search(r"\s(\d+)%", result.out)
    full = used is not None and int(used[1]) >= FULL_WARNING_PERCENT
    state = State(
        Condition.ONLINE,
        msg("mounted on {mountpoint}", mountpoint=mountpoint),
        warning=msg(
            "{source} is more than {full_warning_percent} % full: free space on {mountpoint}",
            source=source,
            full_warning_percent=FULL_WARNING_PERCENT - 1,
            mountpoint=mountpoint,
        )
        if full
        else "",
    )
    if full and not current.is_read_only and re.search(r"\s0\s+\d+%", result.out):
        text = msg("{source} is full: free space on {mountpoint}", source=source, mountpoint=mountpoint)
        return state.as_unavailable("no-space", text)
    return state


def is_wrongly_read_only(mount: mnttab.Mount, options: str | None) -> bool:
    """Return whether the mount is read-only although the resource's options do not ask for that."""
    return mount.is_read_only and "ro" not in (options or "").split(",")


def check_writable(host: Host, state: State, mountpoint: str, options: str | None) -> State:
    """Return the state of a mounted resource, as unavailable if it is read-only against its options."""
    current = find_mount(host, mountpoint)
    if current is None or not is_wrongly_read_only(current, options):
        return state
    text = msg(
        "{device} is mounted read-only; remount it for writing, or if that is intended, add ro to options",
        device=current.source,
    )
    return state.as_unavailable("read-only", text)


def mountpoint_problems(host: Host, source: str, mountpoint: str) -> list[Problem]:
    """Check on a standby that the mount point is free and contains no symbolic link."""
    current = find_mount(host, mountpoint)
    if current is None:
        try:
            refuse_symlink(mountpoint)
        except ConfigProblem as error:
            return [CodedProblem("mountpoint-in-use", error.what, error.remedy)]
        if os.path.isfile(mountpoint):
            what = msg("the mount point {mountpoint} is a file on this host", mountpoint=mountpoint)
            remedy = msg("inspect it and move it away: ls -la {mountpoint}", mountpoint=mountpoint)
            return [CodedProblem("mountpoint-in-use", what, remedy, may_be_supplied=True)]
        return []
    if current.source == source:
        return [
            CodedProblem(
                "active-here",
                msg(
                    "{source} is mounted on {mountpoint} here although its group does not run here",
                    source=source,
                    mountpoint=mountpoint,
                ),
                f"umount {mountpoint}",
            )
        ]
    return [
        CodedProblem(
            "mountpoint-in-use",
            msg(
                "{source} is mounted on {mountpoint} here, the mount point of {expected}",
                source=current.source,
                mountpoint=mountpoint,
                expected=source,
            ),
            interrupting_users(f"umount {mountpoint}"),
        )
    ]
