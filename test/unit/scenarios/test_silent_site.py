"""A site whose power returns before its WAN says why its groups wait, and starts them only with consent."""

import asyncio

import pytest

from sundog.config.membership_edits import without_node
from virtual.alerts import ALERTS
from virtual.two_sites import SOURCE, SiteCluster, run_on_sites

pytestmark = pytest.mark.slow

CONSENT = "sundog group online db --despite-silent-site"


async def restart_east(cluster):
    cluster.lose_east()
    await asyncio.sleep(20)
    await boot(cluster)


async def boot(cluster):
    for node in ("n1", "n2"):
        cluster[node].boot()
    await asyncio.sleep(45)


async def list_problems(cluster):
    return {one["code"]: one for one in (await cluster["n2"].status())["problems"] if one["group"] == "db"}


def test_every_output_names_the_wait_and_the_takeover_stands(tmp_path, monkeypatch):
    monkeypatch.setattr(SiteCluster, "has_monitord", True)  # it starts alertd

    async def scene(cluster):
        cluster.lose_east()
        await cluster.site("takeover", "west", "--yes")
        await boot(cluster)
        problems = await list_problems(cluster)
        wait = (await cluster["n2"].status())["problems"][0]
        assert (wait["severity"], wait["caused_by"]) == ("critical", None)
        assert wait["next_step"] == {"action": "start-despite-silent-site", "group": "db"}
        assert problems["group-down"]["caused_by"] == problems["group-awaits-site"]["caused_by"] == wait["id"]
        assert any(CONSENT in mail.message.text for mail in cluster.mailbox)
        for command in ("explain db", "simulate", "group online db", "group online db --node n1"):
            ran = await cluster["n2"].sundog(*command.split())
            assert CONSENT in " ".join((ran.out + ran.err).split()), command
        for options in (["--accept-loss"], ["--despite-silent-site", "--dry-run"]):
            await cluster["n2"].sundog("group", "online", "db", *options)
        await asyncio.sleep(10)
        assert not cluster["n1"].active_groups() and not cluster["n2"].active_groups()
        cluster.heal()
        await cluster.until(lambda: cluster.entry("n1", "db").owner == "n3", 60)
        assert cluster.owners() == ["n3"] * 2

    run_on_sites(tmp_path, scene, SOURCE + ALERTS)


@pytest.mark.parametrize("command", ["group online web db --node n1 --despite-silent-site", "site takeover east --yes"])
def test_an_operator_consents_after_a_warning(tmp_path, command):
    async def scene(cluster):
        await restart_east(cluster)
        ran = await cluster["n2"].sundog(*command.split())
        assert ran.status == 0 and "twice" in ran.out + ran.err, ran
        assert cluster.owners() == ["n1"] * 2

    run_on_sites(tmp_path, scene)


def test_the_site_that_took_over_waits_while_the_other_has_taken_the_groups_back(tmp_path):
    async def scene(cluster):
        cluster.lose_east()
        await cluster.site("takeover", "west", "--yes")
        cluster["n3"].power_off()
        await boot(cluster)
        assert (await cluster["n1"].sundog("site", "takeover", "east", "--yes")).status == 0
        cluster["n3"].boot()
        await asyncio.sleep(120)
        assert cluster["n1"].active_groups() and not cluster["n3"].active_groups()
        assert CONSENT in " ".join((await cluster["n3"].sundog("explain", "db")).out.split())

    run_on_sites(tmp_path, scene)


def test_the_key_turns_the_wait_off(tmp_path):
    async def scene(cluster):
        await restart_east(cluster)
        assert cluster.owners() == ["n1"] * 2

    run_on_sites(tmp_path, scene, SOURCE + "silent_site: ignore\n")


@pytest.mark.full
def test_a_site_that_is_gone_for_good_can_be_removed_during_the_wait(tmp_path):
    async def scene(cluster):
        await restart_east(cluster)
        ran = await cluster.apply("n1", without_node(cluster.source, "n3"), "--yes")
        assert ran.status == 0, ran
        await cluster.until(lambda: cluster.owners() == ["n1"] * 2, 60)

    run_on_sites(tmp_path, scene)


@pytest.mark.full
def test_a_group_with_a_manual_start_gets_the_same_warning(tmp_path):
    async def scene(cluster):
        assert (await cluster.apply("n1", cluster.source.replace("db: {", "db: {start: manual, "), "--yes")).status == 0
        await restart_east(cluster)
        problems = await list_problems(cluster)
        assert problems["group-needs-start"]["caused_by"] == "site-unreachable/site/west"
        assert (await cluster["n1"].sundog("group", "online", "db")).status == 1
        assert (await cluster["n1"].sundog(*CONSENT.split()[1:])).status == 0

    run_on_sites(tmp_path, scene)


def test_a_group_that_is_renamed_during_the_wait_still_waits(tmp_path):
    async def scene(cluster):
        await restart_east(cluster)
        renamed = cluster.source.replace("web: {", "www: {").replace("after: [db], ", "")
        assert (await cluster.apply("n1", renamed, "--yes")).status == 0
        await asyncio.sleep(10)
        assert not cluster["n1"].active_groups() and cluster.entry("n1", "www").awaited_sites == ("west",)
        assert (await cluster["n1"].sundog("group", "online", "www", "--despite-silent-site")).status == 0

    run_on_sites(tmp_path, scene)
