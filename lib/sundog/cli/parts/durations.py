"""Durations on the command line, written as in the configuration."""

from typing import Any, Iterable, Mapping

import click
from click.core import ParameterSource

from sundog.config.fields import BadValue, Duration


def seconds(context: click.Context, option: click.Parameter, value: str) -> float:
    """A duration with its unit."""
    try:
        return Duration.parse(value).seconds
    except BadValue as error:
        raise click.BadParameter(str(error), context, option) from error


def extension_s(groups: Iterable[Mapping[str, Any]]) -> float:
    """What a --timeout that was left out grows by: the time limits of the resources of these groups of a status."""
    context = click.get_current_context(silent=True)
    if context is None or context.get_parameter_source("timeout") is not ParameterSource.DEFAULT:
        return 0.0
    return max((float(group.get("limits_s", 0.0)) for group in groups), default=0.0)
