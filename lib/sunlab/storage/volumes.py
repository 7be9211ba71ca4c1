"""Volumes, which zfs-fuse lacks: one is a file system that is never mounted, with its size reserved.

What a volume has besides is in user properties, so it travels with the pool. It has no device and holds no data.
"""

from __future__ import annotations

from sunlab.spawn import run

ZFS = "/usr/lib/sunlab/zfs-fuse/zfs"
DEVICES = ("/dev/zvol/rdsk/", "/dev/zvol/dsk/")
SIZE = "sunlab:volsize"
SYNC = "sunlab:sync"
UNIT = "sunlab:stmf_sbd_lu"
POWERS = "bkmgt"
BLOCK = 8192


def named(device: str) -> str:
    """The volume that a path in /dev/zvol stands for; "" for any other."""
    return next((device[len(folder) :] for folder in DEVICES if device.startswith(folder)), "")


def properties(name: str) -> dict[str, str]:
    """Those of the above that are set; none if this host has no such volume."""
    if not name[:1].isalpha():
        return {}
    status, said = run([ZFS, "get", "-H", "-s", "local", "-o", "property,value", f"{SIZE},{SYNC},{UNIT}", name])
    found = {} if status else dict(line.split("\t", 1) for line in said.splitlines())
    return found if SIZE in found else {}


def keep(name: str, prop: str, value: str) -> tuple[int, str]:
    """Status and words of zfs. It is on the disks when this returns."""
    return run([ZFS, "set", f"{prop}={value}", name])


def create(name: str, size: str) -> tuple[int, str]:
    """Status and words of zfs create -V."""
    digits = size.lower().rstrip(POWERS)
    power = size.lower()[len(digits) :][:1] or "b"
    if not digits.isdigit():
        return 1, f"bad volume size '{size}': bad numeric value '{size}'\n"
    count = int(digits) << 10 * POWERS.index(power)
    if not count or count % BLOCK:
        why = "must be a multiple of volume block size" if count else "cannot be zero"
        return 1, f"cannot create '{name}': volume size {why}\n"
    return run(
        [
            ZFS,
            "create",
            "-o",
            "mountpoint=none",
            "-o",
            "canmount=off",
            "-o",
            f"refreservation={count}",
            "-o",
            f"{SIZE}={count}",
            name,
        ]
    )
