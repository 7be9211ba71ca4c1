"""An incident's advice has commands that can be typed as shown, and is translated."""

import json
import re

import pytest

from sundog.cli.main import run
from sundog.incident import correlate, render
from sundog.incident.history_files import FILE
from sundog.language.matching import translate_line
from unit.alert.test_incident import BEGAN, db, entry, lost

BY_MONITOR = "sql: monitor page: refused"
ASK = (
    "repeat the health check: 'sundog monitor test db.page --node n3'; "
    "see its earlier results: 'sundog monitor answers db.page'"
)
LOG = (
    "on n3, read the resource's SMF log. To print its path, run this command as shown (svcs expands the pattern): "
    "'svcs -L \"svc:/system/sundog/resource/*:db[,.]%s\"'"
)


def moved(why):
    return [db(0, "MOVE", "n3", why, was="n3"), db(2, "GROUP-ONLINE", "n1", why)]


def ill(reason):
    return [entry(0, "RESOURCE-ILL", "n3", f"sql of group db is ill on n3: {reason}", group="db", was="n3", own=True)]


def todo(lines):
    return render.next_steps(correlate.build_incidents(lines, BEGAN + 10)[0])


@pytest.mark.parametrize(
    ("lines", "advice"),
    [
        (moved(f"ill on n3: {BY_MONITOR}"), ASK),
        (moved("failed on n3: sql: exit 1"), LOG % "sql"),
        (moved("failed on n3: it took too long"), LOG % "*"),
        (ill("monitor page: refused"), ASK),
        (ill("no process"), LOG % "sql"),
        (ill("monitor page: refused") + moved(f"ill on n3: {BY_MONITOR}"), ASK),
    ],
)
def test_the_advice_names_the_monitor_or_the_instance(lines, advice):
    assert todo(lines) == [advice]


def test_advice_names_the_monitor_of_a_group_that_stays_unhealthy():
    why = f"ill on n3: {BY_MONITOR}; stays: no other node"
    assert todo([entry(0, "GROUP-ILL", "n3", f"group db is {why}", group="db")])[1:] == [ASK]


@pytest.mark.parametrize(
    "lines",
    [
        moved(f"ill on n3: {BY_MONITOR}"),
        moved("failed on n3: sql: exit 1"),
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
    for clause in (clause for one in todo(lines) for clause in translate_line(one, "ja").split("; ")):
        assert not clause.isascii(), clause


@pytest.mark.translation
def test_an_incident_is_shown_in_japanese(tmp_path, monkeypatch, capsys):
    lines = [*moved(f"ill on n3: {BY_MONITOR}"), lost(3, "n2")]
    (tmp_path / FILE).write_text("".join(json.dumps(one) + "\n" for one in lines))
    monkeypatch.setenv("LC_ALL", "ja_JP.UTF-8")
    story_told = ""
    for incident in ("100", "103"):
        assert run(["incident", "show", incident, "--directory", str(tmp_path)]) == 0
        story_told += capsys.readouterr().out.rpartition("\n\n")[0]
    assert set(re.findall("[A-Za-z]{3,}", re.sub("'.*?'", "", story_told))) == {"sql", "page", "refused"}
