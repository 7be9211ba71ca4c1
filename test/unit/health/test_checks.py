"""The problems that a node derives from its check results, and how another node reads its report."""

import json

import pytest

from sundog._compat.health import find_group_check_problems
from sundog.config.model import Cluster, Group, Monitor, Resource
from sundog.core.ledger.ledger import Ledger
from sundog.core.ledger.maintenance import MaintenanceRecord, record_key
from sundog.health import evidence_codec, health_check_problems
from sundog.health.evidence import FenceTest, NodeReport
from sundog.health.problem import Problem

PAGE = Monitor("page", "http", (), "app")
WEB = Group("web", ("n1",), (Resource("app", "task", (), ()),), monitors=(PAGE,))


def row(state, **more):
    return {"state": state, "said": "so it says", "for_s": 1.0, **more}


def paused(*names):
    return Ledger(maintenance={record_key(name): MaintenanceRecord("upgrade", "ann", 1) for name in names})


@pytest.mark.parametrize(
    ("state", "page", "maintenance", "online_s", "expected"),
    [
        ("online", row("good"), (), 900, []),
        ("online", row("bad"), (), 900, [("group-unhealthy", False)]),
        ("maintenance", row("good"), (), 900, [("group-unhealthy", False)]),
        ("offline*", row("good"), (), 900, [("group-in-transition", False)]),
        ("online", row("bad", acts=False), (), 900, [("check-failed", False)]),
        ("online", row("bad"), ("web.page",), 900, [("check-failed", True)]),
        ("disabled", row("bad"), ("web.app",), 900, [("check-failed", True)]),
        ("disabled", row("bad"), ("web",), 900, [("check-failed", True)]),
        ("online", row("unknown"), (), 900, [("check-unknown", False)]),
        ("online", row("unknown"), (), 5, [("check-unknown", True)]),
        ("online", row("waiting"), (), 900, []),
        ("online", row("waiting", for_s=900.0), (), 5, []),
        ("online", row("waiting", for_s=900.0), (), 900, [("check-unknown", False)]),
        ("online", row("good", warning="96 % full"), (), 900, [("check-warning", False)]),
    ],
)
def test_the_problems_of_an_online_group(state, page, maintenance, online_s, expected):
    found = find_group_check_problems(WEB, "n1", paused(*maintenance), {"app": state}, {"page": page}, online_s)
    assert [(one.code, one.planned) for one in found] == expected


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
