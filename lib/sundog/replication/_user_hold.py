"""A user's hold on a snapshot. It moves to each new source; see planning/_holds.py."""

from sundog.records import dataclass


@dataclass(frozen=True)
class UserHold:
    guid: int  # of the snapshot
    tag: str
