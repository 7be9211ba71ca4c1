"""Notices the changes that an operator makes to the source's tree after the final round of a stopped group."""

from sundog.replication.model import Dataset, PoolView
from sundog.replication.planning.anchor import has_lost_anchor
from sundog.replication.planning.copies import latest_round_snapshot
from sundog.replication.planning.names import is_final_snapshot, is_round_snapshot
from sundog.replication.planning.source import without_unfinished_receives


class OfflineChanges:
    """`count` grows with each reading that differs from the one before, or from the final round."""

    def __init__(self) -> None:
        self.count = 0
        self._state: dict[str, object] | None = None

    @property
    def is_watching(self) -> bool:
        return self._state is not None

    def note_final_round(self, view: PoolView) -> None:
        self._state = _describe_tree(view)

    def note_reading(self, view: PoolView) -> None:
        """A tree that was replaced, or whose root was rolled back, is not the group's data, and does not count."""
        latest = latest_round_snapshot(view)
        if latest is None or has_lost_anchor(view):
            return
        state = _describe_tree(view)
        if self._state is not None:
            has_changed = state != self._state
        elif is_final_snapshot(latest):
            # The service has restarted since the final round, so only the snapshots can tell.
            datasets = without_unfinished_receives(view).live.datasets
            has_changed = any(not each.snapshots or each.snapshots[-1].name != latest.name for each in datasets)
        else:
            return
        self._state = state
        if has_changed:
            self.count += 1


def _describe_tree(view: PoolView) -> dict[str, object]:
    return {each.name: _describe_dataset(each) for each in without_unfinished_receives(view).live.datasets}


def _describe_dataset(dataset: Dataset) -> object:
    """Leave out what pruning changes. Where ZFS lacks `written`, a mount is the only sign of a write."""
    users = [(each.name, each.guid) for each in dataset.snapshots if not is_round_snapshot(each)]
    latest = [each.guid for each in dataset.snapshots[-1:]]
    return users, latest, dict(dataset.properties), dataset.origin, dataset.written, dataset.is_mounted
