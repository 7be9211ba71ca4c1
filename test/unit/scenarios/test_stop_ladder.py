"""A reset is the last step of a stop: processes are killed, zones halted and holders ended before it."""

import asyncio
from typing import NamedTuple

import pytest

from sundog import resource
from sundog.config.fields import Name, ZoneName
from virtual.cluster import run_cluster
from virtual.shapes import DISK, build_nodes

pytestmark = pytest.mark.slow

SEND = "process 7 (zfs send tank@nightly) uses pool tank"
GROUPS = """
protection: {shutdown: 75s}
groups:
  web:
    resources:
      data: {type: zpool, pool: tank}
      db: {type: exec, start: /opt/db, stop: /opt/db stop, needs: [data]}
      app: {type: exec, start: /opt/app, stop: /opt/app stop, needs: [db]}
      rule: {type: exec, oneshot: true, start: /opt/rule, stop: /opt/rule stop, needs: [db]}
      batch: {type: exec, start: /opt/batch, stop: /opt/batch stop}
      zone: {type: zone, zone: shop, needs: [data]}
      store: {type: exec, zone: shop, start: /opt/store, stop: /opt/store stop, stop_timeout: 1s}
      cart: {type: exec, zone: shop, oneshot: true, start: /opt/cart, stop: /opt/cart stop, needs: [store]}
      neighbour: {type: zone, zone: wiki, needs: [data]}
  other:
    resources:
      server: {type: exec, start: /opt/other}
"""
SOURCE = build_nodes(2, DISK) + GROUPS.replace("    resources:", "    nodes: [n1, n2]\n    resources:")


class ZoneWithoutFile(NamedTuple):
    zone: ZoneName
    config: Name | None = None


@pytest.fixture
def play(tmp_path):
    def run(scene):
        async def begin(cluster):
            await cluster.until(lambda: cluster.is_online("web", "n1") and cluster.is_online("other", "n1"))
            await asyncio.sleep(3)
            await scene(cluster, cluster["n1"])

        run_cluster(tmp_path, SOURCE, begin, types={**resource.parameters(), "zone": ZoneWithoutFile})

    return run


def count_stops(machine, name, group="web"):
    return sum(method == "stop" for method, _ in machine.resource(group, name).runs)


async def move(cluster, *options, within_s=60):
    await cluster["n2"].sundog("group", "move", "web", "--no-wait", *options)
    await cluster.until(lambda: cluster.is_online("web", "n2"), within_s)


def assert_forced_without_harm(owner):
    assert "STOP-FORCED" in owner.codes() and "STOP-FAILED" not in owner.codes()
    assert not owner.resets and not count_stops(owner, "server", "other")


@pytest.mark.parametrize("options", [(), ("--force",)])
@pytest.mark.parametrize("name", ["app", "cart"])
def test_group_moves_although_a_stop_command_fails(play, name, options):
    async def scene(cluster, owner):
        owner.resource("web", name).stop_error = "status 1"
        owner.resource("web", name).survives_kill = name == "cart"
        await move(cluster, *options)
        assert_forced_without_harm(owner)
        assert count_stops(owner, "store") == count_stops(owner, "db") == 1

    play(scene)


def test_stop_that_hangs_in_a_zone_ends_with_the_zone(play):
    async def scene(cluster, owner):
        owner.resource("web", "store").stop_hangs = True
        await move(cluster, "--force", within_s=70)
        assert_forced_without_harm(owner)

    play(scene)


def test_stop_that_hangs_in_a_zone_does_not_outlast_the_shutdown_of_the_host(play):
    async def scene(cluster, owner):
        owner.resource("web", "cart").stop_hangs = True
        owner.resource("web", "zone").stop_s = 20
        owner.shut_down()
        await cluster.until(lambda: cluster.is_online("web", "n2"), 100)
        assert "STOP-FORCED" in owner.codes() and not owner.resets

    play(scene)


def test_only_a_zone_that_does_not_halt_leads_to_the_reset(play):
    async def scene(cluster, owner):
        owner.resource("web", "cart").stop_error = "status 1"
        owner.resource("web", "zone").stop_error = "halt failed"
        await move(cluster, "--force")
        assert owner.resets
        (failure,) = [entry["text"] for entry in owner.entries if entry["code"] == "STOP-FAILED"]
        assert "halt failed" in failure and not count_stops(owner, "data")

    play(scene)


@pytest.mark.parametrize("survives_kill", [False, True])
def test_restart_of_a_resource_that_does_not_stop_halts_no_zone(play, survives_kill):
    async def scene(cluster, owner):
        owner.resource("web", "store").stop_error = "status 1"
        owner.resource("web", "store").survives_kill = survives_kill
        await owner.sundog("resource", "restart", "web.store")
        await asyncio.sleep(10)
        assert cluster.is_online("web", "n1") and owner.resource("web", "store").has_started
        assert not count_stops(owner, "zone") and not count_stops(owner, "neighbour")
        assert_forced_without_harm(owner)

    play(scene)


def test_other_applications_stop_cleanly_before_the_group_is_blocked_for_a_one_shot(play):
    async def scene(cluster, owner):
        owner.resource("web", "rule").stop_error = "status 1"
        owner.resource("web", "rule").survives_kill = False
        for name in ("app", "db", "batch", "neighbour"):
            owner.resource("web", name).stop_s = 8
        await cluster["n2"].sundog("group", "move", "web", "--no-wait", "--force")
        await cluster.until(lambda: cluster.entry("n2").state == "stop-failed", 90)
        for name in ("app", "db", "batch", "neighbour"):
            assert any(line.endswith(f"n1: stop method of web.{name} exits with 0") for line in cluster.trace)
        assert not count_stops(owner, "data")

    play(scene)


def test_holders_refuse_a_planned_move_and_are_ended_last_in_a_forced_one(play):
    async def scene(cluster, owner):
        pool = owner.resource("web", "data")
        pool.holders = [SEND]
        await cluster["n2"].sundog("group", "move", "web")
        assert pool.holders and not count_stops(owner, "app")
        owner.resource("web", "batch").stop_s = 20
        await cluster["n2"].sundog("group", "move", "web", "--no-wait", "--force")
        await cluster.until(lambda: not pool.holders, 60)
        assert not owner.resource("web", "batch").is_active
        await cluster.until(lambda: cluster.is_online("web", "n2"))
        assert_forced_without_harm(owner)
        assert count_stops(owner, "data") == 2
        assert any(SEND in entry["text"] for entry in owner.entries if entry["code"] == "STOP-FORCED")

    play(scene)


def test_planned_move_ends_no_holder_that_appears_during_it(play):
    async def scene(cluster, owner):
        pool = owner.resource("web", "data")
        owner.resource("web", "app").during_stop = lambda: pool.holders.append(SEND)
        await cluster["n2"].sundog("group", "move", "web")
        await cluster.until(lambda: cluster.is_online("web", "n1"))
        assert pool.holders == [SEND] and count_stops(owner, "data") and not owner.resets

    play(scene)


def test_holder_that_returns_loses_the_storage_by_force(play):
    async def scene(cluster, owner):
        owner.resource("web", "data").holders = [SEND]
        owner.smf.force_unmount = owner.smf.end_holders
        owner.smf.end_holders = lambda group, resource, report: report("its predecessor")
        await move(cluster, "--force")
        assert_forced_without_harm(owner)
        assert count_stops(owner, "data") == 3
        assert any(SEND in entry["text"] for entry in owner.entries if entry["code"] == "STOP-FORCED")

    play(scene)


@pytest.mark.parametrize("stop_s", [0, 10])
def test_storage_is_not_forced_under_a_resource_that_has_not_stopped(play, stop_s):
    async def scene(cluster, owner):
        steps = []
        owner.smf.end_holders = owner.smf.force_unmount = lambda group, resource, report: steps.append(resource.name)
        owner.resource("web", "data").holders = ["the batch, which lacks `needs`"]
        owner.resource("web", "batch").stop_error = "status 1"
        owner.resource("web", "batch").stop_s = stop_s
        await cluster["n2"].sundog("group", "move", "web", "--no-wait", "--force")
        await cluster.until(lambda: cluster.entry("n2").state == "stop-failed", 200)
        assert not steps

    play(scene)


def test_check_and_its_dry_run_exempt_only_the_groups_that_stop(play):
    async def scene(cluster, owner):
        exempted = []
        owner.smf.bind_holders = lambda stopping: exempted.append(set(stopping)) or owner.smf.holders
        await cluster["n2"].sundog("node", "drain", "n1", "--dry-run")
        await cluster["n2"].sundog("group", "move", "web", "--dry-run")
        await move(cluster)
        assert exempted == [{"web", "other"}, {"web", "other"}, {"web"}, {"web"}]

    play(scene)


async def begin_move_that_is_aborted(cluster, owner):
    """Begin a switchover whose first stop of the pool fails after 5 s. The group then needs 5 s to start again."""
    pool = owner.resource("web", "data")
    pool.holders = [SEND]
    pool.stop_s = 5
    owner.smf.holders = lambda group, name: []  # only the stop itself finds it
    owner.resource("web", "db").start_s = 5
    await cluster["n2"].sundog("group", "move", "web", "--no-wait")
    await cluster.until(lambda: count_stops(owner, "data"))


@pytest.mark.parametrize("delay_s", [0, 4.9, 5.2, 7])
def test_shutdown_finishes_a_stop_that_would_be_aborted(play, delay_s):
    async def scene(cluster, owner):
        await begin_move_that_is_aborted(cluster, owner)
        await asyncio.sleep(delay_s)
        owner.shut_down(is_reboot=True)
        await cluster.until(lambda: cluster.is_online("web", "n2"), 30)
        assert not owner.resets
        assert delay_s > 5 or "GROUP-KEPT" not in owner.codes()

    play(scene)


def test_group_that_an_operator_disables_while_it_starts_after_an_aborted_stop_goes_offline(play):
    async def scene(cluster, owner):
        await begin_move_that_is_aborted(cluster, owner)
        await asyncio.sleep(8)
        owner.resource("web", "data").holders = []
        owner.smf.stop([owner.smf.find_unit("web")])
        await cluster.until(lambda: "web" not in owner.active_groups(), 30)
        await asyncio.sleep(10)
        assert owner.run.node.ledger.groups["web"].state == "offline"

    play(scene)
