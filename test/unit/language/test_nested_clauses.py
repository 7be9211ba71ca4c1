"""The reason of a failed start has a semicolon within parentheses, and stays whole in both languages."""

import re

import pytest

from sundog.cli.explain import format_method_log
from sundog.cli.parts.availability_table import render_availability
from sundog.core.placement.group_placement import describe_verdict
from sundog.language.translation import translate
from sundog.messages import msg_plural

FAILURE = "failed here once (server: start command /bin/sh failed with status 1; see its output in the log: svcs -L x)"
REMEDY = "to clear the failure, run 'sundog group clear app'"


def test_only_the_remedy_follows_the_parentheses_of_a_verdict():
    assert describe_verdict(["n2", "n3"], f"{FAILURE}; {REMEDY}") == f"n2, n3 ({FAILURE}); {REMEDY}"


@pytest.mark.translation
def test_the_command_translates_the_lines_below_its_first(monkeypatch):
    monkeypatch.setenv("LC_ALL", "ja_JP.UTF-8")
    log = {"method": "start", "resource": "server", "node": "n1", "lines": [], "result": "", "logged": "", "file": ""}
    standbys = {"ready": [], "not_ready": {"n2": msg_plural("failed here once", "failed here {count} times", 1)}}
    figures = dict.fromkeys(("since", "percent", "unmeasured", "unplanned_s", "planned_s", "failovers"), 0)
    text = format_method_log(log) + render_availability([{"group": "app", "standbys": standbys, **figures}])
    assert not re.search("failed|cannot|UNPLANNED", translate(text))
