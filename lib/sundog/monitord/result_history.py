"""Stores monitor results in DIRECTORY/DAY/GROUP.MONITOR: six bytes each, for four weeks, and 300 MiB at most.

DAY counts UTC days since 1970. A record holds the time of day in tenths of a second, the result, flags, and the
duration as a half-precision float. Nothing is synced, because the history is only advisory and must not load the host's
disk.
"""

import contextlib
import os
import struct
import threading
import time
from collections import deque
from collections.abc import Callable, Iterator
from typing import NamedTuple

from sundog.messages import msg, strerror
from sundog.monitord.health_state import BAD, GOOD, UNKNOWN

DIRECTORY = "/var/sundog/answers"
KEPT_DAYS = 28
MAX_BYTES = 300 << 20
DAY_S = 86400
WRITE_INTERVAL_S = 60.0
PRUNE_INTERVAL_S = 3600.0
#: Results that may wait in memory while the disk hangs. Beyond this number the oldest are dropped.
MAX_QUEUED = 50_000
#: Flags. PATIENT: the final check, with a longer timeout. STARVED: the host was short of CPU. CUT_OFF: the check timed
#: out. FIRST: the first check after a start. EXCUSED: a bad result did not count. UNAVAILABLE: clients could not work.
PATIENT = 1
STARVED = 2
CUT_OFF = 4
FIRST = 8
EXCUSED = 16
UNAVAILABLE = 32
_STATES = ("", GOOD, UNKNOWN, BAD)  # zeros left by a crash are not a result
_RECORD = struct.Struct("<Ie")
_LONGEST_S = 60000.0
#: A health state is decided within this many results that are not good, so those are written at once.
_DECISIVE = 20


class Sample(NamedTuple):
    """One check result. `at` is the time at which it arrived."""

    at: float
    answer: str
    took_s: float
    flags: int = 0


class HistoryWriter:
    """Queues results and writes them. `add` never blocks, and `keep` runs in its own thread."""

    def __init__(self, log: Callable[[str], None], folder: str = DIRECTORY) -> None:
        self._log = log
        self._directory = folder
        self._last_error = ""
        self._waiting: deque[tuple[str, Sample]] = deque(maxlen=MAX_QUEUED)
        self._not_good_counts: dict[str, int] = {}  # consecutive results that were not good
        self._urgent = threading.Event()

    def add(self, name: str, sample: Sample) -> None:
        self._waiting.append((name, sample))
        before = self._not_good_counts.get(name, 0)
        passes = sample.answer == GOOD and not sample.flags & UNAVAILABLE
        count = self._not_good_counts[name] = 0 if passes else before + 1
        if sample.flags & FIRST or (count != before and count <= _DECISIVE):
            self._urgent.set()  # the host may be reset before the next periodic write

    def write_forever(self) -> None:
        prune_at = 0.0
        while True:
            self._urgent.wait(WRITE_INTERVAL_S)
            self._urgent.clear()
            if time.monotonic() >= prune_at:
                prune_at = time.monotonic() + PRUNE_INTERVAL_S
                prune(self._directory, time.time())
            self.write()
            time.sleep(1.0)

    def write(self) -> None:
        files: dict[str, list[bytes]] = {}
        for _ in range(len(self._waiting)):
            name, sample = self._waiting.popleft()
            day, tenths = divmod(int(sample.at * 10), DAY_S * 10)
            files.setdefault(os.path.join(self._directory, str(day), name), []).append(
                _RECORD.pack(
                    tenths << 12 | sample.flags << 2 | _STATES.index(sample.answer), min(sample.took_s, _LONGEST_S)
                )
            )
        problem = ""
        for path, records in files.items():
            try:
                os.makedirs(os.path.dirname(path), 0o700, exist_ok=True)
                with open(path, "ab") as file:
                    if file.tell() % _RECORD.size:  # a full disk has cut a record short
                        file.truncate(file.tell() - file.tell() % _RECORD.size)
                    file.write(b"".join(records))
            except OSError as error:
                problem = msg(
                    "check results cannot be stored in {directory}: {error}",
                    directory=self._directory,
                    error=strerror(error),
                )
        if problem and problem != self._last_error:
            self._log(problem)
        self._last_error = problem


def _days(folder: str) -> list[int]:
    try:
        return sorted(int(name) for name in os.listdir(folder) if name.isdecimal())
    except OSError:
        return []


def prune(folder: str, now: float, most_bytes: int = MAX_BYTES) -> None:
    """Remove whole days: those that are too old, and the oldest days beyond the size limit."""
    size = 0
    for day in reversed(_days(folder)):
        with contextlib.suppress(OSError):
            files = list(os.scandir(os.path.join(folder, str(day))))
            size += sum(file.stat().st_size for file in files)
            if day < now // DAY_S - KEPT_DAYS or size > most_bytes:
                for file in files:
                    os.unlink(file)
                os.rmdir(os.path.join(folder, str(day)))


def read(folder: str, name: str, since: float) -> Iterator[Sample]:
    """Yield a monitor's results in the order of their arrival."""
    for day in _days(folder):
        raw = b""
        if day >= since // DAY_S:
            with contextlib.suppress(FileNotFoundError), open(os.path.join(folder, str(day), name), "rb") as file:
                raw = file.read()
        for word, took_s in _RECORD.iter_unpack(raw[: len(raw) - len(raw) % _RECORD.size]):
            at = day * DAY_S + (word >> 12) / 10
            if word & 3 and at >= since and 0 <= took_s <= _LONGEST_S:
                yield Sample(at, _STATES[word & 3], took_s, word >> 2 & 0x3FF)
