"""An alert without `when` reports what will make the next failover or start fail, and a pool that is filling up."""

import asyncio
from functools import partial

import pytest

from sundog import resource
from sundog.core.group.readiness import ERROR, NOTICE, WARNING, Finding
from sundog.monitord.health_state import GOOD, ProbeResult
from sundog.resource._callers.preflight import ADVISORY, ON_OWNER
from virtual.cluster import run_cluster
from virtual.resources import ZoneWithoutFile
from virtual.shapes import DISK, build_nodes

pytestmark = pytest.mark.full

CONFIG = """
groups:
  hosting:
    nodes: [n1, n2]
    resources:
      data: {type: zpool, pool: tank}
      www: {type: zone, zone: www, critical: false, needs: [data]}
      store: {type: zone, zone: store, critical: false, needs: [data]}
    monitors:
      space: {type: pool, pool: tank}
alerts:
  ops: {type: mail, to: [ops@example.com]%s}
"""
NO_LINK = Finding("link-missing", "store", ERROR, "zone store uses link store0, which does not exist", "create it")
NO_DISKS = Finding("disk-missing", "data", ERROR, "pool tank is not visible", "connect its disks")


def play(tmp_path, scene, keys=""):
    """`scene` also gets a list, which has the findings of the standby n2."""
    findings = []

    def check(machine, cluster, node, checks, reads_disks=True):
        wanted = [one for one in checks if one.hooks not in (ON_OWNER, ADVISORY) and node == "n2" and reads_disks]
        return {one.group.name: list(findings) for one in wanted}

    async def begin(cluster):
        for machine in cluster.machines:
            machine.smf.check_readiness = partial(check, machine)
        cluster.boot()
        await cluster.until(lambda: cluster.is_online("hosting", "n1"), 60)
        await scene(cluster, findings)

    types = {**resource.parameters(), "zone": ZoneWithoutFile}
    run_cluster(
        tmp_path, build_nodes(2, DISK, timeout_s=60) + CONFIG % keys, begin, types=types, boots=False, within_s=4000
    )


async def read_subjects(cluster, after_s):
    await asyncio.sleep(after_s)
    subjects = [mail.message.subject for mail in cluster.mailbox]
    cluster.mailbox.clear()
    return subjects


def fill_pool(cluster, check, percent):
    result = ProbeResult(GOOD, warning=f"pool tank is {percent} % full", warning_code="pool-filling")
    cluster["n1"].check_results[f"hosting.{check}"] = result


def test_a_standby_that_cannot_boot_one_zone_is_sent_once_and_so_is_its_repair(tmp_path):
    async def scene(cluster, findings):
        findings.append(NO_LINK)
        text = f"standby n2 cannot start hosting.store: {NO_LINK.text}"
        assert await read_subjects(cluster, 150) == [f"WARNING: [shop] {text}"]
        (problem,) = (await cluster["n1"].status())["problems"]
        assert (problem["code"], problem["group"], problem["remedy"]) == ("standby-not-ready", "hosting", "create it")
        findings.clear()
        assert await read_subjects(cluster, 90) == [f"OK: [shop] resolved: {text}"]

    play(tmp_path, scene)


def test_harmless_warnings_send_nothing(tmp_path):
    async def scene(cluster, findings):
        findings += [NO_LINK._replace(severity=WARNING), NO_DISKS._replace(severity=NOTICE)]
        cluster["n1"].check_results["hosting.www"] = ProbeResult(GOOD, warning="its checks are slow")
        assert await read_subjects(cluster, 150) == []
        assert [one["code"] for one in (await cluster["n1"].status())["problems"]] == ["check-warning"] * 2

    play(tmp_path, scene)


def test_a_pool_that_fills_up_is_sent_once_although_two_checks_warn(tmp_path):
    async def scene(cluster, findings):
        fill_pool(cluster, "space", 85)
        assert await read_subjects(cluster, 150) == ["WARNING: [shop] pool tank is 85 % full"]
        fill_pool(cluster, "space", 96)
        fill_pool(cluster, "data", 95)
        assert await read_subjects(cluster, 150) == []
        problems = (await cluster["n2"].status())["problems"]
        assert sorted(one["code"] for one in problems) == ["check-warning", "pool-filling"]
        cluster["n1"].check_results.clear()
        assert await read_subjects(cluster, 100) == ["OK: [shop] resolved: pool tank is 85 % full"]

    play(tmp_path, scene)


@pytest.mark.parametrize(("when", "count"), [("degraded, well", 0), ("degraded, warning", 1)])
def test_an_explicit_when_selects_a_pool_by_the_kind_warning_alone(tmp_path, when, count):
    async def scene(cluster, findings):
        fill_pool(cluster, "data", 95)
        await asyncio.sleep(100)
        cluster["n1"].check_results.clear()
        await asyncio.sleep(60)
        assert [mail.message.kinds for mail in cluster.mailbox] == [("warning",)] * count

    play(tmp_path, scene, f", when: [{when}]")


@pytest.mark.parametrize(
    ("finding", "unfit_s", "fit_s"), [(NO_LINK, 150, 150), pytest.param(NO_DISKS, 120, 780, marks=pytest.mark.full)]
)
def test_a_standby_that_flaps_for_an_hour_causes_at_most_four_mails(tmp_path, finding, unfit_s, fit_s):
    async def scene(cluster, findings):
        for _ in range(3600 // (unfit_s + fit_s)):
            findings.append(finding)
            await asyncio.sleep(unfit_s)
            findings.clear()
            await asyncio.sleep(fit_s)
        assert [mail.message.level for mail in cluster.mailbox] == ["warning", "ok", "warning"]  # and the final end

    play(tmp_path, scene)
