"""A change to a running group needs the proof of a stop for what leaves the group, and for nothing else."""

import asyncio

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
