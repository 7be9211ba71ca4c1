"""Looks for clear evidence of a hang, so that recovery need not wait for the secondary check.

An inspection follows a check that found stopped processes, got no byte from the server, or is still running when the
next one is due. It reports a failure only if the server's processes cannot be answering: they stay stopped, or none of
them runs at all on an idle host. A server under load runs, so an inspection never fails it. Every other outcome is
inconclusive, and changes nothing.
"""

import time
from collections.abc import Callable, Mapping
from typing import NamedTuple

from sundog.messages import msg
from sundog.monitord.health_state import BAD, UNKNOWN, ProbeResult
from sundog.platforms.host_activity import ProcessActivity

Processes = Mapping[int, ProcessActivity]

#: Processes must stay stopped for this fraction of the check's interval, because pstack(1) and pfiles(1) also stop a
#: process for a moment.
STOPPED_FRACTION = 0.8
#: The same as a fraction of a monitor's timeout. It is smaller, because the server has already been silent.
SILENT_FRACTION = 0.5
MIN_STOPPED_S = 2.0
STOPPED_SAMPLES = 8
#: Processes that are not stopped must do nothing for this many more timeouts.
IDLE_TIMEOUTS = 3
#: Processes that together use this fraction of a processor are working.
BUSY_FRACTION = 0.05
#: The conversion of CPU time from ticks may round differently from one reading to the next.
_ROUNDING_S = 0.001

INCONCLUSIVE = ProbeResult(UNKNOWN, msg("there is no clear evidence of a hang"))


class MonitoredServer(NamedTuple):
    """The observations of a monitor's server. `check` takes a timeout in seconds."""

    check: Callable[[float], ProbeResult]
    read_processes: Callable[[], Processes]
    is_host_idle: Callable[[], bool]
    is_examined: Callable[[], bool]  # a tool such as gcore(1) holds a process, and will let it continue


class StoppedSample(NamedTuple):
    """One observation of a resource whose processes are stopped. `processes` may lack some of them."""

    description: str
    processes: Processes


def stopped_duration_s(every_s: float) -> float:
    """Return how long the processes of a resource with this check interval must stay stopped."""
    return max(STOPPED_FRACTION * every_s, MIN_STOPPED_S)


def inspect_resource(
    take_sample: Callable[[float], StoppedSample | None],
    duration_s: float,
    is_examined: Callable[[], bool] = lambda: False,
    sleep: Callable[[float], None] = time.sleep,
) -> ProbeResult:
    """Return a bad result if a resource's processes are stopped in every sample, and do not run in between.

    `take_sample` may use the output of commands that began after the given time. It returns None unless the processes
    are stopped. A tool that limits CPU use with SIGSTOP can make them appear stopped in every sample.
    """
    spacing_s = duration_s / STOPPED_SAMPLES
    first_seen: dict[int, ProcessActivity] = {}
    description = ""
    started_at = time.monotonic()
    for number in range(1, STOPPED_SAMPLES + 1):
        after = time.monotonic()
        sleep(max(started_at + number * spacing_s - after, spacing_s / 2))
        if number == STOPPED_SAMPLES:
            if is_examined():  # the core dump of a large server takes longer than an inspection
                return INCONCLUSIVE
            after = time.monotonic()  # such a tool may have just finished
        sample = take_sample(after)
        if sample is None:
            return INCONCLUSIVE
        description = sample.description
        for pid, process in sample.processes.items():
            if process.is_stopped and _has_run(first_seen.setdefault(pid, process), process):
                return INCONCLUSIVE
    # As in a secondary check, there is no startup time, because a stopped server does not come up.
    return ProbeResult(BAD, description, is_load_independent=True)


def inspect_server(server: MonitoredServer, within_s: float) -> ProbeResult:
    """Send the monitor's request again, and return a bad result if the server's processes show that it hangs.

    The processes are read before the request is sent, so a server that merely accepts the connection has run.
    """
    before = server.read_processes()
    if not any(process.is_stopped for process in before.values()) and not _is_quiet(before, server):
        return INCONCLUSIVE
    waited_s = max(SILENT_FRACTION * within_s, MIN_STOPPED_S)
    result = server.check(waited_s)
    if not result.may_hang or server.is_examined():
        return INCONCLUSIVE
    after = server.read_processes()
    stopped = find_stopped_server(before, after, waited_s)
    if stopped:
        return ProbeResult(
            BAD,
            msg(
                "{text}, and process {stopped} is stopped, by a signal or a debugger", text=result.text, stopped=stopped
            ),
        )
    if has_any_run(before, after) or not _is_quiet(after, server):
        return INCONCLUSIVE
    result = server.check(IDLE_TIMEOUTS * within_s)
    if not result.may_hang or server.is_examined():
        return INCONCLUSIVE
    after = server.read_processes()
    if has_any_run(before, after) or not _is_quiet(after, server):
        return INCONCLUSIVE
    return ProbeResult(
        BAD, msg("{text}, and none of its processes has run although the host is idle", text=result.text)
    )


def find_stopped_server(before: Processes, after: Processes, waited_s: float) -> int:
    """Return the pid of a process that has been stopped all the time and keeps the server from answering, or 0.

    A debugger on one worker, or a suspended job of an operator's shell, does not keep a server from answering.
    """
    lasting = [pid for pid in before if pid in after]
    cpu_s = sum(after[pid].usage.cpu_s - before[pid].usage.cpu_s for pid in lasting)
    if cpu_s >= BUSY_FRACTION * waited_s:
        return 0
    parents = {process.parent for process in after.values()}
    is_frozen = not has_any_run(before, after)
    for pid in sorted(lasting):
        has_stayed_stopped = before[pid].is_stopped and after[pid].is_stopped and not _has_run(before[pid], after[pid])
        if has_stayed_stopped and not after[pid].has_terminal and (is_frozen or pid in parents):
            return pid
    return 0


def has_any_run(before: Processes, after: Processes) -> bool:
    """Return whether a process has started, exited, used a processor, or is waiting for one or for a disk."""
    return set(before) != set(after) or any(
        _has_run(before[pid], process) or not (process.is_sleeping or process.is_stopped)
        for pid, process in after.items()
    )


def _has_run(before: ProcessActivity, after: ProcessActivity) -> bool:
    return before.usage.runs != after.usage.runs or abs(after.usage.cpu_s - before.usage.cpu_s) > _ROUNDING_S


def _is_quiet(processes: Processes, server: MonitoredServer) -> bool:
    return bool(processes) and all(process.is_sleeping for process in processes.values()) and server.is_host_idle()
