"""Monitor type `ping`: pings all targets in parallel, and checks that enough of them answer."""

from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from typing import Annotated, NamedTuple

from sundog.config.fields import Address
from sundog.config.monitor_fields import Count
from sundog.messages import msg
from sundog.monitor.parts.check_errors import CheckFailed, CheckInconclusive
from sundog.monitor.parts.connection import CheckContext
from sundog.monitor.parts.host_checks import run_command
from sundog.text import clean

TITLE = "ping targets"
EXAMPLE = "{type: ping, targets: [10.0.0.253, 10.0.0.254]}"
INSPECT_COMMAND = "dladm show-link; netstat -rn"
RESTARTS = 0
IS_COMPARED_WITH_PEERS = True
PING = "/usr/sbin/ping"
LINUX_PING = "/usr/bin/ping"
#: The errors with which ping(8) of iputils exits at once if there is no route, as after a link has gone down.
NO_ROUTE = ("Network is unreachable", "No route to host")


class Params(NamedTuple):
    targets: Annotated[tuple[Address, ...], "the addresses, at most 16"]
    least: Annotated[Count, "bad when fewer answer"] = Count("1")


def probe(p: Params, call: CheckContext) -> str:
    return _judge(p, call, _is_reachable)


def probe_on_linux(p: Params, call: CheckContext) -> str:
    return _judge(p, call, _is_reachable_on_linux)


def _judge(p: Params, call: CheckContext, is_reachable: Callable[[CheckContext, str], bool]) -> str:
    with ThreadPoolExecutor(len(p.targets)) as threads:
        alive = list(threads.map(lambda target: is_reachable(call, target), p.targets))
    silent = msg(
        "no answer from {targets}",
        targets=", ".join(target for target, answers in zip(p.targets, alive) if not answers),
    )
    if sum(alive) < int(p.least):
        raise CheckFailed(silent)
    if not all(alive):
        call.warn(silent)
    return msg("{answering} of {count} targets answer", answering=sum(alive), count=len(alive))


def _is_reachable(call: CheckContext, target: str) -> bool:
    # ping(8) sends once a second until its timeout, which must expire well before the monitor's.
    result = run_command(call, PING, target, str(max(1, int(call.within_s / 2))), inside=True)
    if result.rc not in (0, 1) or result.err.startswith("zlogin: "):
        raise CheckInconclusive(msg("ping cannot be run: {output}", output=clean(result.last_line, 200)), tells=True)
    return result.rc == 0


def _is_reachable_on_linux(call: CheckContext, target: str) -> bool:
    # With a deadline, ping(8) sends once a second until it has one reply.
    result = run_command(call, LINUX_PING, "-n", "-q", "-c", "1", "-w", str(max(1, int(call.within_s / 2))), target)
    if result.rc not in (0, 1) and not any(text in result.err for text in NO_ROUTE):
        raise CheckInconclusive(msg("ping cannot be run: {output}", output=clean(result.last_line, 200)), tells=True)
    return result.rc == 0


def find_key_conflict(params: Params, zone: str) -> str:
    if not 1 <= len(params.targets) <= 16:
        return msg("1 to 16 targets are required")
    return (
        ""
        if 1 <= int(params.least) <= len(params.targets)
        else msg("'least' must be 1 to {count}", count=len(params.targets))
    )
