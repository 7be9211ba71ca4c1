"""command: a program of the operator's own, told by its environment and, as JSON, on its standard input."""
import json
from typing import Annotated, NamedTuple

from sundog.alert import Message
from sundog.config.fields import Command
from sundog.errors import SundogError
from sundog.solaris.run import run

TITLE = "command"
EXAMPLE = "{type: command, run: /opt/site/bin/page-somebody}"
_WITHIN_S = 60.0


class Params(NamedTuple):
    run: Annotated[Command, "what is run, as root, by /bin/sh; status 0 says that it is told"]


def send(p: Params, message: Message) -> None:
    told = {"CLUSTER": message.cluster, "INCIDENT": message.incident, "NUMBER": message.number,
            "KINDS": " ".join(message.kinds), "SEVERITY": message.severity, "HEADLINE": message.headline}
    done = run(["/usr/bin/env", *(f"SUNDOG_{name}={value}" for name, value in told.items()), "/bin/sh", "-c", p.run],
               timeout_s=_WITHIN_S, input=json.dumps(message.as_json()), most=1 << 16)
    if not done.ok:
        how = f"did not end within {_WITHIN_S:g} s" if done.timed_out else f"ended with status {done.rc}"
        raise SundogError(f"the command {Command.told(p.run)} {how}", done.last_line)
