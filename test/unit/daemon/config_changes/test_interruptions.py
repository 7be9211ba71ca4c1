"""Restarts and drains: groups come back online whichever node dies, and move as the preview said."""

from dataclasses import replace

import pytest

from simulation.group_rules import with_rules
from sundog.control.rights import Denied, Rights, check_affected_groups
from sundog.core.cause import codes
from sundog.core.messages import effects, events
from sundog.core.messages.requests import (
    BeginMaintenance,
    EndMaintenance,
    MoveGroup,
    OfflineGroup,
    OfflineGroups,
    OnlineGroup,
    OnlineGroups,
    QueryStandbys,
    RestartGroup,
    StopCluster,
)
from sundog.core.placement.constraints import NodeConditions
from sundog.daemon.config_changes.group_request_preview import simulate_drain
from unit.core.instant_cluster import CLUSTER, effects_of
from unit.core.test_maintenance import PATCHING, Site

ONE = {"uses": {"cpu": 1}}


class Shop(Site):
    in_use = ()

    def __init__(self, cpus=9, **groups):
        self.cluster = with_rules(CLUSTER, groups, {"cpu": cpus})
        super().__init__()
        self.run(5.0)

    def submit(self, name, event):
        if isinstance(event, events.Deactivated) and event.group in self.in_use:
            event = replace(event, ok=False, reason="a shell", aborted=True)
        return super().submit(name, event)


@pytest.mark.parametrize(
    "node, death", [("n1", Site.dies), ("n3", Site.dies), ("n3", lambda shop, node: shop.restart_daemon(node, {}))]
)
def test_groups_come_back_when_the_coordinator_dies_that_stopped_them_for_a_change(node, death):
    shop = Shop(db={"nodes": ["n2"]}, web={"after": ["db"]})
    shop.ask(MoveGroup("web", "n2"))
    shop.ask(OfflineGroup("db", restarter=node))
    assert shop.run(5.0).owners == ["db offline n2", "web offline n2"]
    assert not shop.ask(BeginMaintenance(PATCHING))[0]
    death(shop, node)
    assert shop.run(5.0).owners == ["db online n2", "web online n2"]


@pytest.mark.parametrize(
    "stop, code", [(OfflineGroup("web"), codes.OFFLINE_REQUESTED), (StopCluster(), codes.CLUSTER_STOPPED)]
)
def test_group_stopped_by_operator_during_change_stays_offline(stop, code):
    shop = Shop(web={})
    shop.ask(OfflineGroup("web", restarter="n3"))
    shop.ask(stop)
    shop.ask(OnlineGroup("web", "n1", restarter="n3"))
    assert (shop.dies("n3").entry().state, shop.entry().cause.code) == ("offline", code)


def test_batch_stop_and_start_are_one_ledger_change_each():
    shop = Shop(db={}, web={"after": ["db"]}, mail={"nodes": ["n1", "n2"]})
    assert shop.ask(OfflineGroups(("db", "mail", "web"), restarter="n3"))[0]
    assert [shop.run(2.0).entry(name).restarter for name in ("db", "mail", "web")] == ["n3"] * 3
    assert shop.ask(OnlineGroups({"db": "n2", "mail": "n3", "web": "n3"}, restarter="n3"))[0]
    assert shop.run(3.0).owners == ["db online n2", "mail offline n1", "web online n3"]
    assert len(shop.nodes["n2"].ledger.recent_requests) == 2


def test_group_keeps_its_capacity_during_restart():
    shop = Shop(1, db={"nodes": ["n1"], **ONE}, web={"nodes": ["n1"], **ONE})
    shop.ask(OfflineGroup("db", restarter="n3"))
    shop.run(2.0).ask(OnlineGroup("db", "n1", restarter="n3"))
    shop.ask(RestartGroup("db"))
    assert shop.run(2.0).owners == ["db online n1", "web offline None"] and shop.entry("db").epoch == 3


@pytest.mark.parametrize("in_use, epochs", [((), [2, 3]), (("db",), [1, 3]), (("web",), [1, 2])])
def test_one_request_restarts_a_group_and_its_dependents_where_they_ran(in_use, epochs):
    shop = Shop(db={}, web={"after": ["db"]})
    shop.ask(MoveGroup("web", "n3"))
    shop.in_use = in_use
    assert shop.ask(RestartGroup("db"))[0]
    assert shop.run(3.0).owners == ["db online n1", "web online n3"]
    assert [shop.entry(name).epoch for name in ("db", "web")] == epochs
    with pytest.raises(Denied, match="also stops web"):
        check_affected_groups(
            "ann", Rights(groups=frozenset({"db"})), {"request": "restart", "group": "db"}, shop.cluster.groups
        )


@pytest.mark.parametrize("what", [{}, {"group": "web"}, {"node": "n1"}])
def test_a_group_that_could_not_start_again_is_not_restarted(what):
    shop = Shop(web={"nodes": ["n1"]})
    shop.ask(BeginMaintenance(PATCHING, **what))
    assert "would not start again" in shop.ask(RestartGroup("web"))[1] and not shop.stopped


def test_drain_matches_its_preview():
    shop = Shop(3, a=ONE, b={**ONE, "together": ["a"]}, c=ONE, d={"nodes": ["n1"]}, e={"nodes": ["n2"], **ONE})
    targets, stays = simulate_drain(shop.cluster, NodeConditions(), shop.nodes["n2"].ledger, "n1")
    assert list(targets.items()) == [("c", "n2"), ("a", "n3"), ("b", "n3")] and stays == {"d": "n1 (it is drained)"}
    shop.ask(BeginMaintenance(PATCHING, node="n1"))
    shop.run(4.0)
    assert {name: shop.entry(name).owner for name in shop.stopped} == targets


@pytest.mark.parametrize("asker", ["n1", "n2"])
def test_leader_reports_groups_without_standby_at_once(asker):
    shop = Shop(1, db={"nodes": ["n1", "n2"], **ONE}, web={"nodes": ["n3", "n2"], **ONE})

    def alone(ask):
        shop.submit(asker, events.Requested(ask, QueryStandbys()))
        return effects_of(effects.AnswerRequest, shop.run(0.01).done[asker])[-1].findings.verdicts

    assert alone("first") == {}
    shop.ask(MoveGroup("web", "n2"))
    shop.run(2.0)
    assert alone("second") == {"db": "n2 (not enough cpu is free)"}


def test_drain_spares_partner_of_blocked_group_until_requested_again():
    shop = Shop(db={}, web={"together": ["db"]})
    shop.in_use = ("db",)
    shop.ask(BeginMaintenance(PATCHING, node="n1"))
    assert shop.run(5.0).owners == ["db online n1", "web online n1"] and shop.stopped.count("web") == 1
    assert "partners would have to move" in shop.ask(RestartGroup("web"))[1]
    shop.in_use = ()
    shop.ask(BeginMaintenance(PATCHING, node="n1"))
    assert shop.run(3.0).owners == ["db online n2", "web online n2"]


def test_resume_refuses_unknown_name_and_lists_remaining_maintenance():
    shop = Shop(web={})
    assert shop.ask(EndMaintenance(node="n9")) == (False, "there is no node n9")
    shop.ask(BeginMaintenance(PATCHING, node="n3"))
    shop.ask(BeginMaintenance(PATCHING))
    longer = replace(shop.nodes["n2"].ledger.maintenance[""], reason="more patches")
    assert shop.ask(BeginMaintenance(longer))[1].endswith("this replaces: patching (ann on n1)")
    assert shop.ask(EndMaintenance("web"))[1].endswith("still in maintenance: the cluster")
    assert shop.ask(EndMaintenance())[1].endswith("still in maintenance: node n3")
