"""The voters change while a node is down. That node, or a restarted coordinator, must still find a way to a leader."""

import asyncio
import shutil
from pathlib import Path

import pytest

from virtual.cluster import run_cluster
from virtual.shapes import build_nodes

GROUP = "groups: {web: {nodes: [n1, n2], resources: {app: {type: exec, start: /opt/app 0, stop: /opt/app stop}}}}\n"
PING = "quorum: {arbiter: ping, targets: [192.0.2.254], threshold: 1}\n"
DEVICES = {
    "disk1": "{type: disk, device: /dev/rdsk/c0t1d0s6}",
    "disk2": "{type: disk, device: /dev/rdsk/c0t2d0s6}",
    "w1": "{type: witness, address: 192.0.2.9, port: 4000}",
}
pytestmark = pytest.mark.slow
TAKEOVER_S = 130  # includes the long lease of the lone owner


def devices(*names):
    return "quorum: {holders: {" + ", ".join(f"{name}: {DEVICES[name]}" for name in names) + "}}\n"


def build_source(cluster, quorum, size=2):
    return f"key_file: {cluster.tmp_path / 'key'}\n{build_nodes(size, quorum)}{GROUP}"


async def apply(cluster, quorum, size=2):
    reply = await cluster["n1"].ask(op="apply", source=build_source(cluster, quorum, size), files={}, check=False)
    await asyncio.sleep(4)
    return reply


async def change_voters(cluster, *names):
    assert (await apply(cluster, devices(*names)))["ok"]
    ledger = cluster["n1"].run.node.ledger
    assert ledger.admitted_voters.keys() == {"n1", "n2", *names} and not ledger.next_voters


async def await_takeover(cluster):
    await cluster.until(lambda: cluster["n2"].runs("web"), within_s=TAKEOVER_S)
    await asyncio.sleep(25)
    assert cluster["n2"].runs("web") and not cluster["n2"].resets


async def stop_standby(cluster):
    await cluster.until(lambda: cluster.is_online("web", "n1"), within_s=TAKEOVER_S)
    await asyncio.sleep(5)
    cluster["n2"].power_off()
    await asyncio.sleep(10)


def run_without_standby(tmp_path, quorum, scene):
    async def play(cluster):
        await stop_standby(cluster)
        await scene(cluster)

    run_cluster(tmp_path, build_nodes(2, quorum) + GROUP, play)


@pytest.mark.parametrize("changes", ["disk1,disk2", "disk2 w1"])
def test_standby_follows_the_old_disk_to_the_new_devices(tmp_path, changes):
    async def scene(cluster):
        for names in changes.split():
            await change_voters(cluster, *names.split(","))
        voters = cluster["n1"].run.node.ledger.admitted_voters
        cluster["n1"].power_off()
        cluster["n2"].boot()
        await await_takeover(cluster)
        assert cluster["n2"].run.node.ledger.admitted_voters == voters
        assert not Path(cluster["n2"].paths.var, "holders").exists()

    run_without_standby(tmp_path, devices("disk1"), scene)


def test_copied_configuration_leads_to_the_new_disk_if_the_old_one_is_gone(tmp_path):
    async def scene(cluster):
        standby = cluster["n2"]
        source = build_source(cluster, devices("disk2"))
        preview = await cluster["n1"].ask(op="diff", source=source, files={}, check=True)
        await change_voters(cluster, "disk2")
        cluster["n1"].power_off()
        cluster.device("disk1").error = "no such device"
        standby.boot()
        await asyncio.sleep(15)
        status = await standby.sundog("quorum", "status")
        Path(standby.paths.etc, "cluster.yaml").write_text(source)
        standby.terminate()
        await await_takeover(cluster)
        assert Path(standby.paths.etc, "cluster.yaml").read_text() == source
        assert any("keep disk1" in text for text in preview["diff"]["hosts"]["n2"]["warnings"])
        assert "copy the newest cluster.yaml" in " ".join(status.out.split())

    run_without_standby(tmp_path, devices("disk1"), scene)


@pytest.mark.parametrize("error", ["", "no such device"])
def test_reinstalled_node_and_outdated_standby_elect_a_leader_after_a_forced_quorum(tmp_path, error):
    async def scene(cluster):
        cluster["n1"].power_off()
        cluster.device("disk1").wipe()
        cluster["n1"].boot()
        await asyncio.sleep(15)
        assert (await cluster["n1"].sundog("quorum", "force", "--yes")).status == 0
        cluster["n2"].boot()
        await stop_standby(cluster)
        await change_voters(cluster, "disk2")
        cluster["n1"].power_off()
        cluster.device("disk1").error = error
        shutil.rmtree(cluster["n1"].paths.var)
        cluster["n1"].paths.create_directories()
        cluster.boot()
        await cluster.until(cluster.is_online, within_s=TAKEOVER_S)

    run_without_standby(tmp_path, devices("disk1"), scene)


def test_ping_targets_vote_after_a_restart_until_their_removal_is_complete(tmp_path):
    async def scene(cluster):
        owner = cluster["n1"]
        reply = await apply(cluster, devices("disk1"))
        assert reply["ok"], reply
        owner.power_off()
        owner.boot()
        await cluster.until(lambda: cluster.is_online("web", "n1"))
        cluster["n2"].boot()
        await cluster.until(lambda: "arbiter" not in owner.run.node.ledger.voters)
        await asyncio.sleep(2)
        assert owner.run.daemon.pinger.state() == {}

    run_without_standby(tmp_path, PING, scene)


def test_standby_gets_votes_and_configuration_from_a_node_that_was_added_in_its_absence(tmp_path):
    async def scene(cluster):
        assert (await apply(cluster, "", 3))["ok"]
        cluster.add_machine("n3", build_source(cluster, "", 3)).boot()
        await cluster.until(lambda: cluster["n1"].run.node.ledger.voters.keys() == {"n1", "n2", "n3"})
        await asyncio.sleep(2)
        cluster["n1"].power_off()
        cluster.device("disk1").error = "no such device"
        cluster["n2"].boot()
        await await_takeover(cluster)
        await cluster.until(lambda: cluster["n2"].run.node.cluster.digest == cluster["n3"].run.node.cluster.digest)

    run_without_standby(tmp_path, devices("disk1"), scene)


def test_disk_whose_vote_is_needed_cannot_get_another_path(tmp_path):
    async def scene(cluster):
        reply = await apply(cluster, devices("disk1").replace("c0t1", "c0t7"))
        assert not reply["ok"] and "under another name" in str(reply)

    run_without_standby(tmp_path, devices("disk1"), scene)
