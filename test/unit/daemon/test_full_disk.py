"""The daemons continue to protect and move groups when /var is full and they cannot write their logs."""

import errno
import json
import os
import subprocess
import sys
import time
from pathlib import Path

import pytest

from sundog.failfast import server
from sundog.failfast.server import MappedDeadline, now
from sundog.journal import writer as journal
from sundog.journal.writer import JournalWriter

LIBRARY = str(Path(server.__file__).parents[2])
LOG_IMPORTS = [
    "from sundog.daemon.main import log_line",
    "from sundog.witness.main import log_line",
    "from sundog.method import log_line",
    "from sundog.failfast.server import log_line",
]


def run_with_full_log(program: str) -> "subprocess.Popen[bytes]":
    """Start Python with its standard error on a full disk, as SMF's log may be."""
    with open("/dev/full", "wb") as full:
        return subprocess.Popen([sys.executable, "-c", program], stderr=full, env={**os.environ, "PYTHONPATH": LIBRARY})


@pytest.mark.parametrize("imported", LOG_IMPORTS)
def test_daemon_that_cannot_log_continues_and_keeps_its_exit_status(imported):
    with run_with_full_log(f"{imported}\nlog_line('x' * 9000)\nlog_line('y')\nraise SystemExit(96)") as process:
        assert process.wait(30) == 96


@pytest.mark.parametrize("imported", LOG_IMPORTS)
def test_log_message_is_one_line_on_standard_error(imported):
    done = subprocess.run(
        [sys.executable, "-c", f"{imported}\nlog_line('disk \\xe9 \\udcff')"],
        stderr=subprocess.PIPE,
        env={**os.environ, "PYTHONPATH": LIBRARY},
        check=True,
    )
    assert done.stderr.startswith(b"sundog") and b": disk \xc3\xa9 " in done.stderr and done.stderr.endswith(b"\n")


def test_failfast_that_cannot_log_still_enforces_its_deadline(tmp_path):
    called = tmp_path / "called"
    uadmin = tmp_path / "uadmin"
    uadmin.write_text(f"#!/bin/sh\n[ $2 = 7 ] && exit\necho $1 $2 > {called}\nkill -9 $PPID\n")
    uadmin.chmod(0o755)
    MappedDeadline(str(tmp_path / "kept")).set(now() + 0.5)
    with run_with_full_log(
        f"from sundog.failfast import server, host_reset, main\n"
        f"host_reset.UADMIN={str(uadmin)!r}\n"
        f"server.listen.__defaults__=({str(tmp_path / 'failfast')!r},)\n"
        f"server.FailfastState.__init__.__defaults__=({str(tmp_path / 'kept')!r},)\n"
        "server.log_line('a warning')\nmain.run_failfast()\n"
    ) as process:
        process.wait(30)
    until = time.monotonic() + 5
    while not called.exists() and time.monotonic() < until:
        time.sleep(0.01)
    assert called.read_text() == "5 1\n"


class SmallJournal:
    """A journal with small files, and its log messages."""

    def __init__(self, place: Path) -> None:
        self.path = place / "journal"
        self.logged = []
        self.journal = JournalWriter(str(self.path), self.logged.append, largest=600)

    def add(self, text: str) -> None:
        self.journal.add("C", "notice", text)

    def texts(self) -> "list[str]":
        return [
            json.loads(line)["text"][:3]
            for path in (self.path.with_name("journal.1"), self.path)
            if path.exists()
            for line in path.read_text().splitlines()
        ]


@pytest.fixture
def kept(tmp_path):
    kept = SmallJournal(tmp_path)
    yield kept
    kept.journal.close()


def refuse(*_args, **_more):
    raise OSError(errno.ENOSPC, os.strerror(errno.ENOSPC))


def test_journal_that_cannot_be_rotated_grows_and_reports_it_once(kept, monkeypatch):
    with monkeypatch.context() as full:
        full.setattr(journal.os, "replace", refuse)
        for number in range(12):
            kept.add(f"{number:03}" + "t" * 100)
    assert kept.texts() == [f"{number:03}" for number in range(12)]
    assert kept.journal.lost == 0 and len(kept.logged) == 1 and "No space left" in kept.logged[0]
    kept.add("012")
    assert kept.path.with_name("journal.1").exists() and kept.path.stat().st_size == 0
    assert kept.texts()[-1] == "012"


def test_journal_that_cannot_be_reopened_is_retried_at_the_next_entry(kept, monkeypatch):
    for number in range(2):
        kept.add(f"{number:03}" + "t" * 100)
    with monkeypatch.context() as full:
        full.setattr(journal, "open", refuse, raising=False)
        kept.add("002" + "t" * 100)
        kept.add("003")
    assert kept.journal.lost == 1 and any("lost: C 003" in text for text in kept.logged)
    kept.add("004")
    assert kept.texts() == ["000", "001", "002", "004"]


def test_daemon_starts_although_its_journal_cannot_be_opened(tmp_path, monkeypatch):
    with monkeypatch.context() as full:
        full.setattr(journal, "open", refuse, raising=False)
        kept = SmallJournal(tmp_path)
        kept.add("001")
    kept.add("002")
    assert (
        kept.texts() == ["002"]
        and kept.journal.lost == 1
        and [entry["text"] for entry in kept.journal.last(2)] == ["001", "002"]
    )
    kept.journal.close()


def test_partial_write_damages_no_other_entry(tmp_path, monkeypatch):
    kept = SmallJournal(tmp_path)
    kept.add("001")
    kept.journal._file.close()
    kept.journal._file = NearlyFullFile(kept.path)
    kept.add("002")
    kept.journal._file.room = 1 << 20
    kept.add("003")
    assert kept.journal.lost == 1 and "lost: C 002" in kept.logged[0]
    kept.journal.close()
    again = JournalWriter(str(kept.path), kept.logged.append)
    assert [entry["text"] for entry in again.last(5)] == ["001", "003"]
    again.close()


class NearlyFullFile:
    """An open file on a disk that has space for 20 more bytes."""

    def __init__(self, path: Path) -> None:
        self.file, self.room = open(path, "ab", buffering=0), 20  # noqa: SIM115 (closed by the journal)

    def write(self, raw: bytes) -> int:
        return self.file.write(raw[: self.room])

    def tell(self) -> int:
        return self.file.tell()

    def close(self) -> None:
        self.file.close()
