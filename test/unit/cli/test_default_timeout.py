"""The default --timeout is extended by the timeouts of the resources; an explicit one is not."""

import click
import pytest
from click.testing import CliRunner

from sundog.cli.parts.durations import timeout_extension_s


@pytest.mark.parametrize(("arguments", "printed"), [([], "7200.0"), (["--timeout", "5m"], "0.0")])
def test_only_the_default_timeout_is_extended(arguments: list[str], printed: str) -> None:
    @click.command()
    @click.option("--timeout", default="5m")
    def command(timeout: str) -> None:
        click.echo(timeout_extension_s([{"limits_s": 7200.0}, {}]))

    assert CliRunner().invoke(command, arguments).output.strip() == printed
