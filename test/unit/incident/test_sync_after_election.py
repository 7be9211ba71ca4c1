"""History comparisons cost TLS handshakes, so they must stay out of the way of an election."""

import asyncio
from types import SimpleNamespace

from sundog.core.ledger.ledger import Ledger
from sundog.daemon._history_feeds.history_sync import HistorySync
from sundog.daemon.health_reports.exception_guard import InternalErrors
from unit.components import make_history_store


class LoopWithClock:
    def __init__(self, loop, time):
        self._loop = loop
        self.time = time

    def __getattr__(self, name):
        return getattr(self._loop, name)


class Peers:
    name = "n3"

    def __init__(self):
        self.asked = []

    def others(self):
        return ["n1", "n2", "n4"]

    up = others

    async def ask(self, node, request, limit_s):
        self.asked.append(node)
        return {"records": [], "more": False, "clock": ["c", 0.0], "time_of_day": 0.0}


def run_round(tmp_path, leader, seconds_later, work=HistorySync._sync_after_election):
    """Change the leader from n1 to `leader`. Return whether a later round is complete, and the nodes that it asks."""
    view = SimpleNamespace(leader="n1", now=100.0)
    ledger = Ledger(version=5)
    peers = Peers()

    async def scene():
        loop = asyncio.get_running_loop()
        sync = HistorySync(
            LoopWithClock(loop, lambda: view.now),
            make_history_store(str(tmp_path), "shop"),
            SimpleNamespace(on_written=[], track_record=print, clock=SimpleNamespace(follow=print)),
            peers,
            lambda: ledger,
            lambda: view.leader,
            InternalErrors("n3", loop.time, print),
            timeout_s=lambda: 2.0,
        )
        view.now += 60
        view.leader = leader
        sync.check_for_changes()
        view.now += seconds_later
        return await work(sync)

    return asyncio.run(scene()), peers.asked


def test_node_that_has_just_lost_its_leader_asks_nobody_and_retries(tmp_path):
    assert run_round(tmp_path, None, 1.9) == (False, [])


def test_node_that_stays_without_a_leader_compares_with_all_others(tmp_path):
    is_complete, asked = run_round(tmp_path, None, 2.1)
    assert is_complete and sorted(asked) == ["n1", "n2", "n4"]


def test_node_compares_with_its_new_leader(tmp_path):
    assert run_round(tmp_path, "n2", 0.3) == (True, ["n2"])


def test_a_command_asks_nobody_during_an_election(tmp_path):
    assert run_round(tmp_path, None, 1.9, HistorySync.catch_up)[1] == []
    assert sorted(run_round(tmp_path, None, 2.1, HistorySync.catch_up)[1]) == ["n1", "n2", "n4"]
