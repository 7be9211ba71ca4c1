"""The state of a service whose owner's report is late, missing or of another release."""

import json
from dataclasses import replace

import pytest

from sundog.config.model import Cluster, Group
from sundog.core.cause import codes
from sundog.core.cause.codes import Cause
from sundog.core.group.service_verdict import Verdict
from sundog.core.ledger.ledger import GroupEntry, Ledger, Member
from sundog.health import evidence_codec, group_problems
from sundog.health.evidence import Evidence, NodeReport
from sundog.health.group_problems import find_group_problems
from sundog.health.service_state import read_service

CLUSTER = Cluster("shop", "key", {}, {}, {"web": Group("web", ("n1",), ())})
EPOCH = 7


def report_verdict(state, code=codes.NONE, epoch=EPOCH):
    return NodeReport(verdicts={"web": Verdict(state, Cause(code), epoch)})


def build_evidence(report, cause=codes.MOVED):
    entry = GroupEntry("online", "n1", EPOCH).with_causes(Cause(cause, "n1"))
    ledger = Ledger(groups={"web": entry}, members={"n1": Member("boot", 1, "hostid")})
    reports = {}
    if report is not None:
        reports["n1"] = evidence_codec.read_report(json.loads(json.dumps(evidence_codec.write_report(report))))
    return Evidence(CLUSTER, ledger, "n2", True, None, reports)


@pytest.mark.parametrize(
    ("report", "cause", "state"),
    [
        (report_verdict("serving"), codes.MOVED, "serving"),
        (report_verdict("serving"), codes.UNHEALTHY, "failed"),
        (report_verdict("serving", epoch=EPOCH - 1), codes.MOVED, "unverified"),
        (NodeReport(verdicts={}), codes.MOVED, "unverified"),
        (NodeReport(verdicts={}), codes.FAILOVER, "failed"),
        (None, codes.MOVED, "unknown"),
        (report_verdict("of a later version"), codes.MOVED, "unknown"),
    ],
)
def test_the_state_of_an_online_group(report, cause, state):
    assert read_service("web", build_evidence(report, cause)).state == state


@pytest.mark.parametrize(
    ("state", "age_s", "severity"),
    [("starting", 299, "warning"), ("starting", 300, "critical"), ("offline", 9000, "warning")],
)
def test_only_a_long_planned_stop_or_start_is_critical(state, age_s, severity):
    evidence = build_evidence(NodeReport(verdicts={}))
    entry = GroupEntry(state, "n1", EPOCH).with_causes(Cause(codes.MOVED, "n1"))
    ledger = replace(evidence.ledger, groups={"web": entry})
    evidence = evidence._replace(ledger=ledger, interrupted_s={"web": age_s})
    (problem,) = find_group_problems(evidence)
    assert (problem.code, problem.severity, problem.planned) == ("group-in-transition", severity, severity == "warning")


def test_an_election_makes_the_state_unknown_but_ends_no_problem():
    evidence = build_evidence(report_verdict("failed", codes.RESOURCE_FAILED))._replace(leader=None)
    assert read_service("web", evidence).state == "unknown"
    assert [problem.code for problem in group_problems.find_group_problems(evidence)] == ["group-unhealthy"]


@pytest.mark.parametrize(
    ("entry", "cause", "rebooted", "alone", "state"),
    [
        (GroupEntry("stopping", "n1", EPOCH), codes.RESTART_REQUESTED, (), "", "interrupted"),
        (GroupEntry("stopping", "n1", EPOCH), codes.RESTART_REQUESTED, ("n1",), "", "failed"),
        (GroupEntry("offline", "n1", EPOCH), codes.RESTART_REQUESTED, ("n1",), "", "interrupted"),
        (GroupEntry("offline", "n1", EPOCH, force=True), codes.RESTART_REQUESTED, (), "", "failed"),
        (GroupEntry("starting", "n1", EPOCH, force=True), codes.NODE_REQUESTED, (), "", "failed"),
        (GroupEntry("starting", "n1", EPOCH, force=True), codes.NODE_REQUESTED, (), "n1", "interrupted"),
    ],
)
def test_a_restart_is_planned_until_its_owner_is_lost(entry, cause, rebooted, alone, state):
    evidence = build_evidence(None)
    ledger = replace(evidence.ledger, groups={"web": entry.with_causes(Cause(cause, "n1"))}, chosen_alone_by=alone)
    assert read_service("web", evidence._replace(ledger=ledger, rebooted=frozenset(rebooted))).state == state
