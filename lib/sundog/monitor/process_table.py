"""Monitor type `process-table`: compares the number of processes with the host's limit or a zone's max-processes."""

from typing import Annotated, NamedTuple, Optional

from sundog.monitor.parts.host import Percent, kstats, percent, rated, tightest
from sundog.monitor.parts.talk import Call

TITLE = "process table"
EXAMPLE = "{type: process-table, warn: 80%}"
EVERY_S = 60.0


class Params(NamedTuple):
    warn: Annotated[Percent, "warn when it is this full"] = Percent("80%")
    bad: Annotated[Optional[Percent], "bad when it is this full", "never"] = None


def ask(p: Params, call: Call) -> str:
    used, size = tightest(call, "nprocs", *kstats(call, "unix:0:system_misc:nproc", "unix:0:var:v_proc"))
    return rated(call, f"{used} of at most {size} processes are running", percent(used, size), p.warn, p.bad)
