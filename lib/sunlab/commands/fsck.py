"""fsck(8): the generic front end (cmd/fs.d/fsck.c). The checker for ufs is in fs/fsck_ufs.py."""

from __future__ import annotations

import os
import sys

from sunlab import getopt
from sunlab.fs import fsck_ufs, vfstab

USAGE = """Usage:
fsck [-F FSType] [-V] [-m] [special ...]
fsck [-F FSType] [-V] [-y|Y|n|N] [-o specific_options] [special ...]
"""


def main(argv: list[str]) -> int:
    try:
        pairs, operands = getopt.getopt(argv, "F:mnNo:vVyY")
    except getopt.GetoptError as error:
        sys.stderr.write(f"fsck: illegal option -- {error.opt}\n{USAGE}")
        return 1
    names = [name for name, _ in pairs]
    opts = dict(pairs)
    kind = opts.get("-F", "")
    if len(kind) > 8:
        sys.stderr.write(f"fsck: Fstype {kind} exceeds 8 characters\n")
        return 1
    if names.count("-F") > 1:
        sys.stderr.write(f"fsck: more than one fstype specified\n{USAGE}")
        return 1
    if "-m" in names and len(set(names) & {"-n", "-N", "-o", "-v", "-y", "-Y"}) > 0:
        sys.stderr.write(USAGE)
        return 1
    try:
        targets = [resolve_operand(operand, kind) for operand in operands] if operands else vfstab_targets(kind)
    except OSError:
        sys.stderr.write("fsck: cannot open vfstab\n")
        return 1
    return max([check_one(special, fs_type, names, opts.get("-o", "")) for special, fs_type in targets], default=0)


def vfstab_targets(kind: str) -> list[tuple[str, str]]:
    """Return the raw device and the type of each vfstab entry that is to be checked.

    Raise OSError if vfstab is unreadable.
    """
    return [
        (entry.raw, entry.kind)
        for entry in vfstab.read()[0]
        if entry.raw and entry.fsck_pass.isdigit() and int(entry.fsck_pass) >= 1 and kind in ("", entry.kind)
    ]


def resolve_operand(special: str, kind: str) -> tuple[str, str]:
    """Return the device and the type for an operand, which is a mount point, a raw device or a block device.

    Raise OSError if vfstab is unreadable.
    """
    if kind:
        return special, kind
    entries = vfstab.read()[0]
    entry = vfstab.match(entries, point=special)
    if entry is not None:
        return entry.raw or special, entry.kind
    entry = vfstab.match(entries, raw=special) or vfstab.match(entries, special=special)
    return special, entry.kind if entry else vfstab.default_type(special)


def check_one(special: str, kind: str, names: list[str], suboptions: str) -> int:
    """Check one file system. Return the exit status."""
    if "-V" in names:
        flags = [name for name in names if name not in ("-F", "-V", "-o")]
        sys.stdout.write(
            " ".join(["fsck", "-F", kind, *flags, *(["-o", suboptions] if suboptions else []), special]) + "\n"
        )
        return 0
    if kind != "ufs":
        sys.stderr.write(f"fsck: operation not applicable to FSType {kind}\n")
        return 1
    suboption_list = suboptions.split(",") if suboptions else []
    if any(word not in ("p", "f", "w") for word in suboption_list):
        if any(word.startswith("b=") for word in suboption_list):
            sys.stderr.write("fsck: sunlab: -o b= is not modelled in this lab\n")
        else:
            sys.stderr.write(fsck_ufs.USAGE)
        return fsck_ufs.USAGE_ERROR
    if "w" in suboption_list and not is_writable(special):
        sys.stderr.write(f"not writeable '{special}'\n")
        return fsck_ufs.USAGE_ERROR
    answers = [name for name in names if name in ("-n", "-N", "-y", "-Y")]
    answer = {"n": "no", "y": "yes"}[answers[-1][1].lower()] if answers else ""
    return fsck_ufs.UfsCheck(special, answer, "-m" in names, "p" in suboption_list, "f" in suboption_list).run()


def is_writable(special: str) -> bool:
    """Return whether the file system is writable, which it is unless vfstab has the option `ro` for it."""
    entry = vfstab.match(vfstab.read()[0], special=fsck_ufs.DSK + os.path.basename(special), kind="ufs")
    return entry is None or "ro" not in entry.options.split(",")
