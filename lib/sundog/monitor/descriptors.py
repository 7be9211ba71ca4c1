"""Monitor type `descriptors`: checks whether any process has too many open files.

The files are counted in /proc, because pfiles(1) and plimit(1) would stop the process.
"""

import os
from typing import Annotated, NamedTuple

from sundog.config.monitor_fields import Count
from sundog.messages import msg
from sundog.monitor.parts.check_errors import CheckInconclusive
from sundog.monitor.parts.connection import CheckContext
from sundog.monitor.parts.host_checks import ProgramName, apply_thresholds, list_pids
from sundog.monitor.parts.linux_checks import list_linux_pids

TITLE = "open file descriptors"
EXAMPLE = "{type: descriptors, name: java, warn: 50000, bad: 65000}"
EVERY_S = 60.0
IS_GAUGE = True
WITHIN_S = 20.0


class Params(NamedTuple):
    name: Annotated[ProgramName | None, "only processes of this program", "all"] = None
    warn: Annotated[Count, "warn when one process has this many"] = Count("50000")
    bad: Annotated[Count | None, "bad when one process has this many", "never"] = None


def probe(p: Params, call: CheckContext) -> str:
    return _judge(p, call, list_pids(call, p.name))


def probe_on_linux(p: Params, call: CheckContext) -> str:
    return _judge(p, call, list_linux_pids(p.name))


def _judge(p: Params, call: CheckContext, pids: list[str]) -> str:
    counts = []
    for pid in pids:
        try:
            counts.append((len(os.listdir(f"/proc/{pid}/fd")), pid))
        except OSError:
            continue  # the process has exited
    if not counts:
        raise CheckInconclusive(
            msg("no process {name} can be examined", name=p.name)
            if p.name
            else msg("no process at all can be examined")
        )
    most, pid = max(counts)
    return apply_thresholds(call, msg("process {pid} has {most} open files", pid=pid, most=most), most, p.warn, p.bad)
