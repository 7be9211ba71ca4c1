"""The journal reader returns the valid entries of any file, and skips the rest within stated limits."""

import json

import pytest

from sundog.incident import entry_parser, journal_entries
from sundog.incident.entry_parser import NoJournal, SkippedData, stream_entries
from sundog.incident.journal_entries import iter_journal_file

GOOD = {
    "time": "2026-12-21T10:00:00.000Z",
    "code": "NOTE",
    "severity": "notice",
    "group": "",
    "node": "n1",
    "text": "fine",
    "at": 1.5,
}
LINE = json.dumps(GOOD).encode() + b"\n"


def changed(**keys):
    return json.dumps({**GOOD, **keys}).encode()


BAD = {
    "torn": LINE[:40],
    "binary": bytes(range(11, 256)),
    "endless list": b"[" * 100_000,
    "no object": b"[1]",
    "nested": LINE[:-2] + b', "x": ' + b"[" * 200 + b"]" * 200 + b"}",
    "too long": changed(text="x" * (1 << 20)),
    "an entry at the end of a long line": b"x" * (entry_parser.LONGEST_LINE + 1) + LINE[:-1],
    "no time": changed(time="yesterday"),
    "no date": changed(time="2026-13-45T10:00:00.000Z"),
    "list as code": changed(code=["x"]),
    "null as text": changed(text=None),
    "text as clock": changed(at="1"),
    "not a number": changed(at=float("nan")),
    "huge number": changed(at=10**400),
    "fields": changed(fields=[1]),
}


@pytest.mark.parametrize("kind", BAD)
def test_a_damaged_line_is_skipped_and_counted(tmp_path, kind):
    (tmp_path / "journal").write_bytes(LINE + BAD[kind] + b"\n\n" + LINE)
    damage = SkippedData()
    assert list(stream_entries(str(tmp_path / "journal"), damage)) == [GOOD, GOOD]
    assert damage == SkippedData(lines=1, first_line=2)


def test_an_entry_after_a_gap_of_nul_bytes_is_read(tmp_path):
    (tmp_path / "journal").write_bytes(b"\0" * 4096 + LINE)
    assert list(iter_journal_file(str(tmp_path / "journal"))) == [GOOD]


@pytest.mark.parametrize("device", ["/dev/zero", "/dev/urandom"])
def test_an_endless_file_is_refused_at_a_stated_limit(device):
    with pytest.raises(NoJournal, match=r"reading ends after (64 MiB|100000 lines) without an entry"):
        list(iter_journal_file(device))


def test_damaged_rotated_journal_does_not_hide_the_current_one(tmp_path):
    (tmp_path / "journal.1").write_bytes(b"\xff\xfe garbage")
    (tmp_path / "journal").write_bytes(LINE)
    assert journal_entries.read_local_journal(str(tmp_path / "journal")) == [GOOD]
