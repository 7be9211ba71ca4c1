"""The option --comment of the commands that create a configuration version."""

from collections.abc import Callable
from typing import Any

import click

from sundog.control.client import MAX_COMMENT_LENGTH
from sundog.messages import msg


def comment_option(handler: Callable[..., Any]) -> Callable[..., Any]:
    return click.option(
        "--comment",
        default="",
        metavar="TEXT",
        callback=_check_length,
        help="The reason for the change, which 'sundog rollback --list' shows.",
    )(handler)


def _check_length(context: click.Context, option: click.Parameter, value: str) -> str:
    if len(value) > MAX_COMMENT_LENGTH:
        raise click.BadParameter(
            msg(
                "it has {count} characters; the limit is {limit}",
                count=len(value),
                limit=MAX_COMMENT_LENGTH,
            ),
            context,
            option,
        )
    return value
