"""A coordinator that has stopped its groups without a leader's order exits although one of the stops is unproven."""

import asyncio

import pytest

from virtual.cluster import run_cluster
from virtual.resources import FAILS, StepFault
from virtual.shapes import build_nodes

pytestmark = pytest.mark.slow
GROUPS = """
groups:
  web:
    nodes: [n3, n2, n1]
    resources:
      app: {type: exec, start: /opt/app, stop: /opt/app stop, stop_timeout: 5s}
  other:
    nodes: [n3, n2, n1]
    resources:
      server: {type: exec, start: /opt/other, stop: /opt/other stop}
"""


@pytest.mark.parametrize("end", ["disable", "shut_down"])
def test_coordinator_exits_and_the_group_waits_for_the_end_of_the_boot(tmp_path, end):
    async def scene(cluster):
        await cluster.until(lambda: cluster.is_online("web", "n3") and cluster.is_online("other", "n3"), 120)
        await asyncio.sleep(5)
        owner = cluster["n3"]
        assert owner.run.node.leader != "n3"
        owner.resource("web", "app").step_faults.append(StepFault("stop", 1, FAILS))
        cluster.isolate("n3")
        getattr(owner, end)()
        await cluster.until(lambda: "NOT-HANDED-OVER" in owner.codes(), 30)
        cluster.heal()
        await cluster.until(lambda: not owner.is_running, 60)
        assert not owner.resets and cluster.entry("n1").state == "stop-failed"
        assert [method for method, _ in owner.resource("web", "app").runs].count("start") == 1
        await cluster.until(lambda: cluster.is_online("other"), 5)
        await cluster.until(lambda: cluster["n2"].runs("web"), 120)
        assert owner.power_cuts == 1, "only the end of the boot proves the stop"

    run_cluster(tmp_path, build_nodes(3, timeout_s=30) + GROUPS, scene)


@pytest.mark.parametrize("is_adopted", [False, True])
@pytest.mark.parametrize("is_failing", [False, True])
def test_order_that_arrives_during_the_coordinators_own_stop_costs_no_reset(tmp_path, is_adopted, is_failing):
    """A coordinator does not know the epoch of a group that it has adopted, so the leader ignores that stop."""

    async def scene(cluster):
        await cluster.until(lambda: cluster.is_online("web", "n3") and cluster.is_online("other", "n3"), 120)
        owner = cluster["n3"]
        if is_adopted:
            owner.kill()
        await asyncio.sleep(10)
        assert owner.is_running and owner.run.node.leader != "n3"
        app = owner.resource("web", "app")
        app.stop_s = 4
        owner.resource("other", "server").stop_s = 12
        if is_failing:
            app.step_faults.append(StepFault("stop", 1, FAILS))
        cluster.isolate("n3")
        owner.disable()
        await cluster.until(lambda: "NOT-HANDED-OVER" in owner.codes(), 30)
        cluster.heal()
        await cluster.until(lambda: not owner.is_running, 60)
        assert not owner.resets
        await cluster.until(lambda: cluster["n2"].runs("web"), 120)
        assert owner.power_cuts == int(is_failing)

    run_cluster(tmp_path, build_nodes(3, timeout_s=30) + GROUPS, scene)
