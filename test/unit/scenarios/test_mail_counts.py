"""A pair runs four zones on one pool. Each trouble sends one short mail when it begins, and one when it ends."""

import asyncio
from functools import partial
from unittest.mock import patch

import pytest

from sundog import resource
from sundog.core.group.readiness import WARNING, Finding
from sundog.errors import SundogError
from sundog.incident.render import list_report_paragraphs
from sundog.monitord.health_state import BAD, GOOD, UNKNOWN, ProbeResult
from sundog.resource._callers.preflight import ON_OWNER
from unit.alert.test_short_messages import assert_fits_a_screen
from unit.daemon.test_patching import finish, reach, settle, start
from virtual import threads
from virtual.alerts import ALERTS
from virtual.cluster import run_cluster
from virtual.resources import ZoneWithoutFile
from virtual.shapes import DISK, build_nodes

pytestmark = pytest.mark.full

ZONES = ("db", "media", "www", "mail")
GROUP = """
groups:
  hosting:
    nodes: [n1, n2]
    resources:
      data: {type: zpool, pool: tank}
""" + "".join(f"      {name}: {{type: zone, zone: {name}, critical: false, needs: [data]}}\n" for name in ZONES)
CANNOT_BOOT = "zone media cannot boot: /tank/films does not exist"
RESTORE = "restore it, or correct the zone's file and run 'sundog apply'"


class Hosting:
    """The zones' packages, files and checks, with the findings that the type `zone` would have of them."""

    def __init__(self, cluster):
        self.cluster = cluster
        self.has_films = True
        self.has_database = True
        self.check_s = 1.0
        self._versions = dict.fromkeys(ZONES, 1)
        self._downloads = set()
        for machine in cluster.machines:
            machine.smf.check_readiness = partial(self._check_readiness, machine)
            for name in ZONES:
                machine.resource("hosting", name).start_s = 3.0
                machine.resource("hosting", name).during_start = partial(self._boot, machine, name)
                machine.check_results[f"hosting.{name}"] = partial(self._probe, machine, name)

    @property
    def owner(self):
        return next(machine for machine in self.cluster.machines if machine.resource("hosting", "data").is_active)

    def halt(self, name):
        self.owner.resource("hosting", name).is_active = False

    def download(self, host, params):
        self._downloads.add(params.zone)
        return True

    def _boot(self, machine, name):
        if name == "media" and not self.has_films:
            raise SundogError(CANNOT_BOOT, RESTORE)
        if name == "db" and not self.has_database:
            raise SundogError("zone db: boot failed")
        if name in self._downloads:
            self._downloads.remove(name)
            threads.sleep(20)
            self._versions[name] = machine.smf.packages.version

    def _probe(self, machine, name):
        if machine.resource("hosting", name).is_whole:
            return ProbeResult(GOOD)
        return ProbeResult(BAD, f"zone {name} is not running")

    def _check_readiness(self, machine, cluster, node, checks, reads_disks=True):
        return {check.group.name: list(self._find_risks(machine)) for check in checks if check.hooks == ON_OWNER}

    def _find_risks(self, machine):
        threads.sleep(self.check_s)
        if not self.has_films:
            yield Finding(
                "file-missing", "media", WARNING, "zone media uses /tank/films, which does not exist", RESTORE
            )
        for name, version in self._versions.items():
            if version != machine.smf.packages.version:
                yield Finding("zone-outdated", name, WARNING, f"zone {name} is outdated", "update it")

    async def read_mails(self, after_s):
        """Return the mails that have arrived since the last call, or do within this time. Each must fit a screen."""
        await asyncio.sleep(after_s)
        messages = [mail.message for mail in self.cluster.mailbox]
        self.cluster.mailbox.clear()
        for message in messages:
            assert_fits_a_screen(message)
            assert not any(entry["code"] in message.text for entry in message.facts["entries"]), message.text
        return messages

    async def read_levels(self, after_s):
        return [message.level for message in await self.read_mails(after_s)]

    async def list_problems(self):
        return (await self.owner.status())["problems"]


def play(tmp_path, scene):
    async def begin(cluster):
        hosting = Hosting(cluster)
        cluster.boot()
        await cluster.until(lambda: cluster.is_online("hosting", "n1"), 60)
        await settle(cluster)
        hooks = {"prepare_update": hosting.download, "finish_update": lambda host, params: None}
        with patch.multiple(resource.module("zone"), **hooks):
            await scene(hosting)

    types = {**resource.parameters(), "zone": ZoneWithoutFile}
    run_cluster(tmp_path, build_nodes(2, DISK, timeout_s=10) + GROUP + ALERTS, begin, types=types, boots=False)


def test_a_zone_that_cannot_boot_is_one_problem_and_two_mails(tmp_path):
    async def scene(hosting):
        hosting.has_films = False
        hosting.halt("media")
        (began,) = await hosting.read_mails(100)
        assert began.subject == f"CRITICAL: [shop] {CANNOT_BOOT}" and f"To do: {RESTORE}" in began.text
        assert f"sundog incident show {began.incident}" in began.text
        (problem,) = await hosting.list_problems()
        assert (problem["message"], problem["resource"]) == (CANNOT_BOOT, "media")
        for words in (["status"], ["health"], ["explain", "hosting"]):
            shown = (await hosting.cluster["n2"].sundog(*words)).out
            assert CANNOT_BOOT in shown and RESTORE in shown and "tail" not in shown and "not running" not in shown
        (incident,) = (await hosting.cluster["n2"].ask(op="incidents", lines=1))["incidents"]
        assert incident["todo"] == [problem["remedy"]] and [CANNOT_BOOT] in list_report_paragraphs(incident, str)
        hosting.has_films = True
        for _ in range(100):
            assert {problem["code"] for problem in await hosting.list_problems()} <= {"group-unhealthy"}
            await asyncio.sleep(1)
        (ended,) = await hosting.read_mails(30)
        assert (ended.subject, ended.key) == (f"OK: [shop] resolved: {CANNOT_BOOT}", began.key)
        assert "not running" not in began.text + ended.text

    play(tmp_path, scene)


@pytest.mark.full
def test_beside_a_broken_zone_each_further_fault_has_its_own_problem_and_mails(tmp_path):
    async def scene(hosting):
        cluster = hosting.cluster
        hosting.has_films = False
        hosting.halt("media")
        (broken,) = await hosting.read_mails(60)

        hosting.halt("db")
        (crash,) = await hosting.read_mails(70)
        assert (
            crash.level == "ok" and "db" in crash.subject and "media" not in crash.subject and "To do" not in crash.text
        )

        hosting.has_database = False
        hosting.halt("db")
        (began,) = await hosting.read_mails(50)
        assert began.subject == "CRITICAL: [shop] zone db: boot failed" and RESTORE not in began.text
        problems = {problem["resource"]: problem for problem in await hosting.list_problems()}
        assert {name: problem["message"] for name, problem in problems.items()} == {
            "db": began.headline,
            "media": CANNOT_BOOT,
        }
        assert problems["db"]["since_s"] < 60 < problems["media"]["since_s"]
        assert "sundog explain hosting" in problems["db"]["remedy"] and RESTORE in problems["media"]["remedy"]
        hosting.has_database = True
        (ended,) = await hosting.read_mails(120)
        assert (ended.level, ended.key) == ("ok", began.key)

        cluster["n1"].power_off()
        (lost,) = await hosting.read_mails(70)
        assert lost.subject.startswith("WARNING: [shop] hosting failed over to n2; n1 is down")
        cluster["n1"].boot()
        (back,) = await hosting.read_mails(70)
        assert back.resolved and back.key == lost.key

        hosting.has_films = True
        (repaired,) = await hosting.read_mails(90)
        assert (repaired.subject, repaired.key) == (f"OK: [shop] resolved: {CANNOT_BOOT}", broken.key)

    play(tmp_path, scene)


@pytest.mark.parametrize(
    ("verifies_s", "levels"),
    [(6, ["warning"]), pytest.param(25, ["critical", "warning"], marks=pytest.mark.full)],
    ids=["quick", "slow"],
)
def test_a_power_cut_begins_with_a_useful_mail(tmp_path, verifies_s, levels):
    async def scene(hosting):
        cluster = hosting.cluster
        cluster["n2"].check_results["hosting.db"] = ProbeResult(UNKNOWN, "its services start")
        cluster["n2"].resource("hosting", "db").start_s = 8.0
        cluster["n1"].power_off()
        await cluster.until(lambda: cluster.is_online("hosting", "n2"), 60)
        await asyncio.sleep(verifies_s)
        del cluster["n2"].check_results["hosting.db"]
        mails = await hosting.read_mails(70)
        assert [mail.level for mail in mails] == levels
        assert all("n1 is down" in mail.subject and "not confirmed" not in mail.subject for mail in mails)
        cluster["n1"].boot()
        (back,) = await hosting.read_mails(80)
        assert back.resolved and back.key == mails[0].key

    play(tmp_path, scene)


def test_a_patch_run_sends_one_mail_and_leaves_no_problem(tmp_path):
    async def scene(hosting):
        cluster = hosting.cluster
        await start(cluster)
        await reach(cluster, "n2", "resources")
        while (status := await cluster["n1"].status())["patch"]["state"] == "running":
            assert "next-start-at-risk" not in [problem["code"] for problem in status["problems"]]
            await asyncio.sleep(0.5)
        assert "next-start-at-risk" not in [problem["code"] for problem in await hosting.list_problems()]
        (result,) = await hosting.read_mails(90)
        assert result.subject == "OK: [shop] patching is complete; nodes updated: 2; zones updated: 4"

    play(tmp_path, scene)


@pytest.mark.full
def test_zones_that_a_patch_by_hand_has_outdated_are_one_problem_until_they_are_updated(tmp_path):
    async def scene(hosting):
        for machine in hosting.cluster.machines:
            machine.smf.packages.versions["omnios"] = 2
        (warning,) = await hosting.read_mails(100)
        assert warning.problem["subject"]["name"] == "hosting" and all(name in warning.text for name in ZONES)
        await start(hosting.cluster)
        assert not await hosting.read_mails(80)
        await finish(hosting.cluster)
        assert await hosting.read_levels(30) == ["ok", "ok"]

    play(tmp_path, scene)


def test_a_node_that_loses_power_in_its_turn_is_shown_as_down_and_reported(tmp_path):
    async def scene(hosting):
        cluster = hosting.cluster
        await start(cluster, "n2")
        await reach(cluster, "n2", "update")
        cluster["n2"].power_off()
        (lost,) = await hosting.read_mails(80)
        assert lost.subject == "WARNING: [shop] n2 is down"
        status = await cluster["n1"].status()
        assert status["patch"]["node_lost"] and "updating" not in (await cluster["n1"].sundog("status")).out
        assert [problem["planned"] for problem in status["problems"] if problem["code"] == "node-down"] == [False]
        cluster["n2"].boot()
        await finish(cluster)
        assert sorted(mail.headline.partition(";")[0] for mail in await hosting.read_mails(70)) == [
            "n2 is back",
            "patching is complete",
        ]

    play(tmp_path, scene)


def test_a_warning_is_resolved_neither_by_a_move_nor_before_the_new_owner_has_checked(tmp_path):
    async def scene(hosting):
        hosting.has_films = False
        (warning,) = await hosting.read_mails(100)
        hosting.check_s = 70.0
        hosting.has_films = True
        assert (await hosting.owner.sundog("group", "move", "hosting")).status == 0
        hosting.has_films = False
        assert not await hosting.read_mails(100)
        hosting.check_s = 1.0
        assert not await hosting.read_mails(110)
        assert [problem["node"] for problem in await hosting.list_problems()] == ["n2"]
        hosting.has_films = True
        (resolved,) = await hosting.read_mails(60)
        assert (resolved.level, resolved.key) == ("ok", warning.key)

    play(tmp_path, scene)


@pytest.mark.full
def test_edit_on_a_lost_host_is_not_resolved_by_a_restart_of_the_survivors_coordinator(tmp_path):
    async def scene(hosting):
        n1, n2 = hosting.cluster.machines

        async def list_levels(after_s):
            mails = await hosting.read_mails(after_s)
            return [mail.level for mail in mails if mail.problem and mail.problem["code"] == "zone-edited"]

        n2.smf.zone_edits["www"] = "create -b\nset hostid=1\n"
        assert await list_levels(90) == ["warning"]
        n2.power_off()
        await asyncio.sleep(20)
        n1.kill()
        assert await list_levels(90) == []
        n2.boot()
        assert await list_levels(120) == []
        del n2.smf.zone_edits["www"]
        assert await list_levels(60) == ["ok"]

    play(tmp_path, scene)
