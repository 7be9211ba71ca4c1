"""The API reports the coordinator's health while the coordinator responds, and unknown otherwise."""

from sundog.console import cluster_feed
from unit.console.console_server import serve, until
from unit.console.scrapes import problem
from unit.control.fake_daemon import coordinator


def test_the_health_follows_even_without_a_watch_event_and_is_unknown_without_a_coordinator(tmp_path, monkeypatch):
    monkeypatch.setattr(cluster_feed, "PROBE_INTERVAL_S", 0.02)
    monkeypatch.setattr(cluster_feed, "REFRESH_INTERVAL_S", 0.05)
    with coordinator(tmp_path) as shop, serve({"shop": [shop.path]}, tmp_path) as console:
        browser = console.browser()

        def cluster():
            return browser.get("/api/v1/clusters").json["clusters"][0]

        # like a coordinator of an earlier version
        assert (cluster()["reachable"], cluster()["health"]) == (True, "unknown")
        shop.becomes(health="ok", problems=[])
        until(lambda: cluster()["health"] == "ok")
        with browser.events() as events:
            assert next(events)[1]["health"] == "ok"
            shop.now = {**shop.now, "health": "degraded", "problems": [problem("vote-lost", "w1").as_json(1e9, 0)]}
            assert next(told for _, told in events if told["health"] != "ok")["health"] == "degraded"
        shop.stop()
        until(lambda: not cluster()["reachable"])
        assert (cluster()["health"], cluster()["status"]["health"]) == ("unknown", "degraded")
        shop.start()
