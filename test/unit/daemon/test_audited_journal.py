"""The entries of users and of the cluster cannot push each other out of the journal, and clock steps hide no entry."""

import json
import tracemalloc

import pytest

from sundog.cli.main import run
from sundog.control.rights import ALL_RIGHTS, Rights
from sundog.daemon._clients.user_request_rate_limits import RateLimited, RateLimiter
from sundog.incident import journal_entries, journal_order
from sundog.incident.journal_entries import EntryFilter, iter_journal_file
from sundog.journal.audit_journal import AuditedJournal

START = 1_800_000_000.0
HOURS_3 = 3 * 3600


@pytest.fixture
def opened(tmp_path):
    """Return a function that closes the previous journal, if any, and opens a new one on the same files."""
    made = []

    def again():
        for journal in made:
            journal.close()
        made.append(AuditedJournal(str(tmp_path / "journal"), lambda text: None, largest=8000))
        return made[-1]

    yield again
    made[-1].close()


def texts(found):
    return [entry["text"] for entry in found]


@pytest.mark.parametrize(
    ("code", "fields"),
    [("NOTE", {}), ("DENIED", {}), ("LOGIN-FAILED", {}), ("LOGIN", {}), ("CONSOLE-ACTION", {"refused": True})],
)
def test_flood_of_user_entries_displaces_neither_events_nor_audit_entries(opened, tmp_path, code, fields):
    journal = opened()
    journal.add("TAKEOVER", "warning", "event")
    journal.add("ASKED", "notice", "audit")
    for number in range(300):
        journal = opened() if number % 10 == 0 else journal
        journal.add(code, "notice", str(number), fields=fields)
    assert texts(journal_entries.read_local_journal(journal.path))[:3] == ["event", "audit", "0"]
    assert texts(list(iter_journal_file(str(tmp_path / "audit")))) == ["audit"]
    everything = ["event", "audit", *map(str, range(300))]
    assert texts(journal_entries.iter_journal_with_audit(journal.path)) == texts(opened().last(1000)) == everything


def test_audit_lines_outlive_the_rotation_of_the_journal(opened):
    journal = opened()
    journal.add("ASKED", "notice", "ann asks: offline web")
    for _ in range(300):
        journal.add("JOINED", "notice", "filler")
    assert not EntryFilter(codes=("ASKED",)).last(journal_entries.read_local_journal(journal.path), 9)
    assert texts(EntryFilter(codes=("ASKED",)).last(journal_entries.iter_journal_with_audit(journal.path), 9)) == [
        "ann asks: offline web"
    ]
    assert opened().has_older() is False and opened().last(1000)[0]["code"] == "ASKED"


def test_text_and_fields_are_cleaned_on_their_way_into_the_journal(opened):
    text = f"a\x1b[2J\u202e\nb http://u:pw@h/ {'word ' * 2000}; run 'sundog group clear web'"
    entry = opened().add("METHOD-FAILED", "warning", text, "g\x07", fields={"cause": {"said": ["\x1b[31mred"]}})
    assert entry["text"].startswith("a  b http://u:***@h/ word") and entry["text"].endswith("'sundog group clear web'")
    assert len(entry["text"]) <= 4000 and (entry["group"], entry["fields"]) == ("g ", {"cause": {"said": ["red"]}})


@pytest.mark.parametrize(
    "damage",
    [b"x" * (3 << 20), b"[" * 100_000, bytes(range(256)) * 9, b'{"code": []}'],
    ids=["endless", "nested", "binary", "types"],
)
def test_coordinator_starts_on_a_damaged_journal_and_its_next_entry_is_intact(opened, tmp_path, damage):
    for name in ("journal", "journal.1", "audit"):
        (tmp_path / name).write_bytes(damage)
    opened().add("ASKED", "notice", "after")
    assert (
        texts(opened().last(9))
        == texts(journal_entries.iter_journal_with_audit(str(tmp_path / "journal")))
        == ["after"]
    )


def test_a_follower_misses_no_line_of_a_run_that_reuses_lost_numbers(opened, tmp_path):
    journal = opened()
    journal.add("JOINED", "notice", "on disk")
    on_disk = (tmp_path / "journal").read_bytes()
    journal.add("JOINED", "notice", "lost in the power cut")
    cursor = journal.cursor()
    assert journal.seq_at(cursor) == 2
    (tmp_path / "journal").write_bytes(on_disk)
    journal = opened()
    assert journal.add("JOINED", "notice", "new")["seq"] == 2 and journal.seq_at(cursor) == 1


def test_each_user_has_a_rate_limit_that_refills_with_time():
    now = [0.0]
    allowances = RateLimiter(lambda: now[0])
    ann = Rights(groups=frozenset({"web"}))
    for _ in range(60):
        allowances.count_request("ann", ann, "note")
    with pytest.raises(RateLimited) as refused:
        allowances.count_request("ann", ann, "note")
    assert refused.value.fields == {"wait_s": 10}
    allowances.count_request("ann", ann, "request")
    allowances.count_request("bob", ann, "note")
    for _ in range(3000):
        allowances.count_request("root", ALL_RIGHTS, "note")
    now[0] += 10
    allowances.count_request("ann", ann, "note")
    with pytest.raises(RateLimited):
        allowances.count_request("ann", ann, "note")


def make_entry(host, seq, at, set_back_s=0):
    return {
        "time": journal_order.format_entry_time(START + at - set_back_s),
        "code": "NOTE",
        "severity": "notice",
        "group": "",
        "node": host,
        "text": f"{host} at {at}",
        "at": float(at),
        "seq": seq,
        "host": host,
    }


STEPPED = [
    make_entry("n1", 1, 100),
    make_entry("n1", 2, 200),
    make_entry("n1", 3, 400, HOURS_3),
    make_entry("n1", 4, 600, HOURS_3),
]


@pytest.mark.parametrize(("since_at", "first"), [(200, 1), (300, 2), (500 - HOURS_3, 0), (700, 4)])
def test_since_filter_works_after_the_clock_was_set_back(since_at, first):
    assert EntryFilter(since=journal_order.format_entry_time(START + since_at)).last(STEPPED, 9) == STEPPED[first:]


def test_clock_drift_over_a_month_is_not_taken_for_a_step():
    month = [make_entry("n1", 1, 100), make_entry("n1", 2, 2_600_000, 130)]
    assert EntryFilter(since=journal_order.format_entry_time(START + 2_600_000 - 100)).last(month, 9) == []
    assert journal_order.adjust_to_current_clock(month, START + 2_600_000, 2_600_130)[0] == START + 100


@pytest.mark.parametrize("n2_set_back_s", [0, HOURS_3])
def test_the_merged_log_is_in_true_order_after_clocks_were_set_back(n2_set_back_s):
    of_n2 = [make_entry("n2", 1, 150), make_entry("n2", 2, 500, n2_set_back_s)]
    answers = {
        "n1": {"ok": True, "entries": STEPPED, "clock": START + 700 - HOURS_3, "at": 700.0},
        "n2": {"ok": True, "entries": of_n2, "clock": START + 700 - n2_set_back_s, "at": 700.0},
    }
    assert [entry["at"] for entry in journal_entries.merge_node_replies(answers, 9, 9)["entries"]] == [
        100,
        150,
        200,
        400,
        500,
        600,
    ]


def test_the_last_lines_of_a_file_are_those_written_last_and_damage_is_reported(tmp_path, capsys):
    (tmp_path / "copy").write_text("".join(json.dumps(entry) + "\n" for entry in STEPPED) + "[" * 9000)
    assert run(["log", "--file", str(tmp_path / "copy"), "-n", "2", "--json"]) == 0
    out, err = capsys.readouterr()
    assert list(map(json.loads, out.splitlines())) == STEPPED[2:] and "line 5 is skipped" in err


def test_a_long_file_is_read_in_constant_memory(tmp_path):
    (tmp_path / "long").write_text("".join(json.dumps(make_entry("n1", at, at)) + "\n" for at in range(1, 10_001)))
    tracemalloc.start()
    try:
        found = EntryFilter().last_merged([journal_entries.iter_journal_file(str(tmp_path / "long"))], 20)
        peak = tracemalloc.get_traced_memory()[1]
    finally:
        tracemalloc.stop()
    assert [entry["seq"] for entry in found] == list(range(9981, 10_001)) and peak < 500_000


def test_no_part_of_a_line_from_a_file_reaches_the_terminal_as_a_control_sequence(tmp_path, capsys):
    keys = ("code", "severity", "group", "node", "host", "text")
    hostile = {**STEPPED[0], **dict.fromkeys(keys, "\x1b]0;x\x07\ud800")}
    (tmp_path / "copy").write_text(json.dumps(hostile))
    assert run(["log", "--file", str(tmp_path / "copy")]) == 0
    assert capsys.readouterr().out.rstrip("\n").isprintable()
