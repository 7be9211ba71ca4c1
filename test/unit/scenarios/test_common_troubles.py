"""Network and power troubles that most sites meet. n1 leads and runs web, and n2 runs db."""

import asyncio
from contextlib import ExitStack, contextmanager
from functools import partial

import pytest

from sundog.config.fault_tolerance import describe_fault_tolerance
from sundog.config.model import NEW_CLUSTER_TIMEOUT_S
from virtual.cabling import BOTH, PUBLIC, Cabling
from virtual.cluster import run_cluster
from virtual.shapes import DISK, WITNESS, build_nodes

pytestmark = pytest.mark.slow

GROUP = """
  {name}:
    nodes: [{nodes}]
    resources:
      ip: {{type: floating-ip, address: 192.0.2.{host}/24}}
      app: {{type: exec, start: /opt/{name} start, stop: /opt/{name} stop, needs: [ip]}}"""
GROUPS = "\ngroups:" + GROUP.format(name="web", nodes="n1, n2", host=100)
GROUPS += GROUP.format(name="db", nodes="n2, n1", host=101)


def play(tmp_path, scene, quorum=DISK, more="", resets=(0, 0)):
    async def begin(cluster):
        cabling = Cabling(cluster)
        cluster.boot()
        await cluster.until(lambda: cluster.is_online("web", "n1") and cluster.is_online("db", "n2"), 60)
        await asyncio.sleep(8)
        await scene(cluster, cabling)
        assert tuple(len(machine.resets) for machine in cluster.machines) == resets

    source = build_nodes(2, quorum, timeout_s=NEW_CLUSTER_TIMEOUT_S) + more + GROUPS
    run_cluster(tmp_path, source, begin, boots=False)


@contextmanager
def switch_off(cluster, cabling, links):
    """The witness is behind the public switch."""
    with ExitStack() as ports:
        for machine in cluster.machines:
            ports.enter_context(cabling.pull_cables(machine.name, links))
        yield


def slow_stops_down(cluster, stop_s):
    for machine in cluster.machines:
        for group in cluster.config.groups:
            app = machine.resource(group, "app")
            app.survives_kill = False
            app.during_stop = partial(app.wait_for_kill, stop_s)


def is_serving(cluster):
    return all(map(cluster.is_online, cluster.config.groups))


def test_reboot_of_the_only_switch_resets_both_nodes_as_the_check_predicts(tmp_path):
    async def scene(cluster, cabling):
        assert any("switch" in line for line in describe_fault_tolerance(cluster.config).leaves)
        with switch_off(cluster, cabling, BOTH):
            await asyncio.sleep(30)
        await cluster.until(partial(is_serving, cluster), 5)

    play(tmp_path, scene, WITNESS, resets=(1, 1))


@pytest.mark.parametrize("quorum, links", [(WITNESS, (PUBLIC,)), (DISK, BOTH)], ids=["direct-cable", "sas-disk"])
def test_reboot_of_a_switch_stops_nothing_if_one_path_avoids_it(tmp_path, quorum, links):
    async def scene(cluster, cabling):
        with switch_off(cluster, cabling, links):
            await asyncio.sleep(30)
        await asyncio.sleep(10)
        assert not any("GROUP-STOPPING" in machine.codes() for machine in cluster.machines)

    play(tmp_path, scene, quorum)


def test_hosts_that_boot_faster_than_their_switch_start_the_groups_when_it_is_up(tmp_path):
    async def scene(cluster, cabling):
        for machine in cluster.machines:
            machine.power_off()
        with switch_off(cluster, cabling, BOTH):
            cluster.boot()
            await asyncio.sleep(10)
        await cluster.until(partial(is_serving, cluster), 5)

    play(tmp_path, scene)


def test_node_that_boots_without_cables_is_a_standby_as_soon_as_they_are_back(tmp_path):
    async def scene(cluster, cabling):
        cluster["n2"].power_off()
        with cabling.pull_cables("n2", BOTH):
            cluster["n2"].boot()
            await cluster.until(lambda: cluster.is_online("db", "n1"), 20)
            await asyncio.sleep(8)
        await asyncio.sleep(2)
        with cabling.pull_cables("n1"):
            await cluster.until(lambda: cluster.owner("web") == cluster.owner("db") == "n2", 8)

    play(tmp_path, scene)


def test_switchover_returns_to_its_source_if_the_target_is_unplugged_meanwhile(tmp_path):
    async def scene(cluster, cabling):
        slow_stops_down(cluster, 5)
        move = asyncio.ensure_future(cluster["n1"].sundog("group", "move", "web"))
        await asyncio.sleep(2)
        with cabling.pull_cables("n2", BOTH):
            await cluster.until(lambda: cluster.owner("web") == cluster.owner("db") == "n1", 25)
            assert (await move).status == 1

    play(tmp_path, scene)


@pytest.mark.parametrize("request_words", ["move web", "restart web", "move db"])
def test_shutdown_of_both_nodes_during_a_stop_outlasts_the_switch(tmp_path, request_words):
    async def scene(cluster, cabling):
        slow_stops_down(cluster, 30)
        request = asyncio.ensure_future(cluster["n1"].sundog("group", *request_words.split()))
        await asyncio.sleep(5)
        for machine in cluster.machines:
            machine.shut_down()
        await asyncio.sleep(10)
        with switch_off(cluster, cabling, BOTH):
            await cluster.until(lambda: not any(machine.is_on for machine in cluster.machines), 60)
        await request
        assert not any("STOP-FORCED" in machine.codes() for machine in cluster.machines)

    play(tmp_path, scene, WITNESS)


def test_power_that_fails_again_while_the_groups_start_resets_no_node(tmp_path):
    async def scene(cluster, cabling):
        slow_stops_down(cluster, 20)
        for machine in cluster.machines:
            machine.power_off()
            for group in cluster.config.groups:
                machine.resource(group, "app").start_s = 18
        cluster.boot()
        await cluster.until(lambda: all(machine.active_groups() for machine in cluster.machines), 20)
        await asyncio.sleep(1)
        for machine in cluster.machines:
            machine.shut_down()
        await asyncio.sleep(10)
        with switch_off(cluster, cabling, BOTH):
            await cluster.until(lambda: not any(machine.is_on for machine in cluster.machines), 60)

    play(tmp_path, scene, WITNESS)


def test_shutdown_limit_bounds_the_wait_for_a_node_whose_battery_ran_out_during_its_stop(tmp_path):
    async def scene(cluster, cabling):
        slow_stops_down(cluster, 60)
        for machine in cluster.machines:
            machine.shut_down()
        await asyncio.sleep(15)
        for machine in cluster.machines:
            machine.power_off()
        cluster["n2"].boot()
        await cluster.until(lambda: cluster.is_online("db", "n2"), 15)
        assert (await cluster["n2"].status())["timeouts"]["long_leases"].count("n1")
        await cluster.until(lambda: cluster.is_online("web", "n2"), 90 / 0.9 + NEW_CLUSTER_TIMEOUT_S + 5)

    play(tmp_path, scene, WITNESS, "protection: {shutdown: 90s}")
