"""The catalogue of problem codes, its page in the manual, and the code that reports problems agree."""

import re
from pathlib import Path

from sundog.health.problem_codes import PROBLEM_TYPES, SEVERITIES

TOP = Path(__file__).parents[3]


def test_the_manual_has_every_code_as_the_catalogue_has_it():
    page = (TOP / "docs/reference/health.md").read_text(encoding="utf-8").partition("## Problem codes")[2]
    assert re.findall(r"(?m)^\| `.*", page) == [
        f"| `{code}` | {one.severity} | {one.subject} | {one.meaning} | "
        f"{'incident' if one.incident else f'{one.alert_after_s:g} s'} |"
        for code, one in PROBLEM_TYPES.items()
    ]


def test_every_code_is_reported_somewhere_and_no_other():
    packages = ("config", "health", "daemon/health_reports", "pacemaker", "alertd")
    sources = [path for package in packages for path in (TOP / "lib/sundog" / package).glob("*.py")]
    reported = {
        code
        for path in sources
        for code in re.findall(r'\b(?:Problem|UnacceptedRisk)\(\s*"([^"]+)"', path.read_text("utf-8"))
    }
    assert reported == PROBLEM_TYPES.keys()


def test_the_catalogue_is_sorted_worst_first():
    severities = [one.severity for one in PROBLEM_TYPES.values()]
    assert severities == sorted(severities, key=SEVERITIES.index)
