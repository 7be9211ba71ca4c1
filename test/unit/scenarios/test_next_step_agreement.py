"""For each kind of cause, the status, `incident show`, the mail and the console's data give the same next step."""

import asyncio
import contextlib

import pytest

from sundog import resource
from sundog.monitord._zone_services import name_failed_service
from sundog.monitord.command_cache import CommandCache
from sundog.monitord.health_state import BAD, GOOD, ProbeResult
from sundog.platforms.addresses import NextHop
from sundog.system.run import CommandResult
from sundog.unavailability import Unavailability
from virtual import shapes
from virtual.alerts import ALERTS
from virtual.cabling import Cabling
from virtual.cluster import run_cluster
from virtual.resources import ZoneWithoutFile

pytestmark = pytest.mark.slow

GROUPS = """
groups:
  erp:
    nodes: [n1, n2]
    resources:
      data: {type: zpool, pool: tank}
      ip: {type: floating-ip, address: 192.0.2.100/24}
      box: {type: zone, zone: erp1, needs: [data]}
      app: {type: exec, start: /opt/app, needs: [data]}
    monitors:
      page: {type: http, url: "http://192.0.2.100/", resource: box, start_wait: 30s, every: 2s}
      query: {type: command, run: /opt/check, resource: app, start_wait: 30s, every: 2s}
monitors:
  hardware: {type: faults, every: 2s}
"""
SOURCE = ALERTS + shapes.build_nodes(2, shapes.DISK, False, 10.0) + GROUPS
TYPES = {**resource.parameters(), "zone": ZoneWithoutFile}
APP_LOG = 'tail -30 $(svcs -L "svc:/system/sundog/resource/*:erp[,.]app")'
POOL = "zpool status -v tank; zfs list -r -o space tank"
BROKEN = ProbeResult(BAD, "it is broken")
FULL = ProbeResult(GOOD, unavailable=Unavailability("no-space", "tank is full"))


def fail_check(name, result=BROKEN):
    def inject(cluster, cabling):
        cluster["n1"].check_results[name] = result

    return inject


def fail_start(cluster, cabling):
    for machine in cluster.machines:
        machine.resource("erp", "data").start_error = "no such pool"
    cluster["n1"].power_off()


#: The fault; the code of the root cause, words of the cause, and the first command with its node.
CASES = {
    "zone": (fail_check("erp.page"), "group-unhealthy", "it is broken", ("n1", "zlogin erp1 svcs -xv")),
    "application": (fail_check("erp.query"), "group-unhealthy", "it is broken", ("n1", APP_LOG)),
    "full pool": (fail_check("erp.data", FULL), "group-unhealthy", "tank is full", ("n1", POOL)),
    "host monitor": (fail_check(".hardware"), "host-monitor-failed", "it is broken", ("n1", "fmadm faulty")),
    "cable": (lambda cluster, cabling: cabling.pull_cables("n1"), "network-lost", "n1 is cut off from network", None),
    "router": (lambda cluster, cabling: cabling.drop_traffic("n1"), "network-lost", "n1 is cut off from network", None),
    "lost node": (lambda cluster, cabling: cluster["n1"].power_off(), "node-down", "n1 is down", None),
    "failed start": (fail_start, "group-down", "no such pool", ("n2", "sundog explain erp")),
}


def play(tmp_path, inject, check, source=SOURCE):
    async def scene(cluster):
        cabling = Cabling(cluster)
        cluster.boot()
        await cluster.until(lambda: cluster.is_online("erp", "n1"), 60)
        await asyncio.sleep(12)
        with inject(cluster, cabling) or contextlib.nullcontext():
            await check(cluster)

    run_cluster(tmp_path, source, scene, boots=False, types=TYPES)


async def list_roots(machine):
    return [one for one in (await machine.status())["problems"] if not one["caused_by"]]


@pytest.mark.parametrize("case", CASES)
def test_all_outputs_give_the_same_cause_and_next_step(tmp_path, monkeypatch, case):
    inject, code, cause, command = CASES[case]

    async def check(cluster):
        await cluster.until(lambda: any(cause in one.message.text for one in cluster.mailbox), 90)
        mail = cluster.mailbox[-1]
        machine = cluster[mail.sender]
        root = next(one for one in await list_roots(machine) if one["code"] == code)
        assert cause in root["message"]
        assert [(one["node"], one["command"]) for one in root["commands"][:1]] == ([command] if command else [])
        assert not command or f"on {command[0]}, run '{command[1]}'" in root["remedy"]
        assert "monitor test" not in root["remedy"]
        incident = (await machine.ask(op="incidents"))["incidents"][-1]
        for facts in incident, mail.message.facts:
            assert root["remedy"] in facts["todo"] and facts["todo"] == incident["todo"]
            assert facts["todo"] == [one["remedy"] for one in facts["problems"]]
            assert root["commands"] in [one["commands"] for one in facts["problems"]]
        monkeypatch.setattr("sundog.cli.incident.DIRECTORY", machine.paths.var)
        commands = ["status"], ["incident", "show", "--directory", machine.paths.var]
        shown = [(await machine.sundog(*words)).out for words in commands]
        for text in *shown, mail.message.text:
            assert cause in " ".join(text.split()) and root["remedy"] in " ".join(text.split())
        if root["group"] and command:
            assert root["remedy"] in " ".join((await machine.sundog("explain", "erp")).out.split())

    play(tmp_path, inject, check)


def test_the_mail_names_the_failed_service_of_a_zone_and_the_command_that_explains_it(tmp_path):
    def run_svcs(argv, **options):
        return CommandResult(argv, 0, "maintenance    svc:/site/erp:default\n", "", False, 0.0)

    def inject(cluster, cabling):
        fail_check("erp.page")(cluster, cabling)
        run_check = cluster["n1"].run_check
        cache = CommandCache(run_svcs, lambda: 0.0)
        cluster["n1"].run_check = lambda order: name_failed_service(cache, order, run_check(order))

    async def check(cluster):
        await cluster.until(lambda: cluster.mailbox, 90)
        message = cluster.mailbox[-1].message
        assert "in maintenance in zone erp1: svc:/site/erp:default" in " ".join(message.text.split())
        assert "run 'zlogin erp1 svcs -xv svc:/site/erp:default'" in message.facts["todo"][0]

    play(tmp_path, inject, check)


def test_a_zone_is_examined_on_the_node_to_which_it_has_failed_over(tmp_path):
    async def check(cluster):
        await cluster.until(lambda: cluster.is_online("erp", "n2"), 600)
        orders = []
        cluster["n2"].run_check = lambda order: orders.append(order) or ProbeResult(GOOD)
        await asyncio.sleep(35)
        assert {(one.resource, one.spec.service_zone) for one in orders if one.spec.service_zone} == {("page", "erp1")}
        (root,) = await list_roots(cluster["n2"])
        assert [(one["action"], one["node"], one["command"]) for one in root["commands"]] == [
            ("inspect", "n2", "zlogin erp1 svcs -xv"),
            ("clear", None, "sundog group clear erp"),
        ]
        assert cluster.mailbox[-1].message.facts["todo"] == [root["remedy"]]
        assert (await cluster["n2"].ask(op="incidents"))["incidents"][-1]["todo"] == [root["remedy"]]

    play(tmp_path, fail_check("erp.page"), check)


def test_a_cable_is_the_cause_for_a_zone_that_has_no_address_in_the_cluster(tmp_path):
    async def check(cluster):
        await cluster.until(lambda: cluster.mailbox, 60)
        assert cluster.mailbox[-1].message.facts["todo"] == [
            "check the cable, switch port, VLAN and routes of n1, and that its firewall passes pings"
        ]

    source = SOURCE.replace("      ip: {type: floating-ip, address: 192.0.2.100/24}\n", "")
    play(tmp_path, CASES["cable"][0], check, source)


def test_the_warning_of_a_pool_leads_to_its_datasets(tmp_path):
    async def check(cluster):
        await asyncio.sleep(35)
        (root,) = await list_roots(cluster["n2"])
        assert [one["command"] for one in root["commands"]] == [POOL] and POOL in root["remedy"]

    play(tmp_path, fail_check("erp.data", ProbeResult(GOOD, warning="tank is 91% full")), check)


def test_the_warning_of_an_application_leads_to_the_journal_and_not_back_to_the_status(tmp_path):
    async def check(cluster):
        await asyncio.sleep(35)
        (root,) = await list_roots(cluster["n2"])
        command = root["remedy"].split("'")[1].split()
        assert command[:2] == ["sundog", "log"]
        assert "cannot log in" in (await cluster["n2"].sundog(*command[1:])).out

    play(tmp_path, fail_check("erp.app", ProbeResult(GOOD, warning="the health check cannot log in")), check)


def test_a_silent_router_is_logged_once_and_so_is_its_return(tmp_path):
    def list_codes(machine):
        return [code for code in machine.codes() if code.startswith("NETWORK-")]

    async def scene(cluster):
        cabling = Cabling(cluster)
        cluster.boot()
        await cluster.until(lambda: cluster.is_online("erp", "n1"), 60)
        await asyncio.sleep(12)
        with cabling.drop_traffic("router"):
            await asyncio.sleep(30)
            (root,) = (one for one in await list_roots(cluster["n1"]) if one["node"] == "n1")
            assert [one["text"] for one in cluster["n1"].entries if one["code"] == "NETWORK-IMPAIRED"] == [
                root["message"]
            ]
        await asyncio.sleep(15)
        assert list_codes(cluster["n1"]) == list_codes(cluster["n2"]) == ["NETWORK-IMPAIRED", "NETWORK-STEADY"]

    run_cluster(tmp_path, SOURCE, scene, boots=False, types=TYPES)


def test_a_link_with_two_networks_is_one_problem_and_one_journal_entry(tmp_path):
    async def scene(cluster):
        cabling = Cabling(cluster)
        for number, machine in enumerate(cluster.machines, 1):
            machine.smf.next_hops.append(NextHop(f"2001:db8::{number}", "net0", False))
        cluster.boot()
        await cluster.until(lambda: cluster.is_online("erp", "n1"), 60)
        await asyncio.sleep(12)
        with cabling.pull_cables("n1"), cabling.pull_cables("n2"):
            await asyncio.sleep(40)
            problems = (await cluster["n1"].status())["problems"]
        assert sorted(one["node"] for one in problems if one["code"] == "network-impaired") == ["n1", "n2"]
        assert cluster["n1"].codes().count("NETWORK-IMPAIRED") == 1
        assert [mail.message.problem["code"] for mail in cluster.mailbox if mail.message.problem] == [
            "network-impaired"
        ]

    source = SOURCE.replace("      box:", "      ip6: {type: floating-ip, address: '2001:db8::100/64'}\n      box:")
    source = source.replace("192.0.2.1]", "192.0.2.1, '2001:db8::1']").replace(
        "192.0.2.2]", "192.0.2.2, '2001:db8::2']"
    )
    run_cluster(tmp_path, source + "networks: {six: '2001:db8::/64'}\n", scene, boots=False, types=TYPES)
