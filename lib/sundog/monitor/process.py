"""process: do as many processes of a name run as should? In one zone, or of the host itself: never in all together."""

from typing import Annotated, NamedTuple

from sundog.monitor.parts.host import Program, pids
from sundog.monitor.parts.talk import Call
from sundog.monitor.parts.verdicts import NotServed
from sundog.monitor.parts.words import Count

TITLE = "processes of a name"
EXAMPLE = "{type: process, name: httpd, least: 2, most: 500}"


class Params(NamedTuple):
    name: Annotated[Program, "the program's name, whole"]
    least: Annotated[Count, "fewer are bad"] = Count("1")
    most: Annotated[Count, "more are bad"] = Count("100000")


def ask(p: Params, call: Call) -> str:
    count = len(pids(call, p.name))
    if not int(p.least) <= count <= int(p.most):
        raise NotServed(
            f"{count} processes {p.name} run, not {p.least} to {p.most}"
            if int(p.most) < 100000
            else f"{count} processes {p.name} run, not {p.least}"
        )
    return f"{count} run"
