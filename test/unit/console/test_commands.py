"""Every `sundog` command is available in the console, or the manual explains why not."""

import re
from pathlib import Path

from sundog.cli.main import sundog
from sundog.console.pages import HERE


def test_each_command_is_in_a_script_or_among_those_that_need_a_shell():
    scripts = "".join(path.read_text(encoding="utf-8") for path in HERE.glob("static/**/*.js"))
    shown = re.findall(r'(?:commandLine\("|\["|"sundog |callOperation\(cluster.name, "|"group", ")([a-z]+)"', scripts)
    manual = (Path(__file__).parents[3] / "docs/reference/console-pages.md").read_text(encoding="utf-8")
    excused = re.findall(r"`([a-z]+)`", manual.partition("| needs a shell |")[2].partition("\n\n")[0])
    assert set(sundog.list_commands(None)) - {*shown, *excused} == set()
