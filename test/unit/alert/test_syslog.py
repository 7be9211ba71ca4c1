"""Journal entries reach syslog, and a hung syslogd blocks nothing."""

import os
import queue
import subprocess
import sys
import syslog
import threading
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from sundog.alert.syslog import Syslog
from sundog.journal.writer import JournalWriter


class Syslogd:
    """A fake syslogd that accepts lines unless it hangs."""

    def __init__(self) -> None:
        self.lines: queue.Queue[tuple[int, str]] = queue.Queue()
        self.asked = threading.Event()
        self.works = threading.Event()
        self.works.set()

    def __call__(self, priority: int, text: str) -> None:
        self.asked.set()
        self.works.wait()
        self.lines.put((priority, text))

    def next(self) -> tuple[int, str]:
        return self.lines.get(timeout=5)


HANGS = """
import threading
from sundog.alert.syslog import Syslog
asked = threading.Event()
def hang(*line):
    asked.set()
    threading.Event().wait()
Syslog(hang).take({"code": "MOVE", "severity": "notice", "text": ""})
asked.wait()
"""


@pytest.fixture
def syslogd() -> Iterator[Syslogd]:
    made = Syslogd()
    yield made
    made.works.set()


def entry(text: str, severity: str = "notice") -> dict[str, Any]:
    return {"code": "MOVE", "severity": severity, "text": text}


@pytest.mark.parametrize(
    ("severity", "priority"),
    [
        ("info", syslog.LOG_INFO),
        ("notice", syslog.LOG_NOTICE),
        ("warning", syslog.LOG_WARNING),
        ("error", syslog.LOG_ERR),
    ],
)
def test_an_entry_is_a_line_with_its_code_and_its_priority(
    tmp_path: Any, syslogd: Syslogd, severity: str, priority: int
) -> None:
    JournalWriter(str(tmp_path / "journal"), print).add("FENCE-UNREACHABLE", "warning", "of an earlier run")
    journal = JournalWriter(str(tmp_path / "journal"), print)
    journal.follow(Syslog(syslogd).take)
    journal.add("FENCE-UNREACHABLE", severity, "n2: ipmi does not answer", node="n2")
    assert syslogd.next() == (priority, "FENCE-UNREACHABLE n2: ipmi does not answer")


def test_hung_syslog_blocks_nothing_and_loses_only_lines_beyond_the_buffer(syslogd: Syslogd) -> None:
    told = Syslog(syslogd, most=3)
    syslogd.works.clear()
    told.take(entry("0"))
    assert syslogd.asked.wait(5)
    began = time.monotonic()
    for number in range(1, 6):
        told.take(entry(str(number)))
    assert time.monotonic() - began < 5
    syslogd.works.set()
    assert [syslogd.next()[1] for _ in range(4)] == ["MOVE 0", "MOVE 1", "MOVE 2", "MOVE 3"]
    priority, text = syslogd.next()
    assert priority == syslog.LOG_WARNING and text.startswith("SYSLOG-LOST 2 lines")
    told.take(entry("6"))
    assert syslogd.next()[1] == "MOVE 6"


def test_program_exits_although_syslog_hangs() -> None:
    lib = str(Path(__file__).parents[3] / "lib")
    subprocess.run([sys.executable, "-c", HANGS], env={**os.environ, "PYTHONPATH": lib}, check=True, timeout=20)


def test_entries_are_buffered_until_the_thread_can_start(syslogd: Syslogd, monkeypatch: pytest.MonkeyPatch) -> None:
    refusals: list[str] = []

    def refuse(thread: threading.Thread) -> None:
        refusals.append(thread.name)
        raise RuntimeError("can't start new thread")

    with monkeypatch.context() as full:
        full.setattr(threading.Thread, "start", refuse)
        told = Syslog(syslogd)
        told.take(entry("1"))
    assert len(refusals) == 2
    told.take(entry("2"))
    assert [syslogd.next()[1], syslogd.next()[1]] == ["MOVE 1", "MOVE 2"]


def test_undecodable_bytes_do_not_stop_the_thread() -> None:
    """Use the real syslog(3C). The test host may or may not have a syslogd."""
    told = Syslog()
    told.take(entry("a\0b\nc\udce9", "unheard of"))
    time.sleep(0.05)
    assert told._thread.is_alive()
