"""A group is not reported as serving while the evidence for that is missing."""

import pytest

from sundog.daemon._history_feeds.history_sync import HistorySync
from sundog.errors import SundogError
from sundog.monitord.health_state import BAD, GOOD, ProbeResult
from unit.scenarios.test_apply_rollback import MONITOR, NODES
from virtual import threads
from virtual.site import VirtualSite, scenario

pytestmark = pytest.mark.slow


def read_serving(site):
    return {site.status(node)["groups"]["tcp"]["serving"] for node in NODES}


@scenario
def test_serving_is_unknown_while_the_owner_runs_no_checks(tmp_path):
    site = VirtualSite(tmp_path, NODES, more=MONITOR).boot()

    def end_monitord(node):
        def is_reported(by):
            return any((one["code"], one["node"]) == ("monitord-down", node) for one in site.status(by)["problems"])

        site[node].monitord.kill()
        site.until("all nodes miss that monitord", lambda: all(map(is_reported, NODES)), 90)

    site.until("the group serves", lambda: read_serving(site) == {True})
    end_monitord("n2")
    assert read_serving(site) == {True}
    end_monitord("n1")
    assert read_serving(site) == {None}
    site["n1"].start_monitord()
    site.until("the group serves again", lambda: read_serving(site) == {True})


@scenario
def test_a_new_owner_awaits_the_failed_check_without_the_records_of_the_former_owner(tmp_path, monkeypatch):
    async def refuse(*_):
        raise SundogError("the history is late", "wait")

    def pass_slowly():
        threads.sleep(6)
        return ProbeResult(GOOD)

    def is_online_on_n2():
        group = site.status("n2")["groups"]["tcp"]
        return (group["state"], group["owner"]) == ("online", "n2")

    monitor = MONITOR.replace("start_wait: 1s", "start_wait: 1s, within: 10s") + "    recovery: {restarts: 0}\n"
    site = VirtualSite(tmp_path, NODES, more=monitor).boot()
    site.until_fit("n2", "n2")
    monkeypatch.setattr(HistorySync, "fetch", refuse)
    site["n1"].check_results["tcp.flag"] = ProbeResult(BAD, "status 1")
    site["n2"].check_results["tcp.flag"] = pass_slowly
    site.until("the group has failed over", is_online_on_n2, 90)
    for _ in range(6):
        assert site.status("n2")["groups"]["tcp"]["serving"] is False
        threads.sleep(0.5)
    site.until("the group serves", lambda: site.status("n2")["groups"]["tcp"]["serving"])
