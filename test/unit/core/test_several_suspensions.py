"""A `resume` ends the suspension of its own caller, and leaves those of others."""

from dataclasses import replace
from itertools import permutations

import pytest

from sundog.core.lead.maintenance import begin_or_end
from sundog.core.ledger import formats
from sundog.core.ledger._suspensions import MAX_SUSPENSIONS, list_active
from sundog.core.ledger.ledger import GroupEntry, Ledger
from sundog.core.ledger.maintenance import MaintenanceRecord, find_failover_block
from sundog.core.messages import request_codec
from sundog.core.messages.requests import BeginMaintenance, EndMaintenance, RequestEnvelope
from sundog.core.placement.constraints import NodeConditions
from sundog.net.codec import pack, unpack
from unit.core.instant_cluster import CLUSTER

OPERATOR = MaintenanceRecord("upgrade", "root", 10, 1000, caller="n1 terminal 100 100 101")
JOB = MaintenanceRecord("backup", "root", 10, 5000, caller="n1 job 200 201 202")


class Leader:
    """Passes each request and each ledger through its encoding."""

    def __init__(self, *records, ledger_format=formats.NEWEST):
        self.ledger = Ledger(format=ledger_format, groups={"web": GroupEntry(wanted="offline")})
        for record in records:
            self.ask(BeginMaintenance(record, "web"))

    def ask(self, request):
        sent = request_codec.encode(RequestEnvelope("n1:1", request))
        received = request_codec.decode(unpack(type(sent), pack(sent))).request
        outcome = begin_or_end(received, CLUSTER, self.ledger, NodeConditions())
        self.ledger = unpack(Ledger, pack(outcome.ledger))
        return [one.reason for one in list_active(self.ledger.maintenance.get("group web"))]

    def resume(self, caller, by="root", which="own", reason=""):
        return self.ask(EndMaintenance("web", record=MaintenanceRecord(reason, by, 20, caller=caller), which=which))


@pytest.mark.parametrize("is_job_first", [False, True])
@pytest.mark.parametrize(
    ("job", "resuming"),
    [
        pytest.param("n1 job 200 201 202", "n1 job 200 201 203", id="one script"),
        pytest.param("n1 job 200 201 202", "n2 job 300 301 302", id="two hooks"),
        pytest.param("n1 terminal 100 110 111", "n1 terminal 100 110 112", id="started in the operator's shell"),
        pytest.param("n1 terminal 100 110 111", "n1 terminal 100 100 110", id="the shell execs its last command"),
        pytest.param("", "", id="control socket"),
    ],
)
def test_job_leaves_the_suspension_of_an_operator(job, resuming, is_job_first):
    records = [OPERATOR, replace(JOB, caller=job)]
    leader = Leader(*(reversed(records) if is_job_first else records))
    assert leader.resume(resuming) == ["upgrade"]
    assert leader.resume("n3 terminal 400 400 401") == []


def test_operator_leaves_the_suspension_of_a_job():
    assert Leader(OPERATOR, JOB).resume("n2 terminal 400 400 401") == ["backup"]


def test_repeated_or_late_resume_ends_no_other_suspension():
    operator = replace(OPERATOR, until=9000, caller="n1 job 100 100 101")
    repeated = Leader(operator, JOB)
    late = Leader(operator, JOB)
    assert repeated.resume(JOB.caller) == late.ask(EndMaintenance("web", expired_at=JOB.until)) == ["upgrade"]
    for leader in (repeated, late):
        assert leader.resume(JOB.caller) == ["upgrade"]
        assert leader.resume("n1 job 400 400 401") == []


def test_unknown_caller_leaves_the_longest_protection():
    for records in permutations([replace(OPERATOR, caller="n1 job 100 100 101"), JOB]):
        assert Leader(*records).resume("n1 job 400 400 401") == ["backup"]


@pytest.mark.parametrize("renewal", [{"reason": "step 2"}, {"caller": "n2 job 300 301 302"}])
def test_program_that_suspends_twice_needs_one_resume(renewal):
    leader = Leader(JOB, replace(JOB, until=100, **renewal))
    assert leader.ledger.maintenance["group web"].until == 100
    assert leader.resume("n3 job 400 400 401") == []


def test_anybody_ends_a_single_suspension():
    assert Leader(OPERATOR).resume(JOB.caller, by="bob") == Leader(JOB).resume("") == []


def test_user_cannot_pose_as_the_caller_of_another_account():
    assert Leader(replace(JOB, by="ann"), OPERATOR).resume(OPERATOR.caller, by="ann") == ["upgrade"]


def test_operator_ends_all_or_a_chosen_one():
    assert Leader(OPERATOR, JOB).resume(OPERATOR.caller, which="all") == []
    assert Leader(OPERATOR, JOB).resume(OPERATOR.caller, which="reason", reason="backup") == ["upgrade"]


def test_group_fails_over_only_if_every_suspension_allows_it():
    leader = Leader(OPERATOR, replace(JOB, fails_over=True))
    assert find_failover_block(leader.ledger.maintenance, "web").reason == "upgrade"
    assert leader.resume(OPERATOR.caller) == ["backup"]
    assert find_failover_block(leader.ledger.maintenance, "web") is None


def test_many_runs_of_jobs_neither_fill_the_ledger_nor_displace_the_operator():
    leader = Leader(OPERATOR)
    for run in range(200, 230):
        job = replace(JOB, reason=f"backup {run}", caller=f"n1 job {run} {run} 1")
        leader.ask(BeginMaintenance(job, "web"))
        assert leader.resume(job.caller) == ["upgrade"]
    assert len(leader.ledger.maintenance["group web"].others) == MAX_SUSPENSIONS - 1


def test_user_who_suspends_too_often_loses_an_own_suspension():
    tenant = [replace(JOB, reason=str(n), by="ann", caller=f"n1 job {n} {n} {n}") for n in range(MAX_SUSPENSIONS)]
    assert "upgrade" in Leader(*tenant[1:], OPERATOR).ask(BeginMaintenance(tenant[0], "web"))
