"""Properties of placement and balancing, on randomly generated clusters."""

from dataclasses import replace

from hypothesis import HealthCheck, assume, given, settings
from hypothesis import strategies as st

from simulation.checks import placement_rules
from simulation.group_rules import with_rules
from sundog.config.model import Cluster, NodeSpec
from sundog.core.cause.codes import NODE_SILENT, Cause
from sundog.core.ledger._node_readiness import decode_by_node
from sundog.core.ledger.ledger import OFFLINE, ONLINE, STOPPING, Ledger
from sundog.core.placement import balance, forecast, scheduler, standby_forecast, state_transitions
from sundog.core.placement.constraints import NodeConditions
from sundog.core.placement.node_load import LoadIndex

NODES = ("n1", "n2", "n3", "n4")
BARE = Cluster("c", "key", {name: NodeSpec(name, ()) for name in NODES}, {}, {})
law = settings(max_examples=60, deadline=None, derandomize=True, suppress_health_check=list(HealthCheck))


@st.composite
def failures(draw):
    """Generate a cluster, the nodes that have just failed, and the ledger at that moment."""
    chance = draw(st.randoms(use_true_random=True))
    groups = {}
    for number in range(draw(st.integers(2, 12))):
        groups[f"g{number}"] = {
            "nodes": chance.sample(NODES, chance.randint(2, 4)),
            "place": chance.choice(("order", "spread", "ready")),
            "uses": {unit: chance.randint(1, 3) for unit in ("cpu", "seats") if chance.random() < 0.7},
            "priority": chance.randint(0, 3),
            **{
                key: [chance.choice(list(groups))]
                for key in ("together", "apart", "after")
                if groups and chance.random() < 0.15
            },
        }
    cluster = with_rules(BARE, groups, {"cpu": chance.randint(3, 6), "seats": 5})
    assume(not any(set(one.rules.together) & set(one.rules.apart) for one in cluster.groups.values()))
    ledger = forecast.stable_ledger(cluster)
    dead = dict.fromkeys(chance.sample(NODES, chance.randint(1, 2)), "dead")
    return (
        cluster,
        dead,
        ledger.with_groups(
            {
                name: state_transitions.release_from_owner(entry, Cause(NODE_SILENT))
                for name, entry in ledger.groups.items()
                if entry.state == ONLINE and entry.owner in dead
            }
        ),
    )


def hosts(ledger):
    return {name: entry.owner for name, entry in ledger.groups.items() if entry.state != OFFLINE}


def breaches(cluster, ledger):
    return [
        name
        for name, node in hosts(ledger).items()
        if node not in cluster.groups[name].nodes or placement_rules.violated_rule(cluster, ledger, name, node)
    ]


@law
@given(failures())
def test_no_node_is_over_capacity_and_no_constraint_is_violated(failure):
    cluster, dead, ledger = failure
    first = {name: one.entry for name, one in scheduler.place_groups(cluster, NodeConditions(dead), ledger, {}).items()}
    assert not placement_rules.placement_violations(cluster, ledger, ledger.with_groups(first))
    after = forecast.stable_ledger(cluster, ledger, dead)
    assert not breaches(cluster, after) and not dead.keys() & hosts(after).values()


@law
@given(failures())
def test_placement_converges_and_is_idempotent(failure):
    cluster, dead, ledger = failure
    after = forecast.stable_ledger(cluster, ledger, dead)
    assert all(entry.state in (ONLINE, OFFLINE) and not entry.waits_for for entry in after.groups.values())
    assert forecast.stable_ledger(cluster, after, dead) == after


@law
@given(failures())
def test_a_group_stops_only_for_a_partner_or_a_higher_priority_that_waits_for_it(failure):
    cluster, dead, ledger = failure
    decisions = scheduler.place_groups(cluster, NodeConditions(dead), ledger, {})
    for name in decisions.keys() & hosts(ledger):
        own = cluster.groups[name].rules
        entry = decisions[name].entry
        assert entry.state == STOPPING
        assert any(
            name in decisions[other.name].entry.waits_for
            and (other.name in own.together or other.rules.priority > own.priority)
            for other in scheduler.groups_to_place(cluster, ledger)
        )


@law
@given(failures())
def test_nodes_that_come_back_move_nothing_while_every_group_runs(failure):
    cluster, dead, ledger = failure
    after = forecast.stable_ledger(cluster, ledger, dead)
    after = after.with_groups({name: replace(entry, wanted=entry.state) for name, entry in after.groups.items()})
    assert forecast.stable_ledger(cluster, after) == after


@law
@given(failures())
def test_group_is_unplaced_only_if_displacing_all_lower_priorities_would_not_help(failure):
    cluster, dead, ledger = failure
    after, reasons = forecast.run_forecast(cluster, NodeConditions(dead), ledger)
    assert all(reasons[group.name] for group in scheduler.groups_to_place(cluster, ledger))
    for group in scheduler.groups_to_place(cluster, after):
        equals = replace(
            after,
            groups={
                name: entry
                for name, entry in after.groups.items()
                if cluster.groups[name].rules.priority >= group.rules.priority
            },
        )
        assert set(placement_rules.allowed_nodes(cluster, equals, group.name)) <= dead.keys()


@law
@given(failures())
def test_each_move_of_a_balance_keeps_the_rules_and_never_raises_the_peak(failure):
    cluster, dead, ledger = failure
    ledger = forecast.stable_ledger(cluster, ledger, dead)
    planned, after = balance.plan_moves(cluster, NodeConditions(), ledger)
    for move in planned:
        peak = max(LoadIndex(cluster).update(ledger.groups).shares.values())
        ledger = ledger.with_groups(
            {name: replace(ledger.groups[name], owner=move.target) for name in (move.group, *move.partners)}
        )
        assert not breaches(cluster, ledger) and max(LoadIndex(cluster).update(ledger.groups).shares.values()) <= peak
    assert ledger == after and len({move.group for move in planned}) == len(planned)


def test_five_groups_on_one_node_are_spread_with_the_fewest_moves():
    cluster = with_rules(BARE, dict.fromkeys("abcde", {}), {})
    planned, after = balance.plan_moves(cluster, NodeConditions({"n4": "drained"}), forecast.stable_ledger(cluster))
    assert len(planned) == 3 and sorted(hosts(after).values()) == ["n1", "n1", "n2", "n2", "n3"]
    assert balance.plan_moves(cluster, NodeConditions({"n4": "drained"}), after)[0] == []


def test_balance_fixes_constraints_that_a_new_configuration_violates():
    ledger = forecast.stable_ledger(with_rules(BARE, dict.fromkeys("abcd", {"nodes": "any"}), {}))
    cluster = with_rules(BARE, {"a": {"nodes": ["n2"]}, "b": {}, "c": {"together": ["d"]}, "d": {}}, {})
    assert breaches(cluster, ledger) and not breaches(cluster, balance.plan_moves(cluster, NodeConditions(), ledger)[1])


def test_ready_avoids_a_node_with_faults_where_spread_takes_the_emptiest():
    for place, node in (("spread", "n2"), ("ready", "n3")):
        cluster = with_rules(BARE, {"a": {}, "b": {"place": place}}, {})
        assert (
            hosts(
                forecast.run_forecast(cluster, NodeConditions({}, decode_by_node({"n2": {"a": "no disks"}})), Ledger())[
                    0
                ]
            )["b"]
            == node
        )


def test_a_group_that_could_displace_another_is_not_without_a_standby():
    cluster = with_rules(
        BARE, {"db": {"nodes": ["n1", "n2"], "priority": 1}, "test": {"nodes": ["n1", "n2"], "apart": ["db"]}}, {}
    )
    alone = standby_forecast.groups_without_standby(
        cluster.groups.values(), NodeConditions(load=LoadIndex(cluster)), forecast.stable_ledger(cluster)
    )
    assert list(alone) == ["test"]
