"""The option --comment of the commands that create a configuration version."""

from typing import Any, Callable

import click

from sundog.control.client import LONGEST_COMMENT


def comment_option(handler: Callable[..., Any]) -> Callable[..., Any]:
    return click.option(
        "--comment",
        default="",
        metavar="TEXT",
        callback=_check_length,
        help="The reason for the change, which 'sundog rollback --list' shows.",
    )(handler)


def _check_length(context: click.Context, option: click.Parameter, value: str) -> str:
    if len(value) > LONGEST_COMMENT:
        raise click.BadParameter(f"it has {len(value)} characters; the limit is {LONGEST_COMMENT}", context, option)
    return value
