"""The console's JavaScript keeps the line length of the Python code, and knows all of its problem codes."""

import re

from sundog.console.pages import HERE
from sundog.health.problem_codes import PROBLEM_TYPES

MAX_LINE_LENGTH = 120


def test_no_line_of_a_script_is_too_long():
    scripts = [path for path in HERE.glob("static/**/*.js") if "vendor" not in path.relative_to(HERE).parts]
    too_long = [
        f"{path.relative_to(HERE)}:{number}"
        for path in scripts
        for number, line in enumerate(path.read_text(encoding="utf-8").splitlines(), 1)
        if len(line) > MAX_LINE_LENGTH
    ]
    assert scripts and too_long == []


def test_every_problem_code_has_its_alarm():
    script = (HERE / "static/views/alarms.js").read_text(encoding="utf-8")
    assert sorted(re.findall(r'^  "([a-z-]+)": \[', script, re.MULTILINE)) == sorted(PROBLEM_TYPES)
