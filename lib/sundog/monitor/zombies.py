"""Monitor type `zombies`: counts zombie processes, and names the parent that has the most."""

from collections import Counter
from typing import Annotated, NamedTuple

from sundog.config.monitor_fields import Count
from sundog.linux import host_statistics
from sundog.messages import msg
from sundog.monitor.parts.connection import CheckContext
from sundog.monitor.parts.host_checks import apply_thresholds, list_pids, read_output
from sundog.monitor.parts.linux_checks import read_linux

TITLE = "zombie processes"
EXAMPLE = "{type: zombies, warn: 100}"
INSPECT_COMMAND = "ps -eo s,ppid,pid,args"
EVERY_S = 60.0
IS_GAUGE = True
WITHIN_S = 20.0
PS = "/usr/bin/ps"


class Params(NamedTuple):
    warn: Annotated[Count, "warn at this many or more"] = Count("100")
    bad: Annotated[Count | None, "bad at this many or more", "never"] = None


def probe(p: Params, call: CheckContext) -> str:
    rows = map(str.split, read_output(call, PS, "-e", "-o", "s=", "-o", "ppid=").splitlines())
    parents = [row[1] for row in rows if len(row) == 2 and row[0] == "Z"]
    if call.zone:
        zone_pids = set(list_pids(call))
        parents = [pid for pid in parents if pid in zone_pids]
    return _judge(p, call, parents)


def probe_on_linux(p: Params, call: CheckContext) -> str:
    processes = read_linux(host_statistics.list_processes)
    return _judge(p, call, [str(process.parent) for process in processes if process.is_zombie])


def _judge(p: Params, call: CheckContext, parents: list[str]) -> str:
    if not parents:
        return msg("no zombies")
    parent, count = Counter(parents).most_common(1)[0]
    return apply_thresholds(
        call,
        msg(
            "{count} zombies, {children} of them children of process {parent}",
            count=len(parents),
            children=count,
            parent=parent,
        ),
        len(parents),
        p.warn,
        p.bad,
    )
