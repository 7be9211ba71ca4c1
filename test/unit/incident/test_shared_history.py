"""Every node lists the same incidents with the same IDs and times.

Each incident is closed, and planned work opens none.
"""

import random
from dataclasses import replace

import pytest

from sundog.core.cause import codes
from sundog.core.cause.codes import Cause
from sundog.core.ledger.ledger import Ledger, Member
from sundog.core.ledger.maintenance import MaintenanceRecord, record_key
from sundog.daemon._history import history_store
from sundog.daemon._history.recent_outages import SETTLE_S
from sundog.incident import history_merge
from sundog.incident.downtime_statistics import read_outages
from unit.components import make_history_store
from unit.incident.history_cluster import NAMES, Cluster, Node

HANGS = Cause(codes.FAILOVER, "n2", resource="sql", monitor="query", detail="no answer")
ASKED = Cause(codes.MOVE_REQUESTED, "n2")
NO_NODE = Cause(codes.NO_NODE, detail="no disks")
DRAINED = {record_key(node="n1"): MaintenanceRecord("patches", "root", 0)}
HOURS_S = 3 * 3600


@pytest.fixture
def cluster(tmp_path):
    cluster = Cluster(tmp_path)
    yield cluster
    cluster.close()


def on_n2(cluster):
    cluster.move("db", "n2", ASKED)
    cluster.now += 1000


def test_a_node_that_was_down_lists_the_power_cut_as_the_others_do_and_its_own_id_resolves(cluster):
    cluster.cut_power("n1", "n2")
    (before,) = cluster.incidents()
    cluster.now += 300
    cluster.bring_back("n1")
    (own_view,) = cluster["n1"].incidents()
    assert own_view["id"] != before["id"] and own_view["late"]
    (after,) = cluster.incidents()
    assert [after[name] for name in ("id", "began", "ended")] == [before[name] for name in ("id", "began", "ended")]
    assert (after["groups"][0]["away_s"], after["late"], after["headline"]) == (
        4.0,
        False,
        "db failed over to n2; n1 is back",
    )
    assert cluster.incidents(wanted=own_view["id"]) == [after]
    assert cluster["n1"].moves() == cluster["n2"].moves() and cluster["n1"].moves()[-1]["away_s"] == 4.0


def test_a_node_that_joins_later_gets_the_history_and_adds_nothing_to_it(cluster, monkeypatch):
    monkeypatch.setattr(history_store, "PAGE_BYTES", 1000)
    cluster.cut_power("n1", "n2")
    before = cluster.incidents()
    cluster.nodes["n4"] = Node(cluster, "n4")
    cluster.bring_back("n4", reboot=False)
    assert cluster.incidents() == before and len(before) == 1


@pytest.mark.parametrize("seed", range(6))
def test_the_histories_agree_whatever_each_node_has_missed(cluster, seed):
    draw = random.Random(seed)
    owner = "n1"
    for _ in range(6):
        cluster[draw.choice(NAMES)].wall_offset_s = draw.uniform(-HOURS_S, HOURS_S)
        dead = owner
        owner = draw.choice([name for name in NAMES if name != owner])
        cluster.cut_power(dead, owner)
        cluster.now += 100
        cluster.bring_back(dead)
        cluster[dead].fetches(cluster[cluster.leader])
        cluster[draw.choice(NAMES)].fetches(cluster[draw.choice(NAMES)])
        cluster.now += 100
    found = cluster.incidents()
    assert [(one["groups"][0]["away_s"], one["lasted_s"]) for one in found] == [(4.0, 1.0)] * 6
    assert [int(one["id"]) for one in found] == sorted({int(one["id"]) for one in found})


@pytest.mark.parametrize(
    ("owner_s", "leader_step_s"), [(0, 0), (HOURS_S, 0), (-HOURS_S, 0), (0, -HOURS_S), (0, HOURS_S)]
)
def test_downtime_counts_from_the_last_good_result_whatever_the_clocks_show(cluster, owner_s, leader_step_s):
    on_n2(cluster)
    cluster["n2"].wall_offset_s = owner_s
    cluster["n2"].says("RESOURCE-ILL", "db", failing_s=60.5, resource="sql", monitor="query")
    cluster.merge()
    cluster["n1"].wall_offset_s = leader_step_s
    cluster.move("db", "n3", HANGS, takes_s=3.0)
    (one,) = cluster.incidents()
    assert (one["groups"][0]["away_s"], one["lasted_s"], one["began"] < one["ended"]) == (64.0, 64.0, True)
    assert one["headline"] == "health check db.query failed on n2; db failed over to n3"
    assert {round(cluster[name].moves()[-1]["away_s"], 1) for name in NAMES} == {64.0}
    for _ in range(3):
        cluster.now += SETTLE_S
        cluster["n1"].looks("n1")
    assert cluster["n1"].told[-1][0] == "GROUP-BACK" and "64.0 s" in cluster["n1"].told[-1][2]


def test_a_refused_stop_is_not_logged_as_a_return(cluster):
    cluster.group("db", "stopping", ASKED, target="n2")
    cluster.group("db", "online", Cause(codes.STOP_ABORTED, detail="in use"), target=None)
    assert "GROUP-BACK" not in [entry[0] for entry in cluster["n1"].told]


def test_the_time_of_a_suspension_is_no_downtime(cluster):
    cluster.commit(maintenance={record_key("db.query"): MaintenanceRecord("patches", "root", 0)})
    cluster.now += 500
    cluster.commit(maintenance={})
    cluster.now += 2
    cluster["n1"].says("RESOURCE-ILL", "db", failing_s=400, resource="sql", monitor="query")
    cluster["n1"].says("RESOURCE-WELL", "db", resource="sql")
    assert cluster.incidents()[0]["groups"][0]["away_s"] == 2.0


def test_an_incident_keeps_its_id_when_restarts_end_in_a_failover(cluster):
    on_n2(cluster)
    cluster["n2"].says("RESOURCE-ILL", "db", resource="sql")
    (opened,) = cluster.incidents()
    cluster.now += 200
    cluster.move("db", "n3", HANGS)
    (closed,) = cluster.incidents()
    assert closed["id"] == opened["id"] and closed["ended"] and not opened["ended"]


def test_a_power_cut_is_not_blamed_on_a_restart_that_helped_just_before(cluster):
    on_n2(cluster)
    cluster["n2"].says("RESOURCE-ILL", "db", failing_s=10, resource="sql")
    cluster["n2"].says("RESOURCE-WELL", "db", resource="sql")
    (restart,) = cluster.incidents()
    cluster.now += 40
    cluster.cut_power("n2", "n3")
    first, second = cluster.incidents()
    assert first == restart
    assert (second["headline"], second["groups"][0]["away_s"]) == ("db failed over to n3; n2 is down", 4.0)


def test_an_incident_keeps_its_id_when_the_lost_owner_brings_earlier_entries(cluster):
    on_n2(cluster)
    cluster["n2"].says("RESOURCE-ILL", "db", failing_s=10, resource="sql")
    cluster.cut_power("n2", "n3")
    (before,) = cluster.incidents()
    cluster.bring_back("n2")
    (after,) = cluster.incidents()
    assert (after["id"], before["groups"][0]["away_s"], after["groups"][0]["away_s"]) == (before["id"], 4.0, 11.0)


def test_a_standby_that_was_cut_off_closes_its_incident_and_lengthens_no_other(cluster):
    cluster["n3"].looks("n1")
    cluster.commit(members=cluster.without("n3"))
    cluster.now += 31
    cluster["n3"].looks("")
    (opened,) = cluster["n3"].incidents()
    assert (opened["headline"], opened["ended"]) == ("n3 has no quorum", None)
    cluster.move("db", "n2", ASKED)
    cluster.now += 60
    cluster.bring_back("n3", reboot=False)
    closed, lost, moved = cluster.incidents(planned=True)
    assert (closed["id"], closed["headline"], closed["lasted_s"]) == (opened["id"], "n3 had lost quorum", 61.5)
    assert (lost["headline"], moved["groups"][0]["away_s"]) == ("n3 is back", 1.5)
    assert (closed["lasted"], lost["lasted"]) == ("62 s", "-")


def test_groups_are_down_from_the_loss_of_quorum(cluster):
    cluster["n3"].looks("n1")
    members = cluster.without("n1")
    cluster.now += 30
    cluster["n3"].looks("")
    cluster.now += 570
    cluster.start("db", "n2", Cause(codes.NODE_SILENT, "n1"), members=members, force=True)
    cluster["n3"].looks("n2")
    quorum, failover = cluster.incidents()
    assert quorum["ended"] and failover["groups"][0]["away_s"] == 601.0


def test_the_loss_of_quorum_ends_although_the_node_that_reported_it_has_died(cluster):
    cluster.commit(members=cluster.without("n3"))
    cluster["n3"].looks("n1")
    cluster.now += 30
    cluster["n3"].looks("")
    cluster["n2"].fetches(cluster["n3"])
    assert [one["leaderless"] for one in cluster.incidents()] == ["n3", ""]
    cluster.now += 30
    cluster["n2"].looks("n1")
    assert [one["lasted_s"] for one in cluster.incidents() if one["id"].endswith("quorum")] == [30.0]


def test_new_coordinator_closes_the_incidents_that_its_predecessor_left_open(cluster):
    cluster["n2"].looks("n1")
    for monitor in ("disk", "swap"):
        cluster["n2"].says("HOST-MONITOR-BAD", monitor=monitor)
    cluster.present.remove("n2")
    cluster.now += 30
    cluster["n2"].looks("")
    assert [one["ended"] for one in cluster["n2"].incidents()] == [None] * 3
    cluster["n2"].bad_monitors = ["swap"]
    cluster.now += 30
    cluster.bring_back("n2")
    assert [bool(one["ended"]) for one in cluster.incidents()] == [True, False, True]


def test_the_removal_of_a_node_closes_its_incidents(cluster):
    cluster["n3"].says("HOST-MONITOR-BAD", monitor="disk")
    cluster.merge()
    cluster.commit(members=cluster.without("n3"))
    assert [one["kinds"] for one in cluster.incidents()] == [["down"], ["host-lost"]]
    cluster.commit(members={name: cluster.ledger.members[name] for name in ("n1", "n2")})
    disk, lost = cluster.incidents()
    assert (disk["kinds"], lost["kinds"], lost["headline"], lost["todo"]) == (["well"], ["well"], "n3 is removed", [])


@pytest.mark.parametrize(
    "end",
    [
        lambda cluster: cluster.group("db", "offline", Cause(codes.REMOVED)),
        lambda cluster: cluster.commit(groups={}),
        lambda cluster: cluster.group("db", "offline", NO_NODE, wanted="offline"),
        lambda cluster: cluster.group("web", "offline", Cause(codes.CLUSTER_STOPPED), wanted="stopped"),
    ],
)
def test_incident_ends_when_its_group_is_no_longer_wanted(cluster, end):
    cluster.group("db", "offline", NO_NODE)
    (opened,) = cluster.incidents()
    end(cluster)
    (closed,) = cluster.incidents()
    assert (opened["ended"], closed["id"], bool(closed["ended"])) == (None, opened["id"], True)


def test_a_first_start_that_was_reported_stays_an_incident_when_it_ends(cluster):
    cluster.group("web", "offline", NO_NODE)
    cluster.now += 120
    cluster.start("web", "n2", Cause(codes.NODE_AVAILABLE, "n2"))
    assert [bool(one["ended"]) for one in cluster.incidents()] == [True]


def drain(cluster):
    cluster.commit(maintenance=DRAINED)
    cluster.move("db", "n2", Cause(codes.DRAINED, "n1", detail="x; stays: y"))


def shut_down(cluster):
    cluster["n1"].chronicle.record_shutdown()
    cluster.move("db", "n2", Cause(codes.SHUTDOWN, "n1"))
    cluster.merge()


def shut_down_idle(cluster):
    on_n2(cluster)
    cluster["n1"].chronicle.record_shutdown()
    cluster.merge()


@pytest.mark.parametrize("prepare", [drain, shut_down, shut_down_idle])
def test_a_planned_reboot_is_no_incident_and_a_power_cut_after_it_is_one(cluster, prepare):
    prepare(cluster)
    cluster.commit(members=cluster.without("n1"))
    assert cluster.incidents() == []
    assert cluster.incidents(planned=True)[-1]["headline"] == "n1 is shut down"
    cluster.bring_back("n1")
    cluster.commit(maintenance={})
    cluster.move("db", "n1", Cause(codes.FAILBACK, "n1"))
    assert cluster.incidents() == []
    cluster.cut_power("n1", "n2")
    assert [one["headline"] for one in cluster.incidents()] == ["db failed over to n2; n1 is down"]


def test_a_planned_reboot_that_leaves_a_group_without_a_node_is_an_incident(cluster):
    cluster.group("db", "stopping", Cause(codes.SHUTDOWN_NO_NODE, "n1"), leaving=["n1"])
    cluster.group("db", "offline", NO_NODE, leaving=["n1"])
    (one,) = cluster.incidents()
    assert (one["asked"], one["ended"], one["headline"]) == (False, None, "db is down: no node can run it")


def test_the_shutdown_of_the_last_node_is_no_incident(cluster):
    cluster.group("db", "stopping", Cause(codes.SHUTDOWN_NO_NODE, "n1"), leaving=NAMES)
    cluster.group("db", "offline", NO_NODE, leaving=NAMES)
    assert cluster.incidents() == [] and cluster.incidents(planned=True)[0]["ended"]


def test_the_shutdown_of_one_node_after_the_other_is_no_incident(cluster):
    cluster.group("db", "stopping", Cause(codes.SHUTDOWN_NO_NODE, "n1"))
    cluster.group("db", "offline", Cause(codes.SHUTDOWN_NO_NODE, "n1"))
    for name in NAMES:
        cluster[name].chronicle.record_shutdown()
    cluster.now += 3600
    cluster.group("db", "offline", NO_NODE)
    cluster.start("db", "n1", Cause(codes.NODE_AVAILABLE, "n1"))
    assert cluster.incidents() == []


def test_a_shutdown_without_quorum_is_no_incident_when_the_cluster_boots_again(cluster):
    cluster["n1"].chronicle.record_shutdown()
    cluster["n1"].chronicle.record_stopped_groups(["db"])
    cluster.now += 3600
    cluster.start("db", "n2", Cause(codes.NODE_REBOOTED, "n1"), force=True)
    assert cluster.incidents() == []
    assert [one["headline"] for one in cluster.incidents(planned=True)] == ["db was taken offline as requested"]


def test_a_drained_node_that_dies_with_a_group_is_an_incident(cluster):
    cluster.commit(maintenance=DRAINED)
    cluster.cut_power("n1", "n2")
    assert [one["headline"] for one in cluster.incidents(planned=True)] == ["db failed over to n2; n1 is down"]


def test_a_switchover_beside_an_open_incident_stays_planned(cluster, monkeypatch):
    cluster.group("web", "offline", NO_NODE)
    cluster.move("db", "n2", ASKED)
    assert [[fared["group"] for fared in one["groups"]] for one in cluster.incidents()] == [["web"]]
    monkeypatch.setattr("time.time", cluster["n1"].clock.time_of_day)
    assert read_outages(str(cluster["n3"].folder))["outages"]["1d"]["db"] == {
        "failovers": 0,
        "planned_s": 1.5,
        "unplanned_s": 0.0,
    }


def test_a_timeline_has_nothing_from_before_its_group_was_created(cluster):
    cluster.cut_power("n1", "n2")
    cluster.now += 300
    cluster.start("web", "n2", Cause(codes.FIRST_START))
    cluster.group("db", "stopping", Cause(codes.OFFLINE_REQUESTED))
    cluster.group("db", "offline", Cause(codes.REMOVED))
    assert len(cluster["n3"].moves()) == 3
    cluster.now += 100
    cluster.group("db", "offline", NO_NODE)
    cluster.start("db", "n3", Cause(codes.NODE_AVAILABLE, "n3"))
    for group in ("web", "db"):
        (move,) = cluster["n3"].moves(group)
        assert (move["from"], move["away_s"], [one["kind"] for one in move["phases"]]) == (None, None, ["started"])


def test_all_nodes_keep_the_same_newest_records(cluster, monkeypatch):
    monkeypatch.setattr(history_merge, "MAX_RECORDS", 20)
    cluster.commit(members=cluster.without("n3"))
    for _ in range(20):
        cluster.move("db", "n2", HANGS)
        cluster.now += 100
    cluster.bring_back("n3")
    assert 5 <= len(cluster.incidents()) <= 7
    assert len({str(sorted(cluster[name].store.digests().items())) for name in NAMES}) == 1
    assert all(len((cluster[name].folder / "history").read_text().splitlines()) <= 45 for name in NAMES)


def test_incidents_of_a_ledger_that_was_lost_stay_apart_from_those_of_the_new_one(cluster):
    cluster.cut_power("n1", "n2")
    (old,) = cluster.incidents()
    node = cluster["n2"]
    node.chronicle.close()
    cluster.ledger = Ledger()
    node.ledger = Ledger()
    cluster.present = ["n2"]
    node.boot()
    cluster.commit(members={name: Member("new", 1, name) for name in NAMES})
    node.store = make_history_store(str(node.folder), "shop")
    node.store.load(new_ledger_at=(0, 1))
    cluster.start("db", "n1", Cause(codes.FIRST_START))
    members = {**cluster.ledger.members, "n1": replace(cluster.ledger.members["n1"], joined=False)}
    cluster.start("db", "n3", Cause(codes.NODE_SILENT, "n1"), members=members, force=True)
    assert [(one["id"], one["groups"][0]["node"]) for one in node.incidents()] == [
        (f"{old['id']}.old", "n2"),
        (old["id"], "n3"),
    ]
