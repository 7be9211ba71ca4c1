"""The nodes to which a group returns when no other node can run it."""

from types import SimpleNamespace

import pytest

from sundog.core.cause.codes import RESOURCE_FAILED, Cause
from sundog.core.ledger.ledger import GroupEntry
from sundog.core.recovery.failure_records import add_failure, last_resort_nodes

UNHEALTHY = True
FAILED_START = False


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
