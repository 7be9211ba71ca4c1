"""The console's JavaScript keeps the line length of the Python code, and uses its problem codes."""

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


def test_every_headline_belongs_to_a_problem_code():
    script = (HERE / "static/views/alarms.js").read_text(encoding="utf-8")
    codes = set(re.findall(r'^  "([a-z-]+)": \(', script, re.MULTILINE))
    assert codes and codes <= set(PROBLEM_TYPES)
