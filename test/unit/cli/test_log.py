"""`sundog log`: filters, journal files, and operators' notes."""

import json
from datetime import UTC, datetime

import pytest

from sundog.cli.main import run
from sundog.config.fields import BadValue
from sundog.incident import journal_entries
from unit.cli.test_commands import coordinator, sundog  # noqa: F401 (fixtures)

NOW = datetime(2026, 12, 21, 14, 0, tzinfo=UTC)


def entry(time, code="NOTE", severity="notice", group="", node="n1", text="x"):
    return {
        "time": f"2026-12-21T{time}.000Z",
        "code": code,
        "severity": severity,
        "group": group,
        "node": node,
        "text": text,
        "at": 1.0,
    }


ENTRIES = [
    entry("10:00:00", "JOINED", node="n2", text="n2 is in"),
    entry("11:00:00", "TAKEOVER", "warning", "web"),
    entry("12:00:00", "BLOCKED", "error", "db"),
    entry("13:00:00", "OFFLINE", group="web", text="off"),
]


@pytest.fixture
def journal(tmp_path, monkeypatch):
    """This node's journal in two files, the second of which has a truncated line."""
    path = tmp_path / "journal"
    (tmp_path / "journal.1").write_text("".join(json.dumps(one) + "\n" for one in ENTRIES[:2]))
    path.write_text("".join(json.dumps(one) + "\r\n" for one in ENTRIES[2:]) + '{"time": "2026')
    monkeypatch.setattr(journal_entries, "JOURNAL", str(path))
    return path


def codes(out):
    return [json.loads(line)["code"] for line in out.splitlines()]


def test_the_journal_can_be_read_while_the_coordinator_is_down(journal, sundog):  # noqa: F811
    code, out, err = sundog("log", "-n", "3")
    assert (code, len(out.splitlines())) == (0, 3) and "13:00:00.000Z  notice   OFFLINE" in out
    assert err == f"sundog: no coordinator runs on this host ({journal.parent}/control): showing its stored journal\n"


@pytest.mark.parametrize(
    ("words", "expected"),
    [
        (["--group", "web"], ["TAKEOVER", "OFFLINE"]),
        (["--group", "web", "--group", "db", "-n", "2"], ["BLOCKED", "OFFLINE"]),
        (["--node", "n2"], ["JOINED"]),
        (["--severity", "Warning"], ["TAKEOVER", "BLOCKED"]),
        (["--code", "blocked"], ["BLOCKED"]),
        (["--since", "2026-12-21T11:30Z"], ["BLOCKED", "OFFLINE"]),
        (["--until", "2026-12-21 10:30+00:00"], ["JOINED"]),
        (["--since", "2026-12-21T11:00Z", "--until", "2026-12-21T12:00Z"], ["TAKEOVER"]),
    ],
    ids=" ".join,
)
def test_filters_search_the_whole_journal(journal, sundog, words, expected):  # noqa: F811
    code, out, err = sundog("log", "--json", *words)
    assert (code, codes(out), err) == (0, expected, "")


def test_empty_result_is_reported(journal, sundog):  # noqa: F811
    assert sundog("log", "--group", "web", "--code", "JOINED") == (0, "", "sundog: no journal entry matches\n")


@pytest.mark.parametrize(
    ("option", "name", "hint"),
    [
        ("--group", "wbe", "group 'wbe'; did you mean web?"),
        ("--node", "n9", "node 'n9'; it has n1, n2"),
        ("--host", "n22", "node 'n22'; did you mean n2?"),
    ],
)
def test_a_mistyped_name_gets_a_hint_from_the_journal(journal, sundog, option, name, hint):  # noqa: F811
    assert sundog("log", option, name) == (
        0,
        "",
        f"sundog: no journal entry matches\nsundog: the journal has no {hint}\n",
    )


def test_a_mistyped_name_gets_a_hint_from_the_coordinator(journal, coordinator, sundog):  # noqa: F811
    code, _, err = sundog("log", "--group", "wbe", "--node", "n3", "--host", "n9")
    assert code == 0 and err.splitlines()[-2:] == [
        "sundog: the cluster has no group 'wbe'; did you mean web?",
        "sundog: the cluster has no node 'n9'; it has n1, n2, n3",
    ]
    assert "the journal has no group 'wbe'" in sundog("log", "--file", str(journal), "--group", "wbe")[2]


@pytest.mark.parametrize(
    ("word", "time"),
    [
        ("2h", "2026-12-21T12:00:00.000Z"),
        ("13:30", "2026-12-21T13:30:00.000Z"),
        ("14:30", "2026-12-20T14:30:00.000Z"),
        ("2026-12-20T08:00Z", "2026-12-20T08:00:00.000Z"),
        (" 2026-12-20  08:00:01+01:00\r", "2026-12-20T07:00:01.000Z"),
    ],
)
def test_times_are_accepted_in_everyday_forms(word, time):
    assert journal_entries.parse_time_argument(word, NOW) == time


def test_invalid_time_is_refused_with_the_valid_forms(sundog):  # noqa: F811
    with pytest.raises(BadValue, match="use 2h"):
        journal_entries.parse_time_argument("soon", NOW)
    code, _, err = sundog("log", "--since", "soon")
    assert code == 2 and "'soon' is not a valid time" in err


def test_journals_of_several_hosts_are_merged_by_time(journal, tmp_path, capsys):
    other = tmp_path / "n2.log"
    other.write_text("\ufeff" + json.dumps(entry("11:30:00", "GROUP-ONLINE")) + "\n" + json.dumps(ENTRIES[2]) + "\n")
    assert run(["log", "--json", "--file", str(journal), "--file", str(other)]) == 0
    assert codes(capsys.readouterr().out) == ["GROUP-ONLINE", "BLOCKED", "OFFLINE"]
    other.write_text("groups: {}\n")
    assert run(["log", "--file", str(other)]) == 1
    assert "contains no journal entries" in capsys.readouterr().err


def test_script_writes_a_note(coordinator, sundog):  # noqa: F811
    code, out, _ = sundog("log", "--say", "backup begins", "--group", "web", "--severity", "warning")
    assert code == 0 and out == f"{coordinator.by}: backup begins\n" and coordinator.by
    assert coordinator.asked == [{"op": "note", "text": "backup begins", "severity": "warning", "group": "web"}]
    assert sundog("log", "--say", "x", "--code", "Y")[0] == 2


def test_since_shows_the_whole_span_and_not_only_its_end(journal, sundog):  # noqa: F811
    journal.write_text("".join(json.dumps(entry(f"13:00:{second:02}")) + "\n" for second in range(30)))
    assert [len(sundog("log", *words)[1].splitlines()) for words in ((), ("--since", "2026-12-21T13:00Z"))] == [20, 30]
