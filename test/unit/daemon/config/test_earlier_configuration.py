"""A node boots with a configuration that it has replaced before, as it does in an earlier boot environment."""

import asyncio
import shutil
from pathlib import Path

import pytest

from sundog.config.load import parse
from unit.daemon.config.test_offline_changes import APP, THREE, TIMEOUT, apply, installed, settle
from virtual.cluster import run_cluster
from virtual.shapes import DISK, SHAPES, build_source

pytestmark = pytest.mark.slow

ONE_PORT = ("private: {type: lan,", "private: {type: lan, port: 4000,")
OTHER_PORT = ("public: {type: lan,", "public: {type: lan, port: 4001,")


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


@pytest.mark.parametrize("restored", [("n1",), ("n1", "n2")], ids=["one node", "both nodes"])
def test_cluster_starts_after_a_power_cut_although_a_tool_has_restored_an_earlier_timeout(tmp_path, restored):
    async def scene(cluster):
        new = await change(cluster, APP, TIMEOUT)
        for name in restored:
            Path(cluster[name].paths.etc, "cluster.yaml").write_text(cluster.source)
        for machine in cluster.machines:
            machine.power_off()
        cluster.boot()
        await settle(cluster, new)
        assert not any("WRONG-CLUSTER" in machine.codes() for machine in cluster.machines)
        assert Path(cluster["n1"].paths.etc, "before/cluster.yaml").read_text() == cluster.source

    run_cluster(tmp_path, SHAPES["two nodes, a disk and fencing"], scene)


def test_node_that_has_missed_the_rollback_of_a_timeout_restores_the_quorum(tmp_path):
    async def scene(cluster):
        await change(cluster, TIMEOUT)
        cluster["n2"].power_off()
        await asyncio.sleep(15)
        assert (await apply(cluster["n1"], cluster.source)).status == 0
        await asyncio.sleep(60)
        for name in ("n1", "n3"):
            cluster[name].power_off()
        Path(cluster["n2"].paths.etc, "cluster.yaml").write_text(cluster.source)
        for name in ("n1", "n2"):
            cluster[name].boot()
        await cluster.until(lambda: cluster.is_online("web"), 150)
        await cluster.until(lambda: installed(cluster["n2"]) == cluster.source)

    run_cluster(tmp_path, THREE, scene)


def test_node_that_has_missed_the_rollback_of_a_timeout_serves_with_only_its_quorum_disk(tmp_path):
    async def scene(cluster):
        await change(cluster, TIMEOUT)
        cluster["n2"].power_off()
        await asyncio.sleep(20)
        assert (await apply(cluster["n1"], cluster.source)).status == 0
        await asyncio.sleep(60)
        cluster["n1"].power_off()
        Path(cluster["n2"].paths.etc, "cluster.yaml").write_text(cluster.source)
        cluster["n2"].boot()
        await cluster.until(lambda: cluster.is_online("web", "n2"), 150)
        await cluster.until(lambda: installed(cluster["n2"]) == cluster.source)

    run_cluster(tmp_path, build_source(2, DISK), scene)


def test_owner_keeps_its_group_if_its_coordinator_restarts_with_an_earlier_timeout(tmp_path):
    async def scene(cluster):
        new = await change(cluster, TIMEOUT)
        Path(cluster["n3"].paths.etc, "cluster.yaml").write_text(cluster.source)
        cluster["n3"].kill()
        await asyncio.sleep(30)
        assert cluster.is_online("db", "n3") and not cluster["n3"].resets and installed(cluster["n3"]) == new

    run_cluster(tmp_path, THREE, scene)


@pytest.mark.parametrize("is_earlier", [True, False], ids=["earlier version", "manual edit"])
def test_owner_keeps_its_group_if_its_coordinator_restarts_with_other_links(tmp_path, is_earlier):
    async def scene(cluster):
        edits = (ONE_PORT, OTHER_PORT) if is_earlier else ()
        active = await change(cluster, *edits)
        written = cluster.source if is_earlier else cluster.source.replace(*ONE_PORT).replace(*OTHER_PORT)
        owner = cluster["n3"]
        Path(owner.paths.etc, "cluster.yaml").write_text(written)
        owner.kill()
        await asyncio.sleep(20)
        assert cluster.is_online("db", "n3") and not owner.resets and installed(owner) == active
        assert Path(owner.paths.etc, "before/cluster.yaml").read_text() == written

    run_cluster(tmp_path, THREE, scene)


def test_offline_change_may_return_to_an_earlier_timeout(tmp_path):
    async def scene(cluster):
        await change(cluster, TIMEOUT)
        for machine in cluster.machines:
            machine.disable()
        await cluster.until(lambda: not any(machine.is_running for machine in cluster.machines), 120)
        for machine in cluster.machines:
            assert (await apply(machine, cluster.source)).status == 0
            machine.enable()
        await asyncio.sleep(30)
        assert {installed(machine) for machine in cluster.machines} == {cluster.source}
        assert (await apply(cluster["n1"], cluster.source)).status == 0
        await settle(cluster, cluster.source)
        cluster["n3"].kill()
        await asyncio.sleep(3)
        assert installed(cluster["n3"]) == cluster.source

    run_cluster(tmp_path, THREE, scene)


def test_node_with_earlier_links_does_not_keep_restarting_while_it_runs_a_group(tmp_path):
    async def scene(cluster):
        new = await change(cluster, APP, ONE_PORT)
        for machine in cluster.machines:
            machine.power_off()
        Path(cluster["n3"].paths.etc, "cluster.yaml").write_text(cluster.source)
        cluster.boot()
        await cluster.until(lambda: cluster["n3"].runs("db"))
        run = cluster["n3"].run
        await asyncio.sleep(30)
        assert cluster["n3"].run is run
        assert (await cluster["n1"].sundog("group", "move", "db", "--node", "n1")).status == 0
        await settle(cluster, new)

    run_cluster(tmp_path, THREE, scene)


@pytest.mark.parametrize(("later_timeout", "expected_s"), [("9s", 6), ("4s", 4)], ids=["leftover", "rollback"])
def test_version_beyond_the_stored_ledger_is_neither_installed_nor_undone(tmp_path, later_timeout, expected_s):
    async def scene(cluster):
        await change(cluster, TIMEOUT)
        machine = cluster["n2"]
        source = cluster.source.replace("timeout: 4s", f"timeout: {later_timeout}")
        later = parse(source, name="cluster.yaml", types=cluster.types, files={})
        await machine.execute(lambda: machine.run.daemon.rollout.history.save(9, later))
        machine.power_off()
        cluster.isolate("n2")
        Path(machine.paths.etc, "cluster.yaml").write_text(cluster.source)
        machine.boot()
        await asyncio.sleep(10)
        assert machine.run.daemon.rollout.cluster.timing.timeout_s == expected_s

    run_cluster(tmp_path, THREE, scene)
