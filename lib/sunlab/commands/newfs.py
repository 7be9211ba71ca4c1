"""newfs(8): creates a UFS, which in the lab is an ext4. The geometry shown is that of a disk with an EFI label."""

from __future__ import annotations

import os
import sys

from sunlab import getopt, spawn
from sunlab.fs import mount_table, superblock

USAGE = """usage: newfs [ -v ] [ mkfs-options ] raw-special-device
where mkfs-options are:
\t-N do not create file system, just print out parameters
\t-T configure file system for eventual growth to over a terabyte
\t-s file system size (sectors)
\t-b block size
\t-f frag size
\t-t tracks/cylinder
\t-c cylinders/group
\t-m minimum free space %
\t-o optimization preference (`space' or `time')
\t-r revolutions/minute
\t-i number of bytes per inode
\t-a number of alternates per cylinder
\t-C maxcontig
\t-d rotational delay
\t-n number of rotational positions
\t-S print a textual version of the calculated superblock to stdout
\t-B dump a binary version of the calculated superblock to stdout
"""
# Sectors in a track, tracks in a cylinder, and cylinders in a group.
SECTORS_PER_TRACK = 128
TRACKS_PER_CYLINDER = 48
CYLINDERS_PER_GROUP = 16
SECTOR_SIZE = 512
FIRST_BACKUP = 32
PER_GROUP = CYLINDERS_PER_GROUP * SECTORS_PER_TRACK * TRACKS_PER_CYLINDER + 128


def main(argv: list[str]) -> int:
    try:
        pairs, operands = getopt.getopt(argv, "vNBSs:C:d:t:o:a:b:f:c:m:n:r:i:T")
    except getopt.GetoptError as error:
        sys.stderr.write(f"{USAGE}newfs: -{error.opt}: unknown flag\n")
        return 10
    opts = dict(pairs)
    if len(operands) != 1:
        sys.stderr.write(USAGE)
        return 1
    if {"-B", "-S"} & set(opts):
        sys.stderr.write("newfs: sunlab: -B and -S are not modelled in this lab\n")
        return 1
    device, message, status = resolve_raw_device(operands[0])
    if status:
        sys.stderr.write(f"newfs: {message}\n")
        return status
    size = os.stat(device).st_size // SECTOR_SIZE
    requested_size = opts.get("-s", str(size))
    if not requested_size.isdigit() or int(requested_size) < 1024:
        sys.stderr.write(f"newfs: {requested_size}: fssize must be at least 1024\n")
        return 10
    size = min(size, int(requested_size))
    if size < SECTORS_PER_TRACK * TRACKS_PER_CYLINDER:
        sys.stderr.write(
            f"newfs: file system size must be at least {SECTORS_PER_TRACK * TRACKS_PER_CYLINDER} sectors\n"
        )
        return 10
    if sys.stdin.isatty() and "-N" not in opts and not ask_confirmation(device):
        return 0
    return make_filesystem(device, size, opts)


def resolve_raw_device(name: str) -> tuple[str, str, int]:
    """Resolve an operand. Return (raw device, "", 0), or ("", error message, exit status)."""
    for path in (name,) if "/" in name else (f"/dev/rdsk/{name}", f"/dev/{name}"):
        raw = path.replace("/dev/dsk/", "/dev/rdsk/", 1)
        if os.path.dirname(raw) == "/dev/rdsk" and os.path.exists(raw):
            return raw, "", 0
    if "/" in name and not os.path.exists(name):
        return "", f"{name}: No such file or directory", 2
    return "", f"{name}: not a raw disk device", 10


def ask_confirmation(device: str) -> bool:
    """Ask the user at the terminal. Return whether the user agrees to create the file system."""
    sblock = superblock.read(device)
    if sblock and sblock.last_mounted:
        sys.stdout.write(f"newfs: {device} last mounted as {sblock.last_mounted}\n")
    sys.stdout.write(f"newfs: construct a new file system {device}: (y/n)? ")
    sys.stdout.flush()
    return sys.stdin.readline().startswith("y")


def make_filesystem(device: str, size: int, opts: dict[str, str]) -> int:
    """Create a file system of `size` sectors, unless -N is given, and print its summary. Return the exit status."""
    block = f"/dev/dsk/{os.path.basename(device)}"
    mount = mount_table.find_newest(mount_table.read(), special=block)
    if mount and "-N" not in opts:
        sys.stderr.write(f"{block} is currently mounted on {mount.point}. Please see umount(8).\n")
        return 2
    bytes_per_inode = opts.get("-i", "8192")
    min_free = opts.get("-m", "10" if size < 1310720 else "1")
    if "-v" in opts:
        sys.stdout.write(
            f"mkfs -F ufs {'-o N ' if '-N' in opts else ''}{device} {size} {SECTORS_PER_TRACK} {TRACKS_PER_CYLINDER} "
            "8192 1024 "
            f"{CYLINDERS_PER_GROUP} {min_free} 1 {bytes_per_inode} t 0 -1 1 128 n\n"
        )
    if "-N" not in opts:
        status, text = spawn.run(
            [
                "/usr/sbin/mke2fs",
                "-q",
                "-F",
                "-t",
                "ext4",
                "-i",
                bytes_per_inode,
                "-m",
                min_free,
                "-E",
                "lazy_itable_init=0,lazy_journal_init=0,nodiscard",
                device,
                f"{size // 2}k",
            ]
        )
        if status != 0:
            sys.stderr.write(text)
            return 32
    sblock = superblock.read(device)
    sys.stderr.write(format_summary(device, size, sblock.inodes if sblock else 0))
    return 0


def format_summary(device: str, size: int, inodes: int) -> str:
    """Return the summary that mkfs prints for a new file system (mkfs.c)."""
    cylinders = -(-size // (SECTORS_PER_TRACK * TRACKS_PER_CYLINDER))
    groups = -(-cylinders // CYLINDERS_PER_GROUP)
    rest = cylinders * SECTORS_PER_TRACK * TRACKS_PER_CYLINDER - size
    text = f"Warning: {rest} sector(s) in last cylinder unallocated\n" if rest else ""
    text += (
        f"{device}:\t{size} sectors in {cylinders} cylinders of {TRACKS_PER_CYLINDER} tracks, {SECTORS_PER_TRACK} "
        "sectors\n"
        f"\t{size * SECTOR_SIZE / (1 << 20):.1f}MB in {groups} cyl groups ({CYLINDERS_PER_GROUP} c/g, "
        f"{CYLINDERS_PER_GROUP * TRACKS_PER_CYLINDER * SECTORS_PER_TRACK * SECTOR_SIZE / (1 << 20):.2f}MB/g, "
        f"{inodes // groups} i/g)\n"
        "super-block backups (for fsck -F ufs -o b=#) at:\n"
    )
    numbers = [str(FIRST_BACKUP + group * PER_GROUP) for group in range(groups)]
    return text + " " + ", ".join(numbers) + "\n"
