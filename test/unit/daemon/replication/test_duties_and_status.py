"""From the core's orders to the service's duties, and from its reports to the status and to `--accept-loss`."""

from dataclasses import replace

import pytest

from sundog.core.ledger.ledger import GroupEntry, Ledger
from sundog.core.ledger.replicas import ReplicaRecord
from sundog.core.messages.replicas import ReplicaOrder
from sundog.daemon.replication.accept_replica_loss import choose_copy
from sundog.daemon.replication.peer_reports import NodeReplicas
from sundog.daemon.replication.replica_status import build_replica_status
from sundog.daemon.replication.translation import build_duty
from sundog.errors import NotPermitted
from sundog.replication import duties
from sundog.replication.duties import CopyReport, CopyState, TimelineEnd
from unit.config.test_replicas import SHOP, config, read

ORDER = ReplicaOrder("shop", "source", "n1", 4, ("n2",), is_active=True)
RECORD = ReplicaRecord("tank/shop", 5.0, "n1")
OLD, NEW = (CopyReport(CopyState.COMPLETE, created=time, history=(TimelineEnd(1, time),)) for time in (100, 200))
ORIGINAL = CopyReport(CopyState.FOREIGN)


@pytest.mark.parametrize(
    ("keys", "addresses"),
    [("", ("10.0.0.2", "10.1.0.2")), (", link: private", ("10.1.0.2",)), (", link: data", ("10.2.0.2",))],
)
def test_data_travels_only_over_the_named_link(keys, addresses):
    duty = build_duty(read(config(SHOP + keys)).cluster, "n1", ORDER)
    assert duty.peers == (duties.ReplicaPeer("n2", addresses, 3126),)
    assert duty.addresses == tuple(f"{address[:-1]}1" for address in addresses)


def test_a_switchover_does_not_wait_for_the_schedule():
    cluster = read(config(f"{SHOP}, every: 1h")).cluster
    assert build_duty(cluster, "n1", ORDER).every_s == 3600
    assert build_duty(cluster, "n1", replace(ORDER, is_catching_up=True)).every_s < 1


def test_an_order_for_a_removed_group_gives_no_duty():
    assert build_duty(read(config(SHOP)).cluster, "n1", replace(ORDER, group="gone")) is None


def status_of(record, **messages):
    cluster = read(config(f"{SHOP}, max_loss: 5s")).cluster
    ledger = Ledger(groups={"shop": GroupEntry(replica=record)})
    return build_replica_status(cluster.groups["shop"], ledger, cluster.timing, messages.get)


def message(silent_s=0.0, **fields):
    return NodeReplicas(
        (duties.ReplicaReport("shop", "tank/shop", duties.ReplicaRole.NONE, "n1", 4, **fields),), silent_s
    )


def test_a_fault_in_an_old_report_is_not_shown_as_current():
    old = message(copy=CopyReport(CopyState.COMPLETE, fault=duties.ReplicationFault(duties.FaultCode.NO_SPACE))), 31.0
    copy = status_of(RECORD, n2=old)["copies"]["n2"]
    assert (copy["condition"], copy["last_condition"], copy["cause"]) == ("unknown", "failing", None)

    standby = duties.StandbyReport("n2", fault=duties.ReplicationFault(duties.FaultCode.UNREACHABLE))
    copy = status_of(RECORD, n1=(message(standbys=(standby,)), 0.0), n2=old)["copies"]["n2"]
    assert (copy["condition"], copy["cause"]["code"]) == ("failing", "unreachable")


def test_status_joins_the_reports_of_source_and_standby_and_states_their_age():
    full = duties.ReplicationFault(duties.FaultCode.NO_SPACE, "tank is full")
    standby = duties.StandbyReport("n2", 7, -12.0, 4, 4096, duties.FullCopyProgress(1, 2), full)
    own = CopyReport(CopyState.PARTIAL, kept=(duties.KeptDataset("tank/shop.sundog/kept-1", 9, 0),))
    status = status_of(RECORD, n1=(message(0.5, standbys=(standby,)), 3.0), n2=(message(copy=own), 0.0))
    assert (status["source"], status["in_step"], status["age_s"]) == ("n1", [], 3.5)
    assert status["copies"]["n2"] == {
        "manual": False,
        "every_s": 1.0,
        "max_loss_s": 5.0,
        "tolerated_lag_s": 2.3,
        "role": "standby",
        "state": "partial",
        "condition": "failing",
        "in_step": False,
        "lag_s": 12.0,
        "lag_bytes": 4096,
        "full_copy": {"sent_bytes": 1, "total_bytes": 2},
        "cause": {"code": "no-space", "detail": "tank is full", "remedy": ""},
        "skipped_properties": None,
        "kept": [
            {"name": "tank/shop.sundog/kept-1", "used_bytes": 9, "created": "1970-01-01T00:00:00Z", "diverged": None}
        ],
        "age_s": 0.0,
    }


def test_missing_reports_are_shown_as_unknown_and_a_silent_service_as_a_cause():
    status = status_of(RECORD, n2=(NodeReplicas((), 60.0), 0.0))
    assert status["age_s"] is None
    assert [(copy["state"], copy["lag_s"]) for copy in status["copies"].values()] == [("unknown", None)] * 2
    assert status["copies"]["n2"]["cause"]["code"] == "no-service"


@pytest.mark.parametrize(
    ("record", "copies", "is_named", "chosen"),
    [
        (RECORD, {"n2": OLD, "n3": NEW}, False, "n3"),
        (RECORD, {"n1": NEW, "n2": OLD}, False, None),
        (replace(RECORD, final={"n2": 7}), {"n2": OLD}, True, None),
        (replace(RECORD, in_step=("n2",)), {"n2": OLD, "n3": NEW}, False, None),
        (replace(RECORD, in_step=("n2",)), {"n2": OLD}, True, "n2"),
        (replace(RECORD, source="", is_original=True), {"n2": ORIGINAL}, True, "n2"),
        (RECORD, {"n1": ORIGINAL}, True, "n1"),
    ],
)
def test_consent_goes_to_the_newest_copy_and_only_where_it_is_needed(record, copies, is_named, chosen):
    assert choose_copy("shop", record, copies, is_named) == chosen


@pytest.mark.parametrize(
    ("record", "copies", "is_named"),
    [
        (replace(RECORD, source="", is_original=True), {"n1": ORIGINAL, "n2": ORIGINAL}, False),
        (RECORD, {"n2": ORIGINAL}, True),
        (RECORD, {"n2": CopyReport(CopyState.PARTIAL)}, True),
        (RECORD, {}, False),
    ],
)
def test_consent_never_picks_foreign_or_partial_data(record, copies, is_named):
    with pytest.raises(NotPermitted):
        choose_copy("shop", record, copies, is_named)


def test_a_damaged_standby_is_not_shown_as_in_step():
    damaged = replace(message(copy=NEW), damaged=("shop",))
    status = status_of(replace(RECORD, in_step=("n2",)), n1=(damaged, 0.0), n2=(damaged, 0.0))
    source, standby = status["copies"].values()
    assert (source["condition"], standby["condition"], status["in_step"]) == ("source", "failing", [])
    assert standby["cause"]["code"] == "damaged" and "replica rebuild shop --node n2" in standby["cause"]["remedy"]


def test_a_rewound_source_can_be_named_for_consent():
    record = replace(RECORD, source="n1", timeline=7, reached={"n1": 50})
    for txg, chosen in ((50, None), (49, "n1")):
        copy = CopyReport(CopyState.COMPLETE, 1, was_source=True, history=(TimelineEnd(7, txg),))
        assert choose_copy("db", record, {"n1": copy}, is_named=True) == chosen
