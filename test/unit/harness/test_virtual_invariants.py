"""The simulator's invariants can fail on whole coordinators, where they see the cluster only through adapters."""

import asyncio
from dataclasses import replace

import pytest

from sundog.core.lead import fencing, maintenance
from sundog.core.member import lease_expiry
from sundog.core.vote import voters
from virtual.cluster import run_cluster
from virtual.shapes import SHAPES
from virtual.simulator_invariants import SimulatorInvariants


def expect_violation(tmp_path, rule, scene, shape="three nodes"):
    """Run `scene` on a cluster whose groups are online. Violations of other rules are ignored."""

    class OneRule(SimulatorInvariants):
        def fail(self, violated, text):
            if violated == rule:
                super().fail(violated, text)

    async def play(cluster):
        cluster.invariants = OneRule(cluster)
        cluster.boot()
        await cluster.until(lambda: cluster.is_online("web", "n1") and cluster.is_online("db"))
        await scene(cluster)
        await asyncio.sleep(3 * cluster.config.timing.timeout_s)

    with pytest.raises(AssertionError, match=f"^{rule}: "):
        run_cluster(tmp_path, SHAPES[shape], play, boots=False)


def test_leader_does_not_wait_for_a_lease(tmp_path, monkeypatch):
    async def scene(cluster):
        monkeypatch.setattr(lease_expiry, "check_leases_expired", lambda *_: None)
        cluster.isolate("n3")
        await cluster["n1"].sundog("group", "clear", "web")

    expect_violation(tmp_path, "I6", scene)


def test_standby_gets_a_lease_although_it_has_the_pool(tmp_path):
    async def scene(cluster):
        cluster["n2"].resource("web", "data").is_active = True

    expect_violation(tmp_path, "I8", scene)


def test_leader_does_not_wait_for_the_fence_device(tmp_path, monkeypatch):
    async def scene(cluster):
        monkeypatch.setattr(fencing, "check_fenced", lambda *_: None)
        cluster["n3"].fence_device_answers = False
        cluster["n3"].pause()

    expect_violation(tmp_path, "I10", scene, "three nodes and fencing")


@pytest.mark.parametrize("rule", ["I1", "I3", "I4", "I5 permit", "I7", "I11"])
def test_one_vote_counts_as_a_majority(tmp_path, monkeypatch, rule):
    async def scene(cluster):
        monkeypatch.setattr(voters, "majority", lambda _: 1)
        cluster.partition(["n1"], ["n2"], ["n3"])

    expect_violation(tmp_path, rule, scene)


def test_leader_ignores_a_drain(tmp_path, monkeypatch):
    async def scene(cluster):
        await cluster["n1"].sundog("node", "drain", "n2", "--for", "1h", "--reason", "repair")
        monkeypatch.setattr(maintenance, "find_drain", lambda *_: None)
        cluster["n3"].power_off()

    expect_violation(tmp_path, "M1", scene)


def test_leader_ignores_a_placement_rule(tmp_path):
    async def scene(cluster):
        for machine in cluster.machines:
            groups = machine.run.node.cluster.groups
            groups.update({name: replace(one, rules=replace(one.rules, apart=())) for name, one in groups.items()})
        await cluster["n1"].sundog("group", "move", "db", "--node", "n1")

    expect_violation(tmp_path, "P1", scene, "four nodes and a disk")
