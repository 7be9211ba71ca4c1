"""Monitor type `process-table`: compares the number of processes with the host's limit or a zone's max-processes."""

from typing import Annotated, NamedTuple

from sundog.linux import host_statistics
from sundog.messages import msg
from sundog.monitor.parts.connection import CheckContext
from sundog.monitor.parts.host_checks import Percent, apply_thresholds, percent, read_kstats, tightest_limit
from sundog.monitor.parts.linux_checks import read_linux

TITLE = "process table"
EXAMPLE = "{type: process-table, warn: 80%}"
INSPECT_COMMAND = "prstat -t 1 1"
EVERY_S = 60.0
IS_GAUGE = True


class Params(NamedTuple):
    warn: Annotated[Percent, "warn when it is this full"] = Percent("80%")
    bad: Annotated[Percent | None, "bad when it is this full", "never"] = None


def probe(p: Params, call: CheckContext) -> str:
    used, size = tightest_limit(call, "nprocs", *read_kstats(call, "unix:0:system_misc:nproc", "unix:0:var:v_proc"))
    return apply_thresholds(
        call,
        msg("{used} of at most {size} processes are running", used=used, size=size),
        percent(used, size),
        p.warn,
        p.bad,
    )


def probe_on_linux(p: Params, call: CheckContext) -> str:
    used, size = read_linux(host_statistics.count_tasks)
    summary = msg("{used} of at most {size} processes and threads are running", used=used, size=size)
    return apply_thresholds(call, summary, percent(used, size), p.warn, p.bad)
