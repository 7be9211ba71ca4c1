"""A host that resets itself stops no group: another node may own the data by now, and a stop method would write."""

from dataclasses import replace

import pytest

from sundog.core.group.group_agent import GroupAgent
from sundog.core.ledger.ledger import ONLINE, STOPPING, GroupEntry, Ledger
from sundog.core.messages.effects import Deactivate
from unit.core.instant_cluster import CLUSTER, effects_of

RUNNING = GroupEntry(state=ONLINE, owner="n1", boot_id="boot-n1", epoch=1)
STOP_ORDERED = Ledger(groups={"web": replace(RUNNING, state=STOPPING)})
TAKEN_OVER = Ledger(groups={"web": replace(RUNNING, owner="n2", boot_id="boot-n2", epoch=2)})
REASONS_TO_STOP = {
    "ordered": lambda agent: agent.reconcile(STOP_ORDERED, may_start=True),
    "ordered without a lease": lambda agent: agent.reconcile(STOP_ORDERED, may_start=False),
    "taken over": lambda agent: agent.reconcile(TAKEN_OVER, may_start=True),
    "not admitted": lambda agent: agent.stop_all("it is evicted", may_have_paused=False),
}


def build_owner() -> GroupAgent:
    agent = GroupAgent("n1", "boot-n1", CLUSTER, sure=True)
    agent.adopt({"web": "online"}, Ledger(groups={"web": RUNNING}))
    return agent


@pytest.mark.parametrize("reason", REASONS_TO_STOP)
def test_no_group_is_stopped_while_the_host_fences_itself(reason: str) -> None:
    ask_to_stop = REASONS_TO_STOP[reason]
    assert [stop.group for stop in effects_of(Deactivate, ask_to_stop(build_owner()))] == ["web"]
    agent = build_owner()
    agent.self_fence("it was paused")
    assert ask_to_stop(agent) == []
