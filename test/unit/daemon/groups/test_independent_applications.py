"""One application's failed or hanging start leaves the other applications of its group alone."""

import asyncio
import json

import pytest

from sundog.monitord.health_state import BAD, GOOD, ProbeResult
from virtual.cluster import run_cluster
from virtual.shapes import build_nodes

pytestmark = pytest.mark.slow

SOURCE = (
    build_nodes(1)
    + """
groups:
  web:
    nodes: [n1]
    resources:
      data: {type: zpool, pool: tank}
      shop: {type: exec, start: /opt/shop, needs: [data], watch: {every: 2s}}
      wiki: {type: exec, start: /opt/wiki, needs: [data], watch: {every: 2s}}
      mail: {type: exec, start: /opt/mail, needs: [data], watch: {every: 2s}}
      spam: {type: exec, start: /opt/spam, needs: [mail], watch: {every: 2s}}
"""
)
HANG_S = 200


def list_runs(owner, name):
    return [method for method, _ in owner.resource("web", name).runs]


def fail_once(owner, name):
    """Let the resource's check fail until the resource stops."""
    owner.check_results[f"web.{name}"] = ProbeResult(BAD, "injected")
    owner.resource("web", name).during_stop = lambda: owner.check_results.pop(f"web.{name}", None)


async def read_applications(owner):
    ran = await owner.sundog("status", "--json")
    return json.loads(ran.out)["groups"]["web"]["service"].get("applications")


async def settle(cluster):
    await cluster.until(lambda: cluster.is_online("web", "n1"))
    await asyncio.sleep(15)
    return cluster["n1"]


def test_failed_applications_are_retried_separately(tmp_path):
    async def scene(cluster):
        owner = await settle(cluster)
        for name in ("shop", "wiki"):
            owner.resource("web", name).start_error = "injected"
            owner.smf.end_processes("web", name)
        await asyncio.sleep(60)
        owner.resource("web", "wiki").start_error = ""
        await cluster.until(lambda: owner.resource("web", "wiki").has_started, 60)
        wiki_runs = list_runs(owner, "wiki")
        await asyncio.sleep(60)
        assert await read_applications(owner) == {
            "shop": "down",
            "wiki": "serving",
            "mail": "serving",
            "spam": "serving",
        }
        owner.resource("web", "shop").start_error = ""
        await cluster.until(lambda: owner.runs() and not cluster.entry("n1").is_unhealthy, 60)
        assert list_runs(owner, "wiki") == wiki_runs
        assert list_runs(owner, "mail") == list_runs(owner, "data") == ["start"]

    run_cluster(tmp_path, SOURCE, scene)


def test_failed_dependent_does_not_restart_the_application_below_it_again(tmp_path):
    async def scene(cluster):
        owner = await settle(cluster)
        owner.resource("web", "spam").start_error = "injected"
        fail_once(owner, "mail")
        await asyncio.sleep(90)
        assert list_runs(owner, "mail") == ["start", "stop", "start"]
        owner.resource("web", "spam").start_error = ""
        await cluster.until(owner.runs, 60)

    run_cluster(tmp_path, SOURCE, scene)


@pytest.mark.parametrize("error", ["", "timed out"])
def test_neighbour_is_checked_and_restarted_while_a_restart_hangs(tmp_path, error):
    async def scene(cluster):
        owner = await settle(cluster)
        shop = owner.resource("web", "shop")
        shop.start_s = HANG_S
        shop.start_error = error
        restart = asyncio.ensure_future(owner.sundog("resource", "restart", "web.shop"))
        for _ in range(4):
            await asyncio.sleep(3)
            assert await read_applications(owner) == {
                "shop": "down",
                "wiki": "serving",
                "mail": "serving",
                "spam": "serving",
            }
        shop.start_s = 0.01
        fail_once(owner, "wiki")
        await cluster.until(lambda: list_runs(owner, "wiki") == ["start", "stop", "start"], 30)
        assert not restart.done()
        await asyncio.sleep(HANG_S)
        assert bool((await restart).status) == bool(error)
        shop.start_error = ""
        await cluster.until(lambda: owner.runs() and not cluster.entry("n1").is_unhealthy, 60)
        assert "STARTED-AGAIN" not in owner.codes()
        assert list_runs(owner, "mail") == ["start"]

    run_cluster(tmp_path, SOURCE, scene)


def test_retry_that_is_queued_behind_a_restart_does_not_wait_for_its_hanging_start(tmp_path):
    async def scene(cluster):
        owner = await settle(cluster)
        shop, wiki = owner.resource("web", "shop"), owner.resource("web", "wiki")
        wiki.start_error = "injected"
        owner.smf.end_processes("web", "wiki")
        await asyncio.sleep(20)
        shop.stop_s = 45  # longer than any pause between retries
        shop.start_s = HANG_S
        fail_once(owner, "shop")
        await cluster.until(lambda: "stop" in list_runs(owner, "shop"))
        wiki.start_error = ""
        await cluster.until(lambda: wiki.has_started, 60)

    run_cluster(tmp_path, SOURCE, scene)


def test_neighbours_serve_until_a_hanging_restart_lets_the_group_stop(tmp_path):
    async def scene(cluster):
        owner = await settle(cluster)
        owner.resource("web", "shop").start_s = 40
        fail_once(owner, "shop")
        await cluster.until(lambda: list_runs(owner, "shop").count("start") == 2)
        await asyncio.sleep(10)
        offline = asyncio.ensure_future(owner.sundog("group", "offline", "web"))
        await asyncio.sleep(8)
        assert owner.resource("web", "wiki").has_started
        await cluster.until(offline.done, 6)  # the start is killed when it has run for 20 s
        assert (await offline).status == 0
        assert not owner.active_groups()

    run_cluster(tmp_path, SOURCE, scene)


@pytest.mark.parametrize("stop_s", [3, 15])
def test_slow_start_gets_its_own_stop_before_it_is_killed(tmp_path, stop_s):
    async def scene(cluster):
        shop = cluster["n1"].resource("web", "shop")
        shop.start_s, shop.stop_s = HANG_S, stop_s
        stopped_at, killed_at, kill = [], [], shop.kill
        shop.during_stop = lambda: stopped_at.append(cluster.scheduler.now)
        shop.kill = lambda: (killed_at.append(cluster.scheduler.now), kill())
        await cluster.until(lambda: shop.is_active)
        assert (await cluster["n1"].sundog("group", "offline", "web")).status == 0
        assert killed_at[0] - stopped_at[0] == pytest.approx(min(stop_s, 10), abs=1)
        assert not cluster["n1"].active_groups()

    run_cluster(tmp_path, SOURCE.replace("/opt/shop,", "/opt/shop, stop: /opt/shop stop,"), scene)


def test_first_start_runs_everything_whose_needs_are_met(tmp_path):
    async def scene(cluster):
        owner = cluster["n1"]
        owner.resource("web", "mail").start_error = "injected"
        owner.resource("web", "shop").start_error = "injected"
        owner.resource("web", "wiki").start_s = 8
        # Only the starts fail. The text of a failed check would replace their error in the status.
        owner.check_results = dict.fromkeys(("web.mail", "web.shop"), ProbeResult(GOOD))
        await asyncio.sleep(40)
        assert await read_applications(owner) == {"shop": "down", "wiki": "serving", "mail": "down", "spam": "down"}
        status = (await owner.sundog("status")).out
        assert "injected" in status and "mail: mail" not in status and "shop: shop" not in status, status
        owner.kill()
        await asyncio.sleep(20)
        owner.resource("web", "mail").start_error = ""
        await cluster.until(lambda: owner.resource("web", "spam").has_started, 60)
        assert list_runs(owner, "wiki") == ["start"]
        assert not {"GROUP-FAILED", "STARTED-AGAIN"}.intersection(owner.codes())

    run_cluster(tmp_path, SOURCE, scene)


@pytest.mark.parametrize(("critical", "state"), [("true", "starting"), ("false", "online")])
def test_group_is_online_during_a_hanging_start_unless_the_resource_is_critical(tmp_path, critical, state):
    async def scene(cluster):
        owner = cluster["n1"]
        shop = owner.resource("web", "shop")
        shop.start_s = 30
        await asyncio.sleep(25)
        assert owner.resource("web", "wiki").has_started
        assert cluster.entry("n1").state == state
        await settle(cluster)
        assert not {"RESOURCE-ILL", "STARTED-AGAIN"}.intersection(owner.codes())

    run_cluster(tmp_path, SOURCE.replace("/opt/shop,", f"/opt/shop, critical: {critical},"), scene)


def test_new_coordinator_recovers_a_neighbour_of_a_hanging_start(tmp_path):
    async def scene(cluster):
        owner = await settle(cluster)
        owner.resource("web", "shop").start_s = HANG_S
        owner.smf.end_processes("web", "shop")
        await asyncio.sleep(2)
        owner.kill()
        await asyncio.sleep(15)
        fail_once(owner, "wiki")
        await cluster.until(lambda: list_runs(owner, "wiki") == ["start", "stop", "start"], 30)
        assert list_runs(owner, "mail") == ["start"]

    run_cluster(tmp_path, SOURCE, scene)
