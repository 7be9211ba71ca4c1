"""The ledger's record of a redundant pool: which of its devices hold every acknowledged write (rule 15).

A device is named by a tag, the last digits of its GUID. Paths differ between hosts, and whole GUIDs of 500 pools
would not fit into the slot of a quorum disk.
"""

from dataclasses import dataclass, field, replace
from typing import Iterable, Mapping

from sundog.core.ledger import formats

TAG_DIGITS = 6

#: For each top-level vdev, by its id: the tags of some of its devices, joined. Empty: nothing is recorded of it.
Tags = tuple[str, ...]


@dataclass(frozen=True)
class PoolDevices:
    current: Tags
    # Since when, in seconds of the owner's wall clock, some device of the pool is not current; 0 if all are.
    stale_since: int = field(default=0, metadata=formats.IN_THIRD)
    # The devices that an operator has accepted in place of `current`, for the group's next start only.
    accepted: Tags = field(default=(), metadata=formats.IN_THIRD)

    @property
    def count(self) -> int:
        return sum(map(len, self.current)) // TAG_DIGITS


def tag(guid: int) -> str:
    return f"{guid % 10**TAG_DIGITS:0{TAG_DIGITS}d}"


def join_tags(guids: Iterable[int]) -> str:
    return "".join(sorted({tag(guid) for guid in guids}))


def tags_of(tags: Tags, vdev: int) -> set[str]:
    """The tags of one top-level vdev."""
    joined = tags[vdev] if vdev < len(tags) else ""
    return {joined[at : at + TAG_DIGITS] for at in range(0, len(joined), TAG_DIGITS)}


def without_consent(records: Mapping[str, PoolDevices]) -> dict[str, PoolDevices]:
    return {thing: replace(record, accepted=()) for thing, record in records.items()}


def as_known(records: Mapping[str, PoolDevices]) -> dict[str, str]:
    """The records as entries of a permit's `known`, which start methods and preflight checks receive."""
    known = {f"current {thing}": ",".join(record.current) for thing, record in records.items()}
    known.update(
        {f"accepted {thing}": ",".join(record.accepted) for thing, record in records.items() if record.accepted}
    )
    return known


def from_known(known: Mapping[str, str], thing: str) -> PoolDevices:
    """The reverse of `as_known`, for one pool. `current` is empty if the pool has no record."""
    current = known.get(f"current {thing}")
    accepted = known.get(f"accepted {thing}")
    return PoolDevices(tuple(current.split(",")) if current else (), 0, tuple(accepted.split(",")) if accepted else ())
