"""Cloning and moving a zone's files (clone_zfs, clone_copy, move_zfs of zoneadm's zfs.c)."""

from __future__ import annotations

import os
import sys

from sunlab.spawn import run
from sunlab.zones.install import boot_environment, root
from sunlab.zones.registry import IndexEntry

ZFS = "/usr/sbin/zfs"


class CopyFailed(OSError):
    """The files could not be copied or cloned. The message is the command's output."""


def run_checked(*argv: str) -> None:
    status, output = run(list(argv))
    if status:
        raise CopyFailed(output.strip())


def parse_clone_args(args: list[str]) -> tuple[str, str, str]:
    """Return the method ("" for the best one), the snapshot ("" for a new one) and the source zone ("" for a usage
    error).
    """
    method = snapshot = ""
    rest = list(args)
    while rest and rest[0].startswith("-"):
        if len(rest) < 2 or rest[0] not in ("-m", "-s") or rest[0] == "-m" and rest[1] != "copy":
            return "", "", ""
        method, snapshot = (rest[1], snapshot) if rest[0] == "-m" else (method, rest[1])
        rest = rest[2:]
    return (method, snapshot, rest[0]) if len(rest) == 1 and not (method and snapshot) else ("", "", "")


def print_line(line: str) -> None:
    sys.stdout.write(f"{line}\n")
    sys.stdout.flush()


def take_snapshot(dataset: str) -> str:
    """Take the dataset's next free SUNWzone snapshot, and return its name. Raises CopyFailed."""
    number = 1
    while run([ZFS, "list", "-H", f"{dataset}@SUNWzone{number}"])[0] == 0:
        number += 1
    run_checked(ZFS, "snapshot", f"{dataset}@SUNWzone{number}")
    return f"{dataset}@SUNWzone{number}"


def clone(source: str, zone: IndexEntry, copy: bool, snapshot: str = "") -> None:
    """Make a ZFS clone if the source has its own dataset, and otherwise a copy. Raises CopyFailed or
    RootDatasetError.
    """
    zonepath = zone.path
    parent_dataset = boot_environment.roots_dataset(source)
    dataset = boot_environment.active_root(parent_dataset) if parent_dataset else root.dataset_at(source)
    if snapshot:
        run_checked(ZFS, "list", "-H", "-t", "snapshot", snapshot)
    if snapshot or dataset and not copy:
        snapshot = snapshot or take_snapshot(dataset)
        dataset = snapshot.partition("@")[0]
        print_line(f"Cloning snapshot {snapshot}")
        if parent_dataset:
            root.make_dataset(zonepath)
            boot_environment.create(zone.name, zonepath, snapshot)
        else:
            if os.path.isdir(zonepath):
                os.rmdir(zonepath)
            run_checked(ZFS, "clone", snapshot, f"{dataset.rpartition('/')[0]}/{os.path.basename(zonepath)}")
            os.chmod(zonepath, 0o700)
        print_line("Instead of copying, a ZFS clone has been created for this zone.")
        return
    if root.make_dataset(zonepath):
        print_line("A ZFS file system has been created for this zone.")
    print_line(f"Copying {source}...")
    os.makedirs(f"{zonepath}/root", exist_ok=True)
    boot_environment.create(zone.name, zonepath)
    run_checked("/usr/bin/cp", "-a", f"{source}/root/.", f"{zonepath}/root")


def move(old: str, new: str) -> None:
    """Move a zone's files to a new zonepath. Raises CopyFailed."""
    dataset = root.dataset_at(old)
    if dataset:
        if root.dataset_at(f"{old}/root"):
            run_checked("/usr/sbin/umount", f"{old}/root")
        run_checked(ZFS, "set", f"mountpoint={new}", dataset)
        boot_environment.mount(new)
    elif os.stat(old).st_dev == os.stat(new).st_dev:
        os.rmdir(new)
        os.rename(old, new)
    else:
        print_line(f"Moving across file systems; copying zonepath {old}...")
        run_checked("/usr/bin/cp", "-a", f"{old}/root", f"{new}/root")
        root.clean_up(old)
