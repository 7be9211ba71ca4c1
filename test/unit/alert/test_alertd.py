"""Which incident messages one alertd sends and when, also if a receiver, the disk or the clock fails."""

import json
import threading

import pytest

from sundog.alert import Refused, RetryLater
from sundog.alertd import state_files
from sundog.alertd.incident_tracker import OLD_S, CurrentTime
from sundog.alertd.rate_limit import REPEAT_INTERVAL_S
from sundog.errors import SundogError
from sundog.incident.correlate import build_incidents
from sundog.incident.history_files import FILE
from sundog.incident.timestamps import ClusterClockReading
from unit.alert.alertd_cluster import BACK, FALLS, SERVES, Site, away, fails, host_monitor_blips, serves
from unit.alert.mail_server import MailServer
from unit.alert.test_incident import BEGAN, db, lost
from unit.fake_servers import fake_server
from unit.ports import free_port

HOURS = 3 * 3600.0


@pytest.fixture
def site(tmp_path, monkeypatch):
    return Site(tmp_path, monkeypatch)


def restart_quickly(site, at, node="n2"):
    site.until(at, step=100)
    site.happens(fails(at + site.clock_error), serves(at + 1 + site.clock_error, node=node))
    site.until(at + 8)


def test_incident_is_sent_when_it_ends_and_again_after_a_later_change(site):
    site.happens(*FALLS)
    site.until(6)
    site.happens(SERVES)
    site.until(10)
    assert not site.sent
    site.until(300, step=4)
    site.happens(BACK)
    site.until(310)
    site["n2"].restart()
    site.until(500, step=20)
    assert site.subjects() == [
        "WARNING: [shop] db failed over to n2; n1 is down",
        "WARNING: [shop] db failed over to n2; n1 is back",
    ]
    assert [(one.key, one.number, one.resolved) for _, one in site.sent] == [("100", 0, False), ("100", 1, True)]


def test_open_incident_is_sent_after_ten_seconds_although_alertd_restarts(site):
    site.happens(fails(0))
    site.until(6)
    site["n2"].restart()
    site.until(10)
    assert not site.sent
    site.until(12)
    assert site.subjects() == ["CRITICAL: [shop] db is stopping on n2"]


def test_planned_work_and_old_incidents_are_not_sent(tmp_path, monkeypatch):
    site = Site(tmp_path, monkeypatch)
    site.happens(*FALLS, SERVES, BACK, db(2990, "STOPPING", "n1", "an operator took it offline", "n1"))
    site.now = 3000
    site["n2"].restart()
    site.until(3100)
    site.clock_error = -3000  # The old incident now looks recent.
    site.happens({**BACK, "code": "CONFIG"})
    site.until(3200)
    assert not site.sent


def test_mail_server_gets_the_latest_of_each_incident_in_order_after_its_outage(tmp_path):
    mails = MailServer()
    port = free_port()
    site = Site(tmp_path, alerts=f"alerts: {{ops: {{type: mail, to: [a@b.c], server: 127.0.0.1, port: {port}}}}}")
    site.happens(*FALLS)
    site.until(100, step=20)
    assert site["n2"].channel()["failing"] and "no mail server at 127.0.0.1" in site["n2"].channel()["error"]
    site.happens(serves(105))
    site.until(170, step=10)
    site.happens(fails(170, "web"), serves(175, "web"))
    site.until(190, step=10)
    site["n2"].reboot()
    with fake_server(mails, port=port):
        site.until(300, step=20)
    assert [mail["Subject"].partition("] ")[2] for mail in mails.mails] == [
        "db failed over to n2; n1 is down",
        "web recovered on n2",
    ]
    assert site["n2"].channel() == {
        "alert": "ops",
        "waiting": 0,
        "held": 0,
        "oldest_s": 0,
        "failing": False,
        "error": "",
    }


@pytest.mark.parametrize("clock_error", [0, -HOURS, HOURS])
def test_a_repetition_is_sent_three_times_an_hour_whatever_the_clock_does(site, clock_error):
    for at in (10, *range(300, 3000, 300)):
        site.until(at, step=100)
        site.happens(*host_monitor_blips(at))
        site.until(at + 8)
        site["n2"].restart() if at % 600 else site["n2"].reboot()
    site.clock_error = clock_error
    site.until(3000)
    site["n2"].reboot()
    site.until(REPEAT_INTERVAL_S, step=100)
    assert len(site.sent) == 3 and site["n2"].channel()["held"] == 1
    site.until(REPEAT_INTERVAL_S + 400, step=100)
    assert site.subjects()[3:] == [
        "OK: [shop] monitor swap on n2 recovered from: 99 % used (delayed by 15 min) "
        "(6 more times since the last alert)"
    ]


@pytest.mark.parametrize("clock_error", [0, -HOURS, HOURS])
def test_every_change_of_state_is_sent_at_once_whatever_the_clock_does(site, clock_error):
    for at in (0, 200, 400):
        site.until(at, step=20)
        site.happens(fails(at + site.clock_error))
        site.until(at + 30)
        site.clock_error += clock_error
        site.until(at + 64)
        assert site.told()[-1] == ("n2", "down")
        site.happens(serves(at + 64 + site.clock_error))
        site.until(at + 70)
    assert [kinds for _, kinds in site.told()] == ["down", "well"] * 3


def test_an_incident_is_sent_though_the_clock_jumps_before_alertd_sees_it(site):
    site.until(10)
    site.happens(fails(10), serves(11))
    site.clock_error = HOURS
    site["n2"].reboot()
    site.until(20)
    assert site.told() == [("n2", "well")]


@pytest.mark.parametrize(("age_s", "is_old"), [(5, False), (OLD_S, True)])
def test_incident_age_uses_the_cluster_clock_if_a_node_clock_is_wrong(age_s, is_old):
    (incident,) = build_incidents([{**one, "clock": ["c", 100.0]} for one in (fails(0), serves(1))], BEGAN)
    assert (
        CurrentTime(ClusterClockReading("c", 100.0 + age_s), (BEGAN if is_old else BEGAN + HOURS,)).is_old(incident)
        == is_old
    )


def test_failover_to_another_node_is_not_a_repetition(site):
    restart_quickly(site, 10, "n3")
    restart_quickly(site, 200, "n1")
    restart_quickly(site, 400, "n3")
    assert [one.facts["groups"][0]["node"] for _, one in site.sent] == ["n3", "n1", "n3"]


@pytest.mark.parametrize(
    ("keys", "count"), [("when: [down]", 0), ("when: [degraded, unknown]", 0), ("when: [host-lost], groups: [db]", 1)]
)
def test_alert_gets_only_the_messages_that_it_selects(tmp_path, monkeypatch, keys, count):
    site = Site(tmp_path, monkeypatch, alerts=f"alerts: {{ops: {{type: syslog, {keys}}}}}")
    site.happens(*FALLS, SERVES)
    site.until(10)
    assert len(site.sent) == count


@pytest.mark.parametrize(
    ("when", "headlines"),
    [
        ("", ["monitor swap on n2 failed: 99 % used", "monitor swap on n2 recovered from: 99 % used"]),
        (", when: [warning]", ["data of db on n2 warns: full on Thursday"]),
    ],
)
def test_host_monitor_failure_is_sent_and_warnings_only_if_selected(tmp_path, monkeypatch, when, headlines):
    def line(at, code, text, group=""):
        return {**lost(at, "n2"), "code": code, "text": text, "group": group, "own": 1}

    site = Site(tmp_path, monkeypatch, alerts=f"alerts: {{ops: {{type: syslog{when}}}}}")
    site.happens(
        line(0, "HOST-MONITOR-BAD", "monitor swap: 99 % used"),
        line(0, "RESOURCE-WARNING", "data: full on Thursday", "db"),
    )
    site.until(100)
    site.happens(line(100, "HOST-MONITOR-GOOD", "monitor swap: 9 % used"))
    site.until(110)
    assert [one.headline for _, one in site.sent] == headlines


def test_an_open_alert_is_closed_when_its_incident_leaves_the_history(site):
    site.happens(fails(0))
    site.until(70)
    (site["n2"].folder / FILE).write_text("")
    site["n2"].restart()
    site.until(200)
    assert [(one.key, one.resolved) for _, one in site.sent] == [("100", False), ("100", True)]


def test_unexpected_exception_of_an_alert_type_leaves_the_message_queued(site):
    def raise_defect(*_):
        raise ArithmeticError("a defect")

    site.refuse = raise_defect
    restart_quickly(site, 10)
    assert site["n2"].channel()["error"] == "a defect"


def test_a_receiver_that_asks_for_a_pause_gets_it_from_all_nodes_and_across_a_restart(tmp_path, monkeypatch):
    def busy(*_):
        if len(site.attempts) == 1:
            raise RetryLater("status 429", after_s=120)

    site = Site(tmp_path, monkeypatch, ("n2", "n3"))
    site.refuse = busy
    restart_quickly(site, 10)
    site["n2"].restart()
    site.until(200)
    first, second = site.attempts
    assert 120 <= second - first <= 124 and len(site.sent) == 1


@pytest.mark.parametrize("error", [Refused, SundogError])
def test_refused_message_blocks_no_other_and_shows_as_failing(site, error):
    def picky(node, kind, message):
        if "db" in message.groups:
            raise error("status 400")

    site.refuse = picky
    restart_quickly(site, 10)
    site.until(200)
    site.happens(fails(200, "web"), serves(201, "web"))
    site.until(270)
    assert [one.groups for _, one in site.sent] == [["web"]] and site["n2"].channel()["failing"]
    site.until(4000, step=50)
    assert len(site.attempts) < 15 and site["n2"].channel()["failing"] == (error is SundogError)


def test_hung_receiver_blocks_no_other_alert(tmp_path, monkeypatch):
    released = threading.Event()
    logged = threading.Event()
    site = Site(tmp_path, monkeypatch, alerts="alerts: {slow: {type: command, run: /bin/true}, ops: {type: syslog}}")
    site.refuse = lambda node, kind, message: released.wait(60) if kind == "command" else logged.set()
    site.waits_for_sends = False
    try:
        restart_quickly(site, 10)
        assert logged.wait(60)
        site.until(100)
        assert not site["n2"].channel("slow")["failing"]
        site.until(150)
        assert site["n2"].channel("slow")["failing"]
    finally:
        released.set()
    site["n2"].teller.finish(60)
    site.until(300, step=50)
    assert len(site.attempts) == 2


def test_queued_messages_are_sent_without_a_coordinator(site):
    site.until(2)
    site["n2"].is_cut_off = True
    restart_quickly(site, 10)
    site.until(30)
    assert site.told() == [("n2", "unknown")]


def test_on_a_full_disk_a_message_goes_out_once_although_alertd_restarts(site, monkeypatch):
    def full(*_):
        raise OSError(28, "No space left on device")

    monkeypatch.setattr(state_files, "write_atomically", full)
    restart_quickly(site, 10)
    site["n2"].restart()
    site.until(100)
    assert len(site.sent) == 1


def test_external_text_is_sanitized(tmp_path, monkeypatch, capfd):
    def not_found(*_):
        if len(site.attempts) == 1:
            raise SundogError("404: \x1b[2Jno page /hooks/T0P-s3cret")

    site = Site(
        tmp_path, monkeypatch, alerts="alerts: {ops: {type: webhook, url: 'http://127.0.0.1/hooks/T0P-s3cret'}}"
    )
    site.refuse = not_found
    site.happens(db(0, "STOPPING", "n2", "ill on n2: \x1b]0;title\x07it \u202ehangs", "n2"), serves(1))
    site.until(8)
    assert site["n2"].channel()["error"] == "404: no page ***"
    assert capfd.readouterr().err == "sundog alerts: ops: 404: no page ***\n"
    site.until(20)
    ((_, message),) = site.sent
    assert "it  hangs" in message.text and "title" not in json.dumps(message) and "202e" not in json.dumps(message)


def test_a_message_is_dropped_after_three_days_unless_it_closes_an_alert(site):
    site.happens(fails(0))
    site.until(70)
    site.refuse = away
    site.happens(serves(70))
    site.until(200)
    site.happens(fails(200, "web"), serves(201, "web"))
    site.until(210)
    site.until(4 * 86400, step=86400)
    assert [item.message.groups for item in site["n2"].teller.queue.items()] == [["db"]]
