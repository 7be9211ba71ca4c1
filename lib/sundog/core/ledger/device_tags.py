"""The tags by which the ledger identifies the devices of a pool.

A tag is the last digits of a device's GUID. Paths differ between hosts, and the full GUIDs of 500 pools would not fit
into the slot of a quorum disk. The start method of a pool imports this module, so it imports nothing of the ledger.
"""

from collections.abc import Iterable, Mapping

TAG_DIGITS = 6

#: For each top-level vdev, indexed by its ID, the joined tags of some of its devices. An empty string means no record.
Tags = tuple[str, ...]


def device_tag(guid: int) -> str:
    return f"{guid % 10**TAG_DIGITS:0{TAG_DIGITS}d}"


def join_tags(guids: Iterable[int]) -> str:
    return "".join(sorted({device_tag(guid) for guid in guids}))


def vdev_tags(tags: Tags, vdev: int) -> set[str]:
    """Return the tags of one top-level vdev."""
    joined = tags[vdev] if vdev < len(tags) else ""
    return {joined[at : at + TAG_DIGITS] for at in range(0, len(joined), TAG_DIGITS)}


def current_tags(identities: Mapping[str, str], pool: str) -> Tags:
    """Return the current devices of a pool from a permit's `identities`; none if the pool has no record."""
    return _split_vdevs(identities.get(f"current {pool}", ""))


def accepted_tags(identities: Mapping[str, str], pool: str) -> Tags:
    """Return the stale devices that an operator has accepted, from a permit's `identities`."""
    return _split_vdevs(identities.get(f"accepted {pool}", ""))


def lost_owner_key(pool: str) -> str:
    return f"owner lost {pool}"


def written_tags(identities: Mapping[str, str], pool: str) -> Tags | None:
    """Return the devices on which a lost owner may have ended, from a permit's `identities`, or None if none was lost.

    In a vdev without tags, the owner may have ended on any device.
    """
    joined_tags = identities.get(lost_owner_key(pool))
    return None if joined_tags is None else _split_vdevs(joined_tags)


def lost_half_key(pool: str) -> str:
    """Return the key which says that the configuration accepts the loss of a half that has vanished with its owner."""
    return f"without half {pool}"


def _split_vdevs(joined_tags: str) -> Tags:
    return tuple(joined_tags.split(",")) if joined_tags else ()
