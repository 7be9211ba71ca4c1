"""The API reports the coordinator's health while the coordinator responds, and unknown otherwise."""

import pytest

from sundog.console import cluster_feed
from sundog.console.coordinator_connections import EndpointUnreachable
from unit.console.console_server import serve, until
from unit.console.scrapes import problem
from unit.control.fake_daemon import coordinator
from unit.coordinator import status


def test_the_health_follows_even_without_a_watch_event_and_is_unknown_without_a_coordinator(tmp_path, monkeypatch):
    monkeypatch.setattr(cluster_feed, "PROBE_INTERVAL_S", 0.02)
    monkeypatch.setattr(cluster_feed, "REFRESH_INTERVAL_S", 0.05)
    with coordinator(tmp_path) as shop, serve({"shop": [shop.path]}, tmp_path) as console:
        browser = console.browser()

        def cluster():
            return browser.get("/api/v1/clusters").json["clusters"][0]

        assert (cluster()["reachable"], cluster()["health"]) == (True, "ok")
        with browser.events() as events:
            assert next(events)[1]["health"] == "ok"
            shop.now = {**shop.now, "health": "degraded", "problems": [problem("vote-lost", "w1").as_json(1e9, 0)]}
            assert next(told for _, told in events if told["health"] != "ok")["health"] == "degraded"
        shop.stop()
        until(lambda: not cluster()["reachable"])
        assert (cluster()["health"], cluster()["status"]["health"]) == ("unknown", "degraded")
        shop.start()


def reply_from(release):
    return {"ok": True, "status": {**status(), "nodes": {"n2": {"version": release}}}}


@pytest.mark.parametrize("release", ["0.7.0", "0.10.1", "1.0.0", None])
def test_the_last_release_and_later_ones_are_followed(release):
    assert cluster_feed.extract_status(reply_from(release))["health"] == "ok"


def test_an_older_cluster_is_unreachable_with_the_reason():
    first_release = reply_from(None)
    del first_release["status"]["health"]
    for reply in (reply_from("0.6.0"), first_release):
        with pytest.raises(EndpointUnreachable, match="n2 runs Sundog 0.6.0 or older.* needs 0.7.0 or later"):
            cluster_feed.extract_status(reply)
