"""Another node sends the messages that the leader fails to send, and none is sent twice when the leader returns."""

import threading

import pytest

from sundog import alert
from sundog.alertd.sender_election import TURN_S
from sundog.errors import SundogError
from unit.alert.alertd_cluster import Site, away, fails, serves
from unit.alert.test_incident import entry


@pytest.fixture
def site(tmp_path, monkeypatch):
    site = Site(tmp_path, monkeypatch, ("n2", "n3", "n1"))
    site.until(2)
    return site


def is_idle(site):
    return not any(node.teller.queue.items() for node in site.nodes.values())


def test_only_the_leader_sends_while_it_works(site):
    site.happens(fails(2))
    site.until(100)
    site.happens(serves(100))
    site.until(200)
    assert site.told() == [("n2", "down"), ("n2", "well")] and is_idle(site)


@pytest.mark.parametrize("returns", ["continues", "restarts", "reboots"])
@pytest.mark.parametrize("returns_first", [True, False])
def test_another_node_sends_while_the_leaders_alertd_hangs(site, returns, returns_first):
    def come_back():
        site["n2"].is_hung = False
        {"continues": lambda: None, "restarts": site["n2"].restart, "reboots": site["n2"].reboot}[returns]()

    site["n2"].is_hung = True
    site.until(20)
    site.happens(fails(20))
    site.until(36)
    assert site.told() == [("n1", "down")]
    if returns_first:
        come_back()
    site.until(200)
    site.happens(serves(200))
    site.until(220)
    come_back()
    site.until(400)
    assert site.told() == [("n1", "down"), ("n2" if returns_first else "n1", "well")] and is_idle(site)
    assert [one.number for _, one in site.sent] == [0, 1]


def test_another_node_sends_an_incident_that_the_leader_could_not_record(site):
    site.happens(fails(2), serves(3), on=("n1", "n3"))
    site.until(8 + TURN_S + 2)
    assert site.told() == [("n1", "well")]
    site.happens(fails(2), serves(3), on=("n2",))
    site.until(100)
    assert len(site.sent) == 1 and is_idle(site)


def test_a_node_whose_history_has_stopped_does_not_reopen_an_incident(site):
    site.happens(fails(2))
    site.happens(serves(3), on=("n1", "n3"))
    site.until(200)
    assert site.told() == [("n1", "well")] and is_idle(site)


def test_the_only_node_that_reaches_the_receiver_sends(site):
    site.refuse = lambda node, *rest: node == "n3" or away(node, *rest)
    site.happens(fails(2), serves(3))
    site.until(24)
    assert site.told() == [("n3", "well")]
    site.refuse = lambda *_: None
    site.until(200)
    assert len(site.sent) == 1 and is_idle(site) and not site["n2"].channel()["failing"]


def test_receiver_gets_one_message_after_its_outage_although_the_leader_is_lost(site):
    site.refuse = away
    site.happens(fails(2), serves(3))
    site.until(3700, step=50)
    assert all(node.channel()["failing"] for node in site.nodes.values())
    site.leader = "n3"
    site.up = {"n1", "n3"}
    site.refuse = lambda *_: None
    site.until(3800)
    site.up.add("n2")
    site["n2"].reboot()
    site.until(3900)
    assert len(site.sent) == 1 and is_idle(site)


def test_rejoining_node_does_not_send_an_outdated_state(site):
    site.refuse = away
    site.happens(fails(2))
    site.until(80)
    site.leader = "n3"
    site.up = {"n1", "n3"}
    site.refuse = lambda *_: None
    site.happens(serves(80))
    site.until(200)
    site.up.add("n2")
    site.happens({**serves(200), "late": 1}, on=("n2",))
    site["n2"].reboot()
    site.until(400)
    assert site.sent[-1][1].resolved and "n2" not in dict(site.told()) and is_idle(site)


def test_a_slow_receiver_gets_no_second_message_from_another_node(site):
    released = threading.Event()
    site.refuse = lambda *_: released.wait(60)
    site.waits_for_sends = False
    site.happens(fails(2), serves(3))
    try:
        site.until(100)
    finally:
        released.set()
    site.waits_for_sends = True
    site.until(200)
    assert len(site.sent) == 1 and is_idle(site)


def test_of_two_nodes_that_claim_at_the_same_moment_one_sends(site, monkeypatch):
    site["n2"].is_hung, ask, interleaved = True, site["n1"].ask, []
    site.happens(fails(2), serves(3))
    site.refuse = away
    site.until(30)
    site.refuse = lambda *_: None
    site.now = 300

    def ask_after_n3(op, **request):
        """Run n3's alertd between n1's claim and n1's query to the other nodes."""
        answer = ask(op, **request)
        if op == "alert-report" and not interleaved:
            interleaved.append(site["n3"].look())
            site.looking = "n1"
        return answer

    monkeypatch.setattr(site["n1"], "ask", ask_after_n3)
    site["n1"].look()
    site.until(400)
    assert interleaved and site.told() == [("n1", "well")]


def test_the_node_that_alone_knows_an_incident_closes_it(site):
    site.happens(fails(2), on=("n3",))
    site.until(100)
    site.happens(serves(100), on=("n3",))
    site.until(200)
    assert site.told() == [("n3", "down"), ("n3", "well")]


def quorum(at, code, node):
    return entry(at, code, node, "no quorum, or again", own=1, ledger=8)


def test_nodes_without_quorum_send_one_alert_and_close_it(site):
    site.leader = None
    site.happens(*(quorum(2, "NO-LEADER", node) for node in ("n1", "n2", "n3")))
    site.until(200)
    site.leader = "n2"
    site.happens(*(quorum(200, "LEADER-BACK", node) for node in ("n1", "n2", "n3")))
    site.until(300)
    assert [(one.key, one.resolved) for _, one in site.sent] == [("8-n1-quorum", False), ("8-n1-quorum", True)]


@pytest.mark.parametrize(("lasts_s", "sent"), [(20, []), (200, [(1, True)])])
def test_the_others_close_the_alert_that_a_node_may_have_sent_while_it_was_cut_off(site, lasts_s, sent):
    site["n3"].is_hung = True
    site.until(lasts_s)
    site.happens(quorum(0, "NO-LEADER", "n3"), quorum(lasts_s, "LEADER-BACK", "n3"))
    site.until(400)
    assert [(one.number, one.resolved) for _, one in site.sent] == sent


def test_the_next_node_keeps_the_rate_limit(site):
    for at in (2, 200, 400, 600, 800):
        site.until(at)
        site.happens(fails(at), serves(at + 1))
        site.until(at + 60)
        site["n2"].is_hung = True
    assert [message.level for _, message in site.sent] == ["ok", "ok", "ok", "critical"]


@pytest.fixture
def pinged(tmp_path, monkeypatch):
    return Site(
        tmp_path,
        monkeypatch,
        ("n2", "n3"),
        "alerts: {ops: {type: syslog}, alive: {type: command, run: /bin/true, ping: 1m}}",
    )


def pings(site, until):
    site.sent.clear()
    site.until(until, step=5)
    return [node for node, message in site.sent if message.is_ping]


def test_one_node_pings_and_the_pings_stop_when_no_alertd_works(pinged):
    assert pings(pinged, 180) == ["n2"] * 3
    message = pinged.sent[0][1]
    assert (message.key, message.resolved, message.subject[:12]) == ("ping", False, "INFO: [shop]")
    pinged.clock_error = -3 * 3600
    pinged["n2"].is_hung = True
    assert pings(pinged, 420)[-3:] == ["n3"] * 3
    pinged["n3"].is_cut_off = True
    assert pings(pinged, 600) == []
    pinged["n2"].is_hung = pinged["n3"].is_cut_off = False
    assert pings(pinged, 780) == ["n2"] * 3


def test_the_pings_stop_while_no_node_can_deliver_an_alert(pinged):
    def only_pings(node, kind, message):
        if not message.is_ping:
            raise SundogError("status 404")

    pinged.refuse = only_pings
    pinged.happens(fails(0), serves(1))
    pinged.until(30)
    assert pings(pinged, 300) == []
    pinged.refuse = lambda *_: None
    assert pings(pinged, 480)
    assert [message.kinds for _, message in pinged.sent if not message.is_ping] == [("well",)]


def test_the_pings_continue_while_only_some_recipients_are_deferred(pinged):
    def refuse(node, kind, message):
        if not message.is_ping:
            raise error

    pinged.refuse = refuse
    error = alert.Deferred("mailbox full")
    pinged.happens(fails(0), serves(1))
    pinged.until(30)
    assert len(pings(pinged, 300)) >= 4
    error = alert.Refused("spam")
    pinged.until(600)
    assert pings(pinged, 800) == []


def test_recovery_is_sent_once_although_a_full_disk_has_lost_entries(site):
    site.happens(fails(2))
    site.until(30)
    site.happens(serves(30), fails(31), on=["n1", "n3"])
    site.happens(serves(32))
    site.until(200)
    assert [message.level for _, message in site.sent] == ["critical", "ok"]


def test_node_that_missed_a_message_still_reports_a_relapse(site):
    site["n2"].is_hung = True
    site.happens(fails(2))
    site.until(40)
    site.happens(serves(40))
    site["n2"].is_hung = False
    site.until(60)
    site["n1"].is_hung = site["n3"].is_hung = True
    site.happens(fails(60))
    site.until(90)
    site.happens(serves(90))
    site.until(200)
    assert [message.level for _, message in site.sent] == ["critical", "ok", "critical", "ok"]
