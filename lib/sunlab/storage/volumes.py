"""ZFS volumes, which zfs-fuse does not have. A volume is an unmounted file system with a reservation of its size.

The properties of a volume are stored as user properties, so they move with the pool. A volume has no device and holds
no data.
"""

from __future__ import annotations

from sunlab.spawn import run

ZFS = "/usr/lib/sunlab/zfs-fuse/zfs"
DEVICES = ("/dev/zvol/rdsk/", "/dev/zvol/dsk/")
SIZE = "sunlab:volsize"
SYNC = "sunlab:sync"
UNIT = "sunlab:stmf_sbd_lu"
SIZE_SUFFIXES = "bkmgt"
BLOCK = 8192


def name_from_device(device: str) -> str:
    """Return the name of the volume for a path in /dev/zvol, or "" for any other path."""
    return next((device[len(prefix) :] for prefix in DEVICES if device.startswith(prefix)), "")


def properties(name: str) -> dict[str, str]:
    """Return the volume's user properties that are set, or an empty dict if this host has no such volume."""
    if not name[:1].isalpha():
        return {}
    status, output = run([ZFS, "get", "-H", "-s", "local", "-o", "property,value", f"{SIZE},{SYNC},{UNIT}", name])
    values = {} if status else dict(line.split("\t", 1) for line in output.splitlines())
    return values if SIZE in values else {}


def set_property(name: str, prop: str, value: str) -> tuple[int, str]:
    """Set a property, which is on disk when the call returns. Return the exit status and the output of zfs."""
    return run([ZFS, "set", f"{prop}={value}", name])


def create(name: str, size: str) -> tuple[int, str]:
    """Run `zfs create -V`. Return the exit status and the output."""
    digits = size.lower().rstrip(SIZE_SUFFIXES)
    power = size.lower()[len(digits) :][:1] or "b"
    if not digits.isdigit():
        return 1, f"bad volume size '{size}': bad numeric value '{size}'\n"
    count = int(digits) << 10 * SIZE_SUFFIXES.index(power)
    if not count or count % BLOCK:
        reason = "must be a multiple of volume block size" if count else "cannot be zero"
        return 1, f"cannot create '{name}': volume size {reason}\n"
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
