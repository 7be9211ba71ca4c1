"""A node boots with a configuration that it has replaced before, as it does in an earlier boot environment."""

import asyncio
import shutil
from pathlib import Path

import pytest

from unit.daemon.config.test_offline_changes import APP, THREE, TIMEOUT, apply, installed, settle
from virtual.cluster import run_cluster

pytestmark = pytest.mark.slow

ONE_PORT = ("private: {type: lan,", "private: {type: lan, port: 4000,")


async def change(cluster, *edits):
    text = cluster.source
    await settle(cluster, text)
    await asyncio.sleep(10)
    for edit in edits:
        text = text.replace(*edit)
        assert (await apply(cluster["n1"], text)).status == 0
        await settle(cluster, text)
    await asyncio.sleep(30)
    return text


@pytest.mark.parametrize("has_old_var", [False, pytest.param(True, marks=pytest.mark.full)])
@pytest.mark.parametrize("edit", [TIMEOUT, ONE_PORT])
def test_node_with_earlier_heartbeat_settings_repairs_itself(tmp_path, edit, has_old_var):
    async def scene(cluster):
        standby = cluster["n2"]
        await settle(cluster, cluster.source)
        shutil.copytree(standby.paths.var, tmp_path / "clone")
        new = await change(cluster, APP, edit)
        standby.power_off()
        Path(standby.paths.etc, "cluster.yaml").write_text(cluster.source)
        if has_old_var:
            shutil.rmtree(standby.paths.var)
            shutil.copytree(tmp_path / "clone", standby.paths.var)
            Path(standby.paths.var, "place").write_text("origin")
            standby.smf.file_system_id = lambda path: "clone"
        standby.boot()
        await settle(cluster, new)
        await asyncio.sleep(10)
        cluster["n1"].power_off()
        await cluster.until(lambda: cluster.is_online("web", "n2"), 60)

    run_cluster(tmp_path, THREE, scene)


@pytest.mark.full
def test_node_recognises_a_configuration_that_has_left_the_history(tmp_path, monkeypatch):
    monkeypatch.setattr("sundog.daemon.config.history.MAX_VERSIONS", 1)

    async def scene(cluster):
        new = await change(cluster, APP, ONE_PORT)
        cluster["n2"].power_off()
        Path(cluster["n2"].paths.etc, "cluster.yaml").write_text(cluster.source)
        cluster["n2"].boot()
        await settle(cluster, new)

    run_cluster(tmp_path, THREE, scene)


@pytest.mark.full
def test_nodes_that_all_went_back_keep_their_links_and_start_no_outdated_group(tmp_path):
    async def scene(cluster):
        await change(cluster, APP, ONE_PORT)
        for machine in cluster.machines:
            machine.power_off()
            Path(machine.paths.etc, "cluster.yaml").write_text(cluster.source)
        cluster.boot()
        await asyncio.sleep(60)
        assert {installed(machine) for machine in cluster.machines} == {cluster.source}
        assert cluster.is_online("db") and not cluster.owner("web")
        assert (await apply(cluster["n1"], cluster.source)).status == 0
        await settle(cluster, cluster.source)

    run_cluster(tmp_path, THREE, scene)
