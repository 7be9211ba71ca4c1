"""command: runs the operator's own program, which gets the message in its environment and as JSON on standard input."""

import json
from typing import Annotated, NamedTuple

from sundog.alert import Message
from sundog.config.fields import Command

TITLE = "command"
EXAMPLE = "{type: command, run: /opt/site/bin/page-somebody}"
_TIMEOUT_S = 60.0


class Params(NamedTuple):
    run: Annotated[Command, "the command, which /bin/sh runs as root; exit status 0 means that the alert was delivered"]


def runs_command(params: Params) -> bool:
    return True


def send(params: Params, message: Message) -> None:
    from sundog.alert.parts import command_runner, sanitize

    message = sanitize.sanitized(message)
    variables = {
        "CLUSTER": message.cluster,
        "INCIDENT": message.incident,
        "NUMBER": message.number,
        "KINDS": " ".join(message.kinds),
        "SEVERITY": message.severity,
        "HEADLINE": message.headline,
        "SUBJECT": message.subject,
        "KEY": message.key,
        "RESOLVED": json.dumps(message.resolved),
    }
    argv = [
        "/usr/bin/env",
        *(f"SUNDOG_{name}={value}" for name, value in variables.items()),
        "/bin/sh",
        "-c",
        params.run,
    ]
    command_runner.run_to_success(
        Command.told(params.run),
        argv,
        json.dumps(message.as_json()),
        _TIMEOUT_S,
        command_runner.possible_secrets(params.run),
    )
