"""Moves users' holds with the role of the source, as they would move with a shared pool.

Each round names the source's holds, and the standby records them. A takeover places them, and the new source then names
them as inherited. Only those does the former source release, so a hold that has not moved stays where it was.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterable, Mapping
from dataclasses import replace
from itertools import islice

from sundog.replication._user_hold import UserHold
from sundog.replication.model import Manifest
from sundog.replication.planning.inventory import PoolInventory

#: Each hold delays a takeover.
MAX_HOLDS = 500
#: This leaves out the temporary holds of `zfs send`, which begin with a dot, and what zfs would take for an option.
_TAG = re.compile(r"\w[\w.:+=@/-]{0,254}", re.ASCII)


def with_holds(manifest: Manifest, holds: Iterable[UserHold], inherited: Iterable[UserHold]) -> Manifest:
    """Return the manifest with those of the holds that can move."""

    def select(candidates: Iterable[UserHold]) -> frozenset[UserHold]:
        return frozenset(islice((each for each in candidates if _TAG.fullmatch(each.tag)), MAX_HOLDS))

    listed = (each for each in holds if each.guid in manifest.by_guid)
    return replace(manifest, holds=select(listed), inherited_holds=select(inherited))


def locate_holds(inventory: PoolInventory, holds: Iterable[UserHold]) -> dict[UserHold, str]:
    """Return the holds whose snapshots are in the live tree, each with that snapshot's name."""
    places = ((hold, place) for hold in holds for place in inventory.find(hold.guid))
    return {hold: place.name for hold, place in places if place.dataset.name in inventory.working}


def group_by_tag(located: Mapping[UserHold, str]) -> list[tuple[tuple[str, ...], str]]:
    """Return the arguments of the steps that place or release these holds."""
    names = defaultdict(list)
    for hold, name in located.items():
        names[hold.tag].append(name)
    return [(tuple(sorted(snapshots)), tag) for tag, snapshots in sorted(names.items())]
