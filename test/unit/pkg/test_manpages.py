"""The manual pages are formatted correctly by mandoc(1), which man(1) uses on illumos."""

import re
import runpy
import subprocess
from pathlib import Path

import click
import pytest

from sundog.cli.main import SUBCOMMANDS, sundog
from sundog.codes import CODES
from sundog.kinds import ALERTS, FENCES, MONITORS
from sundog.resource import RESOURCES

pytestmark = pytest.mark.full

MAN = runpy.run_path(str(Path(__file__).parents[3] / "pkg/manpages.py"))
NAMED = {
    "sundog": [f"sundog {name}" for name in SUBCOMMANDS],
    "sundogd": list(CODES),
    "sundog-cluster.yaml": [
        *(name for family in (MONITORS, FENCES, ALERTS) for name in family.names()),
        *(f"RESOURCE TYPE {name.upper()}\n" for name in RESOURCES.names()),
        *(key for name in RESOURCES.names() for key in RESOURCES.module(name).Params._fields),
    ],
}


def render_with_mandoc(roff):
    result = subprocess.run(["mandoc", "-man", "-Tascii", "-Wwarning"], input=roff, capture_output=True, text=True)
    assert (result.returncode, result.stderr) == (0, "")
    return re.sub(".\b", "", result.stdout)


@pytest.mark.parametrize("page", MAN["PAGES"], ids=lambda page: page.name)
def test_a_page_is_well_formed_and_complete(page):
    text = render_with_mandoc(MAN["roff"](page, "1.0", "2020-01-01"))
    assert [name for name in NAMED[page.name] if name not in text] == []


def test_text_that_looks_like_roff_stays_text():
    lines = MAN["convert_markdown"]("# T\n.so /etc/motd and `a\\fIb`\n```\n'br\n```")
    assert ".so /etc/motd and a\\fIb\n       'br" in render_with_mandoc("\n".join([".TH T 8 2020-01-01", *lines]))


def test_the_page_of_the_command_begins_with_a_description_and_daily_commands_that_exist():
    text = render_with_mandoc(MAN["roff"](MAN["PAGES"][0], "1.0", "2020-01-01"))
    assert re.findall(r"(?m)^[A-Z ]+$", text)[:5] == ["NAME", "SYNOPSIS", "DESCRIPTION", "DAILY COMMANDS", "COMMANDS"]
    lines = re.findall(r"`sundog ([^`]+)`", MAN["PAGES"][0].introduction)
    assert len(lines) > 5
    for line in lines:
        command, words = sundog, line.split()
        while isinstance(command, click.Group) and words:
            command = command.get_command(click.Context(command), words.pop(0))
        command.make_context("sundog", words)
