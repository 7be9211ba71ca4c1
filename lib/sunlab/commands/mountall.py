"""mountall(8): checks and mounts the vfstab entries that are marked for mounting at boot.

-F TYPE selects one type, -l the local file systems, and -r the remote ones.
"""

from __future__ import annotations

import sys

from sunlab import getopt
from sunlab.commands import fsck, mount
from sunlab.fs import fsck_ufs, mount_table, vfstab

USAGE = "Usage:\nmountall [-F FSType] [-l|-r] [file_system_table]\n"


def main(argv: list[str]) -> int:
    try:
        pairs, operands = getopt.getopt(argv, "F:lr")
    except getopt.GetoptError:
        pairs = []
        operands = ["", ""]
    opts = dict(pairs)
    if len(operands) > 1 or {"-l", "-r"} <= set(opts):
        sys.stderr.write(USAGE)
        return 2
    if operands:
        sys.stderr.write("mountall: sunlab: another file than /etc/vfstab is not modelled in this lab\n")
        return 1
    remote = vfstab.remote_types()
    entries = [
        item
        for item in vfstab.read()[0]
        if item.at_boot == "yes"
        and item.point
        and opts.get("-F", item.kind) == item.kind
        and not ("-l" in opts and item.kind in remote)
        and not ("-r" in opts and item.kind not in remote)
    ]
    status = 0
    for item in sorted(entries, key=lambda entry: entry.point.count("/")):
        if not mount_table.find_newest(mount_table.read(), special=item.special, point=item.point):
            status = (
                fsck_if_needed(item)
                or mount.main(
                    ["-F", item.kind, *(["-o", item.options] if item.options else []), item.special, item.point]
                )
            ) or status
    return status


def fsck_if_needed(entry: vfstab.VfstabEntry) -> int:
    """Run fsck on a UFS that needs it. Return 0, or the exit status of a failed check."""
    if entry.kind != "ufs" or not entry.raw:
        return 0
    status = fsck.main(["-F", "ufs", "-m", entry.raw])
    if status != fsck_ufs.NEEDS_CHECK:
        return status
    sys.stdout.write(f"{entry.raw} is being checked.\n")
    return fsck.main(["-F", "ufs", "-o", "p", entry.raw])
