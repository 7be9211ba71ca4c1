"""Inspects a partition and initialises it as a quorum disk, for `sundog quorum init-disk`.

Existing contents are overwritten only if the operator names their kind with --force.
"""

import hashlib
import os
import time

from sundog._cautions import costing_a_vote, stopping_groups
from sundog.core.messages.frames import Block
from sundog.messages import msg, strerror
from sundog.net.frame import cluster_id
from sundog.quorum.disk import disk_label
from sundog.quorum.disk._cache_flush import flush_to_medium
from sundog.quorum.disk.client import (
    IO_UNIT_BYTES,
    SLOT_BYTES,
    UNNAMED,
    DiskFailed,
    DiskUnusable,
    QuorumDiskClient,
    reject_pool_disk,
)
from sundog.quorum.disk.signatures import PartitionContents, detect_contents

_MIN_CLEARED_BYTES = 320 * 1024  # covers every signature at the start of the partition
_WATCHED_BYTES = IO_UNIT_BYTES + 128 * 2 * SLOT_BYTES  # the slots of the largest cluster
#: Longer than the interval between a node's disk heartbeats, which is a tenth of a timeout of at most 60 s.
IDLE_S = 8.0


def identify_contents(device: str, cluster: str, key: bytes) -> PartitionContents | None:
    """Return the partition's contents, Sundog labels included, as seen from `cluster`; None if blank.

    Raises OSError.
    """
    return _describe_contents(device, cluster, key, _read_label(device))


def require_usable(device: str, cluster: str, nodes: tuple[str, ...], key: bytes) -> None:
    """Check that a coordinator would use the partition: it is blank, or is this cluster's quorum disk.

    Raises `DiskUnusable` or `DiskFailed`.
    """
    try:
        _require_size(device, nodes)
        contents = identify_contents(device, cluster, key)
        label = _read_label(device)
    except OSError as error:
        raise _unreadable_error(device, error) from None
    if label is not None and _is_own_label(label, cluster, key):
        return
    reject_pool_disk(device)
    if contents is not None:
        raise _occupied_error(device, contents)


def read_store_id(device: str, cluster: str, key: bytes) -> str:
    """Return the store ID, which identifies the partition; "" if it is unreadable or not this cluster's quorum disk."""
    try:
        label = _read_label(device)
    except OSError:
        return ""
    return label.label().life if label is not None and _is_own_label(label, cluster, key) else ""


def inspect(
    device: str, cluster: str, nodes: tuple[str, ...], key: bytes
) -> tuple[PartitionContents | None, tuple[Block, ...] | None]:
    """Return the partition's contents, and its blocks if they belong to this cluster and key. Nothing is written.

    Raises `DiskUnusable` if the partition cannot be labelled at all, and `DiskFailed`.
    """
    try:
        _require_size(device, nodes)
        label = _read_label(device)
        contents = _describe_contents(device, cluster, key, label)
        if label is None or not _is_own_label(label, cluster, key):
            reject_pool_disk(device)
            return contents, None
    except OSError as error:
        raise _unreadable_error(device, error) from None
    # Pass the label's own nodes, because opening the disk would add slots for any others.
    slots = label.label().slots
    disk = QuorumDiskClient(device, cluster, slots, slots[0], key)
    try:
        return contents, disk.exchange(None)
    except DiskUnusable:  # slots of another version
        return contents, None
    finally:
        disk.close()


def fingerprint(device: str) -> bytes:
    """Return a digest that changes whenever a node writes to the partition. Raises `DiskFailed`."""
    try:
        return hashlib.sha256(_read(device, _WATCHED_BYTES)).digest()
    except OSError as error:
        raise _unreadable_error(device, error) from None


def initialise(
    device: str, cluster: str, nodes: tuple[str, ...], key: bytes, force: str, idle_s: float = IDLE_S
) -> str:
    """Label the partition for the cluster's nodes, with all slots empty. Return its new store ID.

    `force` must name the kind of the existing contents (see `PartitionContents`), which are destroyed. Raises
    `DiskUnusable` or `DiskFailed`.
    """
    try:
        _require_size(device, nodes)
        label = _read_label(device)
        if label is None or not _is_own_label(label, cluster, key):
            reject_pool_disk(device)
        contents = _describe_contents(device, cluster, key, label)
        if contents is not None and contents.kind != force:
            raise _occupied_error(device, contents)
        if contents is None and force:
            raise DiskUnusable(
                msg("{device}: is blank, and does not hold {force}", device=device, force=force),
                msg("if this is the right device, omit --force"),
            )
        if label is not None and not _is_own_label(label, cluster, key):
            _require_idle(device, idle_s)
        _clear(device, IO_UNIT_BYTES + len(nodes) * 2 * SLOT_BYTES)
        disk = QuorumDiskClient(device, cluster, nodes, nodes[0], key)
        try:
            # A coordinator may have found the partition blank, labelled it, and written slots that were then cleared.
            disk.open(anew=True)
            return disk.store_id
        finally:
            disk.close()
    except OSError as error:
        raise _unreadable_error(device, error) from None


def _occupied_error(device: str, contents: PartitionContents) -> DiskUnusable:
    remedy = msg(
        "choose another partition, or to overwrite its contents: sundog quorum init-disk {device} --force {kind}",
        device=device,
        kind=contents.kind,
    )
    return DiskUnusable(
        msg("{device}: holds {contents}", device=device, contents=contents.text),
        costing_a_vote(remedy) if contents.kind == "sundog" else remedy,
    )


def _unreadable_error(device: str, error: OSError) -> DiskFailed:
    reject_pool_disk(device)
    return DiskFailed(
        msg("{device}: {error}", device=device, error=strerror(error)), msg("check the device and its permissions")
    )


def _is_own_label(label: disk_label.RawLabel, cluster: str, key: bytes) -> bool:
    return label.name == cluster and label.is_signed_with(key)


def _read_label(device: str) -> disk_label.RawLabel | None:
    return disk_label.parse_label(_read(device, IO_UNIT_BYTES))


def _describe_contents(
    device: str, cluster: str, key: bytes, label: disk_label.RawLabel | None
) -> PartitionContents | None:
    if label is None:
        return detect_contents(device)
    text = (
        msg("the votes of the Sundog cluster {cluster}", cluster=label.name)
        if label.name
        else msg("the damaged label of a Sundog cluster")
    )
    if label.is_intact and not label.is_signed_with(key):
        text = msg("{contents}, labelled with another key", contents=text)
    # Overwriting another cluster's votes requires that cluster's name. An operator who mistypes the device then names
    # the cluster that was expected, not the one on the disk, and is refused.
    ours = label.cluster == cluster_id(cluster)
    return PartitionContents("sundog" if ours else f"sundog:{label.name or UNNAMED}", text)


def _require_size(device: str, nodes: tuple[str, ...]) -> None:
    """Check the size by reading the last required block, because a raw device may not report its size."""
    need = IO_UNIT_BYTES + len(nodes) * 2 * SLOT_BYTES
    if len(_read(device, IO_UNIT_BYTES, need - IO_UNIT_BYTES)) < IO_UNIT_BYTES:
        reject_pool_disk(device)
        raise DiskUnusable(
            msg(
                "{device}: too small for {count} nodes, which need {need} bytes",
                device=device,
                count=len(nodes),
                need=need,
            ),
            msg("choose a larger partition"),
        )


def _require_idle(device: str, for_s: float) -> None:
    """Raise `DiskUnusable` if the partition is written to within `for_s` seconds.

    Only a cluster that has this key may lose votes that are in use, because it detects the new store ID.
    """
    before = _read(device, _WATCHED_BYTES)
    time.sleep(for_s)
    if _read(device, _WATCHED_BYTES) != before:
        raise DiskUnusable(
            msg("{device}: is in use by a cluster with another name, key or version", device=device),
            stopping_groups(
                msg("if this is the right device, first disable the coordinator on every node of that cluster")
            ),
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
        # A raw device may not report its size this way. The full amount is then cleared.
        left = max(needed, _MIN_CLEARED_BYTES) if size == 0 else min(size, max(needed, _MIN_CLEARED_BYTES))
        at = 0
        while at < left:
            at += os.pwrite(fd, bytes(min(1 << 16, left - at)), at)
        flush_to_medium(fd)
    finally:
        os.close(fd)
