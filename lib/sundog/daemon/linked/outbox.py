"""Sends events to remote clusters, in order for each cluster, until each event has a final result.

Every node stores every event under the same ID. One node sends it at once and the others later, so the loss of a node
loses no event. The receiver recognises the duplicates.
"""

import asyncio
import time
from typing import Iterator, Mapping, Optional

from sundog.config.model import ClusterLink
from sundog.core.ledger.ledger import OFFLINE, ONLINE, GroupEntry, Ledger
from sundog.daemon.coordinator import Coordinator
from sundog.daemon.linked import wire
from sundog.daemon.linked.records import Record, Records
from sundog.daemon.linked.wire import DONE, FAILED, WAITING, Result
from sundog.errors import SundogError
from sundog.link.key import load_key

STANDBY_S = 15.0
GIVEN_UP_S = 86400.0
PAUSES_S = (0.5, 1.0, 2.0, 5.0, 10.0)
MOST_WAITING = 500


def triggered(links: Mapping[str, ClusterLink], before: Ledger, after: Ledger, now: float) -> Iterator[Record]:
    """Yield the events that a change of the ledger triggers. Pure.

    The boot ID keeps event IDs unique when a cluster is created anew.
    """
    for link in links.values():
        for name, trigger in link.send.items():
            old, new = (ledger.groups.get(trigger.group, GroupEntry()) for ledger in (before, after))
            wanted = ONLINE if trigger.when == "online" else OFFLINE
            if new.state == wanted and (old.state, old.epoch) != (new.state, new.epoch):
                yield Record(link.name, name, f"{trigger.group}.{new.epoch}.{new.boot_id or old.boot_id}", "", now)


class Outbox:
    def __init__(self, daemon: Coordinator, records: Records) -> None:
        self._daemon = daemon
        self.records = records
        self._wakes: dict[str, asyncio.Event] = {}  # by remote cluster, while its events are being sent
        self._standby: dict[str, float] = {}  # by record: until then, sending is left to another node
        self._answered: dict[str, str] = {}  # by remote cluster: the address to try first

    async def add(self, record: Record, at_once: bool) -> None:
        """Queue an event, unless it is known. Without `at_once`, it is sent after STANDBY_S."""
        if self.records.like(record) is None:
            if not at_once:
                self._standby[record.key] = self._daemon.loop.time() + STANDBY_S
            await self.records.remember(record)
            self.resume()

    def waiting(self, link: str) -> list[Record]:
        """Return the undelivered events for a remote cluster, oldest first."""
        return [item for item in self.records.all() if item.link == link and item.state == WAITING]

    def resume(self) -> None:
        """Start or wake a sender task for each remote cluster that has waiting events."""
        for link in {item.link for item in self.records.all() if item.state == WAITING}:
            if link not in self._wakes:
                self._wakes[link] = asyncio.Event()
                self._daemon.begin(self._send_all(link))
            self._wakes[link].set()

    async def _send_all(self, link: str) -> None:
        failures = 0
        wake = self._wakes[link]
        while waiting := self.waiting(link):
            wake.clear()
            # When any event is due, the events before it are sent too.
            pause_s = min(self._standby.get(item.key, 0.0) for item in waiting) - self._daemon.loop.time()
            if pause_s <= 0:
                failures = 0 if await self._send(waiting[0]) else failures + 1
                pause_s = PAUSES_S[min(failures, len(PAUSES_S)) - 1] if failures else 0
            if pause_s > 0:
                timer = self._daemon.loop.call_later(pause_s, wake.set)
                await wake.wait()
                timer.cancel()
        del self._wakes[link]

    async def _send(self, record: Record) -> bool:
        """Try to deliver one event. Return whether its result is final."""
        result = await self._result(record, self._daemon.cluster.cluster_links.get(record.link))
        if result[:2] != (record.state, record.text):
            await self.records.remember(record._replace(state=result.state, text=result.text))
        message = f"event {record.event} for cluster {record.link}: {result.text}"
        if result.state == WAITING:
            if not record.text and record.key not in self._standby:
                self._daemon.tell("EVENT-WAITS", "warning", message)
            return False
        self._standby.pop(record.key, None)
        if not result.repeated and result.state == DONE:
            self._daemon.tell("EVENT-SENT", "notice", message)
        elif not result.repeated:
            self._daemon.tell("EVENT-FAILED", "error", message)
        return True

    async def _result(self, record: Record, link: Optional[ClusterLink]) -> Result:
        if link is None or not link.addresses:
            return Result(FAILED, "the link was removed from the configuration")
        if time.time() - record.time > GIVEN_UP_S:
            return Result(FAILED, f"given up after a day: {record.text}")
        event = wire.Event(self._daemon.cluster.name, link.name, record.event, record.id)
        deferred = None
        error = ""
        for address in sorted(link.addresses, key=lambda item: item != self._answered.get(record.link)):
            try:
                result = await wire.send(address, link.port, load_key(link.key_file), event)
            except SundogError as failure:
                error = error or str(failure)
                continue
            if result.state != WAITING:
                self._answered[link.name] = address
                return result
            deferred = deferred or result  # That node may be cut off from its cluster, so try the next.
        return deferred or Result(WAITING, error)
