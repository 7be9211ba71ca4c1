"""An incident's advice has commands that can be typed as shown, and is translated."""

import json
import re

import pytest

from sundog.cli.main import run
from sundog.health.problem import Problem
from sundog.incident import correlate, render
from sundog.incident._present_causes import RootCauses
from sundog.incident.history_files import FILE
from sundog.language.translation import translate
from unit.alert.test_incident import BEGAN, db, entry, lost

BY_MONITOR = "sql: monitor page: refused"
UNHEALTHY = Problem("group-unhealthy", "db", "n3", "", "look inside", "db")
FAIL_COUNT = Problem("failure-recorded", "db", "n3", "", "read the log", "db")


def moved(why):
    return [db(0, "MOVE", "n3", why, was="n3"), db(2, "GROUP-ONLINE", "n1", why)]


def ill(reason):
    return [entry(0, "RESOURCE-ILL", "n3", f"sql of group db is ill on n3: {reason}", group="db", was="n3", own=True)]


def todo(lines):
    return render.next_steps(correlate.build_incidents(lines, BEGAN + 10)[0])


def describe(lines, *problems):
    """Return the next steps of the first incident, with these problems in the status."""
    incident = correlate.build_incidents(lines, BEGAN + 10)[0]
    rows = [one.as_json(BEGAN + after_s, 0) for one, after_s in problems]
    return render.as_json(incident, RootCauses({"problems": rows}).select(incident))["todo"]


def test_an_unhealthy_group_has_the_remedy_of_the_status_and_no_other():
    assert describe(ill("no process"), (UNHEALTHY, 0)) == ["look inside"]
    assert describe(ill("no process"), (UNHEALTHY._replace(name="web", group="web"), 0)) == ["see 'sundog health'"]


def test_a_past_failover_has_the_remedy_of_its_own_fail_count_only():
    lines = moved(f"ill on n3: {BY_MONITOR}")
    assert describe(lines, (FAIL_COUNT, 1), (UNHEALTHY, 5)) == ["read the log"]
    assert describe(lines, (FAIL_COUNT, 600)) == describe(lines, (FAIL_COUNT._replace(node="n2"), 1)) == []


def test_a_fail_count_has_the_remedy_of_its_root_cause():
    cable = Problem("network-lost", "net0", "n3", "", "check the cable")
    assert describe(moved("ill on n3: ip: cut off"), (cable, 0), (FAIL_COUNT._replace(caused_by=cable.id), 1)) == [
        "check the cable"
    ]


@pytest.mark.parametrize(
    "lines",
    [
        ill("no process"),
        [lost(0)],
        [db(0, "OFFLINE", "n3", "no node can run it: x", was="n3")],
        [entry(0, "NO-LEADER", "n3", "x")],
        [entry(0, "HOST-MONITOR-BAD", "n3", "disk: full")],
        *(
            [db(0, code, "n3", "x", was="n3")]
            for code in ("OFFLINE", "SUSPENDED-DOWN", "WAITS-FOR-FENCE", "BLOCKED", "GROUP-ILL", "RESTARTING")
        ),
    ],
)
@pytest.mark.translation
def test_every_advice_is_a_sentence_of_the_catalogue(lines):
    """The console translates each piece of advice as a whole."""
    assert todo(lines)
    for clause in (clause for one in todo(lines) for clause in translate(one, "ja").split("; ")):
        assert not clause.isascii(), clause


@pytest.mark.translation
def test_an_incident_is_shown_in_japanese_apart_from_its_stored_sentences(tmp_path, monkeypatch, capsys):
    why = f"ill on n3: {BY_MONITOR}"
    lines = [*moved(why), lost(3, "n2")]
    (tmp_path / FILE).write_text("".join(json.dumps(one) + "\n" for one in lines))
    monkeypatch.setenv("LC_ALL", "ja_JP.UTF-8")
    story_told = ""
    for incident in ("100", "103"):
        assert run(["incident", "show", incident, "--directory", str(tmp_path)]) == 0
        story_told += capsys.readouterr().out.rpartition("\n\n")[0] + "\n"
    english = set(re.findall("[A-Za-z]{3,}", re.sub("'.*?'", "", story_told)))
    assert {"sql", "page", "refused"} <= english <= set(re.findall(r"\w+", f"{why} {lines[-1]['text']}"))
