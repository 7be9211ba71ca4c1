"""The nodes to which a group returns when no other node can run it."""

from dataclasses import replace
from types import SimpleNamespace

import pytest

from simulation.group_rules import with_rules
from sundog.core.cause.codes import RESOURCE_FAILED, Cause
from sundog.core.ledger._node_readiness import decode_by_node, encode_shutdown
from sundog.core.ledger.ledger import GroupEntry, Ledger
from sundog.core.placement.constraints import NodeConditions, objection
from sundog.core.placement.ranking import choose_node
from sundog.core.recovery.failure_records import add_failure, last_resort_nodes
from unit.core.test_placement import BARE

UNHEALTHY = True
FAILED_START = False
WEB = with_rules(BARE, {"web": {"nodes": ["n1"]}}, {}).groups["web"]


@pytest.mark.parametrize(
    ("failures", "nodes"),
    [
        ([("n1", UNHEALTHY)], ["n1"]),
        ([("n1", UNHEALTHY), ("n1", UNHEALTHY)], []),
        ([("n1", UNHEALTHY), ("n1", UNHEALTHY), ("n2", FAILED_START)], ["n1"]),
        ([("n1", UNHEALTHY), ("n1", UNHEALTHY), ("n2", FAILED_START), ("n1", UNHEALTHY)], []),
        ([("n1", UNHEALTHY), ("n2", FAILED_START), ("n1", FAILED_START)], []),
    ],
)
def test_a_failover_that_cannot_start_returns_the_group_but_never_in_a_loop(failures, nodes):
    entry = GroupEntry()
    for node, was_online in failures:
        entry = add_failure(entry, node, Cause(RESOURCE_FAILED, resource="ip"), was_online)
    assert last_resort_nodes(SimpleNamespace(nodes=("n1", "n2")), entry) == nodes


@pytest.mark.parametrize(
    ("readiness", "awaited_sites", "is_chosen"),
    [({"web": "no disk"}, (), True), (encode_shutdown(["web"], "it stops"), (), False), ({}, ("west",), False)],
    ids=["failed check", "shutdown", "silent site"],
)
def test_last_resort_overrides_only_failures_and_checks(readiness, awaited_sites, is_chosen):
    entry = add_failure(GroupEntry(), "n1", Cause(RESOURCE_FAILED, resource="ip"), UNHEALTHY)
    ledger = Ledger().with_group("web", replace(entry, awaited_sites=awaited_sites))
    assert bool(choose_node(WEB, NodeConditions(not_ready=decode_by_node({"n1": readiness})), ledger)) == is_chosen


def test_node_that_shuts_down_gets_no_group_even_if_it_does_not_name_that_group():
    assert objection(
        WEB, "n1", NodeConditions(not_ready=decode_by_node({"n1": encode_shutdown([], "it stops")})), Ledger()
    )
