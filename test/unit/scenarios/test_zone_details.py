"""A zone's usage is measured on its owner, and only on request. Its incidents say nothing about its neighbours."""

import asyncio
import json

import pytest

from sundog import resource
from sundog.config.load import parse
from sundog.control.rights import Denied, Rights, check_permission
from sundog.daemon._clients.authorisation import ClusterFacts, check_request
from sundog.errors import SundogError
from sundog.solaris.zone import _usage
from unit.scenarios.test_application_states import build_pool, crash_briefly
from virtual import shapes
from virtual.cluster import run_cluster
from virtual.containment.estate import play
from virtual.resources import ZoneWithoutFile

GROUPS = """
groups:
  web:
    nodes: [n1, n2]
    resources:
      box: {type: zone, zone: web1, critical: false}
      wiki: {type: zone, zone: wiki, critical: false}
"""
SOURCE = shapes.build_nodes(2, shapes.DISK, False, 10.0) + GROUPS
TYPES = {**resource.parameters(), "zone": ZoneWithoutFile}
COUNTERS = {name: _usage.ZoneCounters(number, 1.0, 2.0, None, 3, None) for number, name in enumerate(("web1", "wiki"))}


@pytest.mark.parametrize("operation", ["zone-usage", "zone-administrators", "zone-incidents"])
def test_an_administrator_of_a_zone_may_ask_only_about_that_zone(operation):
    ann = Rights(zones=frozenset([("web", "wiki")]))
    check_permission("ann", ann, operation, {"group": "web", "zone": "wiki"})
    for group, zone in (("web", "web1"), ("shop", "wiki"), ("shop", "cart"), ("", "wiki")):
        with pytest.raises(Denied):
            check_permission("ann", ann, operation, {"group": group, "zone": zone})


def test_an_administrator_of_a_zone_may_preview_only_a_restart_of_that_zone():
    facts = ClusterFacts(
        parse(SOURCE, name="cluster.yaml", types=TYPES, files={}).groups,
        lambda subject: [],
        lambda group, name: None,
        lambda group: set(),
    )
    ann = Rights(zones=frozenset([("web", "wiki")]))
    check_request("ann", ann, "preview-restart", {"group": "web", "resource": "wiki"}, lambda: facts)
    for other in ("box", ""):
        with pytest.raises(Denied):
            check_request("ann", ann, "preview-restart", {"group": "web", "resource": other}, lambda: facts)


@pytest.mark.slow
def test_all_viewers_share_one_measurement_and_an_idle_node_makes_none(tmp_path, monkeypatch):
    measured = []

    def read_space(run, zone):
        measured.append(zone)
        raise SundogError("cannot open 'tank/neighbour'")

    monkeypatch.setattr(_usage, "read_counters", lambda run: measured.append("kstat") or COUNTERS)
    monkeypatch.setattr(_usage, "read_space", read_space)

    async def scene(cluster):
        await cluster.until(lambda: cluster.is_online("web", "n1"), 60)
        await asyncio.sleep(120)
        assert measured == []
        viewers = [(machine, zone) for machine in cluster.machines for zone in COUNTERS] * 3
        for _ in range(2):
            replies = await asyncio.gather(*(one.ask(op="zone-usage", group="web", zone=zone) for one, zone in viewers))
            assert [(reply["node"], reply["counters"]["zone_id"]) for reply in replies] == [("n1", 0), ("n1", 1)] * 6
            assert all(reply["errors"] and "neighbour" not in json.dumps(reply) for reply in replies)
            await asyncio.sleep(20)
        await asyncio.sleep(120)
        assert sorted(measured) == ["kstat", "kstat", "web1", "wiki"]

    run_cluster(tmp_path, SOURCE, scene, types=TYPES)


@pytest.mark.slow
def test_the_incidents_of_a_zone_have_the_loss_of_its_node_but_no_failure_next_door(tmp_path):
    async def scene(estate):
        n1, n2 = estate.cluster.machines
        await crash_briefly(estate, "hosting.media")
        await asyncio.sleep(120)
        n1.power_off()
        await estate.cluster.until(lambda: estate.cluster.is_online("hosting", "n2"), 120)
        await asyncio.sleep(30)
        found = {zone: await n2.ask(op="zone-incidents", group="hosting", zone=zone) for zone in ("media", "www")}
        media, www = ([row for row in reply["incidents"] if not row["asked"]] for reply in found.values())
        assert [(row["was"], row["node"], row["open"]) for row in media] == [("n1", "n1", False), ("n1", "n2", False)]
        assert [row["id"] for row in www] == [media[-1]["id"]]
        assert "n1" in www[0]["cause"] and "media" not in json.dumps(found["www"])

    play(tmp_path, build_pool(), scene)
