"""A group that is suspected of having cost hosts starts beside its affinity partner, instead of leading it around."""

from dataclasses import replace

import pytest

from sundog import resource
from sundog.config.load import parse
from sundog.core.ledger._host_loss import ALONE, IDLE_HOST, HostLoss
from sundog.core.ledger.ledger import OFFLINE, ONLINE, STARTING, GroupEntry, Ledger, Member
from sundog.core.placement.constraints import NodeConditions
from sundog.core.placement.scheduler import place_groups

SOURCE = """
key_file: /k
cluster: shop
nodes: {n1: {addresses: [10.0.0.1]}, n2: {addresses: [10.0.0.2]}, n3: {addresses: [10.0.0.3]}}
links: {lan: {type: lan, network: 10.0.0.0/24}}
groups:
  db: {nodes: [n1, n2, n3], resources: {app: {type: exec, start: /bin/db}}}
  web: {nodes: [n1, n2, n3], together: [db], resources: {app: {type: exec, start: /bin/web}}}
"""
AT_START = HostLoss("n3", 1, 2, False, ALONE)


def place(cluster, ledger):
    decisions = place_groups(cluster, NodeConditions(), ledger, {})
    return ledger.with_groups({name: decision.entry for name, decision in decisions.items()})


def place_suspects(losses):
    cluster = parse(SOURCE, name="cluster.yaml", types=resource.parameters(), files={})
    groups = {name: GroupEntry(OFFLINE, "n3", 1, force=True, host_loss=losses.get(name)) for name in cluster.groups}
    members = {name: Member(name, 1, name) for name in cluster.nodes}
    return cluster, place(cluster, Ledger(members=members, groups=groups))


@pytest.mark.parametrize(
    "losses",
    [
        {"web": AT_START},
        {"web": replace(AT_START, restraint=IDLE_HOST)},
        dict.fromkeys(("db", "web"), replace(AT_START, by_panic=True)),
    ],
)
def test_both_groups_start_on_one_node(losses):
    cluster, ledger = place_suspects(losses)
    assert ledger.groups["db"].state == STARTING
    ledger = place(cluster, ledger.with_group("db", replace(ledger.groups["db"], state=ONLINE)))
    assert (ledger.groups["web"].state, ledger.groups["web"].owner) == (STARTING, ledger.groups["db"].owner)


def test_suspect_waits_for_the_start_of_its_partner():
    cluster, ledger = place_suspects({"web": AT_START})
    assert (ledger.groups["web"].state, ledger.groups["web"].waits_for) == (OFFLINE, ("db",))
    assert place(cluster, ledger) == ledger
