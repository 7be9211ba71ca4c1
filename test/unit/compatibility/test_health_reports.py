"""This version and the last release read each other's health reports."""

import json
import subprocess
import sys

import pytest

from sundog.health.evidence import NodeReport
from sundog.health.evidence_codec import read_report
from sundog.health.problem import Problem
from sundog.health.problem_codes import PROBLEM_TYPES
from unit.compatibility.releases import COMMITS

pytestmark = pytest.mark.slow

PEER = """
import json, sys
sys.path.insert(0, sys.argv[1])
from sundog.health.evidence_codec import read_report
from sundog.health.problem import sort_worst_first
report = read_report(json.load(sys.stdin))
for problem in sort_worst_first(report.problems):
    problem.as_json(0, 0)
print(json.dumps(report._asdict()))
"""


def test_a_released_peer_keeps_the_message_of_every_problem(library_of):
    library = library_of(max(COMMITS))
    problems = tuple(Problem(code, "tank", "n1", code, "") for code in PROBLEM_TYPES)
    report = NodeReport(problems, system_uuid="4214a3c8", refused_accounts=("5c2e8f1a7b30",), hypervisor="kvm")
    reply = subprocess.check_output(
        [sys.executable, "-I", "-c", PEER, library], input=json.dumps(report._asdict()), text=True
    )
    codes = {problem.message: problem.code for problem in read_report(json.loads(reply)).problems}
    assert codes.keys() == PROBLEM_TYPES.keys()
    assert codes["pool-data-errors"] == "pool-data-errors"
