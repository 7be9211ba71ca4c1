"""A command that another cluster manager has is answered with Sundog's own."""

import re

import pytest

from sundog.cli.main import run


@pytest.mark.parametrize(
    "typed",
    ["help", "version", "group switch db", "group freeze db", "node evacuate n1", "replica status", "site failback"],
)
def test_the_suggested_command_exists(typed, capsys):
    assert run(typed.split()) == 2
    (suggested,) = re.findall("Did you mean 'sundog ([^']+)'", capsys.readouterr().err)
    assert run([*suggested.split(), "--help"]) == 0
