"""Files that the released versions wrote, damaged files, and large ones.

test/data/chronicles/COMMIT has the files of three coordinators of that commit: n1 lost its power and came back, an
operator moved the group to n3, and with f176ad1 a health check failed there once and warned once.
"""

import json
import os
import shutil
import sys
from pathlib import Path

import pytest

from sundog.cli.main import run
from sundog.incident import queries
from sundog.incident.downtime_statistics import read_outages
from sundog.incident.timestamps import format_timestamp
from unit.components import make_history_store
from unit.incident.history_cluster import BEGAN, NAMES, fetch

DATA = Path(__file__).parents[2] / "data/chronicles"
#: The IDs that f176ad1 gave its incidents, each with a part of the headline.
STORED_IDS = {
    "6": "web failed over to n2",
    "7": "web failed over to n2",
    "9": "web switched over to n3",
    "11-n3": "health check web.page",
    "n3-1798290100": "96 % full",
}


def upgraded(folder):
    shutil.copytree(DATA / "f176ad1", folder, dirs_exist_ok=True)
    stores = [make_history_store(str(folder / name), "shop") for name in NAMES]
    for store in stores:
        store.load()
    return stores


def test_after_an_upgrade_the_stored_incidents_are_one_history_and_every_id_resolves_on_every_node(tmp_path):
    one, two, three = upgraded(tmp_path)
    assert "web failed over to n2" in queries.incidents(str(tmp_path / "n1"), 1, "7")["incidents"][0]["headline"]
    for store, other in ((one, two), (one, three), (two, one), (three, one)):
        fetch(store, other)
    first, *others = (queries.incidents(str(tmp_path / name), 20) for name in NAMES)
    assert [one["id"] for one in first["incidents"]] == ["6", "9", "11-n3"] and others == [first, first]
    assert first["incidents"][0]["groups"][0]["away_s"] == 2.1
    for name in NAMES:
        for wanted, about in STORED_IDS.items():
            assert about in queries.incidents(str(tmp_path / name), 1, wanted)["incidents"][0]["headline"]


def test_the_stored_id_of_a_standby_that_was_cut_off_resolves(tmp_path):
    stores = upgraded(tmp_path)
    quorum = [
        {
            "time": f"2026-12-26T14:0{minute}:00.000Z",
            "code": code,
            "severity": "error",
            "group": "",
            "node": "n2",
            "text": "n2 has heard no leader",
            "at": minute + 1,
            "ledger": 11,
        }
        for minute, code in enumerate(("NO-LEADER", "LEADER-BACK"))
    ]
    with open(tmp_path / "n2/chronicle", "a") as file:
        file.writelines(json.dumps(one) + "\n" for one in quorum)
    stores[1].load()
    fetch(stores[0], stores[1])
    (found,) = queries.incidents(str(tmp_path / "n1"), 1, "11")["incidents"]
    assert (found["headline"], found["lasted_s"]) == ("n2 had lost quorum", 60.0)


def test_the_first_release_stored_only_journals_and_they_give_a_timeline():
    folder = DATA / "686187b"
    moves = queries.timeline(str(folder / "n2"), "web", 10, [str(folder / name / "journal") for name in ("n1", "n3")])
    assert [(one["from"], one["to"]) for one in moves["moves"]] == [(None, "n1"), ("n1", "n2"), ("n2", "n3")]
    assert moves["moves"][1]["away_s"] == 1.118 and moves["skipped"] == []


def entry(**more):
    return json.dumps({"time": "2026-12-26T13:01:31.000Z", "code": "NODE-DOWN", "group": "web", "node": "n1", **more})


DAMAGE = {
    "binary": lambda path: path.write_bytes(bytes(range(256)) * 100),
    "nested": lambda path: path.write_text("[" * 200_000 + "\n"),
    "one long line": lambda path: path.write_text("x" * (2 << 20)),
    "wrong fields": lambda path: path.write_text(
        "\n".join(
            (
                entry(silent_s="x"),
                entry(silent_s=1e300),
                entry(ledger=[]),
                entry(clock=3),
                entry(was={}),
                entry(code="GROUP-ONLINE", steps={"a": 1}),
                entry(time="0001-01-01T00:00:00.000Z"),
            )
        )
    ),
    "endless": lambda path: path.symlink_to("/dev/zero"),
    "a pipe": os.mkfifo,
    "a folder": Path.mkdir,
}


@pytest.mark.parametrize("damage", DAMAGE)
@pytest.mark.parametrize("name", ["journal.1", "chronicle.1", "history"])
def test_a_damaged_file_is_skipped_and_named(tmp_path, capsys, name, damage):
    shutil.copy(DATA / "f176ad1/n2/chronicle", tmp_path)
    DAMAGE[damage](tmp_path / name)
    commands = [["timeline", "web"], ["incident", "list"], ["incident", "show", "6"]]
    for words in commands[:1] if name == "journal.1" else commands:
        assert run([*words, "--directory", str(tmp_path)]) == 0
        out, err = capsys.readouterr()
        assert "n1" in out and f"{tmp_path / name}" in err and "skipped" in err
        assert run([*words, "--directory", str(tmp_path), "--json"]) == 0
        assert len(json.loads(capsys.readouterr().out)["skipped"]) == 1


def test_damaged_history_is_rebuilt_from_the_other_nodes(tmp_path):
    one, two, _ = upgraded(tmp_path)
    fetch(one, two)
    whole = queries.incidents(str(tmp_path / "n1"), 20)
    (tmp_path / "n1/history").write_text("[" * 1000)
    one = make_history_store(str(tmp_path / "n1"), "shop")
    one.load()
    fetch(one, two)
    assert queries.incidents(str(tmp_path / "n1"), 20) == whole


def failovers(count):
    for number in range(count):
        yield number * 100, "MOVE", "db", {"was": "n1"}
        yield number * 100 + 1, "GROUP-ONLINE", "db", {}


def one_large_incident(count):
    yield from ((0, "GROUP-ILL", f"g{number}", {"was": "n1"}) for number in range(count))


def warnings(count):
    yield from ((number / 3, "RESOURCE-WARNING", "db", {"own": 1}) for number in range(count))


@pytest.mark.parametrize("shape", [failovers, one_large_incident, warnings])
def test_twice_the_history_takes_twice_the_work(tmp_path, shape):
    def lines_run(count):
        (tmp_path / "chronicle").write_text(
            "".join(
                entry(time=format_timestamp(BEGAN + at), code=code, group=group, ledger=place, **more) + "\n"
                for place, (at, code, group, more) in enumerate(shape(count))
            )
        )
        counted = 0

        def trace(frame, event, argument):
            nonlocal counted
            counted += 1
            return trace

        before = sys.gettrace()
        sys.settrace(trace)
        try:
            queries.incidents(str(tmp_path), 1)
            read_outages(str(tmp_path))
        finally:
            sys.settrace(before)
        return counted

    lines_run(1)
    assert lines_run(600) < 2.1 * lines_run(300)
