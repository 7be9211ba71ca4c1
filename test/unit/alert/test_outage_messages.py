"""Which outages are repetitions, and when a recovery may be announced."""

import json

import pytest

from sundog.alertd.incident_tracker import FLAP_QUIET_S, FLAPS
from sundog.alertd.problem_tracker import MAX_PER_CODE
from sundog.cli.alert import _format_topics
from sundog.core.cause import codes
from unit.alert.alertd_cluster import Site, away, fails, serves


@pytest.fixture
def site(tmp_path, monkeypatch):
    return Site(tmp_path, monkeypatch, ("n2", "n3"))


def fail(site, **fields):
    cause = {"code": codes.UNHEALTHY, "node": "n2", "resource": "db", **fields}
    site.happens({**fails(site.now), "fields": {"cause": cause}})


def suffer_outage(site, down_s, then_s=100, **fields):
    fail(site, **fields)
    site.until(site.now + down_s, step=4)
    site.happens(serves(site.now))
    site.until(site.now + then_s, step=10)


def reach_the_limit(site, pause_s=100):
    for count in range(FLAPS + 1):
        suffer_outage(site, 1, 20)
        assert len(site.sent) == count + 1
        site.until(site.now + pause_s - 20, step=10)
    del site.sent[:-1]


def levels(site):
    return [message.level for _, message in site.sent]


@pytest.mark.parametrize("pause_s", [20, 100])
@pytest.mark.parametrize(
    ("fields", "count"),
    [({"detail": "other words"}, 1), ({"code": codes.FAILED}, 2), ({"resource": "ip"}, 2), ({"monitor": "sql"}, 2)],
)
def test_only_the_same_codes_and_fields_make_a_duplicate(site, pause_s, fields, count):
    reach_the_limit(site, pause_s)
    suffer_outage(site, 1, 29, **fields)
    closings = count > 1 and pause_s == 100  # the OK of another incident also ends the alert about the flapping
    assert len(site.sent) == count + closings


def test_two_failures_that_alternate_cause_no_flood(site):
    for resource in ["db", "ip"] * 10:
        suffer_outage(site, 1, resource=resource)
        site["n2"].restart()
    assert levels(site) == ["ok"] * 2 * FLAPS + ["critical"] * 2


@pytest.mark.parametrize("pause_s", [20, 100])
def test_short_outages_are_omitted_only_while_an_alert_says_that_the_group_flaps(site, pause_s):
    for _ in range(12):
        suffer_outage(site, 1, pause_s)
    assert levels(site) == ["ok"] * FLAPS + ["critical"]
    assert "db is flapping" in site.subjects()[-1]
    site.until(site.now + FLAP_QUIET_S + 50, step=50)
    assert all({message.key: message.resolved for _, message in site.sent}.values())
    assert pause_s == 20 or "7 more times" in site.subjects()[-1]
    site.sent.clear()
    suffer_outage(site, 1, 20)
    assert levels(site) == ["critical"]


@pytest.mark.parametrize("pause_s", [20, 100])
def test_a_lasting_outage_of_a_flapping_group_is_sent(site, pause_s):
    reach_the_limit(site, pause_s)
    fail(site)
    site.until(site.now + 70, step=5)
    assert levels(site) == ["critical", "critical"]


def test_a_flapping_group_keeps_one_alert_open_which_silences_no_other_failure(site):
    for _ in range(10):
        suffer_outage(site, 20)
    assert levels(site) == ["critical", "ok"] * FLAPS + ["critical"]
    site.sent.clear()
    suffer_outage(site, 20, resource="ip")
    assert levels(site) == ["critical", "ok", "ok", "ok"]  # both alerts are closed, and the last repetition is sent
    suffer_outage(site, 20)
    assert levels(site)[-1] == "critical"
    site.until(site.now + FLAP_QUIET_S, step=50)
    assert levels(site)[-1] == "ok"


@pytest.mark.parametrize("state", ["failed", "interrupted", "unverified", "unknown"])
@pytest.mark.parametrize("down_s", [1, 20])
def test_an_outage_is_sent_but_its_end_waits_until_the_group_serves(site, state, down_s):
    site.services["db"] = state
    suffer_outage(site, down_s, 30 - down_s)
    assert len(site.sent) == 1
    site.until(300, step=20)
    site.services["db"] = "serving"
    site.until(310)
    assert [message.resolved for _, message in site.sent] == [False, True]


def test_a_queued_recovery_waits_while_the_group_is_down_again(site):
    site.refuse = away
    suffer_outage(site, 20)
    site.services["db"] = "failed"
    site.refuse = lambda *_: None
    fail(site)
    site.until(site.now + 14)
    assert levels(site) == ["critical"]
    site.until(400, step=20)
    assert levels(site) == ["critical"]
    site.services["db"] = "serving"
    site.happens(serves(400))
    site.until(420)
    assert levels(site) == ["critical", "ok", "ok"]


def test_the_end_of_another_problem_is_no_ok_while_a_group_is_down(site):
    site.begin("vote-lost", "witness")
    site.until(30)
    site.services["db"] = "failed"
    site.problems.clear()
    site.until(60)
    message = site.sent[-1][1]
    assert message.resolved and message.level == "warning" and "db" in message.headline


def test_lost_quorum_is_sent_without_an_incident(site):
    site.leader = None
    site.services["db"] = "unknown"
    site.begin("no-quorum", "shop")
    site.until(30)
    assert [(one.level, one.groups) for _, one in site.sent] == [("critical", ["db"])]


def test_an_open_summary_hides_no_further_outage(site):
    for number in range(MAX_PER_CODE + 1):
        site.begin("group-down", f"g{number}", group=f"g{number}")
    site.until(30)
    site.begin("group-down", "db", group="db")
    site.until(60)
    assert "db" in site.sent[-1][1].groups


def test_an_open_alert_of_an_earlier_release_is_closed_and_not_repeated(site):
    site.happens(fails(0))
    site.until(30)
    path = site["n2"].folder / "alerts/incidents"
    path.write_text(json.dumps({name: row[:5] for name, row in json.loads(path.read_text()).items()}))
    site["n2"].restart()
    site.until(200, step=20)
    site.happens(serves(200))
    site.until(220)
    assert levels(site) == ["critical", "ok"]


@pytest.mark.parametrize(
    ("when", "groups", "shown"),
    [([], [], "incidents and problems, no warnings"), ([], ["db"], "db, no warnings"), (["down"], ["db"], "down db")],
)
def test_the_list_says_that_warnings_are_not_sent_by_default(when, groups, shown):
    assert _format_topics({"when": when, "groups": groups}) == shown


def test_the_cause_names_its_resource(site):
    cause = {"code": codes.RESOURCE_FAILED, "resource": "app", "detail": "it has stopped"}
    site.happens({**fails(0), "code": "SERVICE-DOWN", "own": 1, "fields": {"cause": cause}})
    site.until(20)
    assert "Cause: app: it has stopped" in site.sent[0][1].text
