"""The reason of a failed start has a semicolon within parentheses, and stays whole in both languages."""

import re

from sundog.core.placement.group_placement import describe_verdict
from sundog.language import translate_line

FAILURE = "failed here once (server: start command /bin/sh failed with status 1; see its output in the log: svcs -L x)"
REMEDY = "to clear the failure, run 'sundog group clear app'"


def test_only_the_remedy_follows_the_parentheses_of_a_verdict():
    assert describe_verdict(["n2", "n3"], f"{FAILURE}; {REMEDY}") == f"n2, n3 ({FAILURE}); {REMEDY}"


def test_every_level_is_translated():
    japanese = translate_line(f"group app is offline: no node can run it: n2, n3 ({FAILURE}); {REMEDY}", "ja")
    assert not re.search("failed|start|run|output", japanese) and "svcs -L x))" in japanese
