"""df(8): reports the free space of mounted file systems. Only -F -h -k -l -n -t -b -e -a and -Z are modelled."""

from __future__ import annotations

import os
import sys

from sunlab import getopt, platform
from sunlab.fs import df_format, mount_table, vfstab

USAGE = "Usage: df [-F FSType] [-abeghklntVvZ] [-o FSType-specific_options] [directory | block_device | resource]\n"


def main(argv: list[str]) -> int:
    try:
        pairs, operands = getopt.getopt(argv, "F:o:abehkVtgnlvZP")
    except getopt.GetoptError as error:
        sys.stderr.write(f"df: unknown option: {error.opt}\n{USAGE}")
        return 1
    opts = dict(pairs)
    for name in ("-g", "-o", "-V", "-v", "-P"):
        if name in opts:
            sys.stderr.write(f"df: sunlab: {name} is not modelled in this lab\n")
            return 1
    mounts = mount_table.read()
    chosen: list[mount_table.MnttabEntry] = []
    errors = 0
    for operand in operands:
        match = find_mount(mounts, operand)
        if match is None:
            sys.stderr.write(f"df: ({operand:<10}) not a block device, directory or mounted resource\n")
            errors += 1
        else:
            chosen.append(match)
    if not operands:
        chosen = mounts
    included = []
    for mount in chosen:
        warning = exclusion_warning(mount, opts)
        if warning and operands:
            sys.stderr.write(f"df: Warning: {warning}\n")
            errors += 1
        elif not warning:
            included.append(mount)
    return errors + print_mounts(included, opts)


def find_mount(mounts: list[mount_table.MnttabEntry], operand: str) -> mount_table.MnttabEntry | None:
    """Return the mount that an operand names, or None. The operand is a device, a resource, or a path in the mount."""
    match = mount_table.find_newest(mounts, special=operand)
    if match is not None or operand.startswith(("/dev/dsk/", "/dev/rdsk/")):
        return match
    try:
        device = os.stat(operand).st_dev
    except OSError:
        return None
    path = os.path.realpath(operand)
    on_device = [mount for mount in mounts if mount.device == device]
    return max(
        (mount for mount in on_device if path == mount.place or path.startswith(mount.place.rstrip("/") + "/")),
        key=lambda mount: len(mount.place),
        default=on_device[-1] if on_device else None,
    )


def exclusion_warning(mount: mount_table.MnttabEntry, opts: dict[str, str]) -> str:
    """Return the warning if the options exclude this mount, or "" if they include it."""
    if opts.get("-F", mount.kind) != mount.kind:
        return f"{mount.point} mounted as a {mount.kind} file system"
    return f"{mount.point} is not a local file system" if "-l" in opts and mount.kind in vfstab.remote_types() else ""


def print_mounts(mounts: list[mount_table.MnttabEntry], opts: dict[str, str]) -> int:
    """Print the header and a row for each mount. Return the number of mounts for which statvfs(2) failed."""
    posix = platform.here().df_posix
    errors = 0
    has_header = False
    for mount in mounts:
        if "-n" in opts and not {"-h", "-k", "-t", "-b", "-e"} & set(opts):
            sys.stdout.write(f"{mount.point:<19}: {mount.kind:<8}\n")
            continue
        try:
            stats = os.statvfs(mount.place)
        except OSError as error:
            sys.stderr.write(f"df: cannot statvfs {mount.point}: {error.strerror}\n")
            errors += 1
            continue
        space = df_format.Space(
            stats.f_frsize, stats.f_blocks, stats.f_bfree, stats.f_bavail, stats.f_files, stats.f_ffree
        )
        header, line = format_mount(mount, space, opts, posix)
        sys.stdout.write(line if has_header else header + line)
        has_header = True
    return errors


def format_mount(
    mount: mount_table.MnttabEntry, space: df_format.Space, opts: dict[str, str], posix: bool
) -> tuple[str, str]:
    """Return the header and the row for a mount. If several formats are requested, the first one tested here wins."""
    if "-h" in opts:
        return df_format.header_h(posix), df_format.row_h(mount.special, mount.point, space, posix)
    if "-k" in opts:
        return df_format.header_k(posix), df_format.row_k(mount.special, mount.point, space, posix)
    if "-t" in opts:
        return "", df_format.rows_t(mount.special, mount.point, space)
    free_kb = space.kilobytes(space.free)
    if {"-b", "-e"} <= set(opts):
        before = f"{mount.point:<19}({mount.special:<18}): "
        return "", f"{before}{free_kb:>8} kilobytes\n{before}{space.free_files:>8} files\n"
    if "-b" in opts:
        return f"{'Filesystem':<20} {'avail':>8}\n", f"{mount.special:<20} {free_kb:>8}\n"
    if "-e" in opts:
        return f"{'Filesystem':<20} {'ifree':>8}\n", f"{mount.special:<20} {space.free_files:>8}\n"
    return "", df_format.default_row(mount.special, mount.point, space)
