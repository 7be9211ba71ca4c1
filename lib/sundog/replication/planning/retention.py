"""Tracks, on the source, which of Sundog's snapshots each standby may need as its base."""

from __future__ import annotations

from collections.abc import Iterable

from sundog.replication.model import Manifest, PoolView
from sundog.replication.planning.names import is_round_snapshot
from sundog.replication.planning.source import listed_snapshots

#: An absent standby is given up when less than this part of the space is still available.
MIN_FREE_SHARE = 0.1


class SnapshotNeeds:
    """The snapshots that the standbys need. Create one whenever this host begins to act as the source.

    Nothing is stored: until a standby has acknowledged a round, it may need any snapshot that `view` has. Whatever
    happens, a standby keeps a bounded number of snapshots alive.
    """

    def __init__(self, view: PoolView, standbys: Iterable[str]) -> None:
        present = frozenset(
            each.guid for dataset in view.live.datasets for each in dataset.snapshots if is_round_snapshot(each)
        )
        self._acknowledged = dict.fromkeys(standbys, present)
        self._reported: dict[str, frozenset[int]] = {}
        self._offered: dict[str, Manifest] = {}
        self._kept_bases: dict[str, frozenset[int]] = {}

    def note_report(self, standby: str, needed: Iterable[int]) -> None:
        """Note a standby's `needed_snapshots`.

        After a failure, ask for them before the next manifest for this standby is built. An older manifest may not list
        the snapshot that an interrupted copy has reached, and the standby would then begin again.
        """
        self._reported[standby] = frozenset(needed)
        self._offered.pop(standby, None)

    def note_offer(self, standby: str, manifest: Manifest) -> None:
        """Call this before the manifest is sent: the standby may complete the round without being heard."""
        self._offered[standby] = manifest

    def note_acknowledgement(self, standby: str, manifest: Manifest, kept_bases: Iterable[int] = ()) -> None:
        """`kept_bases` are the snapshots at which the standby's kept data branches off."""
        self.give_up(standby)
        self._acknowledged[standby] = _tips(manifest)
        self._kept_bases[standby] = listed_snapshots(manifest).intersection(kept_bases)

    @property
    def has_kept_bases(self) -> bool:
        return any(self._kept_bases.values())

    def give_up(self, standby: str) -> None:
        """Keep nothing for a standby that was removed, or that endangers the pool. It will need a full copy."""
        self._acknowledged.pop(standby, None)
        self._reported.pop(standby, None)
        self._kept_bases.pop(standby, None)
        self._offered.pop(standby, None)

    @property
    def needed(self) -> frozenset[int]:
        """The GUIDs of the snapshots from which a standby may continue. `build_manifest` lists them."""
        tips = map(_tips, self._offered.values())
        return frozenset[int]().union(
            *self._acknowledged.values(), *self._reported.values(), *self._kept_bases.values(), *tips
        )

    @property
    def keep(self) -> frozenset[int]:
        """The GUIDs that `plan_prune` must keep: the needed ones, and all that an offered manifest lists."""
        return self.needed.union(*map(listed_snapshots, self._offered.values()))


def is_short_of_space(used: int, available: int, used_by_snapshots: int) -> bool:
    """Tell whether to give up the standbys that are absent or failing.

    The arguments are bytes of the whole tree. Giving up costs a full copy, so it must be able to win a noticeable part
    of the space that is left.
    """
    return available < MIN_FREE_SHARE * (used + available) and used_by_snapshots > MIN_FREE_SHARE * available


def _tips(manifest: Manifest) -> frozenset[int]:
    return frozenset(each.snapshots[-1].guid for each in manifest.datasets)
