"""An operator stops a replicated group, rolls its dataset back, and starts the group again."""

import asyncio

import pytest

from sundog.replication.duties import CopyReport, CopyState
from virtual.two_sites import SiteCluster, run_on_sites

pytestmark = pytest.mark.slow


def test_every_output_names_the_choice_between_the_data(tmp_path, monkeypatch):
    store = SiteCluster._store

    async def scene(cluster):
        assert (await cluster["n1"].sundog("group", "offline", "db")).status == 0
        await asyncio.sleep(5)
        monkeypatch.setattr(SiteCluster, "_store", lambda *arguments: None)
        cluster.copies["n1"] = CopyReport(CopyState.FOREIGN)
        await asyncio.sleep(12)
        for node in ("n1", "n2"):
            (replica,) = (await cluster[node].ask(op="replicas"))["replicas"]
            assert (replica["in_step"], replica["copies"]["n2"]["condition"]) == ([], "behind")
            assert (await cluster[node].sundog("group", "online", "db", "--dry-run")).status == 1
        for command in (
            ["group", "online", "db"],
            ["group", "online", "db", "--node", "n2"],
            ["group", "online", "db", "--accept-loss"],
            ["health"],
        ):
            ran = await cluster["n2"].sundog(*command)
            text = " ".join((ran.out + ran.err).split())
            assert ran.status and "--node n1 --accept-loss'" in text and "--node n2 --accept-loss'" in text
        for options in (["n2"], ["n1", "--accept-loss"], ["n2", "--accept-loss"]):
            ran = await cluster["n2"].sundog("group", "online", "db", "--dry-run", "--node", *options)
            assert "rolled back" in " ".join((ran.out + ran.err).split())
            assert ran.status == (0 if "--accept-loss" in options else 1)
        monkeypatch.setattr(SiteCluster, "_store", store)
        assert (await cluster["n2"].sundog("group", "online", "db", "--node", "n2", "--accept-loss")).status == 0
        assert cluster.owner("db") == "n2"

    run_on_sites(tmp_path, scene)


@pytest.mark.parametrize("has_rebooted", [False, True])
def test_forced_quorum_remembers_the_rollback(tmp_path, monkeypatch, has_rebooted):
    store = SiteCluster._store

    async def scene(cluster):
        n3 = cluster["n3"]
        assert (await cluster["n1"].sundog("group", "offline", "db")).status == 0
        await asyncio.sleep(5)
        monkeypatch.setattr(SiteCluster, "_store", lambda *arguments: None)
        cluster.copies["n1"] = CopyReport(CopyState.FOREIGN)
        await cluster.until(lambda: cluster.entry("n3", "db").replica.is_source_changed, 30)
        cluster.lose_east()
        if has_rebooted:
            n3.power_off()
            n3.boot()
        await asyncio.sleep(20)
        assert (await n3.sundog("quorum", "force", "--yes")).status == 0
        await cluster.until(lambda: n3.run.node.leader == "n3", 60)
        await asyncio.sleep(10)
        for options in (["--node", "n3"], ["--accept-loss"]):
            ran = await n3.sundog("group", "online", "db", *options)
            assert ran.status == 1 and "rolled back" in " ".join((ran.out + ran.err).split())
        await asyncio.sleep(10)
        assert not n3.active_groups()
        monkeypatch.setattr(SiteCluster, "_store", store)
        ran = await n3.sundog("group", "online", "db", "--node", "n3", "--accept-loss")
        assert "rolled back" in " ".join((ran.out + ran.err).split()) and cluster.owner("db") == "n3"

    run_on_sites(tmp_path, scene)


def test_the_pool_shows_a_rollback_that_the_survivors_have_never_heard_of(tmp_path, monkeypatch):
    async def scene(cluster):
        n1, n3 = cluster["n1"], cluster["n3"]
        assert (await n1.sundog("group", "offline", "db")).status == 0
        await asyncio.sleep(5)
        cluster.lose_east()
        monkeypatch.setattr(SiteCluster, "_store", lambda *arguments: None)
        cluster.copies["n1"] = CopyReport(CopyState.FOREIGN)
        await asyncio.sleep(20)
        assert (await n3.sundog("quorum", "force", "--yes")).status == 0
        cluster.heal()
        n1.boot()
        await cluster.until(lambda: n3.run.node.ledger.members["n1"].joined, 120)
        await asyncio.sleep(15)
        assert (await n3.sundog("group", "online", "db", "--accept-loss", "--dry-run")).status == 1
        ran = await n3.sundog("group", "online", "db", "--node", "n3", "--accept-loss", "--dry-run")
        assert "on n1 was rolled back" in " ".join((ran.out + ran.err).split())

    run_on_sites(tmp_path, scene)
