"""A zone's root as a file system of the host's boot environment: ipkg, lipkg, sparse (omniosorg/pkg5, src/brand/ipkg).

ZONEPATH's dataset has it at ROOT/zbe. `parentbe` says whose it is, by the node's name here and by a uuid there; an
attached one is mounted by the brand only, a detached one by ZFS. A zone whose zonepath is no dataset has none. Brand
solaris has them at rpool/ROOT/solaris, mounted by nobody while detached, and chooses among them (zbe.py).
"""

from __future__ import annotations

import os

from sunlab.platform import here
from sunlab.spawn import run
from sunlab.zones import config
from sunlab.zones.install import root, zbe

BRANDS = ("ipkg", "lipkg", "sparse", "solaris")
ZFS = "/usr/sbin/zfs"
PARENT = "org.opensolaris.libbe:parentbe"
ACTIVE = "org.opensolaris.libbe:active"


class NoRoot(OSError):
    """The brand's script ended with an error; the text is what it said."""


def must(*argv: str) -> None:
    status, said = run(list(argv))
    if status:
        raise NoRoot(said.strip())


def top(zonepath: str) -> str:
    """The dataset above the zone's roots; "" where it has none."""
    dataset = root.dataset_at(zonepath)
    above = f"{dataset}/{here().zone_roots}"
    return above if dataset and run([ZFS, "list", "-H", above])[0] == 0 else ""


def create(zone: str, zonepath: str, snapshot: str = "") -> None:
    """create_active_ds: an empty root, or a clone, mounted. Raises NoRoot."""
    own = config.load(zone)
    dataset = root.dataset_at(zonepath)
    if not dataset or own is None or own.get("brand") not in BRANDS:
        return
    above = f"{dataset}/{here().zone_roots}"
    for name in [*([os.path.dirname(above)] if "/" in here().zone_roots else ()), above]:
        must(ZFS, "create", "-o", "mountpoint=legacy", "-o", "zoned=on", name)
    made = ["clone", "-o", "canmount=noauto", snapshot] if snapshot else ["create", "-o", "canmount=noauto"]
    must(ZFS, *made, f"{above}/{here().zone_root}")
    own_it(f"{above}/{here().zone_root}")
    os.makedirs(f"{zonepath}/root", exist_ok=True)
    mount(zonepath)


def own_it(name: str) -> None:
    must(ZFS, "set", f"{PARENT}={os.uname().nodename}", name)
    must(ZFS, "set", f"{ACTIVE}=on", name)


def active(above: str) -> str:
    """get_active_ds: the one root that this node's boot environment mounts. Raises NoRoot."""
    _, said = run([ZFS, "list", "-H", "-r", "-t", "filesystem", "-o", f"name,{PARENT},{ACTIVE}", above])
    rows = [line.split("\t") for line in said.splitlines()]
    found = [
        name
        for name, parent, on in rows
        if name.rpartition("/")[0] == above and on == "on" and parent == os.uname().nodename
    ]
    if len(found) != 1:
        raise NoRoot(f"ERROR: {'multiple active datasets' if found else 'no active dataset'}.")
    return found[0]


def mount(zonepath: str) -> None:
    """mount_active_ds: before a zone is ready. Raises NoRoot."""
    above = top(zonepath)
    if not above:
        return
    if root.dataset_at(f"{zonepath}/root"):
        must("/usr/sbin/umount", f"{zonepath}/root")
    name = active(above)
    must("/usr/sbin/mount", "-F", "zfs", name, f"{zonepath}/root")
    if here().zone_unavailable:
        zbe.stamp(name)


def reachable(zonepath: str) -> bool:
    """Solaris 11.4: is the zone's root there, mounted or not?"""
    return root.present(zonepath) or bool(top(zonepath))


def attach(zonepath: str, options: list[str]) -> list[list[str]]:
    """What is mounted becomes this node's, or what the brand chooses; the commands that undo it. Raises NoRoot."""
    above = top(zonepath)
    if not above:
        return []
    if here().zone_unavailable:
        undo = zbe.attach(above, options)
        if root.dataset_at(f"{zonepath}/root"):
            must("/usr/sbin/umount", f"{zonepath}/root")
        os.makedirs(f"{zonepath}/root", exist_ok=True)
        must("/usr/sbin/mount", "-F", "zfs", active(above), f"{zonepath}/root")
        return [["/usr/sbin/umount", f"{zonepath}/root"], *undo]
    name = root.dataset_at(f"{zonepath}/root")
    if not name:
        raise NoRoot(
            f"ERROR: Failed to locate any dataset mounted at {zonepath}/root.  Attach requires a mounted dataset."
        )
    own_it(name)
    must(ZFS, "set", "canmount=noauto", name)
    must(ZFS, "set", "zoned=off", name)
    must(ZFS, "inherit", "mountpoint", name)
    must(ZFS, "inherit", "zoned", name)
    if not root.dataset_at(f"{zonepath}/root"):
        must("/usr/sbin/mount", "-F", "zfs", name, f"{zonepath}/root")
    return []


def detach(zonepath: str) -> None:
    """ZFS mounts it from now on, wherever the pool is imported. Raises NoRoot."""
    above = top(zonepath)
    if above and here().zone_unavailable:
        if root.dataset_at(f"{zonepath}/root"):
            must("/usr/sbin/umount", f"{zonepath}/root")
    elif above:
        name = active(above)
        for value in ("zoned=off", "canmount=on", f"mountpoint={zonepath}/root"):
            must(ZFS, "set", value, name)


def destroy(zonepath: str) -> None:
    """Raises NoRoot."""
    above = top(zonepath)
    if above:
        if root.dataset_at(f"{zonepath}/root"):
            must("/usr/sbin/umount", f"{zonepath}/root")
        must(ZFS, "destroy", "-r", f"{root.dataset_at(zonepath)}/{here().zone_roots.partition('/')[0]}")
