"""The links that the status names."""
from unittest.mock import MagicMock

from sundog.daemon.answers import status


def test_a_vote_disk_that_was_removed_is_no_lost_link():
    daemon = MagicMock()
    daemon.cluster.timing.timeout_s, daemon.cluster.holders = 1, {"kept": None}
    daemon.node.link_states.return_value = {"public": "up", "disk:kept": "lost", "disk:removed": "down"}
    assert status._node(daemon, "n2", 0)["links"] == {"public": "up", "disk:kept": "lost"}
