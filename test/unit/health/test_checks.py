"""The problems that a node derives from its check results, and how another node reads its report."""

import json

import pytest

from sundog.config.model import Cluster, Group, Monitor, Resource
from sundog.core.cause import codes
from sundog.core.group.service_verdict import CheckEvidence, Stoppage, Verdict, assess_service
from sundog.core.ledger.ledger import Ledger
from sundog.core.ledger.maintenance import MaintenanceRecord, record_key
from sundog.core.messages.check_result import BAD, CheckResult
from sundog.core.messages.service_assessment import ServiceAssessment
from sundog.health import evidence_codec, health_check_problems
from sundog.health.evidence import FenceTest, NodeReport
from sundog.health.group_problems import describe_online_group
from sundog.health.problem import Problem
from sundog.health.service_state import read_verdict

PAGE = Monitor("page", "http", (), "app")
WEB = Group("web", ("n1",), (Resource("app", "task", (), ()),), monitors=(PAGE,))


def row(state, **more):
    return {"state": state, "said": "so it says", "for_s": 1.0, **more}


def paused(*names):
    return Ledger(maintenance={record_key(name): MaintenanceRecord("upgrade", "ann", 1) for name in names})


@pytest.mark.parametrize(
    ("page", "maintenance", "online_s", "expected"),
    [
        (row("good"), (), 900, []),
        (row("bad"), (), 900, []),  # the group's verdict reports it
        (row("bad", acts=False), (), 900, [("check-failed", False)]),
        (row("bad"), ("web.page",), 900, [("check-failed", True)]),
        (row("bad"), ("web.app",), 900, [("check-failed", True)]),
        (row("bad"), ("web",), 900, [("check-failed", True)]),
        (row("unknown"), (), 900, [("check-unknown", False)]),
        (row("unknown"), (), 5, [("check-unknown", True)]),
        (row("waiting"), (), 900, []),
        (row("waiting", for_s=900.0), (), 5, []),
        (row("waiting", for_s=900.0), (), 900, [("check-unknown", False)]),
        (row("good", warning="96 % full"), (), 900, [("check-warning", False)]),
    ],
)
def test_the_problems_of_a_checks_result(page, maintenance, online_s, expected):
    found = health_check_problems.find_result_problems(WEB, "n1", paused(*maintenance), {"page": page}, online_s)
    assert [(one.code, one.planned) for one in found] == expected


FAILED_PAGE = CheckEvidence("page", result=CheckResult(BAD, "so it says"), is_confirmed_bad=True)


def stoppage(code, is_paused=False):
    return Stoppage(codes.Cause(code, resource="app"), is_paused)


@pytest.mark.parametrize(
    ("stoppages", "checks", "expected"),
    [
        ([], [], None),
        ([], [FAILED_PAGE], ("group-unhealthy", False)),
        ([stoppage(codes.RESOURCE_FAILED)], [], ("group-unhealthy", False)),
        ([stoppage(codes.RESOURCE_IN_TRANSITION)], [], ("group-in-transition", False)),
        ([stoppage(codes.RESOURCE_FAILED, is_paused=True)], [], None),
    ],
)
def test_the_problem_of_an_online_group(stoppages, checks, expected):
    found = assess_service(ServiceAssessment(), stoppages, checks)
    problem = describe_online_group("web", "n1", read_verdict(Verdict(found.state, found.cause, 0)))
    assert (problem and (problem.code, problem.planned)) == expected


@pytest.mark.parametrize(
    ("state", "maintenance", "expected"),
    [
        ("good", (), []),
        ("bad", (), [("host-monitor-failed", False)]),
        ("unknown", (), [("check-unknown", False)]),
        ("bad", (".page",), [("check-failed", True)]),
    ],
)
def test_the_problems_of_a_monitor_of_the_host(state, maintenance, expected):
    cluster = Cluster("shop", "key", {}, {}, {}, monitors=(PAGE,))
    found = health_check_problems.find_host_monitor_problems(cluster, "n1", paused(*maintenance), {"page": row(state)})
    assert [(one.code, one.planned) for one in found] == expected


def test_a_report_arrives_as_it_was_sent_and_a_problem_of_a_later_version_is_not_dropped():
    known = Problem("check-unknown", "web.page", "n1", "no result", "test it", "web", True)
    report = NodeReport(
        (known,),
        ("w1",),
        ("disk1",),
        (("n2", "private"),),
        (FenceTest("n2", "ipmi", "", False),),
        {"web": {"app": "maintenance"}},
        True,
    )
    plain = json.loads(json.dumps(report._asdict()))
    assert evidence_codec.read_report(plain) == report
    plain["problems"] = [["fan-failed", "fan0", "n1", "a fan stands still", "replace it", None, False, 0, "more"]]
    (later,) = evidence_codec.read_report({**plain, "more": 1}).problems
    assert (later.severity, later.message) == ("unknown", "a fan stands still")
