"""A UPS shuts down the nodes, the quorum device and the switches, in any order and with any delays."""

import asyncio
from functools import partial
from typing import NamedTuple

import pytest

from sundog.config.model import NEW_CLUSTER_TIMEOUT_S
from virtual.cluster import run_cluster
from virtual.shapes import DISK, WITNESS, build_nodes

pytestmark = pytest.mark.full

SHAPES = {"witness": (2, WITNESS), "disk": (2, DISK), "pair": (2, ""), "three": (3, "")}
DEVICES = ("w1", "disk1")
GROUP = """
  {name}:
    nodes: [{nodes}]
    resources:
      data: {{type: zpool, pool: {name}}}
      app: {{type: exec, start: /opt/{name} start, stop: /opt/{name} stop, needs: [data]}}"""


class Outage(NamedTuple):
    """`order` has the second at which each node, the `device` or the `switch` goes off. `boots` is like it."""

    shape: str
    order: dict[str, float]
    stop_s: float = 30
    boots: dict[str, float] = {"n2": 0, "n1": 5}
    owners: tuple[str, ...] = ("n1",)

    def __str__(self):
        order = "-".join(f"{name}@{at_s:g}" for name, at_s in self.order.items())
        return f"{self.shape}-{order}-stop{self.stop_s:g}-on-{'+'.join(self.owners)}"


BOTH = ("n1", "n2")
ONLY_N2 = {"n2": 0}
ORDERLY = [
    Outage("witness", {"n1": 0, "n2": 0, "device": 5}, boots=ONLY_N2),
    Outage("witness", {"n1": 0, "n2": 0, "device": 0}, 100, ONLY_N2),
    Outage("witness", {"n2": 0, "n1": 1, "device": 4}, 100, ONLY_N2),
    Outage("witness", {"n2": 0, "n1": 20, "device": 25}, 240),
    Outage("witness", {"n2": 0, "n1": 20}, boots=ONLY_N2),
    Outage("witness", {"n2": 0, "device": 10, "n1": 20}),
    Outage("witness", {"device": 0, "n2": 10, "n1": 20}, 100),
    Outage("witness", {"n1": 0, "device": 5, "n2": 10}, boots={"n1": 0}),
    Outage("witness", {"n1": 0, "n2": 33, "device": 38}, 30, {"n1": 0, "n2": 20}),
    Outage("witness", {"n1": 0, "n2": 2, "device": 5}, 100, ONLY_N2, BOTH),
    Outage("disk", {"n1": 0, "n2": 0, "switch": 5, "device": 5}, 100, owners=BOTH),
    Outage("disk", {"n2": 0, "n1": 0, "switch": 5}, 100, {"n1": 0, "n2": 20}),
    Outage("disk", {"n2": 0, "n1": 15, "device": 20}, 100, owners=BOTH),
    Outage("disk", {"switch": 0, "n1": 10, "n2": 10, "device": 20}, 100, {"n1": 0, "n2": 5}, BOTH),
    Outage("pair", {"n1": 0, "n2": 0, "switch": 5}, 100),
    Outage("three", {"n1": 0, "n2": 0, "n3": 0}, 160, {"n3": 0, "n2": 10}),
    Outage("three", {"n1": 0, "n2": 1, "n3": 2, "switch": 6}, 100, {"n3": 0, "n2": 5, "n1": 10}, BOTH),
    Outage("three", {"n3": 0, "n2": 10, "n1": 20}, 100, {"n3": 0, "n2": 5, "n1": 10}),
    Outage("three", {"n1": 0, "n2": 32, "n3": 34}, 30, {"n1": 0, "n3": 5}),
]


def play(tmp_path, outage, scene, more=""):
    size, quorum = SHAPES[outage.shape]
    names = [f"n{number}" for number in range(1, size + 1)]
    source = build_nodes(size, quorum, timeout_s=NEW_CLUSTER_TIMEOUT_S) + more + "\ngroups:"
    for owner in outage.owners:
        source += GROUP.format(name=f"of{owner}", nodes=", ".join(sorted(names, key=lambda name: name != owner)))

    async def begin(cluster):
        cluster.has_monitord = False
        cluster.boot()
        for owner in outage.owners:
            await cluster.until(partial(cluster.is_online, f"of{owner}", owner), 60)
        for app in list_resources(cluster, "app"):
            app.start_s = 10
            app.survives_kill = False
            app.during_stop = partial(app.wait_for_kill, outage.stop_s)
        await scene(cluster)

    run_cluster(tmp_path, source, begin, boots=False)


def list_resources(cluster, name):
    return [machine.resource(group, name) for machine in cluster.machines for group in cluster.config.groups]


async def follow(times, act):
    before_s = 0
    for name, at_s in times.items():
        await asyncio.sleep(at_s - before_s)
        before_s = at_s
        act(name)


async def switch_off(cluster, outage):
    def act(name):
        if name == "device":
            for device in DEVICES:
                cluster.device(device).error = "it is off"
        elif name == "switch":
            cluster.partition(*([machine.name] for machine in cluster.machines), ["w1"])
        else:
            cluster[name].shut_down()

    await follow(outage.order, act)
    await cluster.until(lambda: not any(machine.is_on for machine in cluster.machines), 2 * outage.stop_s + 45)


async def switch_on(cluster, outage):
    cluster.heal()
    for device in DEVICES:
        cluster.device(device).repair()
    await follow(outage.boots, lambda name: cluster[name].boot())
    await cluster.until(lambda: all(map(cluster.is_online, cluster.config.groups)), 40)


def has_logged(cluster, code):
    return any(code in machine.codes() for machine in cluster.machines)


@pytest.mark.parametrize("outage", ORDERLY, ids=str)
def test_groups_stop_in_order_and_start_after_the_next_boot(tmp_path, outage):
    async def scene(cluster):
        await switch_off(cluster, outage)
        assert not any(machine.resets for machine in cluster.machines) and not has_logged(cluster, "STOP-FORCED")
        await switch_on(cluster, outage)

    play(tmp_path, outage, scene)


@pytest.mark.parametrize(
    "outage, more",
    [
        (Outage("witness", {"n2": 0, "device": 10, "n1": 20}, 240), ""),
        (Outage("witness", {"n1": 0, "n2": 0}, 240), "protection: {shutdown: 1m}"),
    ],
    ids=["lease", "limit"],
)
def test_application_that_would_outlast_a_deadline_is_killed_so_that_its_pool_is_exported(tmp_path, outage, more):
    async def scene(cluster):
        began_at = cluster.scheduler.now
        await switch_off(cluster, outage)
        assert not cluster["n1"].resets and has_logged(cluster, "STOP-FORCED")
        assert cluster.scheduler.now > began_at + 45
        assert cluster["n1"].resource("ofn1", "data").runs[-1][0] == "stop"
        await switch_on(cluster, outage)

    play(tmp_path, outage, scene, more)


@pytest.mark.parametrize("is_reboot", [False, True])
def test_host_that_loses_its_lease_during_a_shutdown_boots_only_if_it_was_told_to(tmp_path, is_reboot):
    async def scene(cluster):
        owner = cluster["n1"]
        cluster.partition(["n1"], ["n2", "w1"])
        owner.shut_down(is_reboot)
        await cluster.until(lambda: owner.resets, NEW_CLUSTER_TIMEOUT_S)
        await cluster.until(lambda: cluster["n2"].runs("ofn1"), 30)
        assert owner.is_on == is_reboot

    play(tmp_path, Outage("witness", {}), scene)


def test_owner_that_dies_during_its_shutdown_fails_over_to_a_standby_that_stays(tmp_path):
    async def scene(cluster):
        cluster["n1"].shut_down()
        await asyncio.sleep(10)
        cluster["n1"].power_off()
        await cluster.until(lambda: cluster.is_online("ofn1", "n2"), 30)

    play(tmp_path, Outage("witness", {}), scene)


def test_standby_does_not_wait_for_an_owner_that_dies_during_the_shutdown_of_both(tmp_path):
    async def scene(cluster):
        cluster["n1"].shut_down()
        cluster["n2"].shut_down()
        await asyncio.sleep(10)
        cluster["n1"].power_off()
        await cluster.until(lambda: not cluster["n2"].is_on, 30)

    play(tmp_path, Outage("witness", {}), scene)


def test_lease_for_a_shutdown_ends_if_the_groups_keep_running(tmp_path):
    async def scene(cluster):
        owner = cluster["n1"]

        def read_wait_s():
            return owner.run.node.ledger.wait_s(cluster.config.timing, "n1")

        cluster["n2"].shut_down()
        await cluster.until(lambda: not cluster["n2"].is_on)
        usual_s = read_wait_s()
        owner.resource("ofn1", "data").holders = ["a shell"]
        owner.smf.holders = lambda group, name: []  # only the stop itself finds it
        owner.disable()
        await cluster.until(lambda: read_wait_s() > usual_s)
        await cluster.until(lambda: "END-WAITS" in owner.codes(), 90)
        owner.enable()
        await cluster.until(lambda: read_wait_s() == usual_s, 30)
        assert not owner.resets

    play(tmp_path, Outage("witness", {}, stop_s=5), scene)


@pytest.mark.parametrize("is_reboot", [False, True])
def test_shutdown_is_announced_while_the_only_group_is_already_stopping(tmp_path, is_reboot):
    async def scene(cluster):
        await cluster["n1"].sundog("group", "offline", "ofn1", "--no-wait")
        await asyncio.sleep(3)
        cluster["n1"].shut_down(is_reboot)
        await asyncio.sleep(3)
        cluster["n2"].shut_down()
        await asyncio.sleep(5)
        cluster.partition(["n1"], ["n2"], ["w1"])
        await cluster.until(lambda: not cluster["n2"].is_on or cluster["n2"].resets, 120)
        assert not any(machine.resets for machine in cluster.machines)

    play(tmp_path, Outage("witness", {}, owners=BOTH), scene)
