"""A mail fits one screen, however large its incident is, and keeps its next steps."""

from email import message_from_bytes, policy

import pytest

from sundog.alert.parts import mime
from sundog.alertd.group_states import GroupStates
from sundog.alertd.messages import incident_message, problem_message
from sundog.health.problem import Problem
from sundog.incident.correlate import build_incidents
from unit.alert.test_incident import BEGAN, db, lost


def assert_fits_a_screen(message):
    """Return the body of the message's mail."""
    mail = message_from_bytes(mime.compose(message, "sundog@n1", ["ops@example.com"]), policy=policy.default)
    assert len(mail["Subject"]) <= 100, mail["Subject"]
    assert sum(len(line) // 81 + 1 for line in mail.get_content().splitlines()) <= 24, mail.get_content()
    return mail.get_content()


def test_the_loss_of_a_node_with_many_groups_fits_and_refers_to_the_incident():
    starts = [{**db(0, "TAKEOVER", "n2", "n1 has been silent", "n1"), "group": f"g{number}"} for number in range(200)]
    (incident,) = build_incidents([lost(0), *starts], BEGAN + 10)
    message = incident_message("shop", incident, 0)
    body = assert_fits_a_screen(message)
    assert f"To do: {message.facts['todo'][0]}" in body and f"sundog incident show {incident.id}" in body
    assert "TAKEOVER" not in body and " more)" in body
    assert (len(message.facts["groups"]), len(message.facts["entries"])) == (200, 201)


def test_a_subject_that_is_cut_is_whole_in_the_body():
    (incident,) = build_incidents([lost(0)], BEGAN + 10)
    headline = "db is down; " * 12 + "db may have lost writes"
    assert assert_fits_a_screen(incident_message("shop", incident, 0)._replace(headline=headline)).startswith(headline)


def test_a_subject_that_is_cut_is_not_repeated_if_the_body_begins_with_it():
    (incident,) = build_incidents([lost(0)], BEGAN + 10)
    headline = "db is down; " * 12 + "db may have lost writes"
    message = incident_message("shop", incident, 0)._replace(headline=headline, text=f"{headline}\n\nTo do: wait")
    assert assert_fits_a_screen(message).count(headline) == 1


def read_subject(message):
    mail = message_from_bytes(mime.compose(message, "sundog@n1", ["ops@example.com"]), policy=policy.default)
    return str(mail["Subject"])


def test_a_subject_that_is_cut_keeps_the_name_of_a_zone_that_is_down():
    (incident,) = build_incidents([lost(0)], BEGAN + 10)
    service = {"state": "failed", "reason": "it cannot boot", "label": "failed"}
    group = {"service": service, "applications": {"store": service, "www": {**service, "state": "serving"}}}
    headline = "hosting failed over to the-second-host; the-first-host and the-third-host are back again"
    message = incident_message("office", incident, 1)._replace(headline=headline, severity="notice")
    subject = read_subject(GroupStates({"groups": {"hosting": group}}).qualify(message))
    assert len(subject) <= 100 and subject.startswith("WARNING: [office] hosting failed over")
    assert subject.endswith(" (hosting.store)")


@pytest.mark.parametrize(("before", "ending"), [(0, "..."), (20, "... (hosting.store)")])
def test_a_subject_that_is_cut_names_the_subject_of_its_problem_once(before, ending):
    text = "word " * before + "zone store uses a link " + "word " * 20
    problem = Problem("zone-edited", "hosting.store", "n2", text, "").as_json(0, 0)
    subject = read_subject(problem_message("office", problem))
    assert len(subject) <= 100 and subject.endswith(ending) and subject.count("store") == 1
