"""Forecasts and configuration changes respect where a replicated group's data is."""

from dataclasses import replace
from datetime import UTC, datetime

import pytest

from sundog.config.diff import diff
from sundog.config.fields import Cidr
from sundog.config.model import Cluster, Group, LanLink, NodeSpec, ReplicaSpec, Resource, Timing
from sundog.core.cause.utc_times import format_utc
from sundog.core.group import exclusive_resources
from sundog.core.messages.frames import Heartbeat, LedgerIs
from sundog.core.messages.replicas import COMPLETE, LocalCopy, ReplicaBeat, StandbyLag
from sundog.core.placement import forecast, group_placement, standby_forecast, what_if
from sundog.core.placement.constraints import NodeConditions
from sundog.core.placement.survivor_forecast import ClusterCondition
from sundog.core.replica import lag_bound
from sundog.net.codec import pack_body, unpack_body

NODES = ("n1", "n2", "n3")


def cluster(max_loss_s=5.0):
    spec = ReplicaSpec("data", "tank/db", 1.0, max_loss_s)
    group = Group("db", NODES, (Resource("data", "zfs-replica", (), ()),), replica=spec)
    nodes = {name: NodeSpec(name, (f"10.0.0.{name[1]}",)) for name in NODES}
    return Cluster("test", "key", nodes, {"lan": LanLink("lan", "10.0.0.0/24")}, {"db": group})


def running(**changes):
    ledger = forecast.stable_ledger(cluster())
    entry = ledger.groups["db"]
    return ledger.with_group("db", replace(entry, replica=replace(entry.replica, **changes)))


def without_n1(configuration, ledger):
    return what_if.simulate_failures(configuration, NodeConditions(), ledger, ClusterCondition(), ["n1"])


@pytest.mark.parametrize("in_step, target", [(("n2", "n3"), "n2"), (("n3",), "n3"), ((), None)])
def test_a_forecast_fails_over_only_to_a_standby_in_step(in_step, target):
    result = without_n1(cluster(), running(in_step=in_step))
    assert (result["groups"]["db"]["to"], bool(result["notes"])) == (target, bool(target))


@pytest.mark.parametrize("max_loss_s, target", [(5.0, "n2"), (0.0, None)])
def test_a_forecast_from_the_configuration_alone_assumes_that_rounds_succeed(max_loss_s, target):
    configuration = cluster(max_loss_s)
    assert without_n1(configuration, forecast.stable_ledger(configuration))["groups"]["db"]["to"] == target


def with_private_link(network):
    """Return a cluster that replicates over the link "private". The group's address is in `network`."""
    plain = cluster()
    group = plain.groups["db"]
    address = Resource("ip", "ip", (), (Cidr(f"{network}.50/24"),))
    group = replace(group, resources=(*group.resources, address), replica=replace(group.replica, link="private"))
    links = {**plain.links, "private": LanLink("private", "10.1.0.0/24")}
    nodes = {name: NodeSpec(name, (f"10.0.0.{name[1]}", f"10.1.0.{name[1]}")) for name in NODES}
    return replace(plain, nodes=nodes, links=links, groups={"db": group})


@pytest.mark.parametrize(
    "failing, cut", [("private", "n2, n3"), ("n1:private", "n2, n3"), ("n3:private", "n3"), ("n3:lan", "")]
)
def test_a_forecast_says_which_standbys_a_failed_link_cuts_off(failing, cut):
    result = what_if.simulate_failures(
        with_private_link("10.0.0"), NodeConditions(), running(), ClusterCondition(), [failing]
    )
    notes = [note.partition(";")[0] for note in result["notes"]]
    assert (result["groups"]["db"]["to"], notes) == ("n1", [f"replication of db to {cut} stops"] if cut else [])


@pytest.mark.parametrize(
    "network, link, in_step, target",
    [("10.0.0", "lan", (), "n2"), ("10.1.0", "private", (), None), ("10.1.0", "private", ("n2",), "n2")],
)
def test_a_forecast_sends_no_final_round_over_a_failed_link(network, link, in_step, target):
    configuration = with_private_link(network)
    result = what_if.simulate_failures(
        configuration, NodeConditions(), running(in_step=in_step), ClusterCondition(), [f"n1:{link}"]
    )
    assert result["groups"]["db"]["to"] == target


def test_a_standby_that_only_follows_allows_a_switchover_but_is_no_standby():
    groups = cluster().groups
    ledger = running(in_step=(), following=("n2",))
    assert group_placement.objection(groups["db"], "n2", NodeConditions(), ledger) is None
    assert group_placement.objection(groups["db"], "n3", NodeConditions(), ledger) is not None
    assert "db" in standby_forecast.groups_without_standby(groups.values(), NodeConditions(), ledger)


def test_a_lapsed_consent_lets_no_dataset_be_adopted():
    ledger = running()
    entry = ledger.groups["db"]
    consented = replace(entry.replica, accepted="n2", is_original=True)
    for target, expected in (("n2", ("n2", True)), (None, ("", False))):
        record = (
            ledger.with_group("db", replace(entry, state="offline", target=target, replica=consented))
            .groups["db"]
            .replica
        )
        assert (record.accepted, record.is_original) == expected


def test_a_running_group_does_not_get_a_replica():
    new = cluster()
    old = replace(new, groups={"db": Group("db", NODES, (Resource("app", "exec", (), ()),))})
    both = replace(new.groups["db"], resources=(*old.groups["db"].resources, *new.groups["db"].resources))
    ledger = forecast.stable_ledger(old)
    for replica, live in ((None, {"db": ()}), (both.replica, {})):
        extended = replace(new, groups={"db": replace(both, replica=replica)})
        assert exclusive_resources.live_groups(diff(old, extended), extended, ledger) == live


@pytest.mark.parametrize("timeout_s", [0.5, 2.0, 30.0])
@pytest.mark.parametrize("every_s", [0.2, 1.0, 300.0])
def test_the_smallest_max_loss_keeps_a_standby_with_fast_rounds_in_step(every_s, timeout_s):
    least_s = Timing(timeout_s).smallest_max_loss_s(every_s)
    assert lag_bound.is_safely_within(least_s, every_s + 0.24, timeout_s, timeout_s)
    assert not lag_bound.is_safely_within(least_s, every_s + 0.4, timeout_s, timeout_s)


def test_records_and_reports_survive_the_wire():
    lags = {"n2": StandbyLag(0.5, 1.25, 4096), "n3": StandbyLag(None, fault="no-space")}
    beat = ReplicaBeat(
        "db",
        3,
        LocalCopy(COMPLETE, 2**64 - 1, True, 7, (5,), history=((2**64 - 1, 9),)),
        True,
        9.5,
        lags,
        {"n2": 2**63},
    )
    for body in (Heartbeat(1, 2.5, 3, "id", replicas=(beat,)), LedgerIs(running(final={"n2": 2**64 - 1}), (1, "n1"))):
        assert unpack_body(pack_body(body)) == body


def test_a_time_is_formatted_as_datetime_does():
    for seconds in (0, 951782400, 951868799, 4107542400, *range(1_700_000_000, 2_000_000_000, 7_654_321)):
        assert format_utc(seconds) == f"{datetime.fromtimestamp(seconds, UTC):%Y-%m-%d %H:%M:%S} UTC"


def test_a_forecast_starts_a_renamed_group_where_its_data_is():
    old = cluster()
    new = replace(old, groups={"shop": replace(old.groups["db"], name="shop", nodes=("n2", "n1"))})
    assert forecast.stable_ledger(new, running(in_step=(), following=())).groups["shop"].owner == "n1"


def test_a_partner_that_is_placed_first_goes_to_the_newest_copy():
    plain = cluster()
    rules = plain.groups["db"].rules
    groups = {
        "app": Group("app", NODES, (), rules=replace(rules, together=("db",))),
        "db": replace(plain.groups["db"], rules=replace(rules, together=("app",))),
    }
    ledger = running(is_final_over=True)
    ledger = ledger.with_group("db", replace(ledger.groups["db"], state="offline"))
    copies = {"n2": LocalCopy(COMPLETE, history=((1, 5),)), "n3": LocalCopy(COMPLETE, history=((1, 9),))}
    nodes = NodeConditions({"n1": "lost"}, copies={"db": copies})
    after, _ = forecast.run_forecast(replace(plain, groups=groups), nodes, ledger)
    assert {entry.owner for entry in after.groups.values()} == {"n3"}


@pytest.mark.parametrize(
    "nodes",
    [
        NodeConditions(relayed=("n1",)),
        NodeConditions(failing_copies=(("db", "n2"),)),
    ],
)
def test_a_group_leaves_for_a_standby_that_is_behind_only_if_a_final_round_can_reach_it(nodes):
    group = cluster().groups["db"]
    assert group_placement.objection(group, "n2", nodes, running(in_step=())) is not None
    entry = running(in_step=()).groups["db"]
    consented = replace(entry, target="n2", replica=replace(entry.replica, accepted="n2"))
    assert group_placement.objection(group, "n2", nodes, running().with_group("db", consented)) is None
    assert group_placement.objection(group, "n2", nodes, running()) is None
