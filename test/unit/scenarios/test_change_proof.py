"""A change to a running group needs the proof of a stop for what leaves the group, and for nothing else."""

import asyncio
import os

import pytest

from virtual.cluster import run_cluster
from virtual.resources import FAILS, HANGS, StepFault
from virtual.shapes import DISK, build_nodes

pytestmark = pytest.mark.slow

WEB = """
groups:
  web:
    nodes: [n1, n2]
    resources:
      data: {type: zpool, pool: tank}
"""
OTHER = "  other:\n    nodes: [n2, n1]\n    resources:\n"
APP = "      app: {type: exec, start: /opt/app, stop: /opt/app stop, stop_timeout: 3s}\n"
NEXT = APP.replace("app", "next")


@pytest.fixture
def play(tmp_path):
    def run(scene):
        async def begin(cluster):
            source = cluster.source

            async def apply(resources, *options):
                (tmp_path / "new.yaml").write_text(source.replace(APP, resources))
                return (await cluster["n1"].sundog("apply", tmp_path / "new.yaml", "--yes", *options)).status

            await cluster.until(lambda: cluster.is_online("web", "n1"))
            await asyncio.sleep(3)
            await scene(cluster, apply)
            assert not cluster["n1"].resets

        run_cluster(tmp_path, build_nodes(2, DISK) + WEB + APP, begin)

    return run


def break_stop(cluster, name, kind=FAILS):
    resource = cluster["n1"].resource("web", name)
    resource.step_faults.append(StepFault("stop", 1, kind))
    return resource


@pytest.mark.parametrize(
    "resources",
    [
        NEXT,
        NEXT + OTHER + APP,
        APP.replace("/opt/app", "/opt/next") + OTHER + APP,
        "      app: {type: zpool, pool: logs}\n",
    ],
    ids=["replaced", "moved", "name reused", "other type"],
)
def test_resource_without_proof_does_not_make_way_for_another(play, resources):
    async def scene(cluster, apply):
        app = break_stop(cluster, "app")
        assert await apply(resources) == 1
        assert app.has_started and len(app.runs) > 1 and not cluster["n2"].active_groups()

    play(scene)


@pytest.mark.parametrize(
    "moved", [NEXT, NEXT + "      logs: {type: zpool, pool: logs}\n"], ids=["alone", "with a pool"]
)
def test_added_resource_that_failed_halfway_does_not_move_to_another_group(play, moved):
    async def scene(cluster, apply):
        break_stop(cluster, "next").start_error = "status 1"
        await apply(APP + moved)
        assert await apply(APP + OTHER + moved) == 1
        assert not cluster["n2"].active_groups()

    play(scene)


@pytest.mark.parametrize("resources", [NEXT, APP.replace("app,", "app -v,") + NEXT], ids=["replaced", "changed"])
def test_change_is_rolled_back_although_its_new_resource_neither_starts_nor_stops(play, resources):
    async def scene(cluster, apply):
        break_stop(cluster, "next").start_error = "status 1"
        assert await apply(resources, "--rollback") == 1
        assert not cluster["n1"].run.daemon.rollout.cluster.groups["web"].find_resource("next")
        assert cluster["n1"].resource("web", "app").has_started

    play(scene)


def test_stop_command_that_hangs_can_be_replaced_and_the_proof_stays_due(play):
    async def scene(cluster, apply):
        break_stop(cluster, "app", HANGS)
        assert await apply(APP.replace("app stop", "app halt")) == 0
        assert (await cluster["n1"].sundog("group", "move", "web")).status == 1

    play(scene)


async def list_owed(machine):
    await asyncio.sleep(10)
    problems = (await machine.status())["problems"]
    return [(problem["subject"]["name"], problem["node"]) for problem in problems if problem["code"] == "stop-owed"]


@pytest.mark.parametrize("end", ["confirmation", "corrected start", "same start", "boot"])
def test_removed_resource_that_has_neither_started_nor_stopped_owes_its_stop(play, end):
    async def scene(cluster, apply):
        n1, n2 = cluster["n1"], cluster["n2"]
        added = n1.resource("web", "next")
        added.start_error = added.stop_error = "status 1"
        assert await apply(APP + NEXT, "--rollback") == 1
        assert await list_owed(n2) == [("web.next", "n1")]
        runs = len(added.runs)
        n1.kill()
        await asyncio.sleep(10)
        assert await list_owed(n2) == [("web.next", "n1")]
        added.start_error = added.stop_error = ""
        if end == "confirmation":
            assert (await n2.sundog("group", "offline", "web")).status == 0
            assert await list_owed(n2) and len(added.runs) == runs, "an operator may be trying it by hand"
            assert (await n2.sundog("resource", "confirm-stop", "web.next", "--yes")).status == 0
            assert not [name for name in os.listdir(f"{n1.paths.run}/starts") if name.endswith((".started", ".json"))]
        elif end == "boot":
            n1.reset()
            await cluster.until(lambda: not added.is_on_disk, 90)
            n1.resets.clear()
        else:
            assert await apply(APP + (NEXT if end == "same start" else NEXT.replace("next,", "next -v,"))) == 0
        assert not await list_owed(n2)

    play(scene)


@pytest.mark.parametrize(("stop_error", "keys"), [("", ""), ("status 1", ", only_processes: true")])
def test_rollback_of_a_failed_start_that_leaves_nothing_owes_no_stop(play, stop_error, keys):
    async def scene(cluster, apply):
        added = cluster["n1"].resource("web", "next")
        added.start_error = "status 1"
        added.stop_error = stop_error
        assert await apply(APP + NEXT.replace("3s", f"3s{keys}"), "--rollback") == 1
        assert not await list_owed(cluster["n2"])

    play(scene)


@pytest.mark.parametrize("place", ["moved group", "new group"])
def test_resource_with_an_owed_stop_is_not_added_on_another_node(play, place):
    async def scene(cluster, apply):
        n1, n2 = cluster["n1"], cluster["n2"]
        added = n1.resource("web", "next")
        added.start_error = added.stop_error = "status 1"
        assert await apply(APP + NEXT, "--rollback") == 1
        assert await list_owed(n2) == [("web.next", "n1")]
        added.is_active = added.is_on_disk = False  # an operator has removed it, which Sundog cannot see
        if place == "moved group":
            assert (await n2.sundog("group", "move", "web")).status == 0
        resources = APP + NEXT.replace("next,", "next -v,") if place == "moved group" else APP + OTHER + NEXT
        assert await apply(resources) == 1
        assert (await n2.sundog("resource", "confirm-stop", "web.next", "--yes")).status == 0
        assert await apply(resources) == 0

    play(scene)
