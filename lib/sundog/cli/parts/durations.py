"""Parses durations on the command line, which are written as in the configuration."""

from __future__ import annotations

from collections.abc import Iterable
from typing import TYPE_CHECKING

import click
from click.core import ParameterSource

from sundog.config.fields import BadValue, Duration
from sundog.procedures.session import longest_limit_s

if TYPE_CHECKING:
    from sundog.control.replies.groups import GroupStatus

#: Ten years: longer than any wait, and within the range of every clock and socket timeout.
_LONGEST_S = 3660 * 86400.0


def parse_seconds(context: click.Context, option: click.Parameter, value: str) -> float:
    """Parse a duration with its unit, and return it in seconds. One that no timer can hold is shortened."""
    try:
        return min(Duration.parse(value).seconds, _LONGEST_S)
    except BadValue as error:
        raise click.BadParameter(str(error), context, option) from error


def timeout_extension_s(groups: Iterable[GroupStatus]) -> float:
    """Return the seconds to add to the default --timeout: the longest total of resource timeouts among these groups.

    An explicit --timeout is not extended.
    """
    context = click.get_current_context(silent=True)
    if context is None or context.get_parameter_source("timeout") is not ParameterSource.DEFAULT:
        return 0.0
    return longest_limit_s(groups)
