"""A flapping node keeps one alert open, and a message that has waited is not sent as news."""

import pytest

from sundog.alertd.incident_tracker import FLAP_QUIET_S
from unit.alert.alertd_cluster import Site, away, fails, host_monitor_blips, serves
from unit.alert.test_incident import db, lost

pytestmark = pytest.mark.slow


def accept(node, kind, message):
    pass


@pytest.fixture
def site(tmp_path, monkeypatch):
    return Site(tmp_path, monkeypatch, ("n2", "n3"))


def lose_n1(site):
    site.up.discard("n1")
    site.happens(lost(site.now))


def flap(site, times, down_s, up_s):
    for _ in range(times):
        lose_n1(site)
        site.until(site.now + down_s, 5)
        site.up.add("n1")
        site.happens({**lost(site.now), "code": "JOINED", "text": "n1 is in the cluster"})
        site.until(site.now + up_s, 5)


@pytest.mark.parametrize(("down_s", "up_s"), [(90, 90), (20, 150), (90, 20), (15, 15)])
def test_a_flapping_node_keeps_one_alert_open_until_it_has_stayed_up(site, down_s, up_s):
    flap(site, 5, down_s, up_s)
    count = len(site.sent)
    flap(site, 5, down_s, up_s)
    (opened,) = [message for _, message in site.sent if message.problem]
    assert len(site.sent) == count <= 6 and opened.kinds == ("host-lost",)
    site.until(site.now + FLAP_QUIET_S + 60, 10)
    assert [(message.key, message.resolved) for _, message in site.sent[count:]] == [(opened.key, True)]


def test_a_flapping_node_that_stays_down_is_reported(site):
    flap(site, 4, 90, 90)
    count = len(site.sent)
    lose_n1(site)
    site.until(site.now + FLAP_QUIET_S + 60, 10)
    assert site.subjects()[count:] == ["WARNING: [shop] n1 is down"]


def test_an_outage_is_sent_while_a_node_flaps(site):
    flap(site, 4, 90, 20)
    count = len(site.sent)
    lose_n1(site)
    site.happens(db(site.now, "TAKEOVER", "n2", "n1 has been silent", "n1"))
    site.until(site.now + 20)
    assert [(message.level, message.groups) for _, message in site.sent[count:]] == [("critical", ["db"])]


def test_a_problem_that_has_ended_is_not_sent_as_open_when_the_server_returns(site):
    site.refuse = away
    problem = site.begin("vote-lost", "w1")
    site.until(20)
    del site.problems[problem]
    site.refuse = accept
    site.until(100)
    assert [message.resolved for _, message in site.sent] == [True]


def test_the_end_of_a_problem_is_not_sent_when_the_problem_has_returned(site):
    problem = site.begin("vote-lost", "w1")
    site.until(20)
    del site.problems[problem]
    site.refuse = away
    site.until(40)
    site.begin("vote-lost", "w1")
    site.refuse = accept
    site.until(100)
    assert not any(message.resolved for _, message in site.sent)


@pytest.mark.parametrize("when", ["", ", when: [down]"])
def test_an_outage_that_is_over_is_sent_as_one_that_is_over(tmp_path, monkeypatch, when):
    site = Site(tmp_path, monkeypatch, alerts=f"alerts: {{ops: {{type: syslog{when}}}}}\n")
    site.refuse = away
    site.happens(fails(0))
    site.until(24, 1)
    site.happens(serves(24))
    site.refuse = accept
    site.until(100, 1)
    assert [(message.groups, message.resolved) for _, message in site.sent] == [(["db"], True)]


def test_a_message_says_how_long_it_has_waited(site):
    site.refuse = away
    site.happens(fails(0), serves(5))
    site.until(600, 10)
    site.refuse = accept
    site.until(700, 10)
    ((_, message),) = site.sent
    assert 580 < message.facts["delayed_s"] < 700 and "delayed by" in message.subject


def test_a_problem_is_not_resolved_by_a_worse_one(site):
    impaired = site.begin("network-impaired", "192.0.2.0/24", "n2")
    site.until(20)
    del site.problems[impaired]
    lost_network = site.begin("network-lost", "192.0.2.0/24", "n2")
    site.until(100)
    assert [message.resolved for _, message in site.sent] == [False, False]
    del site.problems[lost_network]
    site.until(130)
    assert [message.resolved for _, message in site.sent[2:]] == [True, True]


def test_a_node_that_has_rejoined_sends_no_problem_that_it_has_yet_to_forget(tmp_path, monkeypatch):
    site = Site(tmp_path, monkeypatch)
    site.leader = None
    problem = site.begin("vote-lost", "w1")
    site.until(90)
    site.leader = "n2"
    site.until(94)
    del site.problems[problem]
    site.until(200)
    assert not site.sent


def fail_monitor(site, times, down_s=90, recovers=True):
    for _ in range(times):
        problem = site.begin("host-monitor-failed", "swap", "n2")
        site.happens(host_monitor_blips(site.now)[0])
        site.until(site.now + down_s, 10)
        if recovers:
            del site.problems[problem]
            site.happens(host_monitor_blips(site.now - 1)[1])
            site.until(site.now + 90, 10)


def list_open_alerts(site):
    return [one for one in {message.key: message for _, message in site.sent}.values() if not one.resolved]


@pytest.mark.parametrize("when", ["", ", when: [down]"])
def test_a_flapping_host_monitor_keeps_one_alert_open(tmp_path, monkeypatch, when):
    site = Site(tmp_path, monkeypatch, ("n2", "n3"), f"alerts: {{ops: {{type: syslog{when}}}}}\n")
    fail_monitor(site, 3)
    count = len(site.sent)
    opened = site.sent[-1][1]
    fail_monitor(site, 1, down_s=20)
    fail_monitor(site, 2)
    assert len(site.sent) == count and "'swap' is flapping on n2" in opened.subject
    site.until(site.now + FLAP_QUIET_S + 60, 20)
    assert [(message.key, message.resolved) for _, message in site.sent[count:]] == [(opened.key, True)]


def test_a_flapping_host_monitor_that_stays_failed_is_reported_and_is_not_resolved(site):
    fail_monitor(site, 3)
    count = len(site.sent)
    fail_monitor(site, 1, FLAP_QUIET_S + 100, recovers=False)
    assert [message.level for _, message in site.sent[count:]] == ["critical"]


@pytest.mark.parametrize("trouble", ["reboot", "clock forward", "clock back", "no server"])
def test_every_alert_of_a_flapping_node_is_closed_once(site, trouble):
    flap(site, 3, 90, 90)
    count = len(site.sent)
    site.refuse = away if trouble == "no server" else accept
    site.clock_error = {"clock forward": 7200, "clock back": -7200}.get(trouble, 0)
    for node in site.nodes.values() if trouble == "reboot" else ():
        node.reboot()
    flap(site, 2, 90, 90)
    site.refuse = accept
    site.until(site.now + FLAP_QUIET_S + 120, 20)
    assert not list_open_alerts(site) and len(site.sent) == count + 1, site.subjects()[count:]
