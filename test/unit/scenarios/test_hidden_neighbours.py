"""No reply to the administrator of a zone tells of its neighbours, and she sees all about her own zone."""

import asyncio
import json
import time
from itertools import product
from unittest.mock import patch

import pytest

from sundog import runtime
from sundog.control.operation_table import OPERATIONS, REQUIRED
from sundog.control.rights import Rights, filter_status
from sundog.daemon._clients import caller_rights
from sundog.daemon.config.history import ConfigHistory
from sundog.platforms.service_manager import UnitLog
from sundog.solaris.smf_log import find_failed_runs
from unit.scenarios.test_application_states import crash_briefly
from virtual.containment.estate import play
from virtual.containment.sequence import NO_ANSWER, NO_START

pytestmark = pytest.mark.full

#: The name of all that is not hers has this word, and so has each text that an operator writes about it.
HIDDEN = "rival"
GROUPS = """
groups:
  hosting:
    nodes: [NODES]
    resources:
      tank: {type: zpool, pool: tank}
      rival-base: {type: zone, zone: rival-base, critical: false, needs: [tank]}
      wiki: {type: zone, zone: wiki, critical: false, needs: [tank, rival-base]}
      rival-shop: {type: zone, zone: rival-shop, critical: false, needs: [tank]}
      rival-mail: {type: zone, zone: rival-mail, critical: false, needs: [tank]}
      rival-core: {type: zone, zone: rival-core, needs: [tank]}
    monitors:
      wiki-page: {type: command, run: /opt/wiki, resource: wiki}
      rival-shop-page: {type: command, run: /opt/rival, resource: rival-shop}
  rivals:
    nodes: [NODES]
    resources:
      rival-db: {type: zone, zone: rival-db}
"""
ANN = {"as_user": "ann"}
#: The values that a field gets. Any other required field gets the emptiest value of its kind.
SAMPLES = {
    "group": ("hosting", ""),
    "zone": ("wiki",),
    "resource": ("wiki", ""),
    "name": ("wiki", "wiki-page"),
    "monitor": ("wiki-page",),
    "request": ("start", "explain"),
    "lines": (1000,),
    "planned": (True,),
    "advice": (True,),
    "for_s": (1,),
    "reason": ("hers",),
    "here": (False, True),
}
EMPTY = {"text": "", "number": 0, "real": 0, "flag": False, "list": [], "texts": {}}
#: She may request these, and nothing else.
HERS = [
    "availability",
    "clusterpro-names",
    "explain",
    "freeze",
    "incidents",
    "instances",
    "journal",
    "log",
    "method-logs",
    "monitors",
    "node-statuses",
    "preview-restart",
    "preview-switch",
    "replicas",
    "resource-restart",
    "resource-switch",
    "resources",
    "rights",
    "standbys",
    "status",
    "watch",
    "zone-administrators",
    "zone-incidents",
    "zone-usage",
]


@pytest.fixture(autouse=True)
def ann(monkeypatch):
    monkeypatch.setattr(caller_rights, "look_up_account", lambda user: (user, ["solaris.sundog.zone/wiki"]))


def list_requests(name):
    choices = {}
    for key, field in OPERATIONS[name].words.items():
        if field.allowed or key in SAMPLES:
            choices[key] = field.allowed if field.allowed and field.default is REQUIRED else SAMPLES.get(key, (None,))
        elif field.default is REQUIRED:
            choices[key] = (EMPTY[field.kind],)
    return [{"op": name, **dict(zip(choices, values))} for values in product(*choices.values())]


async def read_reply(machine, request):
    """Return the lines up to the first that has `ok`."""
    reader, writer = await asyncio.open_unix_connection(machine.control, limit=1 << 24)
    writer.write(json.dumps({**request, **ANN}).encode() + b"\n")
    lines = [json.loads(await reader.readline())]
    while "ok" not in lines[-1]:
        lines.append(json.loads(await reader.readline()))
    writer.close()
    return lines


async def ask_everything(machine, may_change=False):
    """Send every operation of the table. Return those that were not denied."""
    accepted = set()
    for name, operation in OPERATIONS.items():
        for request in list_requests(name) if may_change or operation.right != "manage" else ():
            lines = await read_reply(machine, request)
            text = json.dumps(lines)
            assert HIDDEN not in text, (request, text[max(text.index(HIDDEN) - 300, 0) :][:600])
            assert lines[-1].get("code") != "internal-error", lines
            if not lines[-1].get("denied") and lines[-1].get("code") != "bad-request":
                accepted.add(name)
    rights = Rights.from_plain((await machine.ask(op="rights", **ANN))["rights"])
    assert HIDDEN not in json.dumps(filter_status(rights, await machine.status()))  # as the console does
    return accepted


def test_no_operation_tells_of_a_neighbour(tmp_path):
    async def scene(estate):
        cluster = estate.cluster
        n1, n2 = cluster.machines
        await n1.sundog("zone", "stop", "rival-mail", "--reason", "rival has not paid")
        await n1.sundog("resource", "suspend", "hosting.rival-shop", "--reason", "rival patches", "--for", "1m")
        await ask_everything(n2)
        await asyncio.sleep(70)
        estate.break_resource("hosting.rival-shop", NO_START)
        await asyncio.sleep(40)
        assert (await n1.ask(op="status", **ANN))["status"]["health"] == "ok"
        estate.break_resource("hosting.wiki", NO_ANSWER)
        await asyncio.sleep(60)
        await ask_everything(n1)
        estate.repair("hosting.wiki")
        await crash_briefly(estate, "hosting.rival-base")
        estate.repair("hosting.rival-shop")
        await cluster.until(lambda: estate.server("hosting.rival-shop") and estate.server("hosting.wiki"), 600)
        estate.break_resource("hosting.rival-core", NO_START, "n1")
        await cluster.until(lambda: cluster.is_online("hosting", "n2"), 120)
        await ask_everything(n1)
        await n1.sundog("zone", "stop", "rival-base", "--yes", "--reason", "rival has left")
        assert await ask_everything(n2, may_change=True) == set(HERS)
        n2.power_off()
        await asyncio.sleep(60)
        await ask_everything(n1)

    play(tmp_path, GROUPS, scene)


@pytest.mark.parametrize(
    "command",
    [
        ("group", "suspend", "hosting", "--for", "1h"),
        ("suspend", "--for", "1h"),
        ("node", "drain", "n1"),
        ("timeouts", "stretch", "2", "--for", "10m"),
    ],
    ids=" ".join,
)
def test_she_sees_maintenance_of_more_than_her_zone_without_its_reason(tmp_path, command):
    async def scene(estate):
        n1, n2 = estate.cluster.machines
        await n1.sundog(*command, "--reason", "rival patches")
        await asyncio.sleep(20)
        await ask_everything(n2, may_change=True)
        reasons = [row["reason"] for row in (await n2.ask(op="status", **ANN))["status"]["maintenance"]]
        assert "planned work outside this zone" in reasons
        assert "rival patches" in [row["reason"] for row in (await n2.status())["maintenance"]]

    play(tmp_path, GROUPS, scene)


def test_the_record_of_a_halt_does_not_quote_the_suspension_of_the_group(tmp_path):
    async def scene(estate):
        n1, n2 = estate.cluster.machines
        await n1.sundog("group", "suspend", "hosting", "--for", "1h", "--reason", "rival patches")
        await n1.sundog("resource", "suspend", "hosting.rival-shop", "--for", "1h", "--reason", "rival patches")
        await asyncio.sleep(5)
        n1.resource("hosting", "wiki").is_active = False
        await asyncio.sleep(30)
        await ask_everything(n2)

    play(tmp_path, GROUPS, scene)


async def expect_silent_history(machine):
    for request in ({"op": "status"}, {"op": "journal", "lines": 1000}, {"op": "incidents", "planned": True}):
        text = json.dumps(await read_reply(machine, request))
        assert HIDDEN not in text, text[max(text.index(HIDDEN) - 300, 0) :][:600]


def test_the_restart_of_her_zone_neither_starts_nor_quotes_a_failed_neighbour(tmp_path):
    async def scene(estate):
        n1, n2 = estate.cluster.machines
        estate.break_resource("hosting.rival-base", NO_START)
        await asyncio.sleep(75)
        restart = {"op": "resource-restart", "group": "hosting", "resource": "wiki", "wait_s": 10}
        for machine in (n1, n2):
            reply = await machine.ask(**restart, **ANN)
            assert not reply["ok"] and "outside its zone" in reply["error"], reply
        assert (await n1.ask(**restart))["result"] == "failed"
        await asyncio.sleep(20)
        await expect_silent_history(n1)

    play(tmp_path, GROUPS, scene)


def test_the_recovery_of_her_zone_does_not_quote_a_neighbour_that_needs_it(tmp_path):
    async def scene(estate):
        n1, _ = estate.cluster.machines
        n1.resource("hosting", "rival-shop").stop_error = "rival is busy"
        estate.break_resource("hosting.wiki", NO_ANSWER)
        await asyncio.sleep(120)
        await expect_silent_history(n1)
        assert any(entry["code"] == "RESTART-FAILED" and "rival is busy" in entry["text"] for entry in n1.entries)

    shop = "zone: rival-shop, critical: false, needs: [tank"
    play(tmp_path, GROUPS.replace(shop, f"{shop}, wiki"), scene)


def test_she_sees_the_failures_of_her_zone_and_a_refusal_for_other_groups(tmp_path):
    async def scene(estate):
        n1, n2 = estate.cluster.machines
        estate.break_resource("hosting.wiki", NO_START)
        await asyncio.sleep(40)
        status = (await n2.ask(op="status", **ANN))["status"]
        assert status["health"] == "critical" and list(status["groups"]["hosting"]["resources"]) == ["wiki"]
        assert any("no licence" in problem["message"] for problem in status["problems"])
        estate.repair("hosting.wiki")
        await estate.cluster.until(estate.all_serve, 200)
        await asyncio.sleep(200)
        await crash_briefly(estate, "hosting.rival-shop")
        (incident,) = (await n2.ask(op="incidents", group="hosting", **ANN))["incidents"]
        assert [row["application"] for row in incident["applications"]] == ["wiki"]
        assert "outside" not in incident["cause"]
        assert (await n2.ask(op="incidents", id=incident["id"], **ANN))["incidents"] == [incident]
        entries = (await n2.ask(op="journal", lines=2, **ANN))["entries"]
        assert [entry["fields"]["resource"] for entry in entries] == ["wiki", "wiki"]
        for operation in ("incidents", "journal", "resources", "monitors"):
            present, absent = [await n2.ask(op=operation, group=name, **ANN) for name in ("rivals", "rivalz")]
            assert present["denied"] and json.dumps(present) == json.dumps(absent).replace("rivalz", "rivals")

    play(tmp_path, GROUPS, scene)


def test_the_right_to_the_only_zone_covers_neither_its_group_nor_a_former_neighbour(tmp_path):
    head = "groups:\n  hosting:\n    nodes: [NODES]\n    resources:\n      tank: {type: zpool, pool: tank}\n"
    rival, wiki = (
        f"      {name}: {{type: zone, zone: {name}, critical: false, needs: [tank]}}\n" for name in (HIDDEN, "wiki")
    )

    async def scene(estate):
        n1, _ = estate.cluster.machines
        await crash_briefly(estate, "hosting.rival")
        exported = await n1.ask(op="export")
        assert (await n1.ask(op="apply", source=exported["source"].replace(rival, ""), stop=True))["ok"]
        await asyncio.sleep(30)
        assert (await n1.ask(op="request", request="offline", group="hosting", **ANN))["denied"]
        assert await ask_everything(n1, may_change=True) == set(HERS)

    play(tmp_path, head + rival + wiki, scene)


def test_she_sees_nothing_of_an_earlier_zone_with_the_name_of_hers(tmp_path):
    head = "groups:\n  hosting:\n    nodes: [NODES]\n    resources:\n      tank: {type: zpool, pool: tank}\n"
    wiki, other = (
        f"      {name}: {{type: zone, zone: {name}, critical: false, needs: [tank]}}\n" for name in ("wiki", "other")
    )

    async def count_history(machine):
        log = await read_reply(machine, {"op": "log", "lines": 1000})
        entries = (await machine.ask(op="journal", lines=1000, **ANN))["entries"]
        incidents = (await machine.ask(op="incidents", **ANN))["incidents"]
        of_zone = (await machine.ask(op="zone-incidents", group="hosting", zone="wiki", **ANN))["incidents"]
        failures = (
            [entry for entry in found if entry["severity"] != "notice" and entry["severity"] != "info"]
            for found in ([line["entry"] for line in log if "entry" in line], entries)
        )
        return [*map(len, failures), len(incidents), sum(not incident["asked"] for incident in of_zone)]

    async def scene(estate):
        n1, n2 = estate.cluster.machines
        source = (await n1.ask(op="export"))["source"]

        async def apply(text):
            assert (await n1.ask(op="apply", source=text, stop=True))["ok"]
            await asyncio.sleep(30)

        await crash_briefly(estate, "hosting.wiki")
        await apply(source.replace(other, ""))
        assert all(await count_history(n1))
        await apply(source.replace(wiki, ""))
        await apply(source)
        assert not any(await count_history(n1) + await count_history(n2))
        await asyncio.sleep(200)
        await crash_briefly(estate, "hosting.wiki")
        assert all(await count_history(n1))

    play(tmp_path, head + wiki + other, scene)


@pytest.mark.parametrize("neighbours", [["other"], []], ids=["with a neighbour", "alone"])
def test_she_sees_neither_the_downtime_nor_the_failed_start_of_an_earlier_zone(tmp_path, neighbours):
    head = "groups:\n  hosting:\n    nodes: [NODES]\n    resources:\n      tank: {type: zpool, pool: tank}\n"
    wiki, *others = (
        f"      {name}: {{type: zone, zone: {name}, critical: false, needs: [tank]}}\n"
        for name in ("wiki", *neighbours)
    )

    async def list_downtimes(machine, **user):
        rights = Rights.from_plain((await machine.ask(op="rights", **user))["rights"])
        statuses = (await machine.ask(op="status", **user))["status"], filter_status(rights, await machine.status())
        rows = [status["groups"]["hosting"].get("applications", {}).get("wiki", {}) for status in statuses]
        figures = [
            *(await machine.ask(op="availability", **user))["groups"],
            *(row.get("availability") for row in rows),
        ]
        return [row["unplanned_s"] for row in filter(None, figures)]

    async def scene(estate):
        n1, n2 = estate.cluster.machines
        source = (await n1.ask(op="export"))["source"]

        async def fail():
            await crash_briefly(estate, "hosting.wiki")
            log = f'[ {time.strftime("%b %e %T", time.localtime(runtime.current().time()))} Method "start" failed . ]\n'
            n1.smf.read_log = lambda unit: UnitLog("log", find_failed_runs(log))
            await asyncio.sleep(200)

        async def list_logs(**user):
            return [log["resource"] for log in (await n2.ask(op="method-logs", group="hosting", **user))["logs"]]

        await fail()
        downtimes = await list_downtimes(n2, **ANN)
        assert all(downtimes) and len(downtimes) == (2 if neighbours else 1)
        assert await list_logs(**ANN) == ["wiki"]
        for text in (source.replace(wiki, ""), source):
            assert (await n1.ask(op="apply", source=text, stop=True))["ok"]
            await asyncio.sleep(100)
        assert not any(await list_downtimes(n1, **ANN) + await list_downtimes(n2, **ANN))
        assert await list_logs(**ANN) == []
        assert all(await list_downtimes(n2)) and "wiki" in await list_logs()
        await fail()
        assert (await list_downtimes(n2, **ANN))[0] and await list_logs(**ANN) == ["wiki"]

    play(tmp_path, head + wiki + "".join(others), scene)


def test_her_requests_do_not_read_the_stored_configuration_again(tmp_path):
    async def scene(estate):
        n1 = estate.cluster["n1"]
        await n1.ask(op="status", **ANN)
        with patch.object(ConfigHistory, "_load", side_effect=OSError) as load:
            assert (await n1.ask(op="status", **ANN))["ok"]
        assert not load.called

    play(tmp_path, GROUPS, scene)
