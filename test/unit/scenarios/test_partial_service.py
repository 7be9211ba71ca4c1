"""The commands and alerts of a group in which one application is down while the others serve."""

import json
from asyncio import sleep
from functools import partial

import pytest

from sundog.clusterpro.commands import clpcl, clpgrp
from sundog.monitord.health_state import BAD, ProbeResult
from virtual.alerts import ALERTS
from virtual.cluster import run_cluster
from virtual.shapes import DISK, build_nodes
from virtual.shell import run_shell

pytestmark = pytest.mark.slow

SOURCE = (
    ALERTS
    + build_nodes(2, DISK, timeout_s=10)
    + """
groups:
  web:
    nodes: [n1, n2]
    resources:
      data: {type: zpool, pool: tank}
      shop: {type: exec, start: /opt/shop, needs: [data], critical: false}
      blog: {type: exec, start: /opt/blog, needs: [data], critical: false}
      wiki: {type: exec, start: /opt/wiki, needs: [data], critical: false}
"""
)


def break_application(cluster, name):
    for machine in cluster.machines:
        machine.resource("web", name).start_error = "no licence"
    cluster[cluster.owner() or "n1"].smf.end_processes("web", name)


def list_subjects(cluster, since):
    return [mail.message.subject for mail in cluster.mailbox if mail.at >= since]


@pytest.mark.parametrize("node", ["n1", "n2"])
def test_move_fails_only_for_an_application_that_it_has_stopped(tmp_path, node):
    async def scene(cluster):
        await cluster.until(cluster.is_online, 60)
        await sleep(15)
        for machine in cluster.machines:
            machine.resource("web", "wiki").start_error = "no licence"
        moved = await cluster[node].sundog("group", "move", "web", "--node", "n2")
        assert moved.status == 1
        assert "runs only in part on n2" in moved.err and "wiki: no licence" in moved.err
        await sleep(15)
        assert (await cluster[node].sundog("group", "move", "web", "--node", "n1")).status == 0

    run_cluster(tmp_path, SOURCE, scene)


@pytest.mark.parametrize("line", ["clpgrp -m web -h n1 -a n2", "clpcl -t -a && clpcl -s -a"])
def test_clusterpro_command_fails_if_an_application_does_not_start(tmp_path, line):
    async def scene(cluster):
        await cluster.until(cluster.is_online, 60)
        await sleep(15)
        for machine in cluster.machines:
            machine.resource("web", "wiki").start_error = "no licence"
        ran = await run_shell(cluster["n1"], line, {"clpgrp": clpgrp.main, "clpcl": clpcl.main})
        assert ran.status == 1 and "runs only in part" in ran.err

    run_cluster(tmp_path, SOURCE, scene)


def test_further_failures_are_alerted_while_one_application_stays_down(tmp_path):
    async def scene(cluster):
        await cluster.until(cluster.is_online, 60)
        await sleep(15)
        break_application(cluster, "wiki")
        await sleep(400)
        assert list_subjects(cluster, 0) == ["CRITICAL: [shop] resource web.wiki cannot start: no licence"]
        assert "down: wiki; still serving: shop, blog" in cluster.mailbox[-1].message.text

        began = cluster.scheduler.now
        break_application(cluster, "blog")
        await sleep(60)
        assert list_subjects(cluster, began) == ["CRITICAL: [shop] resource web.blog cannot start: no licence"]
        assert "down: blog, wiki; still serving: shop" in cluster.mailbox[-1].message.text

        began = cluster.scheduler.now
        cluster["n1"].power_off()
        await sleep(60)
        assert any("n1" in one for one in list_subjects(cluster, began))
        assert cluster["n2"].resource("web", "shop").has_started

    run_cluster(tmp_path, SOURCE, scene)


def test_reports_name_the_application_that_is_still_down_with_its_error(tmp_path):
    async def read_service(cluster):
        return json.loads((await cluster["n2"].sundog("status", "--json")).out)["groups"]["web"]["service"]

    async def scene(cluster):
        await cluster.until(cluster.is_online, 60)
        await sleep(15)
        break_application(cluster, "wiki")
        await sleep(3)
        assert "wiki: no licence" in (await read_service(cluster))["reason"]
        break_application(cluster, "blog")
        await sleep(1)
        cluster["n1"].resource("web", "wiki").start_error = ""
        await sleep(20)
        service = await read_service(cluster)
        assert (service["applications"]["wiki"], service["resource"]) == ("serving", "blog")

    run_cluster(tmp_path, SOURCE, scene)


@pytest.mark.parametrize("repaired, owner", [(("n1", "n2"), "n2"), (("n1",), "n1")])
def test_clear_moves_the_group_only_if_its_owner_is_not_repaired(tmp_path, repaired, owner):
    async def scene(cluster):
        await cluster.until(cluster.is_online, 60)
        await sleep(15)
        break_application(cluster, "wiki")
        await sleep(72)
        assert cluster["n2"].resource("web", "shop").has_started
        for node in repaired:
            cluster[node].resource("web", "wiki").start_error = ""
        await cluster["n1"].sundog("group", "clear", "web")
        await sleep(55)
        assert cluster[owner].resource("web", "wiki").has_started

    run_cluster(tmp_path, SOURCE.replace(", critical: false", ""), scene)


def test_monitor_of_an_unknown_application_blames_none(tmp_path):
    def run_check(run_other_check, order):
        return ProbeResult(BAD, "refused") if order.spec.is_monitor else run_other_check(order)

    async def scene(cluster):
        await cluster.until(cluster.is_online, 60)
        await sleep(5)
        cluster["n1"].run_check = partial(run_check, cluster["n1"].run_check)
        await sleep(30)
        text = (await cluster["n2"].sundog("status")).out
        assert "monitor page: refused" in text
        assert "still serving" not in text and "resource restart" not in text

    run_cluster(tmp_path, SOURCE + "    monitors: {page: {type: http, url: 'http://127.0.0.1/'}}\n", scene)
