"""Prints the ZFS labels of devices, one line of JSON each: python -m sundog.solaris.storage.label_reader PATH...

A PATH that is a directory stands for all devices in it. This is a separate process, because a read from a hung disk
cannot be interrupted. It opens devices read-only.

Solaris 11.4 has no `zpool status -g`, and `zpool import` shows no GUID for a device that is present. The label format
is the same on both systems (sys/vdev_impl.h, sys/uberblock_impl.h, and the XDR encoding in nvpair.c).
"""

import json
import os
import struct
import sys
import threading
from binascii import crc32
from collections.abc import Iterator, Sequence
from typing import Any

LABEL_SIZE = 256 * 1024
CONFIG_OFFSET = 16 * 1024
UBERBLOCKS_OFFSET = 128 * 1024
UBERBLOCK_STEP = 1024
UBERBLOCK_MAGIC = 0x00BAB10C
MMP_MAGIC = 0xA11CEA11
XDR = 1
UINT64 = 8
STRING = 9
UINT64_ARRAY = 16
NVLIST = 19
NVLIST_ARRAY = 20
ACTIVE = 0
EXPORTED = 1
THREADS = 32
MAX_VDEVS = 4096  # a damaged label may have any number
_ROOT_POINTER = slice(40, 168)  # of an uberblock

Pairs = dict[str, Any]


def unpack_string(data: bytes, offset: int) -> tuple[str, int]:
    """Decode a string. Return it and the offset that follows it."""
    (length,) = struct.unpack_from(">I", data, offset)
    return data[offset + 4 : offset + 4 + length].decode("utf-8", "replace"), offset + 4 + (length + 3) // 4 * 4


def unpack_pairs(data: bytes, offset: int) -> tuple[Pairs, int]:
    """Decode a name-value list, skipping pairs of unknown types. Return it and the offset that follows it.

    Raises struct.error.
    """
    pairs: Pairs = {}
    offset += 8  # version and flags
    while True:
        (size,) = struct.unpack_from(">I", data, offset)
        if size == 0:
            return pairs, offset + 8
        name, type_at = unpack_string(data, offset + 8)
        kind, count = struct.unpack_from(">II", data, type_at)
        value_at = type_at + 8
        offset = offset + size
        if kind == UINT64:
            (pairs[name],) = struct.unpack_from(">Q", data, value_at)
        elif kind == UINT64_ARRAY and name == "hole_array":
            pairs[name] = struct.unpack_from(f">{count}Q", data, value_at + 4)  # XDR repeats the count
        elif kind == STRING:
            pairs[name] = unpack_string(data, value_at)[0]
        elif kind == NVLIST:
            pairs[name], offset = unpack_pairs(data, value_at)
        elif kind == NVLIST_ARRAY:
            pairs[name] = []
            offset = value_at
            for _ in range(count):
                item, offset = unpack_pairs(data, offset)
                pairs[name].append(item)


def vdev_tree(vdev: Pairs) -> list[Any]:
    """Return a vdev as [GUID, children, parity]."""
    return [vdev["guid"], [vdev_tree(child) for child in vdev.get("children", ())], vdev.get("nparity", 0)]


def list_device_names(vdev: Pairs) -> list[list[Any]]:
    """Return the GUID of each device of a vdev, with its name on the host that wrote the label."""
    own = [[vdev["guid"], str(vdev["path"]).rpartition("/")[2]]] if "path" in vdev else []
    return own + [pair for child in vdev.get("children", ()) for pair in list_device_names(child)]


def parse_config(label: bytes) -> Pairs | None:
    """Return the configuration in a label, or None unless it is from a data or log device of an importable pool."""
    if len(label) < LABEL_SIZE or label[CONFIG_OFFSET] != XDR:
        return None
    try:
        pairs = unpack_pairs(label[:UBERBLOCKS_OFFSET], CONFIG_OFFSET + 4)[0]
        if pairs["state"] not in (ACTIVE, EXPORTED) or pairs["txg"] == 0:  # 0: detached, or not yet attached
            return None
        return {
            "pool": pairs["name"],
            "pool_guid": pairs["pool_guid"],
            "guid": pairs["guid"],
            "txg": pairs["txg"],
            "vdev": pairs["vdev_tree"]["id"],
            "tree": vdev_tree(pairs["vdev_tree"]),
            "names": list_device_names(pairs["vdev_tree"]),
            "pool_vdevs": [
                vdev
                for vdev in range(min(pairs.get("vdev_children", 0), MAX_VDEVS))
                if vdev not in pairs.get("hole_array", ())
            ],
        }
    except (struct.error, KeyError, TypeError, RecursionError):
        return None


def parse_uberblocks(label: bytes) -> Iterator[tuple[int, int, int]]:
    """Yield the transaction group, root pointer checksum and time of each uberblock, in whichever byte order it was
    written.
    """
    for offset in range(UBERBLOCKS_OFFSET, LABEL_SIZE, UBERBLOCK_STEP):
        for order in "<>":
            magic, _, txg, _, written_at = struct.unpack_from(f"{order}5Q", label, offset)
            if magic == UBERBLOCK_MAGIC:
                yield txg, crc32(label[offset : offset + UBERBLOCK_STEP][_ROOT_POINTER]), written_at


def is_multihost(label: bytes) -> bool:
    """Return whether the newest uberblock was written with multihost=on, which sets its ub_mmp_delay."""
    newest = (0, False)
    for offset in range(UBERBLOCKS_OFFSET, LABEL_SIZE, UBERBLOCK_STEP):
        for order in "<>":
            magic, txg, mmp_magic, mmp_delay = struct.unpack_from(f"{order}Q8xQ152x2Q", label, offset)
            if magic == UBERBLOCK_MAGIC:
                newest = max(newest, (txg, mmp_magic == MMP_MAGIC and mmp_delay != 0))
    return newest[1]


def read_device(path: str) -> Pairs | None:
    """Return the contents of the two labels at the start of a device, or None if it has none or cannot be read."""
    try:
        descriptor = os.open(path, os.O_RDONLY | os.O_NONBLOCK)
        try:
            labels = [os.pread(descriptor, LABEL_SIZE, offset) for offset in (0, LABEL_SIZE)]
        finally:
            os.close(descriptor)
    except OSError:
        return None
    valid = [(config, label) for config, label in zip(map(parse_config, labels), labels) if config is not None]
    if not valid:
        return None
    uberblocks = {uberblock for _, label in valid for uberblock in parse_uberblocks(label)}
    return {
        **max((config for config, _ in valid), key=lambda config: config["txg"]),
        "path": path,
        "is_multihost": int(is_multihost(valid[0][1])),
        "uberblocks": sorted(uberblock[:2] for uberblock in uberblocks),
        "written_at": max(uberblocks, default=(0, 0, 0))[2],
    }


def without_slice(device: str) -> str:
    """Return a device's path without its slice or partition, such as s0 or p1."""
    stem = device.rstrip("0123456789")
    return stem[:-1] if stem != device and stem.endswith(("s", "p")) else device


def to_json(value: Any) -> str:
    """Encode a value that consists of dictionaries, sequences, strings and integers."""
    return json.dumps(value)


def group_by_disk(paths: Sequence[str]) -> list[list[str]]:
    """Group the devices by disk, so that a hung disk blocks only one thread."""
    disks: dict[str, list[str]] = {}
    for path in paths:
        for device in [f"{path}/{name}" for name in sorted(os.listdir(path))] if os.path.isdir(path) else [path]:
            disks.setdefault(without_slice(device), []).append(device)
    return list(disks.values())


def main(paths: Sequence[str]) -> None:
    disks = group_by_disk(paths)
    waiting = iter(disks)
    lock = threading.Lock()

    def work() -> None:
        while True:
            with lock:
                devices = next(waiting, None)
            if devices is None:
                return
            for label in filter(None, map(read_device, devices)):
                with lock:
                    sys.stdout.write(to_json(label) + "\n")
                    sys.stdout.flush()

    threads = [threading.Thread(target=work) for _ in range(min(THREADS, len(disks)))]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()


if __name__ == "__main__":
    main(sys.argv[1:])
