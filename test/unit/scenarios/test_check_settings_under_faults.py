"""Retries and group restarts that overlap with other faults, changes and groups."""

import asyncio

import pytest

from unit.scenarios.test_check_settings import ERROR, SINGLE, await_healthy, count_starts, hang, with_keys
from virtual import threads
from virtual.cluster import run_cluster
from virtual.shapes import SHAPES

pytestmark = pytest.mark.full

THREE = SHAPES["three nodes"]
GROUP_RESTART = "start_wait: 1s, recovery: {restart_scope: group}"
DEPENDENT = """\
  front:
    after: [web]
    resources:
      proxy: {type: exec, start: /opt/proxy 0, stop: /opt/proxy stop}
    monitors:
      home: {type: command, run: /opt/check, start_wait: 1s}
"""


def is_whole(machine):
    return all(machine.resource("web", name).has_started for name in ("data", "ip", "app"))


@pytest.mark.parametrize("fault", ["stop fails", "coordinator dies", "leader dies", "owner is isolated", "move"])
def test_group_is_whole_again_after_a_fault_in_its_restart(tmp_path, fault):
    async def scene(cluster):
        await await_healthy(cluster)
        leader = (await cluster["n1"].ask(op="status"))["status"]["leader"]
        owner = cluster["n2" if leader == "n1" else "n1"]
        assert (await owner.sundog("group", "move", "web", "--node", owner.name)).status == 0
        pool = owner.resource("web", "data")
        pool.stop_s = 3
        owner.check_results["web.page"] = ERROR
        await cluster.until(lambda: not pool.has_started, 60)
        owner.check_results.clear()
        if fault == "stop fails":
            pool.stop_error = "pool is busy"
        elif fault == "coordinator dies":
            owner.kill()
        elif fault == "leader dies":
            cluster[leader].power_off()
        elif fault == "owner is isolated":
            cluster.isolate(owner.name)
        else:
            assert (await owner.sundog("group", "move", "web", "--node", leader)).status == 0
        await asyncio.sleep(40)
        cluster.heal()
        await cluster.until(lambda: cluster.is_online() and is_whole(cluster[cluster.owner()]), 60)
        assert bool(owner.resets) == (fault in ("owner is isolated", "stop fails"))
        assert (cluster.owner() == owner.name) == (fault in ("coordinator dies", "leader dies"))

    run_cluster(tmp_path, with_keys(GROUP_RESTART, THREE), scene)


def test_unwatched_resource_that_a_group_restart_leaves_down_is_recovered(tmp_path):
    async def scene(cluster):
        owner = await await_healthy(cluster)
        owner.check_results["web.page"] = ERROR
        owner.resource("web", "app").during_start = owner.check_results.clear
        owner.resource("web", "ip").start_error = "address in use"
        await asyncio.sleep(60)
        assert (await owner.sundog("health")).status
        owner.resource("web", "ip").start_error = ""
        await cluster.until(lambda: is_whole(owner), 120)

    source = SINGLE.replace("[data, ip]", "[data]").replace("/opt/ip stop", "/opt/ip stop, watch: off")
    run_cluster(tmp_path, with_keys(GROUP_RESTART, source) + "recovery: {restart_window: 90s}\n", scene)


@pytest.mark.parametrize(
    ("keys", "check"),
    [
        ("tries: 3, retry_every: 30s", ERROR),
        ("tries: 3, retry_every: 30s, on_timeout: retry", hang),
        (GROUP_RESTART, ERROR),
    ],
)
def test_dependent_group_waits_for_retries_and_a_group_restart(tmp_path, keys, check):
    async def scene(cluster):
        owner = await await_healthy(cluster)
        owner.resource("web", "data").start_s = 30
        owner.resource("web", "app").during_start = owner.check_results.clear
        owner.check_results["web.page"] = check
        await asyncio.sleep(10)
        owner.check_results["front.home"] = ERROR
        await cluster.until(lambda: not owner.check_results, 120)
        await asyncio.sleep(40)
        proxy = owner.resource("front", "proxy")
        assert len(proxy.runs) == 1
        owner.check_results["front.home"] = ERROR
        await cluster.until(lambda: len(proxy.runs) > 1, 30)

    run_cluster(tmp_path, with_keys(keys) + DEPENDENT, scene)


def test_wait_for_retries_is_not_blamed_on_earlier_planned_work(tmp_path):
    async def scene(cluster):
        owner = await await_healthy(cluster)
        (tmp_path / "new.yaml").write_text(cluster.source.replace("/opt/app 0", "/opt/app 1"))
        assert (await owner.sundog("apply", str(tmp_path / "new.yaml"), "--yes")).status == 0
        for check in ("web.page", "front.home"):
            await asyncio.sleep(20)
            owner.check_results[check] = ERROR
        await asyncio.sleep(20)
        assert "being checked again" in (await owner.sundog("explain", "front")).out
        assert not owner.run.daemon.history_recorder.outages._fold("front")[1][-1].is_planned

    run_cluster(tmp_path, with_keys("retry_every: 5m") + DEPENDENT, scene)


def test_dependent_group_does_not_wait_forever_for_a_check_without_a_result(tmp_path):
    async def scene(cluster):
        owner = await await_healthy(cluster)
        owner.check_results.update({"web.page": hang, "front.home": ERROR})
        await cluster.until(lambda: len(owner.resource("front", "proxy").runs) > 1, 120)

    run_cluster(tmp_path, with_keys("retry_every: 10s, on_timeout: warn") + DEPENDENT, scene)


def test_server_that_fails_soon_after_each_restart_reaches_the_limit_despite_long_retries(tmp_path):
    async def scene(cluster):
        owner = await await_healthy(cluster)
        owner.resource("web", "app").during_start = owner.check_results.clear
        for _ in range(3):
            owner.check_results["web.page"] = ERROR
            await asyncio.sleep(75)
        assert count_starts(owner) == [1, 1, 3]

    run_cluster(
        tmp_path, with_keys("tries: 3, retry_every: 30s, recovery: {restart_window: 2m, final: nothing}"), scene
    )


def test_tries_outlast_a_change_of_the_configuration(tmp_path):
    async def scene(cluster):
        owner = await await_healthy(cluster)
        owner.check_results["web.page"] = ERROR
        await asyncio.sleep(45)
        (tmp_path / "new.yaml").write_text(cluster.source.replace("tries: 9", "tries: 3"))
        assert (await owner.sundog("apply", str(tmp_path / "new.yaml"), "--yes")).status == 0
        assert count_starts(owner) == [1, 1, 1]
        await cluster.until(lambda: count_starts(owner) == [1, 1, 2], 30)

    run_cluster(tmp_path, with_keys("tries: 9, retry_every: 30s"), scene)


@pytest.mark.parametrize(("on_timeout", "checks", "starts"), [("warn", 1, 1), ("retry", 2, 3), ("recover", 2, 3)])
def test_checks_that_never_return_do_not_pile_up(tmp_path, on_timeout, checks, starts):
    began = []

    def block():
        began.append(True)
        threads.sleep(10_000)

    async def scene(cluster):
        owner = await await_healthy(cluster)
        owner.check_results["web.page"] = block
        await asyncio.sleep(150)
        assert (len(began), count_starts(owner)[-1]) == (checks, starts)

    run_cluster(tmp_path, with_keys(f"start_wait: 1s, on_timeout: {on_timeout}, recovery: {{final: nothing}}"), scene)


@pytest.mark.parametrize(
    ("other", "check"), [("data", hang), ("data", lambda: threads.sleep(10_000)), ("patient", ERROR)]
)
def test_check_that_warns_or_retries_hides_no_failed_monitor(tmp_path, other, check):
    async def scene(cluster):
        owner = await await_healthy(cluster)
        owner.check_results[f"web.{other}"] = check
        await asyncio.sleep(20)
        owner.check_results["web.page"] = ERROR
        await cluster.until(lambda: count_starts(owner) == [1, 1, 2], 30)

    source = SINGLE.replace("pool: tank", "pool: tank, watch: {within: 5s, on_timeout: warn}")
    run_cluster(tmp_path, source + "      patient: {type: command, run: /opt/deep, retry_every: 1h}\n", scene)
