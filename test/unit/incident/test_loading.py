"""A coordinator reads its history once, though a change of the leader cancels the round that waits for it."""

import asyncio
import threading
from types import SimpleNamespace

from sundog.core.ledger.ledger import Ledger
from sundog.daemon._history.history_store import HistoryStore
from sundog.daemon._history_feeds.history_sync import HistorySync
from sundog.daemon.health_reports.exception_guard import InternalErrors
from sundog.journal.writer import make_entry
from sundog.peer_requests import PeerClient
from unit.components import make_history_store


def test_stored_records_reach_the_chronicle_though_the_first_round_is_cancelled(tmp_path):
    record = {
        **make_entry("RESOURCE-ILL", "error", "db of group db is ill", "db", "n1"),
        "ledger": 3,
        "own": 1,
        "order": 7.0,
        "by": "n1",
    }
    make_history_store(str(tmp_path), "shop").add([record])
    has_read = threading.Event()
    may_return = threading.Event()
    learned = []
    ordered = []

    class SlowStore(HistoryStore):
        def load(self, *given):
            found = super().load(*given)
            has_read.set()
            assert may_return.wait(60)
            return found

    async def scene():
        loop = asyncio.get_running_loop()
        ledger = Ledger(version=5)
        peers = PeerClient.without_heartbeats(lambda: SimpleNamespace(nodes=["n1"]), "n1", b"", message_ids=False)
        sync = HistorySync(
            loop,
            SlowStore(str(tmp_path), "shop", is_abandoned=lambda generation: False),
            SimpleNamespace(on_written=[], track_record=learned.append, track_order=ordered.append),
            peers,
            lambda: ledger,
            lambda: "n1",
            InternalErrors("n1", loop.time, print),
            timeout_s=lambda: 0.0,
        )
        first = asyncio.ensure_future(sync.fetch("n1"))
        assert await asyncio.to_thread(has_read.wait, 60)
        first.cancel()
        await asyncio.wait({first})
        may_return.set()
        while not sync._is_loaded:
            await sync.catch_up()

    asyncio.run(scene())
    assert learned == ordered == [record]
