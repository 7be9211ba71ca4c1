"""The problems of replicated datasets. Missing evidence is never health."""

from types import SimpleNamespace

import pytest

from sundog.config.model import ReplicaRoute
from sundog.core.ledger.ledger import GroupEntry
from sundog.core.ledger.replicas import ReplicaRecord
from sundog.health import replica_problems
from sundog.health.problem import sort_worst_first
from sundog.language import PSEUDO
from sundog.language.translation import translate
from sundog.replication.duties import CopyReport, CopyState, FaultCode, FullCopyProgress, ReplicationFault
from unit.replica_statuses import FULL_POOL, WITH_KEPT_DATA, replica

BEHIND = {"in_step": False, "lag_s": 47.0}
UNREACHABLE = ReplicationFault(FaultCode.UNREACHABLE, "no connection")
NO_ZSTD = ReplicationFault(FaultCode.PROPERTY_REJECTED, "n2: cannot set compression=zstd", "upgrade the pool")
HOURLY = {"in_step": False, "manual_nodes": ("n2",), "route": ReplicaRoute(3600, 0)}
CASES = [
    ({**HOURLY, "lag_s": 3000}, []),
    ({**HOURLY, "lag_s": 4000}, ["replica-behind"]),
    ({**HOURLY, "up": ("n1",), "fault": UNREACHABLE}, ["replica-behind"]),
    ({}, []),
    ({"in_step": False, "max_loss_s": 0}, []),
    (BEHIND, ["replica-behind"]),
    ({**BEHIND, "max_loss_s": 0}, ["replica-behind"]),
    ({**BEHIND, "lag_s": None}, ["replica-behind"]),
    ({"in_step": False, "max_loss_s": 0, "report_age_s": 100}, ["replica-behind"]),
    ({**BEHIND, "full_copy": FullCopyProgress(1, 2)}, ["replica-behind"]),
    ({"fault": FULL_POOL}, ["replica-failing"]),
    ({**BEHIND, "fault": FULL_POOL}, ["replica-failing", "replica-behind"]),
    ({**BEHIND, "copy": CopyReport(CopyState.FOREIGN)}, ["replica-foreign-data", "replica-behind"]),
    ({**BEHIND, "fault": ReplicationFault(FaultCode.FOREIGN_DATA)}, ["replica-foreign-data", "replica-behind"]),
    ({"source_copy": CopyReport(CopyState.FOREIGN)}, []),
    ({"silent_s": 60}, ["replicad-down"]),
    ({"copy": CopyReport()}, ["replica-unknown"]),
    ({"damaged": ("web",)}, []),  # pool-data-errors reports it
    ({"copy": WITH_KEPT_DATA}, ["replica-kept-data"]),
    ({"copy": CopyReport(CopyState.COMPLETE, skipped_properties=NO_ZSTD)}, ["replica-property-skipped"]),
]


def problems(up=("n1", "n2"), outdated=(), **changes):
    ledger = SimpleNamespace(members={node: SimpleNamespace(joined=True) for node in up}, maintenance={})
    ledger.groups = {"web": GroupEntry(replica=ReplicaRecord("tank/web", 5.0, outdated=outdated))}
    status = replica(**changes)
    return sort_worst_first(one for node in up for one in replica_problems.find_node_problems(node, [status], ledger))


@pytest.mark.parametrize("changes, codes", CASES)
def test_each_trouble_has_its_code_and_names_the_standby(changes, codes):
    found = problems(**changes)
    assert [(one.code, one.node, one.planned) for one in found] == [(code, "n2", False) for code in codes]
    for one in found:
        assert one.remedy and translate(one.message, PSEUDO) != one.message


@pytest.mark.parametrize("detail, shown", [("n2: out of space", "out of space"), ("n1: I/O error", "n1: I/O error")])
def test_a_failure_names_each_host_once(detail, shown):
    (problem,) = problems(fault=ReplicationFault(FaultCode.FAILED, detail))
    assert problem.message == f"replication of group web fails on n2: {shown}"


def test_problems_give_the_cause_and_the_next_step():
    (failing,) = problems(fault=FULL_POOL)
    assert FULL_POOL.detail in failing.message and failing.remedy == FULL_POOL.remedy
    (kept,) = problems(copy=WITH_KEPT_DATA)
    for choice in ("drill web --kept", "replica restore web", "replica discard web"):
        assert f"'sundog {choice} DATASET --node n2'" in kept.remedy


def test_a_standby_that_is_down_is_only_behind():
    assert [one.code for one in problems(up=["n1"], fault=UNREACHABLE, **BEHIND)] == ["replica-behind"]


def test_the_lag_is_rounded_down_so_that_a_report_rarely_changes():
    messages = [problems(in_step=False, lag_s=lag_s, bytes_behind=lag_s << 20)[0].message for lag_s in range(5, 3600)]
    assert messages[47 - 5].endswith("at least 40 s of writes (40 MiB)")
    assert messages[-1].endswith("at least 50 min of writes (3.0 GiB)")
    assert len(set(messages)) < 60


def test_a_pause_is_planned_work_until_it_may_have_been_forgotten():
    assert [problems(paused=True, in_step=False, lag_s=lag_s)[0].planned for lag_s in (60, 4000)] == [True, False]
    groups = {name: SimpleNamespace(replica=object()) for name in ("web", "db")}
    entries = {name: GroupEntry(replica=ReplicaRecord("tank/x", 5, paused=name == "web")) for name in groups}
    evidence = SimpleNamespace(cluster=SimpleNamespace(groups=groups), ledger=SimpleNamespace(groups=entries))
    assert [(one.code, one.group, one.planned) for one in replica_problems.find_pauses(evidence)] == [
        ("replica-paused", "web", True)
    ]


def test_a_standby_that_lacks_an_offline_change_is_advised_to_sync():
    assert "'sundog replica sync web'" in problems(outdated=("n2",), **BEHIND)[0].remedy
