"""Label a partition as a vote holder (`sundog quorum init-disk`). What it holds is given up only when it is named."""

import hashlib
import os
import time
from typing import Optional

from sundog.core.ledger.frames import Block
from sundog.link.frame import cluster_id
from sundog.link.partition import disklabel
from sundog.link.partition.disk import SLOT, UNIT, UNNAMED, DiskFailed, DiskUnusable, SlotDisk, refuse_pools_disk
from sundog.link.partition.label import Found, found

_CLEARED = 320 * 1024  # at least: every mark of what was there before, at its beginning
_WATCHED = UNIT + 128 * 2 * SLOT  # the slots of the largest cluster
#: Longer than from one pulse of a node to the next, a tenth of its timeout of at most 60 s.
IDLE_S = 8.0


def held(device: str, cluster: str, key: bytes) -> Optional[Found]:
    """What the partition holds, seen from `cluster`, Sundog's labels among it; None: nothing. Raises OSError."""
    return _told(device, cluster, key, _label(device))


def must_be_usable(device: str, cluster: str, nodes: tuple[str, ...], key: bytes) -> None:
    """Raises DiskUnusable, DiskFailed unless it is blank, or has the cluster's votes: what a coordinator would use."""
    try:
        _must_have_room(device, nodes)
        what, label = held(device, cluster, key), _label(device)
    except OSError as error:
        raise _unreadable(device, error) from None
    if label is not None and _ours(label, cluster, key):
        return
    refuse_pools_disk(device)
    if what is not None:
        raise _occupied(device, what)


def life(device: str, cluster: str, key: bytes) -> str:
    """Of the cluster's votes that it has; "" when it has none, or cannot be read. One life is one partition."""
    try:
        label = _label(device)
    except OSError:
        return ""
    return label.label().life if label is not None and _ours(label, cluster, key) else ""


def inspect(
    device: str, cluster: str, nodes: tuple[str, ...], key: bytes
) -> tuple[Optional[Found], Optional[tuple[Block, ...]]]:
    """What the partition holds, and its votes if they are this cluster's under this key. Nothing is written.

    Raises DiskUnusable if it cannot be labelled at all, and DiskFailed.
    """
    try:
        _must_have_room(device, nodes)
        label = _label(device)
        what = _told(device, cluster, key, label)
        if label is None or not _ours(label, cluster, key):
            refuse_pools_disk(device)
            return what, None
    except OSError as error:
        raise _unreadable(device, error) from None
    # With the label's own nodes, or opening it would add slots.
    slots = label.label().slots
    disk = SlotDisk(device, cluster, slots, slots[0], key)
    try:
        return what, disk.exchange(None)
    except DiskUnusable:  # slots of another version
        return what, None
    finally:
        disk.close()


def fingerprint(device: str) -> bytes:
    """Changes whenever a node writes to the partition. Raises DiskFailed."""
    try:
        return hashlib.sha256(_read(device, _WATCHED)).digest()
    except OSError as error:
        raise _unreadable(device, error) from None


def initialise(
    device: str, cluster: str, nodes: tuple[str, ...], key: bytes, force: str, idle_s: float = IDLE_S
) -> str:
    """Label it for the cluster's nodes, all slots empty; returns its new life.

    `force`: the kind of what it holds (label.Found), which is lost. Raises DiskUnusable, DiskFailed.
    """
    try:
        _must_have_room(device, nodes)
        label = _label(device)
        if label is None or not _ours(label, cluster, key):
            refuse_pools_disk(device)
        what = _told(device, cluster, key, label)
        if what is not None and what.kind != force:
            raise _occupied(device, what)
        if what is None and force:
            raise DiskUnusable(
                f"{device}: holds nothing, and not {force}", "is it the right one? then leave out --force"
            )
        if label is not None and not _ours(label, cluster, key):
            _must_be_idle(device, idle_s)
        _clear(device, UNIT + len(nodes) * 2 * SLOT)
        disk = SlotDisk(device, cluster, nodes, nodes[0], key)
        try:
            # A coordinator that found it blank may have labelled it meanwhile, and written what was cleared then.
            disk.open(anew=True)
            return disk.life
        finally:
            disk.close()
    except OSError as error:
        raise _unreadable(device, error) from None


def _occupied(device: str, what: Found) -> DiskUnusable:
    return DiskUnusable(
        f"{device}: holds {what.text}",
        f"choose another partition, or if nothing on it matters: sundog quorum init-disk {device} --force {what.kind}",
    )


def _unreadable(device: str, error: OSError) -> DiskFailed:
    refuse_pools_disk(device)
    return DiskFailed(f"{device}: {error.strerror}", "check the device and its permissions: format(8)")


def _ours(label: disklabel.Seen, cluster: str, key: bytes) -> bool:
    return label.name == cluster and label.fits(key)


def _label(device: str) -> Optional[disklabel.Seen]:
    return disklabel.seen(_read(device, UNIT))


def _told(device: str, cluster: str, key: bytes, label: Optional[disklabel.Seen]) -> Optional[Found]:
    if label is None:
        return found(device)
    text = f"the votes of the Sundog cluster {label.name}" if label.name else "the damaged label of a Sundog cluster"
    if label.whole and not label.fits(key):
        text += ", labelled with another key"
    # Another cluster's votes are lost by its own name only: whoever mistypes the device names what is there, not what
    # he expects.
    ours = label.cluster == cluster_id(cluster)
    return Found("sundog" if ours else f"sundog:{label.name or UNNAMED}", text)


def _must_have_room(device: str, nodes: tuple[str, ...]) -> None:
    """Reads its last block, for a raw device may not tell its size."""
    need = UNIT + len(nodes) * 2 * SLOT
    if len(_read(device, UNIT, need - UNIT)) < UNIT:
        refuse_pools_disk(device)
        raise DiskUnusable(
            f"{device}: too small for {len(nodes)} nodes, which need {need} bytes", "choose a larger partition"
        )


def _must_be_idle(device: str, for_s: float) -> None:
    """Nobody may lose votes that are in use, but a cluster that has our key and finds the new life."""
    before = _read(device, _WATCHED)
    time.sleep(for_s)
    if _read(device, _WATCHED) != before:
        raise DiskUnusable(
            f"{device}: is written to now, by a cluster of another name, key or version",
            "is it the right one? then disable the coordinators of that cluster first, on every node",
        )


def _read(device: str, size: int, at: int = 0) -> bytes:
    fd = os.open(device, os.O_RDONLY | os.O_CLOEXEC)
    try:
        return os.pread(fd, size, at)
    finally:
        os.close(fd)


def _clear(device: str, needed: int) -> None:
    fd = os.open(device, os.O_RDWR | os.O_CLOEXEC)
    try:
        size = os.lseek(fd, 0, os.SEEK_END)
        # A raw device may not tell its size this way: then what is needed is cleared.
        left = max(needed, _CLEARED) if size == 0 else min(size, max(needed, _CLEARED))
        at = 0
        while at < left:
            at += os.pwrite(fd, bytes(min(1 << 16, left - at)), at)
        os.fsync(fd)
    finally:
        os.close(fd)
