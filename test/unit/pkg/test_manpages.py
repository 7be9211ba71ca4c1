"""The manual pages are formatted correctly by mandoc(1), which man(1) uses on illumos."""

import re
import runpy
import subprocess
from pathlib import Path

import pytest

from sundog.cli.main import SUBCOMMANDS
from sundog.codes import CODES
from sundog.kinds import ALERTS, FENCES, MONITORS
from sundog.resource import RESOURCES

pytestmark = pytest.mark.full

MAN = runpy.run_path(str(Path(__file__).parents[3] / "pkg/manpages.py"))
NAMED = {
    "sundog": [f"sundog {name}" for name in SUBCOMMANDS],
    "sundogd": list(CODES),
    "sundog-cluster.yaml": [name for family in (RESOURCES, MONITORS, FENCES, ALERTS) for name in family.names()],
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
