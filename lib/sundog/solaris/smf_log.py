"""Finds the failed runs of an SMF instance's methods in its log file.

svc.startd writes its own lines as `[ TIME MESSAGE ]` (cmd/svc/startd/log.c), before and after each method (method.c).
The text between them is the output of the method and of the processes that it has started. The log is the only record
that survives a reset of the host, and that also covers a method which SMF has killed.
"""

import os
import re
from collections import deque
from collections.abc import Iterator
from contextlib import suppress
from time import localtime, mktime

from sundog import runtime
from sundog.platforms.service_manager import PROCESS, FailedRun
from sundog.system._untrusted_files import read_end
from sundog.text_encodings import decode_text

DIRECTORY = "/var/svc/log"
#: Only this much of the end of a log is searched.
TAIL_BYTES = 256 << 10
START = "start"
STOP = "stop"
_NOT_PERMITTED = 95
_DISABLE = 101
#: Solaris writes the year, and illumos does not. The line that announces a method quotes its command line, which may
#: have several lines. Output without a final newline precedes svc.startd's line directly.
_STARTD_LINE = re.compile(
    r"\[ (?P<time>(?:\d{4} )?[A-Z][a-z]{2} [ \d]\d \d\d:\d\d:\d\d) (?P<message>.{0,1100}?) \]\n", re.DOTALL
)
_MONTHS = ("Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec")
_EXECUTING = re.compile(r"Executing (\w+) method")
_ENDED = re.compile(r'Method "(\w+)" (?:exited with status (\d+)|failed )')
_LINE_BEYOND_ASCII = re.compile(rb"(?m)^.*[\x80-\xff].*")
#: An application chooses what it prints, and each guess of an encoding takes time. Earlier lines are read as UTF-8.
_MAX_GUESSED_LINES = 1000
_KANA = re.compile("[\u3041-\u30ff]")
_TIMED_OUT = "Method or service exit timed out"
_DIED = re.compile(r"Stopping because (?:all processes in service exited|process )")


def log_path(fmri: str) -> str:
    return os.path.join(DIRECTORY, fmri.removeprefix("svc:/").replace("/", "-") + ".log")


def read_tail(path: str) -> str:
    """Return the last complete lines of a log, or "" if there is no log. Raises OSError.

    logadm copies a log to PATH.0 and empties it (smf_logs in logadm.conf), so a short log continues that file.
    """
    data = _read_end(path, TAIL_BYTES)
    if len(data) < TAIL_BYTES:
        data = _read_end(f"{path}.0", TAIL_BYTES - len(data)) + data
    is_cut = len(data) == TAIL_BYTES
    # A progress bar ends its lines with a carriage return alone.
    data = data.replace(b"\r\n", b"\n").replace(b"\r", b"\n")
    if is_cut:
        data = data.partition(b"\n")[2]
    starts = deque((line.start() for line in _LINE_BEYOND_ASCII.finditer(data)), _MAX_GUESSED_LINES)
    guessed_from = min(starts, default=len(data))
    guessed = _LINE_BEYOND_ASCII.sub(lambda line: _decode_line(line[0]).encode(), data[guessed_from:])
    return (data[:guessed_from] + guessed).decode(errors="replace")


def _read_end(path: str, size: int) -> bytes:
    try:
        return read_end(path, size)
    except FileNotFoundError:
        return b""


def _decode_line(line: bytes) -> str:
    """Only kana show that a line is Japanese. A wrong guess could alter a secret, which would then not be removed."""
    text = decode_text(line)
    return text if _KANA.search(text) else line.decode(errors="replace")


def find_failed_runs(log: str) -> list[FailedRun]:
    """Return the last failure of each method, unless a later run has made up for it.

    A successful start makes up for everything, and a successful stop for a failed stop.
    """
    failed: dict[str, FailedRun] = {}
    for run, status in _parse_runs(log):
        if status == 0 and run.method == START:
            failed.clear()
        elif status == 0:
            failed.pop(run.method, None)
        elif run.method == START and (status == _DISABLE or (status == _NOT_PERMITTED and failed)):
            continue  # The coordinator has refused another attempt, and the earlier failure is the cause.
        else:
            failed[run.method] = run
    return [run._replace(logged_at=_parse_time(run.time)) for run in failed.values()]


def _parse_time(text: str) -> float:
    """Return a local time of svc.startd in seconds since 1970, or 0. One without a year is within the last year."""
    now = runtime.current().time()
    *written_year, month, day, clock = text.split()
    this_year = localtime(now).tm_year
    for year in map(int, written_year) if written_year else (this_year, this_year - 1):
        with suppress(ValueError, OverflowError):
            hour, minute, second = map(int, clock.split(":"))
            logged_at = mktime((year, _MONTHS.index(month) + 1, int(day), hour, minute, second, 0, 0, -1))
            if logged_at <= now:
                return logged_at
    return 0.0


def find_latest_output(log: str) -> str:
    """Return the output since the latest start, without the lines of svc.startd."""
    starts = (line.end() for line in _STARTD_LINE.finditer(log) if line["message"].startswith("Executing start "))
    return _STARTD_LINE.sub("\n", log[max(starts, default=0) :])


def _parse_runs(log: str) -> Iterator[tuple[FailedRun, int | None]]:
    """Yield each run that has ended, with its exit status if it has one."""
    method = ""
    output = ""
    position = 0
    timed_out = False
    for line in _STARTD_LINE.finditer(log):
        output += log[position : line.start()]
        position = line.end()
        time, message = line["time"], line["message"]
        if executing := _EXECUTING.match(message):
            method = executing[1]
            output = ""
            timed_out = False
        elif message.startswith(_TIMED_OUT) and method in (START, STOP):
            timed_out = True
            yield FailedRun(method, time, message, output), None
        elif (ended := _ENDED.match(message)) and ended[1] in (START, STOP):
            if not timed_out:
                yield FailedRun(ended[1], time, message, output), int(ended[2]) if ended[2] else None
            method = ""
        elif _DIED.match(message):
            yield FailedRun(PROCESS, time, message, output), None
