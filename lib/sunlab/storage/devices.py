"""Converts the device names in zpool(8) commands. Solaris uses short names, and zfs-fuse uses paths."""

from __future__ import annotations

import os

DISKS = "/dev/dsk"
COMMANDS = ("create", "add", "attach", "detach", "remove", "replace", "split", "online", "offline", "clear")


def expand_device_names(args: list[str]) -> list[str]:
    """Replace each short disk name, such as c0t1d0s0, by its path. A whole disk such as c0t1d0 becomes slice 0."""
    return [_device_path(word) for word in args]


def _device_path(word: str) -> str:
    if _is_disk(word):
        return f"{DISKS}/{word}"
    if _is_disk(f"{word}s0"):
        return f"{DISKS}/{word}s0"
    return word


def relabel(args: list[str]) -> None:
    """Empty the other slices of each whole disk, because the label that ZFS writes has none.

    See zpool_label_disk in libzfs_pool.c.
    """
    for word in args:
        for name in os.listdir(DISKS) if _is_disk(f"{word}s0") else ():
            disk, _, number = name.rpartition("s")
            if disk == word and number.isdigit() and int(number):
                os.truncate(f"{DISKS}/{name}", 0)


def shorten_device_names(text: str, args: list[str]) -> str:
    """Rewrite the device names in zfs-fuse's output as Solaris prints them.

    An error repeats the name as it was given.
    """
    text = text.replace("no such device in /dev\n", f"no such device in {DISKS}\n").replace(" dsk/", " ")
    for word in filter(_is_disk, args):
        text = text.replace(f"cannot {args[0]} {DISKS}/{word}", f"cannot {args[0]} {word}")
    return text


def _is_disk(word: str) -> bool:
    return "/" not in word and not word.startswith((".", "-")) and os.path.exists(f"{DISKS}/{word}")
