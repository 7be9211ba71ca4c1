"""The bytes that a signal tower receives, checked with a local listener."""

import itertools
import socket

import pytest

from sundog.alertd import alert_tests
from sundog.alertd.periodic_alerts import LIGHT_REFRESH_S
from sundog.errors import SundogError
from unit.alert.alertd_cluster import BACK, FALLS, SERVES, Site
from unit.alert.test_types import tell
from unit.fake_servers import fake_server, http_response
from unit.two_nodes import TWO

RED, AMBER, GREEN = (f"58 58 53 00 00 06 {lamps} 09 09 09" for lamps in ("02 00 00", "00 01 00", "00 00 01"))
LIGHT = "alerts: {{light: {{type: patlite, server: 127.0.0.1, port: {}}}}}\n"


class Tower:
    def __init__(self, answer=b"\x06"):
        self.answer = answer
        self.heard = []

    def __call__(self, line):
        self.heard.append(line.recv(12, socket.MSG_WAITALL).hex(" "))
        line.sendall(self.answer)


def test_the_light_follows_the_cluster_however_often_it_changes(tmp_path):
    tower = Tower()
    with fake_server(tower) as port:
        site = Site(tmp_path, names=("n2", "n3"), alerts=LIGHT.format(port))
        site.happens(*FALLS)
        site.begin("group-recovering", "db", group="db")
        site.until(6)
        site.problems.clear()
        site.happens(SERVES)
        site.until(10)
        site.up.add("n1")
        site.happens(BACK)
        site.until(14)
        site.begin("maintenance", "node n1", "n1", planned=True)
        site.until(18)
        site.begin("vote-lost", "witness")
        site.until(22)
    assert tower.heard == [RED, AMBER, GREEN, AMBER]


def test_the_light_takes_the_severity_of_a_failed_host_monitor_from_health(tmp_path):
    tower = Tower()
    with fake_server(tower) as port:
        site = Site(tmp_path, alerts=LIGHT.format(port))
        site.up.add("n1")
        site.begin("host-monitor-failed", "swap", "n2")
        site.until(6)
    assert tower.heard == [AMBER]


def test_light_is_refreshed_periodically_by_one_working_node(tmp_path):
    tower = Tower()
    with fake_server(tower) as port:
        site = Site(tmp_path, names=("n2", "n3"), alerts=LIGHT.format(port))
        site.happens(*FALLS)
        site.begin("group-recovering", "db", group="db")
        site.until(3 * LIGHT_REFRESH_S)
        assert tower.heard == [RED] * 3
        site["n2"].is_hung = True
        site.until(6 * LIGHT_REFRESH_S)
    assert tower.heard == [RED] * 5


def test_test_alert_lights_all_lamps_and_then_shows_the_state(tmp_path, monkeypatch):
    monkeypatch.setattr(alert_tests, "SHOWN_S", 0)
    tower = Tower()
    with fake_server(tower) as port:
        (tmp_path / "new").write_text(TWO + LIGHT.format(port))
        alert_tests.send_tests(str(tmp_path / "new"), "", str(tmp_path), str(tmp_path / "control"))
    assert tower.heard == ["58 58 53 00 00 06 01 01 01 09 09 09", AMBER]  # No coordinator answers.


def test_shared_tower_keeps_its_other_lamps_and_a_refusal_is_reported():
    tower = Tower(b"\x15")
    with fake_server(tower) as port, pytest.raises(SundogError, match="refuses the command; is its model la6"):
        tell(
            "patlite",
            server="127.0.0.1",
            port=str(port),
            model="la6",
            down="blue",
            degraded="none",
            well="white",
            buzzer="down",
        )
    assert tower.heard == ["41 42 53 00 00 06 09 09 09 02 00 01"]


def test_http_reply_decides_whether_the_command_succeeded():
    heard = []
    pages = [b"Error.", b"Success."]

    def tower(line):
        heard.append(line.recv(4096))
        line.sendall(http_response(pages.pop()))

    with fake_server(tower) as port:
        tell("patlite", server="127.0.0.1", port=str(port), protocol="http")
        with pytest.raises(SundogError, match="refuses.*Error"):
            tell("patlite", server="127.0.0.1", port=str(port), protocol="http")
    assert heard[0].startswith(b"GET /api/control?alert=200999 HTTP/1.1")


@pytest.mark.parametrize(
    ("falls", "lost", "shown"),
    [(False, ["n2"], [GREEN, AMBER, GREEN]), (False, ["n2", "n3"], [GREEN, AMBER]), (True, ["n2", "n3"], [RED])],
)
def test_the_light_does_not_stay_green_without_a_coordinator(tmp_path, falls, lost, shown):
    tower = Tower()
    with fake_server(tower) as port:
        site = Site(tmp_path, names=("n2", "n3"), alerts=LIGHT.format(port))
        site.up.add("n1")
        if falls:
            site.happens(*FALLS)
            site.begin("group-recovering", "db", group="db")
        site.until(10)
        for node in lost:
            site[node].is_cut_off = True
        site.until(20)
        assert len(tower.heard) == 1  # A coordinator may be restarting.
        site.until(200, step=5)
    assert [lamps for lamps, _ in itertools.groupby(tower.heard)] == shown
