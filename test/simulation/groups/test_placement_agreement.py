"""Starts, failbacks and dry runs agree, on simulated clusters with random preferences, rules and capacities."""

from random import Random

import pytest

from simulation.group_rules import with_rules
from simulation.groups.test_placement import cluster, hosts, run_command
from simulation.groups.test_replicas import await_online, in_step, losses
from simulation.world import World
from sundog.core.lead import _dry_run
from sundog.core.lead.failback import preferred_nodes
from sundog.core.ledger.maintenance import MaintenanceRecord
from sundog.core.messages.events import PreflightChecked
from sundog.core.messages.requests import BeginMaintenance, MoveGroup, OfflineGroup, OnlineGroup, QueryFitness
from sundog.core.placement.constraints import NodeConditions, objection
from sundog.core.placement.forecast import stable_ledger
from sundog.core.placement.node_load import LoadIndex
from sundog.daemon.config_changes.group_request_preview import simulate_drain

NODES = ("n1", "n2", "n3")
RULE_SHARES = {"together": 0.4, "apart": 0.25, "after": 0.2}
#: A failback waits for 20 s.
SETTLED_S = 26


def draw_groups(chance):
    groups = {}
    for name in chance.sample("abcdef", chance.randint(3, 6)):
        place = chance.choice(("order", "order", "order", "spread", "ready"))
        rules = [key for key, share in RULE_SHARES.items() if groups and chance.random() < share]
        groups[name] = {
            "nodes": chance.sample(NODES, chance.randint(2, 3)),
            "place": place,
            "failback": chance.choice(("manual", "automatic", "automatic")) if place == "order" else "manual",
            "uses": {"cpu": chance.randint(1, 2)},
            "priority": chance.randint(0, 2),
            **{key: [chance.choice(list(groups))] for key in rules},
        }
    return groups


def is_valid(group, drawn):
    """Return whether the loader would accept the group with its partners."""
    members = [drawn.groups[name] for name in (group.name, *group.rules.together)]
    has_node = any(all(node in member.nodes for member in members) for node in NODES)
    has_room = sum(member.rules.uses["cpu"] for member in members) <= drawn.nodes["n1"].capacity["cpu"]
    return has_node and has_room and not set(group.rules.together) & set(group.rules.apart)


def draw_cluster(bare, chance):
    while True:
        drawn = with_rules(bare, draw_groups(chance), {"cpu": chance.choice((3, 4, 6, 9, 12))})
        if all(is_valid(group, drawn) for group in drawn.groups.values()):
            return drawn


def start_random_cluster(seed):
    chance = Random(seed)
    world = World(seed=seed, links=1).nodes(*NODES)
    world.cluster = draw_cluster(world.cluster, chance)
    return world.build().boot("n1").boot("n2").boot("n3").run(10), chance


def list_owners(ledger):
    return {name: entry.owner for name, entry in ledger.groups.items() if entry.state != "offline"}


def read_ledger(world):
    return world.machines[world.leader()].node.ledger


def query_conditions(world, group=""):
    findings = world.await_reply(world.submit(QueryFitness(group))).findings
    return _dry_run.read_conditions(vars(findings), world.cluster, read_ledger(world))


def forecast(world, request):
    return _dry_run.forecast_request(request, world.cluster, query_conditions(world, request.group), read_ledger(world))


def check_dry_run(world, request):
    outcome, _, after = forecast(world, request)
    reply = world.await_reply(world.submit(request))
    assert (outcome.ok, outcome.text) == (reply.ok, reply.text)
    assert list_owners(after) == list_owners(read_ledger(world.run(6))), request


def list_due_failbacks(seed, bare):
    """Return the groups that the scheduler starts behind a preferred node that can take them."""
    drawn = draw_cluster(bare, Random(seed))
    ledger = stable_ledger(drawn)
    nodes = NodeConditions(load=LoadIndex(drawn))
    return [
        (seed, name, node)
        for name, owner in list_owners(ledger).items()
        for node in preferred_nodes(drawn.groups[name], owner)
        if objection(drawn.groups[name], node, nodes, ledger) is None
    ]


def test_scheduler_leaves_no_failback_due():
    bare = World().nodes(*NODES).cluster
    assert not [due for seed in range(1500) for due in list_due_failbacks(seed, bare)]


@pytest.mark.parametrize("seed", range(20))
def test_nothing_moves_after_the_first_start(seed):
    world, _ = start_random_cluster(seed)
    started = list_owners(read_ledger(world))
    assert list_owners(read_ledger(world.run(SETTLED_S))) == started
    assert "GROUP-STOPPING" not in world.codes


@pytest.mark.parametrize("seed", range(30))
def test_dry_run_gives_the_answer_of_the_real_command(seed, monkeypatch):
    monkeypatch.setattr("sundog.core.lead.failback._STABLE_TIMEOUTS", 1000)
    world, chance = start_random_cluster(seed)
    names = sorted(world.cluster.groups)
    for node in chance.sample(NODES, 2):
        world.machines[node].unfit = {chance.choice(names): "no disk"}
        world.machines[node].handle_event(PreflightChecked(dict(world.machines[node].unfit)))
    world.run(2)
    for _ in range(6):
        name = chance.choice(names)
        node = chance.choice(("", "", *NODES))
        is_running = name in list_owners(read_ledger(world))
        request = chance.choice((MoveGroup(name, node), OfflineGroup(name))) if is_running else OnlineGroup(name, node)
        check_dry_run(world, request)
    drained = chance.choice(NODES)
    targets, stays = simulate_drain(world.cluster, query_conditions(world), read_ledger(world), drained)
    world.submit(BeginMaintenance(MaintenanceRecord("patching", "ann", 0), node=drained))
    owners = list_owners(read_ledger(world.run(15)))
    assert {name: owners.get(name) for name in (*targets, *stays)} == {**targets, **dict.fromkeys(stays, drained)}


def test_group_that_joins_its_partner_does_not_undo_an_operators_move():
    world = cluster(db={"failback": "automatic"}, web={"together": ["db"]})
    run_command(run_command(run_command(world, "offline", "db"), "move", "web", "n2"), "online", "db")
    assert hosts(world.run(SETTLED_S)) == ["n2", "n2"]


def test_replicated_group_starts_where_it_would_fail_back():
    world = World(1).nodes("n1", "n2").disk().group("db", failback="automatic").replicate("db").settle().run(10)
    run_command(await_online(run_command(world, "move", "db", "n2"), "n2"), "offline", "db").run(5)
    epoch = world.entry("db").epoch
    check_dry_run(world, OnlineGroup("db"))
    assert (world.run(SETTLED_S).online("db"), world.entry("db").epoch) == ("n1", epoch + 1) and not losses(world)


@pytest.mark.parametrize("node", ["", "n1", "n2"])
def test_dry_run_of_a_replicated_groups_start(node):
    check_dry_run(run_command(in_step(), "offline", "db").run(5), OnlineGroup("db", node))
