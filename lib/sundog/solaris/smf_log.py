"""Finds the failed runs of an SMF instance's methods in its log file.

svc.startd writes its own lines as `[ TIME MESSAGE ]` (cmd/svc/startd/log.c), before and after each method (method.c).
The text between them is the output of the method and of the processes that it has started. The log is the only record
that survives a reset of the host, and that also covers a method which SMF has killed.
"""

import os
import re
from typing import Iterator, NamedTuple, Optional

DIRECTORY = "/var/svc/log"
#: Only this much of the end of a log is searched.
TAIL_BYTES = 256 << 10
START = "start"
STOP = "stop"
#: In place of a method: the start succeeded, and then the processes ended without a stop.
PROCESS = "process"
_NOT_PERMITTED = 95
_DISABLE = 101
#: Solaris writes the year, and illumos does not. The line that announces a method quotes its command line, which may
#: have several lines. Output without a final newline precedes svc.startd's line directly.
_STARTD_LINE = re.compile(
    r"\[ (?P<time>(?:\d{4} )?[A-Z][a-z]{2} [ \d]\d \d\d:\d\d:\d\d) (?P<message>.{0,1100}?) \]\n", re.DOTALL
)
_EXECUTING = re.compile(r"Executing (\w+) method")
_ENDED = re.compile(r'Method "(\w+)" (?:exited with status (\d+)|failed )')
_TIMED_OUT = "Method or service exit timed out"
_DIED = re.compile(r"Stopping because (?:all processes in service exited|process )")


class FailedRun(NamedTuple):
    """One failed run. `time` and `result` are svc.startd's words, and `output` is not sanitised."""

    method: str
    time: str
    result: str
    output: str


def log_path(fmri: str) -> str:
    return os.path.join(DIRECTORY, fmri.removeprefix("svc:/").replace("/", "-") + ".log")


def read_tail(path: str) -> str:
    """Return the last complete lines of a log, or "" if there is no log. Raises OSError."""
    try:
        with open(path, "rb") as file:
            offset = file.seek(max(os.fstat(file.fileno()).st_size - TAIL_BYTES, 0))
            data = file.read(TAIL_BYTES)
    except FileNotFoundError:
        return ""
    return (data.partition(b"\n")[2] if offset else data).decode("utf-8", "replace")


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
    return list(failed.values())


def _parse_runs(log: str) -> Iterator[tuple[FailedRun, Optional[int]]]:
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
