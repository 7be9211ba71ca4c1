"""`retry_every`, `on_timeout` and `restart_scope`, with the shipped monitord and coordinators."""

import asyncio

import pytest

from sundog import runtime
from sundog.monitord.health_state import BAD, UNKNOWN, ProbeResult
from virtual import threads
from virtual.cluster import run_cluster
from virtual.shapes import SHAPES

pytestmark = pytest.mark.slow

RESOURCES = ("data", "ip", "app")
SINGLE = """
cluster: n1
mode: single
groups:
  web:
    resources:
      data: {type: zpool, pool: tank}
      ip: {type: exec, start: /opt/ip 0, stop: /opt/ip stop}
      app: {type: exec, start: /opt/app 0, stop: /opt/app stop, needs: [data, ip]}
    monitors:
      page: {type: command, run: /opt/check, resource: app}
"""
ERROR = ProbeResult(BAD, "status 1")


def hang():
    threads.sleep(5)
    return ProbeResult(UNKNOWN, "no answer")


def with_keys(keys, source=SINGLE):
    return source.replace("resource: app}", f"resource: app, {keys}}}")


def count_starts(machine):
    return [sum(method == "start" for method, _ in machine.resource("web", name).runs) for name in RESOURCES]


async def await_healthy(cluster):
    await cluster.until(lambda: cluster.is_online("web", "n1"))
    await asyncio.sleep(12)
    return cluster["n1"]


@pytest.mark.parametrize(
    ("keys", "check", "recovery_s"),
    [
        ("tries: 6, retry_every: 1m", lambda: ERROR, 300),
        ("tries: 3, retry_every: 20s, on_timeout: retry", hang, 55),
        ("tries: 3, retry_every: 20s, on_timeout: recover", hang, 5),
    ],
)
@pytest.mark.parametrize("name", ["page", "app"])
def test_recovery_begins_after_the_configured_time(tmp_path, name, keys, check, recovery_s):
    began = []

    def record_check():
        began.append(runtime.current().monotonic())
        return check()

    async def scene(cluster):
        owner = await await_healthy(cluster)
        stopped = []
        owner.resource("web", "app").during_stop = lambda: stopped.append(runtime.current().monotonic())
        owner.check_results[f"web.{name}"] = record_check
        await asyncio.sleep(recovery_s + 13)
        assert recovery_s <= stopped[0] - began[0] < recovery_s + 3

    watched = SINGLE.replace("[data, ip]", f"[data, ip], watch: {{within: 5s, {keys}}}")
    run_cluster(tmp_path, with_keys(keys) if name == "page" else watched, scene)


def test_timeout_that_only_warns_shows_in_health_and_errors_still_recover(tmp_path):
    async def scene(cluster):
        owner = await await_healthy(cluster)
        owner.check_results["web.page"] = hang
        await asyncio.sleep(120)
        health = await owner.sundog("health")
        assert health.status and "on_timeout: warn" in health.out
        assert count_starts(owner) == [1, 1, 1]
        owner.check_results["web.page"] = ERROR
        await cluster.until(lambda: count_starts(owner) == [1, 1, 2], 30)

    run_cluster(tmp_path, with_keys("on_timeout: warn"), scene)


def test_group_restarts_in_order_and_then_fails_over(tmp_path):
    async def scene(cluster):
        owner = await await_healthy(cluster)
        steps = []
        for name in ("data", "app"):
            owner.resource("web", name).during_stop = lambda name=name: steps.append(f"stop {name}")
            owner.resource("web", name).during_start = lambda name=name: steps.append(f"start {name}")
        owner.check_results["web.page"] = ERROR
        await cluster.until(lambda: cluster.is_online("web", "n2"), 120)
        assert count_starts(owner) == [3, 3, 3]
        assert steps[:8] == ["stop app", "stop data", "start data", "start app"] * 2

    run_cluster(tmp_path, with_keys("start_wait: 1s, recovery: {restart_scope: group}", SHAPES["three nodes"]), scene)


@pytest.mark.parametrize(("suspended", "starts"), [("", [2, 2, 2]), ("ip", [2, 1, 2])])
def test_single_host_restarts_its_group_without_the_suspended_resources(tmp_path, suspended, starts):
    async def scene(cluster):
        owner = await await_healthy(cluster)
        if suspended:
            assert (
                await owner.sundog("resource", "suspend", f"web.{suspended}", "--reason", "repair", "--for", "1h")
            ).status == 0
        owner.check_results["web.page"] = ERROR
        owner.resource("web", "data").during_start = owner.check_results.clear
        await cluster.until(lambda: "RESOURCE-WELL" in owner.codes(), 60)
        assert count_starts(owner) == starts
        assert owner.resource("web", "app").runs[1][1]["CLP_FACTOR"] == "GROUPRESTART"

    source = SINGLE.replace("[data, ip]", "[data, ip], environment: clusterpro")
    run_cluster(tmp_path, with_keys("recovery: {restart_scope: group}", source), scene)


def test_group_fails_over_if_another_resource_does_not_return_from_its_restart(tmp_path):
    async def scene(cluster):
        owner = await await_healthy(cluster)
        owner.check_results["web.page"] = ERROR
        owner.resource("web", "data").start_error = "cannot import"
        await cluster.until(lambda: cluster.is_online("web", "n2"), 120)

    run_cluster(tmp_path, with_keys("recovery: {restart_scope: group}", SHAPES["three nodes"]), scene)


@pytest.mark.parametrize(
    ("keys", "check", "fault_s", "status"),
    [
        ("tries: 3, retry_every: 1m", ERROR, 130, 0),
        ("every: 2m, tries: 2, retry_every: 1m", ERROR, 3000, 1),
        ("on_timeout: warn", hang, 3000, 1),
    ],
)
def test_rollback_waits_for_the_retries_and_takes_no_timeout_as_a_pass(
    tmp_path, monkeypatch, keys, check, fault_s, status
):
    # The retries also outlast the overall limit of a verification.
    monkeypatch.setattr("sundog.daemon.config_changes.verification.VERIFY_TIMEOUT_S", 100.0)
    monkeypatch.setattr("sundog.config.start_stop_timeouts.ordered_restart_s", lambda cluster, names: 0.0)

    async def scene(cluster):
        owner = await await_healthy(cluster)

        def fail_first_restart():
            owner.check_results.clear()
            if count_starts(owner)[-1] == 2:
                owner.check_results["web.page"] = check

        owner.resource("web", "app").during_start = fail_first_restart
        asyncio.get_running_loop().call_later(fault_s, owner.check_results.clear)
        (tmp_path / "new.yaml").write_text(cluster.source.replace("/opt/app 0", "/opt/app 1"))
        ran = await owner.sundog("apply", str(tmp_path / "new.yaml"), "--rollback", "--yes")
        assert (ran.status, "CHANGE-UNDONE" in owner.codes()) == (status, bool(status)), ran

    run_cluster(tmp_path, with_keys(keys), scene)
