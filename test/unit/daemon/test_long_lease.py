"""Whole coordinators give a lone owner a long lease, show it, and end it when the standby is back."""

import asyncio

import pytest

from virtual import threads
from virtual.cluster import run_cluster
from virtual.shapes import DISK, WITNESS, build_nodes
from virtual.site import VirtualSite, scenario

GROUPS = """
groups:
  web:
    nodes: [n1, n2]
    resources:
      app: {type: exec, start: /opt/app, stop: /opt/app stop, on_unproven_stop: reset}
"""
FULL = pytest.mark.full


def run_pair(tmp_path, scene, quorum=DISK, timeout_s=10, owner_leads=True):
    """Run `scene(cluster, owner, standby)` as soon as the standby has shut down in order."""

    async def play(cluster):
        await cluster.until(cluster.is_online, 60)
        await asyncio.sleep(timeout_s)
        owner, standby = sorted(cluster.machines, key=lambda one: (one.name == one.run.node.leader) != owner_leads)
        if not owner.runs():
            assert (await owner.sundog("group", "move", "web", "--node", owner.name)).status == 0
        standby.shut_down()
        await cluster.until(lambda: not standby.is_on, 60)
        await scene(cluster, owner, standby)

    run_cluster(tmp_path, build_nodes(2, quorum, False, timeout_s) + GROUPS, play)


async def array_hangs(cluster, owner):
    cluster.device("disk1").delay_s = 45
    await asyncio.sleep(44)
    cluster.device("disk1").repair()


async def witness_is_away(cluster, owner):
    cluster.device("w1").error = "connection refused"
    await asyncio.sleep(60)
    cluster.device("w1").repair()


async def coordinator_stalls(cluster, owner):
    owner.coordinator.stop()
    await asyncio.sleep(45)
    owner.coordinator.resume()


@FULL
@pytest.mark.parametrize("owner_leads", (True, False))
@pytest.mark.parametrize("timeout_s", (2, 10))
@pytest.mark.parametrize("trouble", (array_hangs, witness_is_away, coordinator_stalls))
def test_owner_outlasts_a_trouble_right_after_the_shutdown(tmp_path, trouble, timeout_s, owner_leads):
    async def scene(cluster, owner, standby):
        await trouble(cluster, owner)
        await cluster.until(lambda: owner.run.node.leader == owner.name, 15)
        await asyncio.sleep(2 * timeout_s)
        assert not owner.resets and owner.runs()
        assert (await owner.status())["lease_s"] > 60

    run_pair(tmp_path, scene, WITNESS if trouble is witness_is_away else DISK, timeout_s, owner_leads)


@FULL
@scenario
def test_owner_with_the_real_disk_client_serves_through_a_hanging_array_until_the_standby_is_back(tmp_path):
    site = VirtualSite(tmp_path, ("n1", "n2"), quorum=DISK, timeout_s=10).boot()
    runs = site.method_runs("n1")
    site["n2"].shut_down()
    site.until("n2 is off", lambda: not site["n2"].is_on)
    site.lab.disk("n1", "c0t5d0s6", "hang")
    threads.sleep(45)
    site.lab.disk("n1", "c0t5d0s6", "ok")
    site.until("n1 has a new long lease", lambda: (site.status("n1").get("lease_s") or 0) > 60)
    assert site.said("LEADER-LOST", "n1") or site.said("LEADER-ELECTED", "n1"), "the pause did not cost the quorum"
    site.lab.boot("n2")
    site.until("n2 has joined", lambda: site.status("n2").get("lease_s"))
    site.until("the wait is short again", lambda: site.status("n1")["timeouts"]["wait_s"] == 10, 10)
    assert not site.was_reset("n1") and site.has_address("n1") and site.method_runs("n1") == runs


@pytest.mark.slow
def test_status_shows_the_long_lease_until_the_standby_is_back(tmp_path):
    async def scene(cluster, owner, standby):
        await asyncio.sleep(12)
        status = await owner.status()
        assert status["timeouts"] == {"timeout_s": 10, "lease_s": 85, "wait_s": 85, "long_leases": [owner.name]}
        assert status["nodes"][standby.name]["state"] != "up" and not status["maintenance"]
        for command in (["status"], ["timeouts", "show"]):
            assert f"{owner.name} has a long lease of 85 s" in (await owner.sundog(*command)).out

        cluster.device("disk1").error = "I/O error"
        await asyncio.sleep(15)
        assert "no-quorum" in [problem["code"] for problem in (await owner.status())["problems"]]
        cluster.device("disk1").repair()

        standby.boot()
        await cluster.until(lambda: owner.run.node.ledger.members[standby.name].joined, 30)
        await asyncio.sleep(1)
        assert (await owner.status())["timeouts"] == {"timeout_s": 10, "lease_s": 10, "wait_s": 10}
        owner.power_off()
        await cluster.until(standby.runs, 13)

    run_pair(tmp_path, scene)


@FULL
def test_orderly_shutdown_of_the_last_node_leaves_no_long_wait(tmp_path):
    async def scene(cluster, owner, standby):
        await asyncio.sleep(12)
        owner.shut_down()
        await cluster.until(lambda: not owner.is_on, 60)
        standby.boot()
        await cluster.until(lambda: standby.runs() and not standby.run.node.ledger.members[owner.name].joined, 15)

    run_pair(tmp_path, scene)


@FULL
def test_failed_stop_resets_a_lone_owner_without_waiting_for_its_lease(tmp_path):
    async def scene(cluster, owner, standby):
        await asyncio.sleep(12)
        owner.resource("web", "app").stop_error = "injected"
        command = asyncio.ensure_future(owner.sundog("group", "offline", "web", "--force"))
        await cluster.until(lambda: owner.resets, 15)
        command.cancel()

    run_pair(tmp_path, scene)
