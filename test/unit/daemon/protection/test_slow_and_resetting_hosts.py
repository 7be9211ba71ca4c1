"""Whole coordinators on a slow host, and on a host that resets itself."""

import asyncio

import pytest

from sundog.system import host_speed
from virtual.cluster import run_cluster
from virtual.resources import Task
from virtual.three_nodes import SOURCE, run_on_three_nodes, wait_until_online

SINGLE = "cluster: n1\nmode: single\ngroups: {web: {resources: {app: {type: task, start: /bin/true}}}}\n"


def run_single(tmp_path, scene):
    return run_cluster(tmp_path, SINGLE, scene, types={"task": Task})


def test_a_slow_coordinator_sets_far_fewer_timers_while_a_method_runs(tmp_path, monkeypatch):
    async def count_timers(cluster):
        await cluster.until(cluster.is_online, 600)
        owner = cluster["n1"]
        owner.resource("web", "app").stop_s = 50.0
        loop = owner.coordinator.loop
        timers = []
        call_at = loop.call_at
        loop.call_at = lambda *args, **options: timers.append(args) or call_at(*args, **options)
        owner.disable()
        await asyncio.sleep(40)
        assert "GROUP-STOPPING" in owner.codes() and "GROUP-STOPPED" not in owner.codes()
        count = len(timers)
        await cluster.until(lambda: cluster.owner() == "n2", 600)
        return count

    source = SOURCE.replace("timeout: 2s", "timeout: 60s")
    normal = run_on_three_nodes(tmp_path / "normal", count_timers, source)
    monkeypatch.setattr(host_speed, "_factor", 10)
    assert run_on_three_nodes(tmp_path / "slow", count_timers, source) < normal / 2


@pytest.mark.parametrize(
    "run, factor, leaves", [(run_single, 10, True), (run_single, 1, False), (run_on_three_nodes, 10, False)]
)
def test_only_a_slow_single_host_leaves_the_real_time_class(tmp_path, monkeypatch, run, factor, leaves):
    calls = []
    monkeypatch.setattr(host_speed, "_factor", factor)
    monkeypatch.setattr("sundog.daemon.main.leave_realtime_class", lambda: calls.append(1))
    run(tmp_path, lambda cluster: wait_until_online(cluster, "n1"))
    assert bool(calls) == leaves


async def read_reason(cluster):
    await cluster.until(lambda: "HOST-WAS-RESET" in cluster["n1"].codes(), 120)
    return next(entry["text"] for entry in cluster["n1"].entries if entry["code"] == "HOST-WAS-RESET")


def test_an_isolated_owner_names_its_lease_after_the_boot(tmp_path):
    async def scene(cluster):
        await wait_until_online(cluster, "n1")
        cluster.isolate("n1")
        assert "lease" in await read_reason(cluster)

    run_on_three_nodes(tmp_path, scene)


def test_the_reset_of_a_single_host_by_a_probe_is_an_incident(tmp_path):
    async def scene(cluster):
        host = await wait_until_online(cluster, "n1")
        host.host_problems["processes"] = "the process table is full"
        assert "the process table is full" in await read_reason(cluster)
        incidents = (await host.ask(op="incidents"))["incidents"]
        assert any(one["ended"] and "the process table is full" in one["cause"] for one in incidents)

    run_single(tmp_path, scene)


def test_a_delayed_single_host_does_not_warn_of_its_timeout(tmp_path):
    async def scene(cluster):
        host = await wait_until_online(cluster, "n1")
        host.pause()
        await asyncio.sleep(3)
        host.resume()
        await asyncio.sleep(3)
        assert "LOOP-LATE" not in host.codes() and not host.resets

    run_single(tmp_path, scene)
