"""mount(8): the generic front end (cmd/fs.d/mount.c). The code for each file system type is in sunlab.fs."""

from __future__ import annotations

import os
import sys
import time

from sunlab import getopt, linux
from sunlab.fs import mount_options, mount_table, vfstab

USAGE = """Usage:
mount [-v | -p]
mount [-F FSType] [-V] [current_options] [-o specific_options]
\t{special | mount_point}
mount [-F FSType] [-V] [current_options] [-o specific_options]
\tspecial mount_point
mount -a [-F FSType ] [-V] [current_options] [-o specific_options]
\t[mount_point ...]
"""


class MountError(Exception):
    """The command fails. The message goes to standard error, and `status` is the exit status."""

    def __init__(self, text: str, status: int = 1) -> None:
        super().__init__(text)
        self.status = status


def main(argv: list[str]) -> int:
    try:
        try:
            pairs, operands = getopt.getopt(argv, "acF:gmno:pqrvVO")
        except getopt.GetoptError as error:
            raise MountError(f"mount: illegal option -- {error.opt}\n{USAGE}") from None
        opts = dict(pairs)
        check_arguments(opts, operands)
        if not operands and "-a" not in opts:
            print_mounts("-v" in opts, "-p" in opts)
            return 0
        if "-a" in opts and len(operands) != 1:
            return mount_all(opts, operands)
        return mount_one(opts, operands)
    except MountError as refused:
        sys.stderr.write(str(refused))
        return refused.status


def check_arguments(opts: dict[str, str], operands: list[str]) -> None:
    """Raise `MountError` if the options and operands do not go together."""
    if "-a" not in opts and len(operands) > 2:
        raise MountError(USAGE)
    if len({"-p", "-v", "-a"} & set(opts)) > 1:
        raise MountError(f"mount: -a, -p, and -v are mutually exclusive\n{USAGE}")
    if "-a" in opts and "-O" in opts:
        raise MountError(f"mount: -a and -O are mutually exclusive\n{USAGE}")
    if not operands and "-a" not in opts and {"-c", "-m", "-o", "-r", "-q", "-F"} & set(opts):
        raise MountError(USAGE)
    if operands and {"-p", "-v"} & set(opts):
        raise MountError(f"mount: Cannot use -p and -v with arguments\n{USAGE}")
    if "-g" in opts:
        raise MountError("mount: sunlab: -g (global file systems) is not modelled in this lab\n")


def print_mounts(long: bool, as_vfstab: bool) -> None:
    """Print the mount table: in the format of -v if `long`, and in that of -p if `as_vfstab`."""
    remote = vfstab.remote_types()
    for mounted in [*mount_table.read(), *mount_table.read_zone_mounts()]:
        when = time.strftime("%a %b %e %H:%M:%S %Y", time.localtime(mounted.time))
        remote_flag = "remote/" if mounted.kind in remote else ""
        if as_vfstab:
            line = (
                f"{mounted.special} - {mounted.point} {mounted.kind} - no "
                f"{mount_options.without_device(mounted.options)}"
            )
        elif long:
            line = (
                f"{mounted.special} on {mounted.point} type {mounted.kind} "
                f"{remote_flag}{mount_options.format_for_listing(mounted.options, True)} on {when}"
            )
        else:
            line = (
                f"{mounted.point} on {mounted.special} "
                f"{remote_flag}{mount_options.format_for_listing(mounted.options, False)} on {when}"
            )
        sys.stdout.write(line + "\n")


def read_vfstab() -> list[vfstab.VfstabEntry]:
    """Return the entries of vfstab, and warn about malformed lines. Raise `MountError` if the file cannot be read."""
    try:
        entries, malformed = vfstab.read()
    except OSError:
        raise MountError(f"mount: Cannot open {vfstab.FILE}\n") from None
    for special, few_or_many in malformed:
        sys.stderr.write(f'mount: Warning: Line for "{special}" in vfstab has too {few_or_many} entries\n')
    return entries


def mount_one(opts: dict[str, str], operands: list[str]) -> int:
    """Mount one file system, taking from vfstab whatever the command line omits.

    Return the exit status or raise `MountError`.
    """
    kind = opts.get("-F", "")
    option_text = opts.get("-o", "")
    special, point = operands if len(operands) == 2 else ("", operands[0])
    if not (kind and option_text and special):
        entries = read_vfstab()
        entry = vfstab.match(entries, special, point, kind)
        if entry is None and not special:
            special = point
            point = ""
            entry = vfstab.match(entries, special, "", kind)
            if entry is None:
                raise MountError("mount: Invalid argument\n")  # mount.c passes no mount point to realpath()
        if entry is not None:
            kind = kind or entry.kind
            special = special or entry.special
            point = point or entry.point
            option_text = option_text or entry.options
    kind = kind or vfstab.default_type(special)
    return mount_by_type(kind, special, resolve_mount_point(kind, point), option_text, opts)


def resolve_mount_point(kind: str, point: str) -> str:
    """Validate the type and the mount point. Return the mount point without symbolic links, or raise `MountError`."""
    if len(kind) > 8:
        raise MountError(f"mount: FSType {kind} exceeds 8 characters\n")
    if not point:
        raise MountError("mount: Mount point cannot be determined\n")
    if not os.path.exists(point):
        raise MountError(f"mount: {point}: No such file or directory\n")
    return os.path.realpath(point)


def mount_by_type(kind: str, special: str, mount_point: str, option_text: str, opts: dict[str, str]) -> int:
    """Mount with the code for the file system's type.

    Return the exit status, or raise `MountError` for an unknown type.
    """
    if "-V" in opts:
        line = [
            "mount",
            "-F",
            kind,
            *(flag for flag in ("-m", "-q") if flag in opts),
            *(["-o", option_text] if option_text else []),
            *(flag for flag in ("-O", "-r") if flag in opts),
            special,
            mount_point,
        ]
        sys.stdout.write(" ".join(line) + "\n")
        return 0
    mount_opts = mount_options.split(option_text) + (["ro"] if "-r" in opts else [])
    if kind == "ufs":
        from sunlab.fs import ufs

        return ufs.mount(special, mount_point, mount_opts, "-O" in opts, "-q" in opts)
    if kind == "nfs":
        from sunlab.fs import nfs

        return nfs.mount(special, mount_point, mount_opts, "-O" in opts, "-q" in opts)
    if kind == "lofs" or kind == "tmpfs":
        return mount_lofs_or_tmpfs(kind, special, mount_point, mount_opts)
    if kind == "zfs":
        from sunlab.fs import zfs

        return zfs.mount(special, mount_point, "-O" in opts)
    raise MountError(f"mount: Operation not applicable to FSType {kind}\n")


def mount_lofs_or_tmpfs(kind: str, special: str, mount_point: str, mount_opts: list[str]) -> int:
    """Mount a lofs or tmpfs. Return the exit status."""
    try:
        if kind == "lofs":
            linux.mount(os.path.realpath(special), mount_point, "", linux.MS_BIND)
        flags = mount_options.mount_flags(mount_opts)
        if kind == "tmpfs":
            sizes = [f"size={word[5:]}" for word in mount_opts if word.startswith("size=")]
            linux.mount(special, mount_point, "tmpfs", flags, ",".join(sizes))
        elif flags:
            linux.mount("none", mount_point, "", flags | linux.MS_BIND | linux.MS_REMOUNT)
        mount_table.save_note(
            mount_point,
            kind,
            ",".join(
                ["ro" if flags & linux.MS_RDONLY else "rw", *(word for word in mount_opts if word not in ("ro", "rw"))]
            ),
            int(time.time()),
            special if kind == "lofs" else "",
        )
    except OSError as error:
        sys.stderr.write(f"mount: {special}: {os.strerror(error.errno or 0)}\n")
        return 32
    return 0


def mount_all(opts: dict[str, str], points: list[str]) -> int:
    """Mount the vfstab entries for `points`, or all that are marked for mounting at boot, parents first.

    Return the exit status, or raise `MountError`.
    """
    kind = "" if points else opts.get("-F", "")
    status = 0
    entries = read_vfstab()
    selected = [
        item
        for item in entries
        if item.point
        and item.kind != "swap"
        and kind in ("", item.kind)
        and (item.point in points if points else item.at_boot == "yes")
    ]
    for point in points:
        if not any(item.point == point for item in entries):
            sys.stderr.write(f"mount: Warning: {point} not found in {vfstab.FILE}\n")
            status = 1
    if points and not selected:
        raise MountError(f"mount: No valid entries found in {vfstab.FILE}\n")
    for item in sorted(selected, key=lambda entry: entry.point.rstrip("/").count("/")):
        try:
            if not os.path.exists(item.point):
                raise MountError(f"mount: Nonexistent mount point: {item.point}\n")
            failed = mount_by_type(
                item.kind, item.special, resolve_mount_point(item.kind, item.point), opts.get("-o", item.options), opts
            )
        except MountError as refused:
            sys.stderr.write(str(refused))
            failed = refused.status
        status = failed or status
    return status
