"""Durations on the command line, written as in the configuration."""
import click

from sundog.config.fields import BadValue, Duration


def seconds(context: click.Context, option: click.Parameter, value: str) -> float:
    """A duration with its unit."""
    try:
        return Duration.parse(value).seconds
    except BadValue as error:
        raise click.BadParameter(str(error), context, option) from error
