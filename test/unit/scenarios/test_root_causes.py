"""The status and the mails give one cause and one next step, and give them once."""

import asyncio
import re
import time

import pytest

from virtual import two_sites
from virtual.alerts import ALERTS
from virtual.availability.service import SHAPES, Service
from virtual.cluster import run_cluster

pytestmark = pytest.mark.slow

MAILED_WITHIN_S = 4 + 30


class MonitoredSites(two_sites.SiteCluster):
    has_monitord = True


def run_on_sites(tmp_path, scene, source=two_sites.SOURCE):
    async def play(cluster):
        await cluster.until(lambda: cluster.owners() == ["n1"] * 2 and cluster.is_in_step(), 120)
        await asyncio.sleep(5)
        await scene(cluster)

    run_cluster(tmp_path, source + ALERTS, play, kind=MonitoredSites)


async def list_roots(machine):
    return [one for one in (await machine.status())["problems"] if one["caused_by"] is None]


async def follow_remedy(machine, remedy, *options):
    """Run the last command that the remedy quotes."""
    ran = await machine.sundog(*re.findall("'sundog ([^']+)'", remedy)[-1].split(), *options)
    assert ran.status == 0, ran
    return ran


async def expect_takeover_advice(cluster):
    await cluster.until(
        lambda: any("site takeover west" in one.message.text for one in cluster.mailbox), MAILED_WITHIN_S
    )
    copied = time.strftime("%Y-%m-%d %H:%M:%S", time.gmtime(cluster.copies["n3"].created))
    cause = f"site east does not answer; db, web ran there; the copy of db at site west is from {copied} UTC"
    (root,) = await list_roots(cluster["n3"])
    assert (root["message"], root["next_step"]) == (cause, {"action": "site-takeover", "site": "west"})
    message = cluster.mailbox[-1].message
    assert (message.level, message.headline, message.facts["todo"]) == ("critical", cause, [root["remedy"]])
    assert "its groups stop" not in message.text
    shown = (await cluster["n3"].sundog("status")).out
    for text in (cause, "site takeover west", "a leader needs", "votes: 0 of 3 present", "site west: n3 (no vote)"):
        assert shown.count(text) == 1


@pytest.mark.full
def test_the_loss_takeover_and_return_of_a_site_are_three_mails(tmp_path):
    async def scene(cluster):
        cluster.lose_east()
        await expect_takeover_advice(cluster)
        await asyncio.sleep(20)
        await cluster.site("takeover", "west", "--yes")
        await asyncio.sleep(100)
        assert [one["severity"] for one in await list_roots(cluster["n3"])] == ["warning"]
        cluster.heal()
        cluster["n1"].boot()
        cluster["n2"].boot()
        await asyncio.sleep(70)
        assert [one.message.facts["open"] for one in cluster.mailbox] == [True, True, False]

    run_on_sites(tmp_path, scene)


@pytest.mark.parametrize("timeout", ["4s", pytest.param("10s", marks=pytest.mark.full)])
def test_a_node_that_boots_after_the_loss_of_the_main_site_reports_it_once(tmp_path, timeout):
    async def scene(cluster):
        cluster["n3"].power_off()
        cluster.lose_east()
        cluster["n3"].boot()
        await asyncio.sleep(3)
        assert [(one["code"], one["next_step"]) for one in await list_roots(cluster["n3"])] == [("no-quorum", None)]
        await expect_takeover_advice(cluster)
        await asyncio.sleep(100)
        assert len(cluster.mailbox) == 1

    run_on_sites(tmp_path, scene, two_sites.SOURCE.replace("4s", timeout))


@pytest.mark.parametrize("wan_down_for_s", [0, pytest.param(75, marks=pytest.mark.full)])
def test_groups_that_wait_for_a_site_are_one_cause_one_mail_and_one_command(tmp_path, wan_down_for_s):
    async def scene(cluster):
        cluster["n3"].power_off()
        await asyncio.sleep(wan_down_for_s)
        cluster.lose_east()
        cluster.mailbox.clear()
        cluster["n1"].boot()
        cluster["n2"].boot()
        await asyncio.sleep(35)
        (root,) = await list_roots(cluster["n2"])
        (mail,) = cluster.mailbox
        assert (root["severity"], root["site"]["waiting"]) == ("critical", ["db", "web"])
        assert (mail.message.headline, mail.message.facts["todo"][0]) == (root["message"], root["remedy"])
        assert (await cluster["n2"].sundog("status")).out.count("--despite-silent-site") == 1
        assert "n3" not in (await cluster["n2"].status())["groups"]["db"]["replica"]["in_step"]
        await follow_remedy(cluster["n2"], root["remedy"])
        assert cluster.owners() == ["n1"] * 2

    run_on_sites(tmp_path, scene)


def test_the_remedies_lead_from_a_lost_quorum_to_running_groups(tmp_path):
    async def scene(cluster):
        survivor = cluster["n2"]
        cluster.partition(["w1"], ["n1", "n2", "n3"])
        cluster["n1"].power_off()
        await asyncio.sleep(12)
        forced = await follow_remedy(survivor, (await list_roots(survivor))[0]["remedy"], "--yes", "--json")
        plan = forced.json()
        assert {name: one["outcome"] for name, one in plan["groups"].items()} == {"db": "needs-consent", "web": "waits"}
        assert not plan["lost_sites_wait"]
        await asyncio.sleep(10)
        await follow_remedy(survivor, (await list_roots(survivor))[0]["remedy"])
        await cluster.until(lambda: cluster.owners() == ["n2"] * 2, 10)

    two_sites.run_on_sites(tmp_path, scene)


@pytest.mark.full
def test_the_remedy_for_equally_outdated_copies_keeps_the_group_at_its_site(tmp_path):
    async def scene(cluster):
        cluster.stalled.update(("n2", "n3"))
        await asyncio.sleep(36)
        cluster["n1"].power_off()
        await asyncio.sleep(12)
        await follow_remedy(cluster["n3"], (await list_roots(cluster["n3"]))[0]["remedy"])
        assert cluster.owner("db") == "n2"

    two_sites.run_on_sites(tmp_path, scene)


@pytest.mark.parametrize("silent_site", ["wait", pytest.param("ignore", marks=pytest.mark.full)])
def test_the_commands_at_the_surviving_site_agree_with_its_status(tmp_path, silent_site):
    async def scene(cluster):
        cluster.lose_east()
        await asyncio.sleep(12)
        candidates = (await cluster["n3"].sundog("explain", "db", "--json")).json()["candidates"]
        assert [one["verdict"] for one in candidates[:2]] == ["it is down"] * 2
        refusal = await cluster.site("takeover", "east", status=1)
        plan = (await follow_remedy(cluster["n3"], refusal["remedy"], "--dry-run")).out
        assert time.strftime("%Y-%m-%d %H:%M:%S UTC", time.gmtime(cluster.copies["n3"].created)) in plan
        assert ("boots without reaching a survivor" in plan) == (silent_site == "ignore")

    two_sites.run_on_sites(tmp_path, scene, two_sites.SOURCE + f"silent_site: {silent_site}\n")


@pytest.mark.full
def test_the_takeover_is_mailed_when_a_site_fails_after_the_quorum(tmp_path):
    async def scene(cluster):
        cluster.partition(["w1"], ["n1", "n2", "n3"])
        cluster["n1"].power_off()
        await asyncio.sleep(40)
        assert [one["next_step"] for one in await list_roots(cluster["n3"])] == [{"action": "force-quorum"}]
        cluster["n2"].power_off()
        await expect_takeover_advice(cluster)

    run_on_sites(tmp_path, scene)


@pytest.mark.full
def test_a_silent_remote_site_is_one_warning(tmp_path):
    async def scene(cluster):
        assert "standby n3: for db (on request, 0." in (await cluster["n1"].sundog("status")).out
        cluster["n3"].power_off()
        await asyncio.sleep(110)
        (root,) = await list_roots(cluster["n1"])
        assert (root["code"], root["severity"], root["next_step"]) == ("site-unreachable", "warning", None)
        (mail,) = cluster.mailbox
        assert mail.message.subject.startswith("WARNING: [shop] site west does not answer")
        assert "takeover" not in mail.message.text + (await cluster["n1"].sundog("status")).out

    run_on_sites(tmp_path, scene)


@pytest.mark.full
def test_status_gives_a_diagnosis_once_and_only_while_it_holds(tmp_path):
    async def scene(cluster):
        service = Service(cluster)
        await service.boot()
        service.has_backend = False
        await cluster.until(lambda: cluster.entry("n1", "db").is_unhealthy, 600)
        await asyncio.sleep(2)
        entry = cluster.entry("n1", "db")
        owner = cluster[entry.owner]
        assert (await owner.sundog("status")).out.count(entry.cause.detail) == 1
        service.has_backend = True
        await asyncio.sleep(40)
        (row,) = (line for line in (await owner.sundog("status")).out.splitlines() if line.startswith("db "))
        assert row.split()[1] == "online" and "recovered" in row and entry.cause.detail not in row

    run_cluster(tmp_path, SHAPES["disk"], scene, boots=False)
