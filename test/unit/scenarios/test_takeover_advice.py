"""The status, the mails and the history after a takeover: the advice keeps the way back open."""

import asyncio
from dataclasses import replace
from pathlib import Path

import pytest

from sundog.incident.correlate import build_incidents
from sundog.incident.history_files import read_history
from sundog.replication.duties import KeptDataset
from unit.incident.test_checkpoint_cuts import find_differences
from unit.scenarios.test_site_abandon import WITH_PAIR, WITH_WESTERN_VOTE, take_over_by_mistake
from virtual.alerts import ALERTS
from virtual.cluster import run_cluster
from virtual.two_sites import SOURCE, SiteCluster

pytestmark = pytest.mark.full

ABANDON = "'sundog site abandon west'"
WITH_THIRD_PLACE = (
    SOURCE.replace(", votes: 0", "")
    .replace("192.0.2.2], site: east", "192.0.2.2], site: east, votes: 0")
    .replace("192.0.2.9, site: east", "192.0.2.9, site: cloud")
)


class MailingCluster(SiteCluster):
    has_monitord = True
    kept = {}

    def _carry_out(self, machine, duty, acknowledged):
        report = super()._carry_out(machine, duty, acknowledged)
        return replace(report, copy=replace(report.copy, kept=self.kept.get(machine.name, ())))

    async def find_problem(self, node, code):
        (problem,) = [one for one in (await self[node].status())["problems"] if one["code"] == code]
        return problem

    async def list_incidents(self, node):
        return (await self[node].ask(op="incidents", lines=20))["incidents"]

    async def reconnect(self):
        self.heal()
        await asyncio.sleep(5)
        await self.until(self.is_in_step, 200)
        await asyncio.sleep(30)
        lines = Path(self["n3"].run.paths.var, "history").read_bytes().splitlines()
        assert list(find_differences(lines, cuts=12)) == []

    def list_mails(self, sender):
        return [mail.message for mail in self.mailbox if mail.sender == sender]


def play(tmp_path, scene, source=SOURCE):
    async def when_in_step(cluster):
        await cluster.until(lambda: cluster.owners() == ["n1"] * 2 and cluster.is_in_step(), 180)
        await asyncio.sleep(5)
        await scene(cluster)

    run_cluster(tmp_path, source + ALERTS, when_in_step, kind=MailingCluster)


@pytest.mark.parametrize("cut_s", [0, 100])
def test_both_sites_advise_to_abandon_before_the_reconnection_and_one_incident_tells_of_the_double_run(tmp_path, cut_s):
    async def scene(cluster):
        cluster.cut_wan()
        await asyncio.sleep(cut_s)
        await take_over_by_mistake(cluster)
        await asyncio.sleep(70)
        west = await cluster.find_problem("n3", "site-unreachable")
        assert west["next_step"] == {"action": "site-abandon", "site": "west"}
        for node in ("n1", "n3"):
            assert ABANDON in (await cluster[node].sundog("status")).out
        assert ABANDON in cluster.list_mails("n3")[-1].text
        assert ABANDON in (cluster.list_mails("n1") + cluster.list_mails("n2"))[-1].text
        await cluster.reconnect()
        for node in ("n1", "n3"):
            (incident,) = await cluster.list_incidents(node)
            assert incident["takeover"]["user"] in incident["headline"] and not incident["takeover"]["abandoned"]
            assert (incident["severity"], incident["double_run"]["nodes"]) == ("error", ["n1", "n3"])
            assert len([risk for risk in incident["data_risks"] if "at once" in risk]) == 2
            assert len([step for step in incident["todo"] if "sundog replica list" in step]) == 1
            (outage,) = (await cluster[node].ask(op="timeline", group="db"))["outages"]
            assert (outage["min_s"], outage["away_s"], outage["at_least"]) == (0, 0, True) and outage["max_s"] > cut_s
            assert "went down" not in incident["text"] and "n1 was cut off at" in incident["text"]
        assert incident["id"] == cluster.list_mails("n3")[0].key
        # A returning node may record an admission as late, and alertd drops the news of a late incident.
        history = [{**one, "late": one["code"] == "JOINED"} for one in read_history(cluster["n3"].run.paths.var)]
        assert not build_incidents(history, 0.0)[-1].late
        told = [mail.message for mail in cluster.mailbox if mail.message.facts["double_run"]]
        assert {message.key for message in told} == {incident["id"]} and "sundog replica restore db" in told[-1].text
        for message in told:
            assert "n1 went down" not in message.text and "out of the cluster" not in message.text
        assert "check the data of web" in told[-1].text
        await cluster.site("switchover", "east", "--yes")
        await asyncio.sleep(5)
        (step,) = (await cluster.list_incidents("n1"))[0]["todo"]
        assert "check the data of db, web" in step

    play(tmp_path, scene)


@pytest.mark.parametrize("source", [SOURCE, WITH_PAIR, WITH_WESTERN_VOTE], ids=["standby", "pair", "voter"])
def test_an_abandoned_takeover_is_not_offered_again_and_stays_in_the_history(tmp_path, source):
    async def scene(cluster):
        await take_over_by_mistake(cluster)
        await asyncio.sleep(30)
        await cluster.site("abandon", "west", "--yes")
        await asyncio.sleep(70)
        problem = await cluster.find_problem("n3", "site-unreachable")
        assert (problem["next_step"], problem["site"]["takeover"]) == (None, "abandoned")
        assert "sundog site takeover" not in problem["remedy"] + cluster.list_mails("n3")[-1].text
        assert not (await cluster.list_incidents("n3"))[-1]["double_run"]  # the east may be dead
        await cluster.reconnect()
        (incident,) = await cluster.list_incidents("n1")
        assert incident["takeover"]["abandoned"] and incident["takeover"]["user"] in incident["headline"]
        assert incident["double_run"]["nodes"] == ["n1", "n3"] and not incident["open"]
        assert "replica restore" not in incident["text"]
        assert ["db", "web"] in [mail.message.groups for mail in cluster.mailbox if mail.message.facts["double_run"]]
        cluster.lose_east()
        await asyncio.sleep(30)
        assert (await cluster.find_problem("n3", "site-unreachable"))["next_step"]["action"] == "site-takeover"

    play(tmp_path, scene, source)


@pytest.mark.parametrize("ending", ["stands", "abandoned", "with quorum"])
def test_the_takeover_of_a_dead_site_has_an_author_and_no_double_run(tmp_path, ending):
    async def scene(cluster):
        if ending != "with quorum":
            cluster.cut_wan()
        for node in ("n1", "n2"):
            cluster[node].power_off()
        await asyncio.sleep(40)
        await cluster.site("takeover", "west", "--yes")
        if ending == "abandoned":
            await cluster.site("abandon", "west", "--yes")
        elif ending == "with quorum":
            assert ABANDON not in (await cluster["n3"].sundog("status")).out
        cluster.heal()
        for node in ("n1", "n2"):
            cluster[node].power_on()
        await cluster.reconnect()
        (incident,) = await cluster.list_incidents("n1")
        assert incident["takeover"]["user"] in incident["headline"] and incident["double_run"] is None
        assert ("'sundog site switchover east'" in incident["text"]) == (ending != "abandoned")
        if ending != "abandoned":
            await cluster.site("switchover", "east", "--yes")
            await asyncio.sleep(5)
            assert "switchover east" not in (await cluster.list_incidents("n1"))[0]["text"]

    play(tmp_path, scene, WITH_THIRD_PLACE if ending == "with quorum" else SOURCE)


def test_no_abandonment_is_advised_once_it_would_be_refused(tmp_path):
    async def scene(cluster):
        cluster.lose_east()
        ran = await cluster["n3"].sundog("site", "takeover", "west", "--yes")
        assert ran.status == 0 and ABANDON in ran.out
        cluster.heal()  # only the witness answers
        await asyncio.sleep(15)
        problem = await cluster.find_problem("n3", "site-unreachable")
        assert problem["site"]["takeover"] == "final" and "sundog site abandon" not in problem["remedy"]

    play(tmp_path, scene)


def test_new_kept_data_is_mailed_and_no_advice_chooses_between_two(tmp_path):
    old = KeptDataset("tank/db.sundog/kept-9", 4096, 1_700_000_600, 1_700_000_000, guid=7)
    new = KeptDataset("tank/db.sundog/kept-10", 4096, 1_700_090_600, 1_700_090_000, guid=8)

    async def scene(cluster):
        for kept, mails in (((old,), 1), ((old, new), 2), ((new,), 2), ((old, new), 3)):
            cluster.kept = {"n1": kept}
            await asyncio.sleep(130)
            assert len(cluster.mailbox) == mails
            cluster.kept = {}  # as after a reboot, until the pool has been read
            await asyncio.sleep(3)
        cluster.kept = {"n1": kept}
        await asyncio.sleep(3)
        problem = await cluster.find_problem("n3", "replica-kept-data")
        assert problem["message"] in cluster.mailbox[-1].message.text
        assert "kept-10, with writes from 2023-11-15 23:13:20 UTC to 2023-11-15 23:23:20 UTC; " in problem["message"]
        assert "kept-9" not in problem["remedy"] and "kept-10" not in problem["remedy"]
        assert problem["next_step"] is None
        for name, newer in (("kept-9", [new.name]), ("kept-10", [])):
            restore = ("replica", "restore", "db", name, "--dry-run")
            assert [one["name"] for one in (await cluster["n3"].sundog(*restore, "--json")).json()["newer"]] == newer
            assert ("newer kept data" in (await cluster["n3"].sundog(*restore)).out) == bool(newer)

    play(tmp_path, scene)


def test_a_move_of_the_votes_misses_no_node_that_is_a_member(tmp_path):
    async def scene(cluster):
        await cluster.site("switchover", "west", "--yes")
        await cluster.site("switchover", "west", "--move-votes", "--yes")
        await cluster.until(lambda: set(cluster["n3"].run.node.ledger.voters) == {"n3"}, 30)
        assert not any("VOTERS-WAIT" in machine.codes() for machine in cluster.machines)

    play(tmp_path, scene)


def test_explain_and_quorum_status_repeat_the_advice_of_the_status(tmp_path):
    async def expect(cluster, advice):
        await asyncio.sleep(40)
        for words in ("status",), ("explain", "db"), ("quorum", "status"):
            text = " ".join((await cluster["n3"].sundog(*words)).out.split())
            assert advice in text and "sundog quorum force" not in text and "sundog group" not in text, text

    async def scene(cluster):
        cluster.cut_wan()
        await expect(cluster, "'sundog site takeover west'")
        await take_over_by_mistake(cluster)
        assert (await cluster["n3"].sundog("site", "abandon", "west", "--yes")).status == 0
        await expect(cluster, "reconnect the sites now")

    play(tmp_path, scene)
