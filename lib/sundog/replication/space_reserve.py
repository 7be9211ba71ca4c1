"""The space that a source sets aside, so that deleting files helps when its pool is full.

The last round's snapshot holds deleted files until another round replaces it, and a full pool takes no snapshot. The
store therefore has a `refreservation`, which ZFS lets us lower even then (dsl_dataset.c).

It is lowered for one operation at a time, because the application competes for the space. Whatever the application
takes meanwhile is lost to the reserve. So ordinary rounds use only the upper half, and the rest waits for an operation
that ends the shortage.
"""

import contextlib
from collections.abc import Callable

from sundog.replication.planning.record import RESERVE_PROPERTY
from sundog.replication.store import store_name
from sundog.replication.zfs.interface import Zfs, ZfsError, ZfsFailure

MAX_RESERVE_BYTES = 256 << 20
#: The reserve's part of the space that the replica uses or could use.
RESERVE_SHARE = 1 / 64
#: Sizes are rounded down to this, because the free space changes a little with each transaction.
_STEP_BYTES = 128 << 10


class SpaceReserve:
    """The reserve of one dataset. Calls must not overlap, and raise ZfsError."""

    def __init__(self, zfs: Zfs, dataset: str) -> None:
        self._zfs = zfs
        self._dataset = dataset
        self._store = store_name(dataset)
        self._is_filled = False

    def fill(self) -> None:
        """Bring the reserve to its full size, unless that would take more than half of the free space."""
        if self._is_filled:
            return
        size, full_size = self._read_size(), self._read_full_size()
        if size < full_size:
            if self._read_available() - size < 2 * (full_size - size):
                return
            self._resize(full_size)
        self._is_filled = True

    def run(self, operation: Callable[[], None], may_use_all: Callable[[], bool] = lambda: True) -> None:
        """Run an operation, and repeat it with more and more of the reserve while it lacks space."""
        try:
            operation()
        except ZfsError as error:
            if error.failure is not ZfsFailure.NO_SPACE or not self._repeat(operation, may_use_all):
                raise

    def _repeat(self, operation: Callable[[], None], may_use_all: Callable[[], bool]) -> bool:
        before = size = self._read_size()
        if not before:
            return False
        half = _round_down(self._read_full_size() / 2)
        self._is_filled = False
        try:
            for lower in (each for each in (half, _round_down(half / 2), 0) if each < before):
                if lower < half and not may_use_all():
                    break
                self._resize(lower)
                size = lower
                try:
                    operation()
                    return True
                except ZfsError as error:
                    if error.failure is not ZfsFailure.NO_SPACE:
                        raise
            return False
        finally:
            if size < before:
                with contextlib.suppress(ZfsError):  # `fill` tries again
                    self._resize(max(size, min(before, _round_down(self._read_available() - _STEP_BYTES))))

    def _read_size(self) -> int:
        stores = (each for each in self._zfs.read_tree(self._store).datasets if each.name == self._store)
        return next((int(each.properties.get(RESERVE_PROPERTY, 0)) for each in stores), 0)

    def _read_available(self) -> int:
        """Return the free space, including the reserve."""
        return self._zfs.read_space(self._store).available

    def _read_full_size(self) -> int:
        total = self._zfs.read_space(self._dataset).used + self._read_available()
        return _round_down(min(MAX_RESERVE_BYTES, total * RESERVE_SHARE))

    def _resize(self, size: int) -> None:
        self._zfs.set_properties(self._store, {RESERVE_PROPERTY: str(size)})


def _round_down(size: float) -> int:
    return int(size // _STEP_BYTES) * _STEP_BYTES
