"""mount for UFS (mount_ufs(8)). Messages follow ufs/mount/mount.c, and refusals follow ufs_vfsops.c.

In the lab a UFS is an ext4 on a loop device, and its log is the ext4 journal. Options that have no effect here, such as
forcedirectio, largefiles, quota and onerror, are still recorded and shown.
"""

from __future__ import annotations

import errno
import os
import sys
import time

from sunlab import linux, spawn
from sunlab.fs import loop_device, mount_options, mount_table, superblock

DSK = "/dev/dsk/"
RDSK = "/dev/rdsk/"
REFUSED = 32
UFS_OPTIONS = (
    "dfratime",
    "nodfratime",
    "forcedirectio",
    "noforcedirectio",
    "global",
    "noglobal",
    "intr",
    "nointr",
    "largefiles",
    "nolargefiles",
    "logging",
    "nologging",
    "noatime",
    "nosec",
    "quota",
    "noquota",
    "rq",
    "xattr",
    "noxattr",
    "syncdir",
    "toosoon",
)
USAGE = """ufs usage:
mount [-F ufs] [generic options] [-o suboptions] {special | mount_point}
\tsuboptions are: \n\t\tro,rw,nosuid,remount,f,m,
\t\tglobal,noglobal,
\t\tlargefiles,nolargefiles,
\t\tforcedirectio,noforcedirectio
\t\tlogging,nologging,
\t\tnbmand,nonbmand,
\t\tonerror[={panic | lock | umount}]
"""


def is_known_option(option: str) -> bool:
    return option in UFS_OPTIONS or option in mount_options.GENERIC or option.partition("=")[0] == "onerror"


def has_invalid_onerror(opts: list[str]) -> bool:
    """Return whether onerror has a value other than panic, lock or umount."""
    return any(option.startswith("onerror=") and option[8:] not in ("panic", "lock", "umount") for option in opts)


def mnttab_options(opts: list[str], is_logging: bool) -> str:
    """Return the options of the mount as mnttab shows them."""
    read_only = mount_options.last_of(opts, "ro", "rw") == "ro"
    shown = ["ro" if read_only else "rw"]
    shown += [
        option
        for option in ("nosuid", "nosetuid", "nodevices", "noexec", "noatime", "forcedirectio", "quota")
        if option in opts
    ]
    shown.append("nointr" if mount_options.last_of(opts, "intr", "nointr") == "nointr" else "intr")
    shown.append(
        "nolargefiles" if mount_options.last_of(opts, "largefiles", "nolargefiles") == "nolargefiles" else "largefiles"
    )
    shown += ["logging"] if is_logging and not read_only else []
    shown.append("xattr")
    return ",".join([*shown, next((option for option in opts if option.startswith("onerror=")), "onerror=panic")])


def failure_messages(number: int, special: str, mount_point: str) -> tuple[str, str]:
    """Return the text for standard error and for standard output when a mount fails with this errno (rpterr())."""
    if number == errno.ENOSPC:
        return (
            f"mount: The state of {special} is not okay\n\tand it was attempted to be mounted read/write\n",
            "mount: Please run fsck and try again\n",
        )
    texts = {
        errno.EPERM: "Insufficient privileges",
        errno.ENXIO: f"{special} no such device",
        errno.ENOTDIR: f"{mount_point} not a directory\n\tor a component of {special} is not a directory",
        errno.ENOENT: f"{special} or {mount_point}, no such file or directory",
        errno.EINVAL: f"{special} is not this fstype",
        errno.EBUSY: f"{special} is already mounted or {mount_point} is busy",
        errno.ENOTBLK: f"{special} not a block device",
        errno.EROFS: f"{special} write-protected",
    }
    return f"mount: {texts.get(number, os.strerror(number) + chr(10) + f'mount: Cannot mount {special}')}\n", ""


def mount(special: str, mount_point: str, opts: list[str], overlay: bool, quiet: bool) -> int:
    """Run `mount -F ufs`. Return the exit status."""
    if has_invalid_onerror(opts):
        sys.stdout.write(USAGE)
        return REFUSED
    try:
        is_logging: bool | None
        if "remount" in opts:
            is_logging = remount(special, mount_point, opts)
        else:
            is_logging = mount_device(special, mount_point, opts, overlay)
    except OSError as error:
        err, out = failure_messages(error.errno or errno.EIO, special, mount_point)
        sys.stderr.write(err)
        sys.stdout.write(out)
        return REFUSED
    if is_logging is None:
        sys.stderr.write(
            f"{mount_point}: No space left on device\nCould not enable logging for {mount_point} on {special}.\n"
        )
    for option in () if quiet else opts:
        if not is_known_option(option):
            sys.stderr.write(
                f'mount: {special} on {mount_point} - WARNING ignoring option "{option.partition("=")[0]}"\n'
            )
    return 0


def mount_device(special: str, mount_point: str, opts: list[str], overlay: bool) -> bool | None:
    """Mount the file system. Return whether it is logging, or None if there is no space for a log.

    Raise OSError with the errno that Solaris would give.
    """
    mounts = mount_table.read()
    if os.geteuid() != 0:
        raise OSError(errno.EPERM, "not root")
    if special.startswith(RDSK):
        raise OSError(errno.ENOTBLK, "a raw device")
    if not os.path.isdir(mount_point):
        raise OSError(errno.ENOTDIR, mount_point)
    os.stat(special)
    if not special.startswith(DSK):
        raise OSError(errno.ENOTBLK, "sunlab: only the node's disks are modelled")
    if (
        mount_table.find_newest(mounts, special=special)
        or not overlay
        and any(mounted.place == mount_point for mounted in mounts)
    ):
        raise OSError(errno.EBUSY, special)
    sblock = superblock.read(special)
    if sblock is None:
        raise OSError(errno.EINVAL, "not a UFS")
    read_only = mount_options.last_of(opts, "ro", "rw") == "ro"
    if not sblock.is_mountable and not read_only:
        raise OSError(errno.ENOSPC, sblock.state)
    is_logging = (
        sblock.has_log
        if read_only
        else set_logging(special, sblock, mount_options.last_of(opts, "logging", "nologging"))
    )
    flags = mount_options.mount_flags(opts)
    # A dirty file system may be mounted read-only. Its log, if it has one, is not replayed.
    loop_device.mount(
        os.path.basename(special),
        mount_point,
        "ext4",
        flags,
        "errors=continue" + (",noload" if read_only and sblock.needs_log_replay else ""),
    )
    mount_table.save_note(mount_point, "ufs", mnttab_options(opts, bool(is_logging)), int(time.time()))
    return is_logging


def set_logging(special: str, sblock: superblock.Superblock, requested: str) -> bool | None:
    """Create or remove the log of an unmounted file system, as requested.

    Return whether the file system is logging, or None if the log could not be created.
    """
    wanted = requested != "nologging"
    if sblock.has_log == wanted:
        return wanted
    raw = RDSK + os.path.basename(special)
    if sblock.needs_log_replay and spawn.run(["/usr/sbin/e2fsck", "-p", "-E", "journal_only", raw])[0] > 1:
        raise OSError(errno.EIO, "the log cannot be rolled")
    status, _ = spawn.run(["/usr/sbin/tune2fs", "-O", "has_journal" if wanted else "^has_journal", raw])
    if status != 0 and not wanted:
        raise OSError(errno.EIO, "the log cannot be removed")
    return None if status != 0 else wanted


def remount(special: str, mount_point: str, opts: list[str]) -> bool:
    """Change the options of a mounted file system. Return whether it is logging, or raise OSError."""
    mounted = mount_table.find_newest(mount_table.read(), point=mount_point)
    if mounted is None or mounted.kind != "ufs" or mounted.special != special:
        raise OSError(errno.ENOENT if mounted is None else errno.EINVAL, mount_point)
    is_logging = "logging" in mounted.options.split(",")
    requested = mount_options.last_of(opts, "logging", "nologging")
    if requested and (requested == "logging") != is_logging:
        sys.stderr.write("mount: sunlab: remount with another kind of logging is not modelled in this lab\n")
        raise OSError(errno.ENOTSUP, mount_point)
    # As on Solaris, a remount can only change read-only to read/write.
    rest = [option for option in opts if option != "ro"]
    linux.mount("none", mount_point, "", mount_options.mount_flags([*rest, "remount"]))
    mount_table.save_note(mount_point, "ufs", mnttab_options(rest, is_logging), int(time.time()))
    return is_logging
