"""Shares this node's findings about fence devices and guests through the ledger.

A finding counts on this node at once. It stays queued until the ledger shows it, which needs a leader and format 5.
"""

import contextlib
from typing import Awaitable, Callable, Optional

from sundog.core.ledger._features import Feature, supports
from sundog.core.ledger.fence_records import FenceRecord
from sundog.core.ledger.ledger import Ledger
from sundog.core.messages.requests import RecordFenceFindings
from sundog.errors import NotPermitted


class SharedFindings:
    def __init__(
        self,
        ledger: Callable[[], Ledger] = Ledger,
        request: Optional[Callable[[RecordFenceFindings], Awaitable[object]]] = None,
    ) -> None:
        self.ledger = ledger
        self._request = request
        self._queues: dict[str, list[RecordFenceFindings]] = {}
        self._is_sending = False

    def read(self, node: str) -> FenceRecord:
        record = self.read_stored(node)
        for change in self._queues.get(node, ()):
            record = record.with_change(change.before, change.after)
        return record

    def write(self, node: str, record: FenceRecord) -> None:
        record = record.bounded()
        if record != self.read(node):
            queue = self._queues.setdefault(node, [])
            del queue[1:]  # the first change may be in transit, and the new one includes the others
            queue.append(RecordFenceFindings(node, self.read(node), record))

    def node_uuids(self) -> dict[str, str]:
        return {node: record.uuid for node, record in self.ledger().fence_records.items() if record.uuid}

    @property
    def can_send(self) -> bool:
        return bool(self._queues) and not self._is_sending and supports(self.ledger().format, Feature.FENCE_RECORDS)

    async def send(self) -> None:
        """Send the oldest change of each member that the ledger does not show yet."""
        if self._request is None or not self.can_send:
            return
        self._is_sending = True
        try:
            for node, queue in list(self._queues.items()):
                stored = self.read_stored(node)
                while queue and stored == stored.with_change(queue[0].before, queue[0].after):
                    del queue[0]
                if not queue:
                    del self._queues[node]
                elif node in self.ledger().members:
                    with contextlib.suppress(NotPermitted):  # there is no leader just now
                        await self._request(queue[0])
        finally:
            self._is_sending = False

    def read_stored(self, node: str) -> FenceRecord:
        return self.ledger().fence_records.get(node, FenceRecord())
