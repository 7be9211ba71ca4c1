"""After an application has hung, or has run only on some nodes, a new cluster serves again without an operator."""

import pytest

from virtual.availability import application_troubles, troubles
from virtual.availability.matrix import check_client_is_served_soon, row, with_tiers

MATRIX = [
    *row(application_troubles.stuck_until_restart, "disk", 60),
    *row(application_troubles.stuck_until_restart, "impatient", 420),
    # The group has just left the node that heals. Its new node first uses up its restarts, each with its `start_wait`.
    *row(application_troubles.answers_only_on_idle_node, "disk", 130, within_s=150),
    *row(application_troubles.starts_only_on_idle_node, "replica", 100),
    # Beside another application, the group moves only once, after 30 s. A later repair of the other node needs `clear`.
    *row(application_troubles.starts_only_on_idle_node, "stack sidecar", 20),
    *row(troubles.starts_fail, "disk", 200, before=application_troubles.slow_starts),
    *row(application_troubles.starts_hang, "disk", 200),
    *row(application_troubles.base_of_chain_fails, "chain", 150),
    *row(application_troubles.starts_fail_during_switchover, "replica", 100),
    *row(application_troubles.data_fails_during_switchover, "replica", 100),
    *row(application_troubles.owner_dies_while_starts_fail, "replica", 100),
    *row(application_troubles.takeover_fails, "replica", 100),
    *row(application_troubles.coordinators_restart_while_starts_fail, "single sidecar", 100),
    *row(application_troubles.starts_and_stops_fail, "disk", 20, before=troubles.peer_down),
]
IN_SLOW_TIER = ["starts_only_on_idle_node-20-stack"]


@pytest.mark.parametrize("case", with_tiers(MATRIX, *IN_SLOW_TIER))
def test_client_is_served_soon_after_the_trouble(tmp_path, case):
    check_client_is_served_soon(tmp_path, case)
