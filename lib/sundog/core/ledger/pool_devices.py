"""The ledger's record of a redundant pool, which lists the devices that hold every acknowledged write (rule 15).

A device is identified by a tag, which is the last digits of its GUID. Paths differ between hosts, and the full GUIDs of
500 pools would not fit into the slot of a quorum disk.
"""

from dataclasses import field, replace
from typing import Iterable, Mapping

from sundog.core.ledger import formats
from sundog.records import dataclass

TAG_DIGITS = 6

#: For each top-level vdev, indexed by its ID, the joined tags of some of its devices. An empty string means no record.
Tags = tuple[str, ...]


@dataclass(frozen=True)
class PoolDevices:
    """The current devices of one pool, and any stale devices that an operator has accepted."""

    current: Tags
    # The time since which some device is stale, in seconds of the owner's wall clock; 0 if all devices are current.
    stale_since: int = field(default=0, metadata=formats.IN_THIRD)
    # The devices that an operator has accepted in place of `current`, for the group's next start only.
    accepted: Tags = field(default=(), metadata=formats.IN_THIRD)

    @property
    def count(self) -> int:
        return sum(map(len, self.current)) // TAG_DIGITS


def device_tag(guid: int) -> str:
    return f"{guid % 10**TAG_DIGITS:0{TAG_DIGITS}d}"


def join_tags(guids: Iterable[int]) -> str:
    return "".join(sorted({device_tag(guid) for guid in guids}))


def vdev_tags(tags: Tags, vdev: int) -> set[str]:
    """Return the tags of one top-level vdev."""
    joined = tags[vdev] if vdev < len(tags) else ""
    return {joined[at : at + TAG_DIGITS] for at in range(0, len(joined), TAG_DIGITS)}


def without_accepted(records: Mapping[str, PoolDevices]) -> dict[str, PoolDevices]:
    """Return the records without the stale devices that an operator has accepted."""
    return {pool: replace(record, accepted=()) for pool, record in records.items()}


def to_identities(records: Mapping[str, PoolDevices]) -> dict[str, str]:
    """Encode the records as entries of a permit's `identities`, which start methods and preflight checks receive."""
    identities = {f"current {pool}": ",".join(record.current) for pool, record in records.items()}
    identities.update(
        {f"accepted {pool}": ",".join(record.accepted) for pool, record in records.items() if record.accepted}
    )
    return identities


def from_identities(identities: Mapping[str, str], pool: str) -> PoolDevices:
    """Decode the record of one pool from the result of `to_identities`. `current` is empty if the pool has no
    record.
    """
    current = identities.get(f"current {pool}")
    accepted = identities.get(f"accepted {pool}")
    return PoolDevices(tuple(current.split(",")) if current else (), 0, tuple(accepted.split(",")) if accepted else ())
