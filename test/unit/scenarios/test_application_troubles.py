"""Lasting faults of one application meet other troubles. Each test counts what the healthy applications lose."""

import json
import re
from asyncio import ensure_future, sleep

import pytest

from virtual.containment.estate import FLAPS, HANGS, play
from virtual.containment.sequence import NO_ANSWER, NO_START
from virtual.two_sites import SOURCE, run_on_sites

pytestmark = pytest.mark.full
full = pytest.mark.full

ZONES = """
groups:
  web:
    nodes: [NODES]
    resources:
      data: {type: zpool, pool: tank}
      wiki: {type: zone, zone: wiki, needs: [data]}
      wiki-http: {type: service, zone: wiki, fmri: 'svc:/network/http:apache24'}
      shop: {type: zone, zone: shop, needs: [data]}
      shop-http: {type: service, zone: shop, fmri: 'svc:/network/http:apache24'}
"""
OPTIONAL_WIKI = ZONES.replace("zone: wiki, needs", "zone: wiki, critical: false, needs")
COMMANDS = """
groups:
  web:
    nodes: [NODES]
    resources:
      data: {type: zpool, pool: tank}
      db: {type: exec, start: /opt/db, probe: /opt/db ping, needs: [data]}
      shop: {type: exec, start: /opt/shop, probe: /opt/shop ping, needs: [db]}
"""
WITH_WIKI = COMMANDS + "      wiki: {type: exec, start: /opt/wiki, probe: /opt/wiki ping, needs: [data]}\n"


AFTER_WEB = """
  mail:
    nodes: [NODES]
    after: [web]
    resources:
      app: {type: exec, start: /opt/mail}
"""


def count_starts(estate, node, name):
    return [method for method, _ in estate.find(estate.cluster[node], name).runs].count("start")


@pytest.mark.parametrize("fault", ["crash", "hang"])
def test_neighbour_is_recovered_while_the_stop_of_a_restart_hangs(tmp_path, fault):
    async def scene(estate):
        n1 = estate.cluster["n1"]
        wiki = estate.find(n1, "web.wiki")
        wiki.stop_hangs, wiki.survives_kill = True, False
        estate.break_resource("web.wiki", NO_ANSWER, "n1")
        await estate.cluster.until(lambda: "RESTARTING" in n1.codes(), 60)
        await sleep(100)
        estate.break_resource("web.shop", NO_START if fault == "crash" else NO_ANSWER, "n1")
        await estate.cluster.until(lambda: count_starts(estate, "n1", "web.shop") > (3 if fault == "crash" else 1), 60)
        estate.repair("web.shop")
        await estate.cluster.until(lambda: estate.server("web.shop") == "n1", 60)
        assert count_starts(estate, "n1", "web.wiki") == 1
        estate.repair("web.wiki")
        await estate.cluster.until(estate.all_serve, 560)  # the neighbour's restart has not put off the kill
        assert not estate.interruptions["web.db"] and not n1.resets

    optional = WITH_WIKI.replace("start: /opt/shop", "critical: false, start: /opt/shop")
    play(tmp_path, optional, scene)


@pytest.mark.parametrize(
    "result", ["stops", *(pytest.param(one, marks=full) for one in ("fails", "unproven", "waits", "goes offline"))]
)
def test_neighbour_is_recovered_while_the_stop_for_a_change_hangs(tmp_path, result):
    is_failing = result in ("fails", "unproven")

    async def scene(estate):
        cluster = estate.cluster
        n1 = cluster["n1"]
        wiki = estate.find(n1, "web.wiki")
        wiki.stop_s = 100
        wiki.stop_error = "status 1" if is_failing else ""
        path = tmp_path / "new.yaml"
        changed = n1.run.node.cluster.source.replace("start: /opt/wiki", "start: /opt/wiki2")
        # An unproven stop fails the change only if the resource does not start again under its name.
        path.write_text(changed.replace(" wiki:", " wiki2:") if result == "fails" else changed)
        applying = ensure_future(n1.sundog("apply", path, "--yes"))
        await cluster.until(lambda: not estate.server("web.wiki"), 30)
        await sleep(10)
        estate.find(n1, "web.shop").stop_s = 100 if result == "waits" else 0.1
        estate.break_resource("web.shop", NO_ANSWER, "n1")
        await cluster.until(lambda: "RESTARTING" in n1.codes(), 60)
        await cluster.until(lambda: count_starts(estate, "n1", "web.shop") == 2, 110)
        estate.repair("web.shop")
        wiki.stop_s = 0.1
        if result == "goes offline":
            await sleep(15)
            assert (await n1.sundog("group", "offline", "web")).status == 0
            assert (await n1.sundog("group", "online", "web")).status == 0
        applied = await applying
        assert result == "goes offline" or (applied.status != 0) == (result == "fails"), applied
        assert result == "fails" or "RESOURCE-NOT-CHANGED" not in n1.codes()
        await cluster.until(estate.all_serve, 60)
        assert ("/opt/wiki2" in n1.run.node.cluster.source) == (applied.status == 0)
        assert not n1.resets and (result == "goes offline" or not estate.interruptions["web.db"])

    # Without a stop command, a stop can only keep failing if a process survives SIGKILL, which ends in a reset.
    stop_command = "stop: /opt/wiki stop, stop_timeout: 200s, " if is_failing else ""
    play(tmp_path, WITH_WIKI.replace("probe: /opt/wiki", stop_command + "probe: /opt/wiki"), scene)


def test_neighbours_are_checked_while_a_critical_application_hangs_in_the_first_start(tmp_path):
    async def scene(estate):
        n1, n2 = estate.cluster.machines
        estate.break_resource("web.wiki", HANGS, "n2")
        n1.power_off()
        await estate.cluster.until(lambda: estate.server("web.shop") == "n2", 90)
        await sleep(30)
        web = json.loads((await n2.sundog("status", "--json")).out)["groups"]["web"]
        assert web["state"] == "starting" and not count_starts(estate, "n2", "mail.app")
        assert web["service"]["applications"] == {"db": "serving", "shop": "serving", "wiki": "down"}
        estate.break_resource("web.shop", NO_ANSWER, "n2")
        await estate.cluster.until(lambda: count_starts(estate, "n2", "web.shop") == 2, 60)

    play(tmp_path, WITH_WIKI + AFTER_WEB, scene)


def test_commands_and_later_groups_await_a_slow_critical_application(tmp_path):
    async def scene(estate):
        n1, n2 = estate.cluster.machines
        estate.find(n2, "web.wiki").start_s = 90
        assert (await n1.sundog("group", "offline", "mail", "web")).status == 0
        assert (await n1.sundog("group", "online", "mail", "web", "--node", "n2", "--no-wait")).status == 0
        await sleep(60)
        assert not estate.server("mail.app") and "GROUP-ONLINE" not in n2.codes()
        assert (await n1.sundog("group", "online", "web")).status == 0
        assert estate.server("web.wiki") == "n2"
        await estate.cluster.until(estate.all_serve, 10)
        await sleep(60)
        assert not {"SERVICE-DOWN", "GROUP-ILL", "RESOURCE-ILL"}.intersection(n2.codes())

    play(tmp_path, WITH_WIKI + AFTER_WEB, scene)


def test_shutdown_ends_a_hanging_start(tmp_path):
    async def scene(estate):
        n1 = estate.cluster["n1"]
        estate.break_resource("web.wiki", HANGS, "n1")
        await sleep(30)
        n1.shut_down(False)
        await estate.cluster.until(estate.all_serve, 20)
        assert not n1.resets and estate.longest_outage_s("web.shop-http") < 10

    play(tmp_path, ZONES, scene)


def test_move_ends_a_hanging_start_before_it_stops_the_neighbours(tmp_path):
    async def scene(estate):
        estate.break_resource("web.wiki", HANGS, "n1")
        await sleep(10)
        await estate.cluster["n1"].sundog("group", "move", "web", "--node", "n2")
        await sleep(20)
        assert estate.longest_outage_s("web.shop-http") < 10
        assert estate.server("web.wiki-http") == "n2"
        assert estate.longest_outage_s("web.wiki-http") < 30

    play(tmp_path, OPTIONAL_WIKI, scene)


def test_move_awaits_a_hanging_restart_before_it_stops_the_neighbours(tmp_path):
    async def scene(estate):
        n1 = estate.cluster["n1"]
        estate.find(n1, "web.wiki-http").stop_s = 100
        estate.break_resource("web.wiki-http", NO_ANSWER, "n1")
        await estate.cluster.until(lambda: "RESTARTING" in n1.codes(), 60)
        await sleep(5)
        assert (await n1.sundog("group", "move", "web", "--node", "n2")).status == 0
        assert estate.longest_outage_s("web.shop-http") < 10

    play(tmp_path, OPTIONAL_WIKI, scene)


def test_service_that_fails_in_its_zone_costs_both_zones_one_move(tmp_path):
    async def scene(estate):
        estate.break_resource("web.wiki-http", NO_START)
        await sleep(200)
        estate.repair("web.wiki-http")
        await estate.cluster.until(estate.all_serve, 60)
        assert [len(estate.interruptions[name]) for name in ("web.wiki", "web.shop-http")] == [1, 1]

    play(tmp_path, ZONES, scene)


def test_database_below_a_server_returns_on_the_only_repaired_node(tmp_path):
    async def scene(estate):
        estate.break_resource("web.db", NO_START)
        await sleep(150)
        estate.repair("web.db", "n1")
        await estate.cluster.until(lambda: estate.server("web.shop") == "n1", 60)

    play(tmp_path, COMMANDS, scene)


@full
def test_applications_that_fail_on_different_nodes_do_not_take_turns(tmp_path):
    async def scene(estate):
        estate.break_resource("web.wiki", NO_START, "n1")
        estate.break_resource("web.shop", NO_START, "n2")
        await sleep(400)
        assert len(estate.interruptions["web.db"]) == 1

    play(tmp_path, WITH_WIKI, scene)


@full
def test_flapping_application_moves_its_neighbours_once(tmp_path):
    async def scene(estate):
        estate.break_resource("web.wiki", FLAPS)
        await sleep(1800)
        assert len(estate.interruptions["web.wiki"]) > 10
        assert len(estate.interruptions["web.shop"]) == 1

    play(tmp_path, WITH_WIKI, scene)


@full
def test_fault_that_keeps_returning_moves_the_neighbours_once_until_it_has_been_away(tmp_path):
    async def scene(estate):
        for pause_s in (80, 660):
            estate.break_resource("web.wiki", NO_START)
            await sleep(50)
            estate.repair("web.wiki")
            await estate.cluster.until(estate.all_serve, 60)
            await sleep(pause_s)
        assert len(estate.interruptions["web.shop"]) == 1
        estate.break_resource("web.wiki", NO_START, "n2")
        await estate.cluster.until(lambda: estate.server("web.wiki") == "n1", 60)

    play(tmp_path, WITH_WIKI, scene)


@full
def test_new_coordinators_and_leaders_do_not_repeat_the_move(tmp_path):
    async def scene(estate):
        estate.break_resource("web.wiki", NO_START)
        for node in ("n2", "n1", "n3"):
            await sleep(70)
            estate.cluster[node].kill()
        await sleep(70)
        estate.cluster["n1"].reset()
        await sleep(260)
        assert len(estate.interruptions["web.shop"]) == 1

    play(tmp_path, WITH_WIKI, scene, size=3)


@full
def test_failover_for_a_neighbour_leaves_the_zones_running_until_a_hanging_start_has_ended(tmp_path):
    async def scene(estate):
        estate.break_resource("web.wiki", HANGS, "n1")
        await sleep(10)
        estate.break_resource("web.shop-http", NO_START, "n1")
        await estate.cluster.until(estate.all_serve, 60)
        assert estate.longest_outage_s("web.shop") < 10

    play(tmp_path, OPTIONAL_WIKI, scene)


@pytest.mark.parametrize("kind, name", [("resource", "web.wiki"), ("group", "web")])
def test_zone_that_is_repaired_during_a_suspension_starts_where_it_is(tmp_path, kind, name):
    async def scene(estate):
        n1 = estate.cluster["n1"]
        estate.break_resource("web.wiki", NO_START)
        await sleep(10)
        assert (await n1.sundog(kind, "suspend", name, "--for", "1h", "--reason", "repair")).status == 0
        await sleep(60)
        estate.repair("web.wiki")
        assert (await n1.sundog(kind, "resume", name)).status == 0
        await estate.cluster.until(estate.all_serve, 60)
        assert not estate.interruptions["web.shop-http"]

    play(tmp_path, ZONES, scene)


def test_single_node_boots_the_healthy_zone_once(tmp_path):
    async def scene(estate):
        estate.break_resource("web.wiki", NO_START)
        await sleep(50)
        estate.cluster["n1"].reset()
        await sleep(200)
        estate.repair("web.wiki")
        await estate.cluster.until(estate.all_serve, 60)
        assert len(estate.interruptions["web.shop-http"]) == 1

    play(tmp_path, ZONES, scene, size=1)


def test_replicated_group_fails_over_without_its_failed_application(tmp_path):
    servers = (
        "shop: {type: exec, start: /opt/shop, needs: [app]}, "
        "wiki: {type: exec, start: /opt/wiki, needs: [app], critical: false}"
    )

    async def scene(cluster):
        for machine in cluster.machines:
            machine.resource("db", "wiki").start_error = "no licence"
        cluster["n1"].smf.end_processes("db", "wiki")
        await sleep(40)
        cluster["n1"].power_off()
        await cluster.until(lambda: cluster.owner("web") == "n2", 60)
        await sleep(40)
        runs = [method for one in cluster.machines for method, _ in one.resource("db", "shop").runs]
        assert runs == ["start", "start"] and cluster["n2"].resource("db", "shop").has_started

    run_on_sites(tmp_path, scene, SOURCE.replace("max_loss: 30s}", f"max_loss: 30s}}, {servers}"))


def test_move_of_a_group_with_a_failed_zone_states_the_failure_once(tmp_path):
    async def scene(estate):
        estate.break_resource("web.wiki", NO_START)
        await sleep(60)
        n1 = estate.cluster["n1"]
        move = ensure_future(n1.sundog("group", "move", "web", "--node", "n3"))
        reasons = set()
        while not move.done():
            reasons.add((await n1.status())["groups"]["web"]["service"]["reason"])
            await sleep(0.1)
        assert move.result().status == 0
        for text in (*reasons, move.result().out):
            assert text.count("no failover") <= 1 and not re.search(r": *(;|,|$)", text), text

    play(tmp_path, ZONES, scene, size=3)


def test_move_spares_a_healthy_application_while_a_crashed_server_with_a_dependent_stops(tmp_path):
    async def scene(estate):
        n1 = estate.cluster["n1"]
        estate.find(n1, "web.db").stop_s = 50
        estate.find(n1, "web.shop").stop_s = 10
        n1.smf.end_processes("web", "db")
        await sleep(3)
        assert (await n1.sundog("group", "move", "web", "--node", "n2")).status == 0
        await sleep(10)
        assert estate.longest_outage_s("web.wiki") < 3

    play(tmp_path, WITH_WIKI, scene)
