"""The datasets svc and fm, which the brand sparse keeps below a zone's root (omniosorg/pkg5, src/brand/sparse).

They are empty in the lab, and mounted only while the zone is detached. The lab's /lib is a link to /usr/lib.
"""

from __future__ import annotations

BRAND = "sparse"
NAMES = ("svc", "fm")
ZFS = "/usr/sbin/zfs"


def list_create_commands(root_dataset: str) -> list[list[str]]:
    return [[ZFS, "create", "-o", "canmount=noauto", f"{root_dataset}/{name}"] for name in NAMES]


def list_attach_commands(root_dataset: str) -> list[list[str]]:
    """ZFS refuses to change the mount point of a dataset that has zoned=on, also by inheritance from ROOT."""
    roots = root_dataset.rpartition("/")[0]
    commands = [[ZFS, "set", "zoned=off", roots]]
    for name in NAMES:
        commands.append([ZFS, "set", "canmount=noauto", f"{root_dataset}/{name}"])
        commands.append([ZFS, "inherit", "mountpoint", f"{root_dataset}/{name}"])
    return [*commands, [ZFS, "set", "zoned=on", roots]]


def list_detach_commands(root_dataset: str, zonepath: str) -> list[list[str]]:
    return [
        [ZFS, "set", setting, f"{root_dataset}/{name}"]
        for name in NAMES
        for setting in ("canmount=on", f"mountpoint={zonepath}/root/usr/lib/{name}")
    ]
