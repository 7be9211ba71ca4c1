"""Monitor type `process`: counts the processes of one program, either in one zone or in the global zone."""

from typing import Annotated, NamedTuple

from sundog.config.monitor_fields import Count
from sundog.messages import msg
from sundog.monitor.parts.check_errors import CheckFailed
from sundog.monitor.parts.connection import CheckContext
from sundog.monitor.parts.host_checks import ProgramName, list_pids
from sundog.monitor.parts.linux_checks import list_linux_pids

TITLE = "process count"
EXAMPLE = "{type: process, name: httpd, least: 2, most: 500}"


class Params(NamedTuple):
    name: Annotated[ProgramName, "the program's exact name"]
    least: Annotated[Count, "bad when fewer are running"] = Count("1")
    most: Annotated[Count, "bad when more are running"] = Count("100000")


def probe(p: Params, call: CheckContext) -> str:
    return _judge(p, len(list_pids(call, p.name)))


def probe_on_linux(p: Params, call: CheckContext) -> str:
    return _judge(p, len(list_linux_pids(p.name)))


def _judge(p: Params, count: int) -> str:
    if not int(p.least) <= count <= int(p.most):
        raise CheckFailed(
            msg(
                "{count} {name} processes are running, expected {least} to {most}",
                count=count,
                name=p.name,
                least=p.least,
                most=p.most,
            )
            if int(p.most) < 100000
            else msg(
                "{count} {name} processes are running, expected at least {least}",
                count=count,
                name=p.name,
                least=p.least,
            )
        )
    return msg("{count} running", count=count)
