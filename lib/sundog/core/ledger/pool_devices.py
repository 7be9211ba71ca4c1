"""The ledger's record of a redundant pool, which lists the devices that hold every acknowledged write (rule 15)."""

from collections.abc import Mapping
from dataclasses import field, replace
from itertools import zip_longest

from sundog.core.ledger import formats
from sundog.core.ledger.device_tags import TAG_DIGITS, Tags
from sundog.messages import msg
from sundog.records import dataclass


@dataclass(frozen=True)
class PoolDevices:
    """The current devices of one pool, and any stale devices that an operator has accepted."""

    current: Tags
    # The time since which some device is stale, in seconds of the owner's wall clock; 0 if all devices are current.
    stale_since: int = field(default=0, metadata=formats.IN_THIRD)
    # The devices that an operator has accepted in place of `current`, for the group's next start only. A pool
    # without a record gets one for that time, with no `current`.
    accepted: Tags = field(default=(), metadata=formats.IN_THIRD)
    # An operator has given up the pool's missing logs, for the next start only. A pool without redundancy has a record
    # only during that time, with no `current`.
    without_log: bool = field(default=False, metadata=formats.IN_FIFTH)
    # The pool has a mirror, or another vdev whose devices form two sets that could each run it.
    can_split: bool = field(default=False, metadata=formats.IN_NINTH)
    # The epoch whose start has taken missing devices with possibly newer writes out of the pool; 0 once it has more
    # current devices again.
    gave_up_in: int = field(default=0, metadata=formats.IN_NINTH)
    # The devices that take writes, but are not current yet. One may be complete before the ledger learns of that.
    catching_up: Tags = field(default=(), metadata=formats.IN_NINTH)
    # Another leader may have had a later record, so a stale device may be current again. The next owner ends this.
    may_be_outdated: bool = field(default=False, metadata=formats.IN_NINTH)

    @property
    def written(self) -> Tags:
        """The devices on which the owner may end; no tags if that is any device.

        Only a device that is recorded as stale is ruled out. Any other may have been attached since the record.
        """
        if not self.stale_since or self.may_be_outdated:
            return ()
        return tuple(map("".join, zip_longest(self.current, self.catching_up, fillvalue="")))

    @property
    def count(self) -> int:
        return sum(map(len, self.current)) // TAG_DIGITS


def without_accepted(records: Mapping[str, PoolDevices]) -> dict[str, PoolDevices]:
    """Return the records without the losses that an operator has accepted."""
    return {pool: replace(record, accepted=(), without_log=False) for pool, record in records.items() if record.current}


def mark_outdated(records: Mapping[str, PoolDevices]) -> dict[str, PoolDevices]:
    """Return the records of a ledger that may lack its latest changes. They rule out no stale device any more."""
    return {pool: replace(record, may_be_outdated=bool(record.stale_since)) for pool, record in records.items()}


def list_mirrored(records: Mapping[str, PoolDevices]) -> list[str]:
    """Return the names of the pools that can lose a half together with their owner."""
    return [key.removeprefix("pool ") for key, record in records.items() if record.can_split]


def describe_given_up(pool: str, group: str) -> str:
    return msg(
        "pool {pool} of group {group} was started without a half of a mirror, which may have acknowledged writes "
        "that the pool lacks; that half is kept out of the pool",
        pool=pool,
        group=group,
    )


def to_identities(records: Mapping[str, PoolDevices]) -> dict[str, str]:
    """Encode the records as entries of a permit's `identities`, which start methods and preflight checks receive."""
    identities = {f"current {pool}": ",".join(record.current) for pool, record in records.items() if record.current}
    identities.update(
        {f"accepted {pool}": ",".join(record.accepted) for pool, record in records.items() if record.accepted}
    )
    identities.update({f"without log {pool}": "yes" for pool, record in records.items() if record.without_log})
    return identities
