"""Shares this node's findings about fence devices and guests through the ledger.

A finding counts on this node at once. It stays queued until the ledger shows it, which needs a leader.
"""

import contextlib
from collections.abc import Awaitable, Callable

from sundog.core.ledger.fence_records import FenceRecord
from sundog.core.ledger.ledger import Ledger
from sundog.core.messages.requests import RecordFenceFindings
from sundog.errors import NotPermitted


class SharedFindings:
    def __init__(
        self,
        ledger: Callable[[], Ledger],
        request: Callable[[RecordFenceFindings], Awaitable[object]],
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
        return bool(self._queues) and not self._is_sending

    async def send(self) -> None:
        """Send the changes of each member in their order, each as soon as the ledger shows the one before it."""
        if not self.can_send:
            return
        self._is_sending = True
        try:
            for node in list(self._queues):
                sent = None
                while (change := self._find_unstored(node)) and change is not sent and node in self.ledger().members:
                    sent = change
                    with contextlib.suppress(NotPermitted):  # there is no leader just now
                        await self._request(change)
        finally:
            self._is_sending = False

    def _find_unstored(self, node: str) -> RecordFenceFindings | None:
        """Drop the changes that the ledger shows, and return the oldest of the others."""
        queue, stored = self._queues[node], self.read_stored(node)
        while queue and stored == stored.with_change(queue[0].before, queue[0].after):
            del queue[0]
        if not queue:
            del self._queues[node]
        return queue[0] if queue else None

    def read_stored(self, node: str) -> FenceRecord:
        return self.ledger().fence_records.get(node, FenceRecord())
