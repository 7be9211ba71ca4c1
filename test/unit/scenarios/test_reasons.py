"""The state and the reason that an operator reads describe the present."""

import asyncio

import pytest

from virtual.cluster import run_cluster
from virtual.shapes import SHAPES

pytestmark = pytest.mark.slow

SOURCE = SHAPES["three nodes"]


def last_text(machine, code):
    return [entry["text"] for entry in machine.entries if entry["code"] == code][-1]


def test_removed_group_stops_for_the_configuration(tmp_path):
    async def scene(cluster):
        await cluster.until(lambda: cluster.is_online("db", "n3"))
        await asyncio.sleep(5)
        (tmp_path / "new.yaml").write_text(cluster.source.partition("  db:")[0])
        await cluster["n1"].sundog("apply", "--yes", str(tmp_path / "new.yaml"))
        assert last_text(cluster["n3"], "GROUP-STOPPING").endswith("an operator changes the configuration")

    run_cluster(tmp_path, SOURCE, scene)


def test_start_after_a_clear_does_not_name_the_failure(tmp_path):
    async def scene(cluster):
        owner = cluster["n1"]
        await cluster.until(lambda: cluster.is_online("web", "n1"))
        await owner.sundog("group", "offline", "web")
        app = owner.resource("web", "app")
        app.start_error, app.stop_s = "broken", 5
        assert (await owner.sundog("group", "online", "web", "--accept-loss", "--yes", "--no-wait")).status == 0
        await cluster.until(lambda: "GROUP-FAILED" in owner.codes())
        await asyncio.sleep(1)
        app.start_error = ""
        await owner.sundog("group", "clear", "web")
        await cluster.until(lambda: cluster.is_online("web", "n1"))
        assert last_text(owner, "GROUP-STARTING").endswith("n1 can run it now")

    run_cluster(tmp_path, SOURCE, scene)


def test_owner_that_has_reset_without_quorum_shows_its_group_as_down(tmp_path):
    async def scene(cluster):
        await cluster.until(lambda: cluster.is_online("web", "n1"))
        await asyncio.sleep(2)
        cluster["n2"].power_off()
        cluster["n3"].power_off()
        await asyncio.sleep(30)
        row = (await cluster["n1"].sundog("group", "list", "web")).out.splitlines()[1]
        assert row.split()[1] == "unknown" and "it is down unless other nodes have quorum" in row
        codes = {problem["code"] for problem in (await cluster["n1"].ask(op="status"))["status"]["problems"]}
        assert "group-down" in codes and "group-in-transition" not in codes

    run_cluster(tmp_path, SOURCE, scene)


def test_diff_warns_of_a_fence_device_without_its_password(tmp_path):
    async def scene(cluster):
        await cluster.until(lambda: cluster.is_online("web", "n1"))
        fenced = SHAPES["three nodes and fencing"].replace("/etc/sundog/bmc", f"{tmp_path}/absent")
        (tmp_path / "new.yaml").write_text(cluster.source.replace(SOURCE, fenced))
        ran = await cluster["n1"].sundog("diff", str(tmp_path / "new.yaml"))
        assert "fence device of n2: " in ran.out + ran.err

    run_cluster(tmp_path, SOURCE, scene)
