"""A change on a node without a coordinator or a leader is either refused or kept."""

import asyncio
from pathlib import Path

import pytest

from sundog.cli import invite, secret
from sundog.joining.node_paths import NodePaths
from sundog.secret.store import SecretStore
from virtual.cluster import run_cluster
from virtual.shapes import SHAPES, build_nodes, build_source

pytestmark = pytest.mark.slow

THREE = SHAPES["three nodes"]
GROUP = "groups: {web: {%s resources: {app: {type: exec, start: /opt/app 0, stop: /opt/app stop}}}}\n"
SOLE = {"single": "cluster: n1\nmode: single\n" + GROUP % "", "one node": build_nodes(1) + GROUP % "nodes: [n1],"}
APP = ("/opt/app 0", "/opt/app 1")
TIMEOUT = ("timeout: 4s", "timeout: 6s")
PORTS = ("type: lan,", "type: lan, port: 4000,")


def installed(machine):
    return Path(machine.paths.etc, "cluster.yaml").read_text()


async def apply(machine, text):
    path = machine.cluster.tmp_path / "new.yaml"
    path.write_text(text)
    return await machine.sundog("apply", path, "--yes", "--json")


async def settle(cluster, text):
    def has_settled(machine):
        run = machine.run
        return machine.is_running and run.node.lease_until and run.daemon.rollout.version and installed(machine) == text

    await cluster.until(lambda: all(map(has_settled, cluster.machines)) and cluster.is_online(), 120)


async def disable(cluster, *machines):
    await settle(cluster, cluster.source)
    await asyncio.sleep(15)
    for machine in machines:
        machine.disable()
    await cluster.until(lambda: not any(machine.is_running for machine in machines), 120)


@pytest.mark.parametrize(("edit", "stopped"), [(APP, 1), (TIMEOUT, 1), (PORTS, 1), (APP, 3)])
def test_change_that_would_not_last_is_refused(tmp_path, edit, stopped):
    async def scene(cluster):
        await disable(cluster, *cluster.machines[:stopped])
        assert (await apply(cluster["n1"], cluster.source.replace(*edit))).status == 3
        assert installed(cluster["n1"]) == cluster.source

    run_cluster(tmp_path, THREE, scene)


def test_stopped_node_accepts_only_the_configuration_that_is_active_now(tmp_path):
    async def scene(cluster):
        await disable(cluster, cluster["n2"])
        assert (await apply(cluster["n2"], cluster.source)).status == 0
        new = cluster.source.replace(*APP)
        assert (await apply(cluster["n1"], new)).status == 0
        assert (await apply(cluster["n2"], cluster.source)).status == 3
        Path(cluster["n2"].paths.var, "ledger").unlink()
        assert (await apply(cluster["n2"], cluster.source)).status == 3
        assert (await apply(cluster["n2"], new)).status == 0
        cluster["n2"].enable()
        await settle(cluster, new)

    run_cluster(tmp_path, THREE, scene)


def test_node_without_a_leader_does_not_call_its_configuration_active(tmp_path):
    async def scene(cluster):
        await disable(cluster)
        cluster.isolate("n2")
        await asyncio.sleep(20)
        assert (await apply(cluster["n1"], cluster.source.replace(*APP))).status == 0
        assert (await apply(cluster["n2"], cluster.source)).status == 1

    run_cluster(tmp_path, THREE, scene)


@pytest.mark.parametrize(("edit", "section"), [(TIMEOUT, "timing"), (PORTS, "links")])
def test_documented_offline_change_is_advised_and_described(tmp_path, edit, section):
    async def scene(cluster):
        await disable(cluster, *cluster.machines)
        new = cluster.source.replace(*edit)
        for machine in cluster.machines:
            assert (await apply(machine, new)).status == 0
            machine.enable()
            await asyncio.sleep(15)
        for machine in cluster.machines:
            assert "run 'sundog apply /etc/sundog/cluster.yaml'" in machine.run.daemon.rollout.failures[""]
        assert f"settings: {section}" in (await apply(cluster["n1"], new)).json()["text"]
        await settle(cluster, new)
        versions = (await cluster["n2"].ask(op="versions"))["versions"]
        assert [one["change"] for one in versions] == ["", f"settings: {section}"]

    run_cluster(tmp_path, THREE, scene)


@pytest.mark.parametrize("source", [THREE, SHAPES["two nodes and a witness"], build_source(2)], ids=["3", "2+1", "2"])
def test_timeout_that_was_installed_on_one_node_reaches_the_others(tmp_path, source):
    async def scene(cluster):
        await disable(cluster, *cluster.machines)
        new = cluster.source.replace(*TIMEOUT)
        assert (await apply(cluster["n1"], new)).status == 0
        for machine in cluster.machines:
            machine.enable()
            await asyncio.sleep(20)
        await settle(cluster, new)
        assert not any(machine.resets for machine in cluster.machines)

    run_cluster(tmp_path, source, scene)


def test_offline_change_does_not_overwrite_a_later_change(tmp_path):
    async def scene(cluster):
        await disable(cluster, cluster["n2"])
        cluster.isolate("n2")
        for text in (cluster.source, cluster.source.replace(*TIMEOUT)):
            (tmp_path / "own.yaml").write_text(text)
            result = await cluster["n2"].sundog("apply", tmp_path / "own.yaml", "--yes")
            assert result.status == 0 and "on this node only" in result.out and "takes effect" not in result.out
        assert (await apply(cluster["n1"], cluster.source.replace(*APP))).status == 0
        cluster.heal()
        cluster["n2"].enable()
        await cluster.until(lambda: "CONFIG-EDITED" in cluster["n2"].codes(), 60)
        await settle(cluster, cluster.source.replace(*APP))
        assert Path(cluster["n2"].paths.etc, "edited/cluster.yaml").read_text() == cluster.source.replace(*TIMEOUT)

    run_cluster(tmp_path, THREE, scene)


@pytest.mark.parametrize(("shape", "has_panicked"), [("single", False), ("one node", False), ("one node", True)])
def test_only_node_keeps_its_change_and_can_roll_it_back(tmp_path, shape, has_panicked):
    async def scene(cluster):
        machine = cluster["n1"]
        await disable(cluster, machine)
        machine.has_crash_dump = has_panicked  # its report is ready before the groups are adopted
        new = cluster.source.replace(*APP)
        assert (await apply(machine, new)).status == 0
        machine.enable()
        await settle(cluster, new)
        await asyncio.sleep(10)
        assert not {"CONFIG-NOT-TAKEN", "CONFIG-EDITED"} & set(machine.codes())
        assert (await machine.sundog("rollback", "--yes")).status == 0
        await settle(cluster, cluster.source)

    run_cluster(tmp_path, SOLE[shape], scene)


def test_resources_that_run_without_a_coordinator_cannot_change(tmp_path):
    async def scene(cluster):
        await settle(cluster, cluster.source)
        cluster.restarts_coordinators = False
        cluster["n1"].kill()
        assert (await apply(cluster["n1"], cluster.source.replace(*APP))).status == 3

    run_cluster(tmp_path, SOLE["single"], scene)


def test_secret_of_a_stopped_node_supersedes_a_version_with_a_later_time(tmp_path, monkeypatch):
    async def scene(cluster):
        machine = cluster["n2"]
        await disable(cluster, machine)
        cluster["n1"].clock.step(3600)
        assert (await cluster["n1"].ask(op="secret-set", name="db", value="first"))["ok"]
        monkeypatch.setattr("sundog.cli.local.config_file.DIRECTORY", machine.paths.etc)
        monkeypatch.setattr(SecretStore.__init__, "__defaults__", (machine.paths.etc, machine.paths.var))
        monkeypatch.setattr("sundog.backup.offline_audit_log.record", lambda code, text: None)
        await machine.execute(lambda: secret._change_locally("db", "second", False, False))
        machine.enable()
        await asyncio.sleep(20)
        assert {Path(one.paths.etc, "db").read_text() for one in cluster.machines} == {"second\n"}

    run_cluster(tmp_path, THREE, scene)


def test_stopped_node_that_has_run_alone_invites_no_host(tmp_path, monkeypatch):
    async def scene(cluster):
        machine = cluster["n1"]
        await disable(cluster, machine)
        monkeypatch.setattr(invite, "PLACES", NodePaths(machine.paths.etc, machine.paths.var))
        monkeypatch.setattr(invite, "accept_joiners", lambda *arguments: [])
        assert (await machine.sundog("invite")).status == 3

    run_cluster(tmp_path, SOLE["one node"], scene)
