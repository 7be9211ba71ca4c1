"""Keeps the node's record of a copy's local pool up to date; see replication/_pool_identity.py."""

import math
import time

from sundog.replicad.faults import EXPECTED_ERRORS, FaultLog, classify_error
from sundog.replication._pool_identity import record_imported_pool
from sundog.replication.model import PoolView
from sundog.system.run import run

#: `zpool reguid` changes nothing that a reading of the copy shows.
_INTERVAL_S = 30.0


class PoolRecorder:
    """An operator can exchange the pool between two readings. The datasets of the new pool have other GUIDs."""

    def __init__(self, pool: str, directory: str, node: str) -> None:
        self._pool = pool
        self._directory = directory
        self._node = node
        self._log = FaultLog(f"recording the GUID of pool {pool}")
        self._dataset_guids: list[int] | None = None
        self._due_at = -math.inf

    def note_reading(self, view: PoolView | None) -> None:
        """Record another pool before it receives a round. `view` is None if the reading has failed."""
        guids = None
        if view is not None:
            guids = [each.guid for tree in (view.live, view.store) for each in tree.datasets if each.name == tree.root]
        if guids is not None and (not guids or guids != self._dataset_guids):
            self._record()
        self._dataset_guids = guids

    def record_if_due(self) -> None:
        if time.monotonic() >= self._due_at:
            self._record()

    def _record(self) -> None:
        self._due_at = time.monotonic() + _INTERVAL_S
        try:
            record_imported_pool(run, self._pool, self._directory)
        except EXPECTED_ERRORS as error:
            self._log.note(classify_error(error, self._node))
        else:
            self._log.note(None)
