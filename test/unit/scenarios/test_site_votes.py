"""The votes follow production between sites, and the commands and health say where they are."""

import asyncio
from pathlib import Path

import pytest

from sundog.cli import check
from sundog.control.rights import Denied, Rights, check_permission
from virtual.two_sites import run_on_sites

pytestmark = pytest.mark.slow


async def read_problems(cluster):
    await asyncio.sleep(15)
    return {one["code"]: one for one in (await cluster["n3"].status())["problems"]}


async def outlast_wan_cut(cluster):
    run = cluster["n3"].run
    cluster.cut_wan()
    await asyncio.sleep(20)
    assert cluster["n3"].run is run and cluster["n3"].runs("db") and run.node.leader
    cluster.heal()
    await asyncio.sleep(10)
    await cluster.until(cluster.is_in_step, 60)


def test_the_remedy_of_health_moves_the_votes_and_the_failback_returns_them(tmp_path):
    async def scene(cluster):
        await cluster.site("switchover", "west", "--yes")
        problem = (await read_problems(cluster))["wan-dependent"]
        assert "sundog site switchover west --move-votes" in problem["remedy"]
        assert problem["next_step"] == {"action": "move-votes", "site": "west"}
        assert not (await cluster.site("switchover", "west", "--move-votes", status=1))["changed"]
        assert (await cluster.site("switchover", "west", "--move-votes", "--yes"))["changed"]
        await outlast_wan_cut(cluster)
        assert not (await cluster.site("switchover", "west", "--move-votes"))["changed"]
        await cluster.site("switchover", "east", "--yes")
        assert "wan-dependent" not in await read_problems(cluster)
        assert set(cluster["n3"].run.node.ledger.voters) == {"n1", "n2", "w1"}
        await cluster.site("switchover", "west", "--move-votes", "--yes", node="n1")
        assert set(cluster["n1"].run.node.ledger.voters) == {"n3"}

    run_on_sites(tmp_path, scene)


def test_the_votes_stay_after_a_takeover_and_every_command_says_so(tmp_path, monkeypatch):
    async def scene(cluster):
        before = await read_problems(cluster)
        cluster.lose_east()
        await cluster.site("takeover", "west", "--yes")
        cluster.heal()
        cluster["n1"].power_on()
        cluster["n2"].power_on()
        await asyncio.sleep(40)
        await outlast_wan_cut(cluster)
        assert [one for code, one in (await read_problems(cluster)).items() if code not in before] == []
        sundog = cluster["n1"].sundog
        ran = await sundog("quorum", "status")
        assert ran.status == 0 and "site west has the votes" in ran.out and "to be" not in ran.out
        assert not (await sundog("simulate", "--fail", "n3", "--json")).json()["quorum"]["holds"]
        monkeypatch.setattr(check, "ACTIVE_CONFIG", str(Path(cluster["n1"].run.paths.etc, "cluster.yaml")))
        assert (await sundog("check", "--json")).json()["sites"]["wan"]["continues"] == ["west"]
        assert (await sundog("group", "move", "web", "--node", "n1")).status == 0
        assert (await read_problems(cluster))["wan-dependent"]["subject"]["name"] == "east"

    run_on_sites(tmp_path, scene)


def test_moving_the_votes_needs_the_right_to_configure():
    manager = Rights(read=True, manage=True)
    check_permission("ann", manager, "site-switchover", {"site": "west"})
    with pytest.raises(Denied):
        check_permission("ann", manager, "site-switchover", {"site": "west", "move_votes": True})
