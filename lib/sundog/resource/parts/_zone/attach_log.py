"""Finds the reason for a refused attach on illumos.

The brands' scripts send their errors and those of pkg only to a new log file (omniosorg/pkg5, ipkg/attach and
shared/log.ksh). Their standard output has only pkg's progress.
"""

import os
import re
import time
from collections.abc import Sequence

from sundog.solaris.zone import zones
from sundog.system import _untrusted, _untrusted_files
from sundog.system.run import CommandResult, Run
from sundog.text import clean, shorten

_PKG_ERROR = re.compile(r"pkg( [a-z-]+)?: ")
_SCRIPT_LINE = re.compile(r"\[.*?\]|ERROR: |PKG: |(Evaluation|Result|(Non-)?Global zone version): ")
_MAX_REASON_LENGTH = 600
_CLOCK_TOLERANCE_S = 1.0  # a file's time may lag behind the clock


def quote_log_on_failure(run: Run, zone: str) -> Run:
    """Wrap `run`, so that a failed attach has the reason from its own log in place of its standard output."""

    def run_attach(argv: Sequence[str], *, timeout_s: float, input: str | None = None) -> CommandResult:
        began_at = time.time()
        result = run(argv, timeout_s=timeout_s)
        return result if result.ok else result._replace(out=read_reason(zone, began_at) or result.out)

    return run_attach


def read_reason(zone: str, since: float = 0.0) -> str | None:
    """Return the reason in the zone's newest log, or None if no log was written since that time."""
    try:
        newest = max(zones.list_attach_logs(zone), key=os.path.getmtime, default="")
        if not newest or os.path.getmtime(newest) < since - _CLOCK_TOLERANCE_S:
            return None
        end = _untrusted_files.read_end(newest, _untrusted.Reply.MAX_BYTES)  # the log quotes the files of the zone
    except OSError:
        return None
    return find_reason([clean(line).strip() for line in end.splitlines() if line.strip()]) or None


def find_reason(lines: Sequence[str]) -> str:
    """Return pkg's last error, or else the script's. A lack of space comes first, wherever it was reported."""
    reason = [line for line in lines if "ERROR" in line or "Evaluation" in line][-1:] or list(lines[-2:])
    start = max((index for index, line in enumerate(lines) if _PKG_ERROR.match(line)), default=None)
    if start is not None:
        end = next((index for index in range(start, len(lines)) if _SCRIPT_LINE.match(lines[index])), len(lines))
        # The script goes on after a failed refresh of the catalogs, so its own verdict is kept too.
        reason = [*lines[start:end], *([] if lines[start].startswith("pkg install: ") else reason)]
    no_space = [line for line in lines if "out of space" in line or "No space left" in line][-1:]
    return shorten(" ".join(dict.fromkeys([*no_space, *reason])), _MAX_REASON_LENGTH)
