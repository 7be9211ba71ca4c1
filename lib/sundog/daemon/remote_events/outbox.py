"""Sends events to remote clusters, in order for each cluster, until each event has a final result.

Every node stores every event under the same ID. One node sends it at once and the others later, so the loss of a node
loses no event. The receiver recognises the duplicates.
"""

import asyncio
from collections.abc import Iterator, Mapping

from sundog import runtime
from sundog.config.model import ClusterLink
from sundog.core.ledger.ledger import OFFLINE, ONLINE, GroupEntry, Ledger
from sundog.daemon.coordinator_interface import Coordinator
from sundog.daemon.remote_events import protocol
from sundog.daemon.remote_events.event_store import EventRecord, EventStore
from sundog.daemon.remote_events.protocol import DONE, FAILED, WAITING, EventResult
from sundog.errors import SundogError
from sundog.messages import msg
from sundog.net.key_files import load_key

STANDBY_DELAY_S = 15.0
GIVE_UP_AFTER_S = 86400.0
RETRY_DELAYS_S = (0.5, 1.0, 2.0, 5.0, 10.0)
MAX_WAITING = 500


def triggered_events(
    links: Mapping[str, ClusterLink], before: Ledger, after: Ledger, now: float
) -> Iterator[EventRecord]:
    """Yield the events that a change of the ledger triggers. Pure.

    The boot ID keeps event IDs unique when a cluster is created anew.
    """
    for link in links.values():
        for name, trigger in link.send.items():
            old, new = (ledger.groups.get(trigger.group, GroupEntry()) for ledger in (before, after))
            wanted = ONLINE if trigger.when == "online" else OFFLINE
            if new.state == wanted and (old.state, old.epoch) != (new.state, new.epoch):
                yield EventRecord(link.name, name, f"{trigger.group}.{new.epoch}.{new.boot_id or old.boot_id}", "", now)


class EventOutbox:
    def __init__(self, daemon: Coordinator, records: EventStore) -> None:
        self._daemon = daemon
        self.records = records
        self._wakeups: dict[str, asyncio.Event] = {}  # by remote cluster, while its events are being sent
        self._deferred_until: dict[str, float] = {}  # by record: until then, sending is left to another node
        self._last_good_address: dict[str, str] = {}  # by remote cluster: the address to try first

    async def add(self, record: EventRecord, at_once: bool) -> None:
        """Queue an event, unless it is known. Without `at_once`, it is sent after STANDBY_DELAY_S."""
        if self.records.find(record) is None:
            if not at_once:
                self._deferred_until[record.key] = self._daemon.loop.time() + STANDBY_DELAY_S
            await self.records.put_best_effort(record)
            self.resume()

    def waiting(self, link: str) -> list[EventRecord]:
        """Return the undelivered events for a remote cluster, oldest first."""
        return [item for item in self.records.all() if item.link == link and item.state == WAITING]

    def resume(self) -> None:
        """Start or wake a sender task for each remote cluster that has waiting events."""
        for link in {item.link for item in self.records.all() if item.state == WAITING}:
            if link not in self._wakeups:
                self._wakeups[link] = asyncio.Event()
                self._daemon.start_task(self._send_all(link))
            self._wakeups[link].set()

    async def _send_all(self, link: str) -> None:
        failures = 0
        wake = self._wakeups[link]
        while waiting := self.waiting(link):
            wake.clear()
            # When any event is due, the events before it are sent too.
            pause_s = min(self._deferred_until.get(item.key, 0.0) for item in waiting) - self._daemon.loop.time()
            if pause_s <= 0:
                failures = 0 if await self._send(waiting[0]) else failures + 1
                pause_s = RETRY_DELAYS_S[min(failures, len(RETRY_DELAYS_S)) - 1] if failures else 0
            if pause_s > 0:
                timer = self._daemon.loop.call_later(pause_s, wake.set)
                await wake.wait()
                timer.cancel()
        del self._wakeups[link]

    async def _send(self, record: EventRecord) -> bool:
        """Try to deliver one event. Return whether its result is final."""
        result = await self._deliver(record, self._daemon.cluster.cluster_links.get(record.link))
        if result[:2] != (record.state, record.text):
            await self.records.put_best_effort(record._replace(state=result.state, text=result.text))
        message = msg(
            "event {event} for cluster {link}: {text}", event=record.event, link=record.link, text=result.text
        )
        if result.state == WAITING:
            if not record.text and record.key not in self._deferred_until:
                self._daemon.log("EVENT-WAITS", "warning", message)
            return False
        self._deferred_until.pop(record.key, None)
        if not result.repeated and result.state == DONE:
            self._daemon.log("EVENT-SENT", "notice", message)
        elif not result.repeated:
            self._daemon.log("EVENT-FAILED", "error", message)
        return True

    async def _deliver(self, record: EventRecord, link: ClusterLink | None) -> EventResult:
        if link is None or not link.addresses:
            return EventResult(FAILED, msg("the link was removed from the configuration"))
        if runtime.current().time() - record.time > GIVE_UP_AFTER_S:
            return EventResult(FAILED, msg("given up after a day: {text}", text=record.text))
        event = protocol.RemoteEvent(self._daemon.cluster.name, link.name, record.event, record.id)
        deferred = None
        error = ""
        for address in sorted(link.addresses, key=lambda item: item != self._last_good_address.get(record.link)):
            try:
                result = await protocol.send_event(address, link.port, load_key(link.key_file), event)
            except SundogError as failure:
                error = error or str(failure)
                continue
            if result.state != WAITING:
                self._last_good_address[link.name] = address
                return result
            deferred = deferred or result  # That node may be cut off from its cluster, so try the next.
        return deferred or EventResult(WAITING, error)
