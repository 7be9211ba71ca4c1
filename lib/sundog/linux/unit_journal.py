"""Finds the failed runs of a unit's methods in the journal.

systemd marks its own entries with message IDs (sd-messages.h), which do not depend on its version or language. All
other entries are the output of the methods, and of the processes that they have started.
"""

import json
import time
from collections.abc import Iterable, Iterator, Mapping
from typing import Any

from sundog.linux.systemctl import COMMAND_TIMEOUT_S, SYSTEMCTL
from sundog.platforms.service_manager import PROCESS, FailedRun
from sundog.system.run import CommandFailed, Run

JOURNALCTL = SYSTEMCTL.replace("systemctl", "journalctl")
#: Only this many entries at the end are searched.
MAX_ENTRIES = 1000
START = "start"
STOP = "stop"

STARTING = "7d4958e842da4a758f6c1cdc7b36dcc5"
STARTED = "39f53479d3a045ac8e11786248231fbf"
STOPPING = "de5b426a63be47a7b6ac3eaac82e2f6f"
#: The unit has become inactive without an error, or has failed.
SUCCEEDED = "7ad2d189f7e94e70a38c781354912448"
FAILED = "d9b373ed55a64feb8242e02dbe79a49c"
PROCESS_EXITED = "98e322203f7a4ed290d09fe03c09fe15"
RESTART_SCHEDULED = "5eb03494b6584870a536b337290809b3"

_NOT_PERMITTED = "95"
_RESTART_DENIED = "101"
_FIELDS = "MESSAGE,MESSAGE_ID,COMMAND,EXIT_STATUS,INVOCATION_ID,_BOOT_ID,_PID,_SYSTEMD_INVOCATION_ID"

JournalEntry = Mapping[str, Any]


def read_entries(run: Run, name: str) -> list[JournalEntry]:
    """Return the last entries of a unit, oldest first. Raises CommandFailed."""
    options = ["--quiet", "--no-pager", "--output=json", f"--output-fields={_FIELDS}", f"--lines={MAX_ENTRIES}"]
    result = run([JOURNALCTL, *options, f"--unit={name}"], timeout_s=COMMAND_TIMEOUT_S)
    if not result.ok:
        raise CommandFailed(result)
    return [json.loads(line) for line in result.out.split("\n") if line.startswith("{") and line.endswith("}")]


def find_failed_runs(entries: Iterable[JournalEntry]) -> list[FailedRun]:
    """Return the last failure of each method, unless a later run has made up for it.

    A successful start makes up for everything, and a successful stop for a failed stop.
    """
    failed: dict[str, FailedRun] = {}
    for run, status in _parse_runs(entries):
        if status == "0" and run.method == START:
            failed.clear()
        elif status == "0":
            failed.pop(run.method, None)
        elif run.method == START and (status == _RESTART_DENIED or (status == _NOT_PERMITTED and failed)):
            continue  # The coordinator has refused another attempt, and the earlier failure is the cause.
        else:
            failed[run.method] = run
    return list(failed.values())


def find_latest_output(entries: Iterable[JournalEntry]) -> str:
    """Return the output since the latest start, without the entries of systemd."""
    output: list[str] = []
    for entry in _put_starts_first(entries):
        if entry.get("_PID") != "1":
            output.append(_read_message(entry))
        elif entry.get("MESSAGE_ID") == STARTING:
            output = []
    return "\n".join(output)


def _put_starts_first(entries: Iterable[JournalEntry]) -> Iterator[JournalEntry]:
    """systemd logs a start after it has forked the process, whose first output can therefore precede that entry."""
    output: list[JournalEntry] = []
    for entry in entries:
        if entry.get("_PID") != "1":
            output.append(entry)
        else:
            yield from (line for line in output if not _is_output_of_start(line, entry))
            yield entry
            yield from (line for line in output if _is_output_of_start(line, entry))
            output = []
    yield from output


def _is_output_of_start(line: JournalEntry, entry: JournalEntry) -> bool:
    """The journal can lack the invocation of a process that has exited at once. It always has the boot."""
    return (
        entry.get("MESSAGE_ID") == STARTING
        and line.get("_BOOT_ID") == entry.get("_BOOT_ID")
        and line.get("_SYSTEMD_INVOCATION_ID") in (None, entry.get("INVOCATION_ID"))
    )


def _parse_runs(entries: Iterable[JournalEntry]) -> Iterator[tuple[FailedRun, str]]:
    """Yield each run that has ended, with its exit status, or "" if it has none."""
    method = START
    output: list[str] = []
    exit_entry: JournalEntry = {}
    for entry in _put_starts_first(entries):
        if entry.get("_PID") != "1":
            output.append(_read_message(entry))
            continue
        event = entry.get("MESSAGE_ID")
        if event in (STARTING, STOPPING):
            method = START if event == STARTING else STOP
            output = []
            exit_entry = {}
        elif event == PROCESS_EXITED:
            exit_entry = entry
        elif event == STARTED:
            yield _build_run(START, entry, output), "0"
            method = STOP  # after a crash, systemd runs the stop method without announcing it
        elif event == SUCCEEDED:
            yield _build_run(STOP, entry, output), "0"
        elif event == FAILED:
            yield _build_run(method, exit_entry or entry, output), str(exit_entry.get("EXIT_STATUS", ""))
        elif event == RESTART_SCHEDULED:
            yield _build_run(PROCESS, entry, output), ""


def _build_run(method: str, entry: JournalEntry, output: list[str]) -> FailedRun:
    logged_at = int(entry.get("__REALTIME_TIMESTAMP", 0)) / 1e6
    logged = time.strftime("%Y-%m-%d %H:%M:%S", time.localtime(logged_at))
    result = _read_message(entry).partition(".service: ")[2] or _read_message(entry)
    return FailedRun(method, logged, result, "\n".join(output), logged_at)


def _read_message(entry: JournalEntry) -> str:
    """journalctl gives text that is not printable as a list of bytes, and text that is very long as null."""
    message = entry.get("MESSAGE") or ""
    if isinstance(message, str):
        return message
    return bytes(byte for byte in message if isinstance(byte, int)).decode("utf-8", "replace")
