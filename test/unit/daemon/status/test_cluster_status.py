"""Links and unhealthy groups in the status."""

from unittest.mock import MagicMock

import pytest

from sundog.config.model import Group
from sundog.core.ledger.ledger import GroupEntry
from sundog.daemon.status import cluster_status

STAYS = "ill on n1: db: refused; stays: it has no other node"


def test_removed_quorum_disk_is_not_a_lost_link():
    daemon = MagicMock()
    daemon.cluster.timing.timeout_s = 1
    daemon.cluster.holders = {"kept": None}
    daemon.node.link_states.return_value = {"public": "up", "disk:kept": "lost", "disk:removed": "down"}
    assert cluster_status._node_status(daemon, "n2", 0)["links"] == {"public": "up", "disk:kept": "lost"}


@pytest.mark.parametrize(
    "state, why, ill",
    [
        ("online", STAYS, "health check failed on n1: db: refused"),
        ("offline", STAYS, ""),
        ("online", "first start", ""),
        ("online", "ill on n2: db: refused", ""),
    ],
)
def test_group_is_unhealthy_only_while_it_stays_online_on_the_failing_node(state, why, ill):
    load = MagicMock(entries={"web": GroupEntry(state, "n1", reason=why)})
    assert (
        cluster_status._group_status(MagicMock(), Group("web", ("n1",), ()), load, MagicMock(), [], None, False)["ill"]
        == ill
    )
