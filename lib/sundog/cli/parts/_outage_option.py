"""The option --accept-outage of the commands for planned work."""

from collections.abc import Callable
from typing import Any

import click

from sundog.cli.parts.command_context import Session
from sundog.messages import msg

OVERRIDE = msg("to go on without that repair, add --accept-outage")


def outage_option[Handler: Callable[..., Any]](command: Handler) -> Handler:
    """Add the option. It is stored in the session, whose `consent` the requests pass on."""

    def remember(context: click.Context, _: click.Parameter, value: bool) -> None:
        context.ensure_object(Session).accepts_outage = value

    return click.option(
        "--accept-outage",
        is_flag=True,
        expose_value=False,
        callback=remember,
        help="Go on even if an application that serves now is known not to start again.",
    )(command)
