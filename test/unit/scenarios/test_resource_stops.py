"""A resource that is stopped on request stays off, and costs its group nothing. The cluster checks the first part."""

from asyncio import Event, gather, sleep

import pytest

from sundog import resource
from sundog.monitord.health_state import BAD, GOOD, ProbeResult
from sundog.units import STOPPED, UnitStatus
from virtual import threads
from virtual.cluster import run_cluster
from virtual.effects.rules import EffectInvariants
from virtual.resources import ZoneWithoutFile
from virtual.shapes import DISK, build_nodes, without_private_link

pytestmark = pytest.mark.slow

SOURCE = (
    without_private_link(build_nodes(2, DISK, timeout_s=8))
    + """
groups:
  web:
    nodes: [n1, n2]
    resources:
      data: {type: zpool, pool: tank}
      shop: {type: zone, zone: shop, needs: [data]}
      mail: {type: zone, zone: mail, needs: [data]}
      relay: {type: exec, start: /opt/relay, stop: /opt/relay stop, needs: [mail]}
    monitors:
      smtp: {type: command, run: /opt/check, resource: mail}
"""
)
ALL = ["data", "mail", "relay", "shop"]
REST = ["data", "shop"]
TROUBLE = {"RESOURCE-ILL", "GROUP-ILL", "RESTARTING", "STARTED-AGAIN", "GROUP-FAILED", "METHOD-FAILED"}


def play(tmp_path, scene, source=SOURCE):
    async def begin(cluster):
        cluster.invariants = EffectInvariants(cluster)
        await cluster.until(lambda: cluster.is_online("web", "n1"))
        await cluster.until(lambda: len(cluster["n1"].run.node.ledger.members) == len(cluster.machines))
        await sleep(3)
        await scene(cluster, cluster["n1"], cluster["n2"])

    run_cluster(tmp_path, source, begin, types={**resource.parameters(), "zone": ZoneWithoutFile})


async def run(machine, line, status=0):
    ran = await machine.sundog(*line.split())
    assert ran.status == status, ran
    return ran


async def stop_mail(machine):
    await run(machine, "resource stop web.mail --reason restore --yes")
    machine.cluster.invariants.kept_off.update({("web", "mail"), ("web", "relay")})


async def start_mail(machine):
    machine.cluster.invariants.kept_off.clear()
    await run(machine, "resource start web.mail")


def list_active(machine):
    return sorted(name for (_, name), found in machine.resources.items() if found.is_active)


def list_records(cluster):
    return sorted(cluster.entry("n2").stop_records)


async def assert_untroubled(cluster):
    await sleep(3)
    for machine in cluster.machines:
        status = await machine.status()
        assert status["groups"]["web"]["serving"]
        assert [problem["code"] for problem in status["problems"] if problem["group"] == "web"] == []
        assert not TROUBLE.intersection(machine.codes())


def test_resource_stays_off_until_it_is_started(tmp_path):
    async def scene(cluster, n1, n2):
        assert (await run(n2, "resource stop mail --dry-run --json")).json()["resources"] == ["relay", "mail"]
        assert "relay" in (await run(n2, "resource stop mail", 1)).err
        await run(n2, "resource stop data --yes", 1)
        assert list_active(n1) == ALL

        await stop_mail(n2)
        assert list_active(n1) == REST
        assert [method for method, _ in n1.resource("web", "relay").runs] == ["start", "stop"]
        await assert_untroubled(cluster)
        stopped = (await n2.status())["groups"]["web"]["stopped_resources"]
        assert {name: (stop["resource"], stop["reason"]) for name, stop in stopped.items()} == dict.fromkeys(
            ("mail", "relay"), ("mail", "restore")
        )
        applications = (await n2.status())["groups"]["web"]["applications"]
        assert (applications["mail"]["state"], applications["shop"]["state"]) == ("stopped", "serving")
        assert "stopped on request" in (await run(n2, "monitor list")).out
        for line in "status", "resource list", "explain web":
            assert f"stopped by {stopped['mail']['by']} at " in (await run(n2, line)).out
        for line in "resource start relay", "resource restart mail":
            assert "sundog resource start web.mail" in (await run(n2, line, 1)).err

        await run(n1, "group move web")
        assert (list_active(n1), list_active(n2)) == ([], REST)
        n2.kill()
        await sleep(6)
        assert n2.codes().count("GROUP-STARTING") == 1
        await run(n1, "resource restart data")
        await assert_untroubled(cluster)

        await start_mail(n1)
        assert list_active(n2) == ALL
        await assert_untroubled(cluster)

    play(tmp_path, scene)


def test_standby_lists_a_zone_as_off_once_its_stop_has_returned(tmp_path):
    async def scene(cluster, n1, n2):
        for stop_s in (0.1, 0.4, 0.7, 1.0, 1.3, 2.6):
            n1.resource("web", "mail").stop_s = stop_s
            await stop_mail(n2)
            for _ in range(3):
                assert [row["state"] for row in (await run(n2, "zone list mail --json")).json()["zones"]] == ["off"]
                await sleep(0.2)
            await start_mail(n2)

    play(tmp_path, scene)


def test_timers_fire_between_the_statuses_that_forwarded_requests_compare(tmp_path):
    """A zone's administrator may send many such requests. Statuses in a row could outlast a leader's authority."""

    async def scene(cluster, n1, n2):
        daemon = n2.run.daemon
        build, ask = daemon.status, daemon.peers.ask
        steps = []
        replies = []
        have_arrived = Event()

        async def ask_together(node, request, *arguments):
            reply = await ask(node, request, *arguments)
            if request["op"] == "status":
                replies.append(reply)
                if len(replies) == 5:
                    have_arrived.set()
                await have_arrived.wait()
            return reply

        def build_while_timer_expires(*arguments):
            if have_arrived.is_set():
                steps.append("status")
                daemon.loop.call_later(0, steps.append, "timer")
            return build(*arguments)

        daemon.status, daemon.peers.ask = build_while_timer_expires, ask_together
        request = {"op": "resource-switch", "request": "start", "group": "web", "resource": "mail", "wait_s": 5}
        await gather(*(n2.ask(**request) for _ in range(5)))
        await sleep(0.1)
        assert steps[:10] == ["status", "timer"] * 5

    play(tmp_path, scene)


def test_log_of_a_zone_omits_the_stops_of_its_neighbour(tmp_path):
    async def scene(cluster, n1, n2):
        await stop_mail(n1)
        await start_mail(n1)
        (other,) = {row["zone"] for row in (await run(n1, "zone list --json")).json()["zones"]} - {"mail"}
        for code in ("ASKED", "RESOURCE-OFF", "RESOURCE-ON"):
            assert code in (await run(n1, "log --zone mail")).out
            assert code not in (await run(n1, f"log --zone {other}")).out

    play(tmp_path, scene)


def test_resource_stays_off_through_a_failover_and_changes(tmp_path):
    async def apply(machine, source, status=0):
        (tmp_path / "new.yaml").write_text(source)
        return await run(machine, f"apply {tmp_path / 'new.yaml'} --yes", status)

    async def scene(cluster, n1, n2):
        await stop_mail(n1)
        cluster.invariants.kept_off.add(("web", "spam"))
        added = "      spam: {type: exec, start: /opt/spam, needs: [mail]}\n    monitors:"
        source = cluster.source.replace("    monitors:", added).replace("start: /opt/relay", "start: /opt/relay 2")
        await apply(n1, source)
        renamed = source.replace("mail: {", "post: {").replace("[mail]", "[post]").replace("e: mail}", "e: post}")
        assert "web.post" in (await apply(n1, renamed, 1)).err
        assert "cannot keep running" in (await run(n1, "group remove web --keep-running --yes", 1)).err
        n1.power_off()
        await cluster.until(lambda: cluster.is_online("web", "n2"), 60)
        assert list_active(n2) == REST
        await start_mail(n2)
        assert list_active(n2) == sorted([*ALL, "spam"])

    play(tmp_path, scene, SOURCE.replace("type: zone, zone: ", "type: exec, start: /opt/"))


def test_previews_announce_no_stop_or_start_of_a_resource_that_is_off(tmp_path):
    file = tmp_path / "new.yaml"

    async def forecast(machine, source):
        file.write_text(source)
        change = (await run(machine, f"diff {file} --json")).json()
        (group,) = change["groups"]
        return change["interrupts"], sorted(group["stops"]), sorted(group["starts"]), sorted(group["keeps"])

    async def scene(cluster, n1, n2):
        await stop_mail(n1)
        (move,) = (await run(n2, "group move web --dry-run --json")).json()["groups"]
        assert sorted(move["stops"]) == sorted(move["starts"]) == REST
        assert await forecast(n2, cluster.source.replace("pool: tank", "pool: other")) == (True, REST, REST, [])
        source = cluster.source.replace("/opt/mail", "/opt/mail 2")
        both = source.replace("/opt/shop", "/opt/shop 2")
        assert await forecast(n2, both) == (True, ["shop"], ["shop"], ["data"])
        assert "--yes" in (await run(n2, f"apply {file}", 1)).err
        assert await forecast(n2, source) == (False, [], [], [])
        await run(n2, f"apply {file}")
        assert list_active(n1) == REST and n1.run.node.cluster.source == source
        await start_mail(n2)
        assert list_active(n1) == ALL

    play(tmp_path, scene, SOURCE.replace("type: zone, zone: ", "type: exec, start: /opt/"))


@pytest.mark.parametrize("neighbour", ["serves", "has failed", "is off"])
@pytest.mark.parametrize("verb", ["start", "restart"])
def test_start_of_a_zone_returns_after_its_first_health_check(tmp_path, verb, neighbour):
    async def scene(cluster, n1, n2):
        passed_at = []

        def check_slowly():
            threads.sleep(2)
            passed_at.append(cluster.scheduler.now)
            return ProbeResult(GOOD)

        if neighbour == "has failed":
            n1.check_results["web.shop"] = ProbeResult(BAD, "it is down")
            n1.resource("web", "shop").start_error = "no such directory"
            await cluster.until(lambda: n1.resource("web", "shop").runs[1:], 90)
        elif neighbour == "is off":
            await run(n1, "resource stop web.shop")
        n1.check_results["web.mail"] = check_slowly
        for machine in n1, n2:
            if verb == "start":
                await run(machine, "zone stop mail --yes")
            await sleep(5)
            began_at = cluster.scheduler.now
            await run(machine, f"zone {verb} mail")
            assert passed_at and passed_at[-1] >= began_at + 2

    play(tmp_path, scene, SOURCE.replace("zone: shop,", "zone: shop, critical: false,"))


def test_permit_is_refused_to_a_unit_that_was_enabled_without_a_coordinator(tmp_path):
    async def scene(cluster, n1, n2):
        await stop_mail(n1)
        n1.kill()
        n1.smf.start([n1.smf.find_unit("web", "mail")])
        await sleep(8)
        assert n1.smf.now[n1.smf.find_unit("web", "mail")] == UnitStatus(STOPPED)
        assert "PERMIT-REFUSED" in n1.codes() and list_records(cluster) == ["mail"]
        await assert_untroubled(cluster)

    play(tmp_path, scene)


@pytest.mark.parametrize("stop_s", [0.01, 3])
def test_svcadm_stops_and_starts_a_resource(tmp_path, stop_s):
    async def disable(machine):
        unit = machine.smf.find_unit("web", "mail")
        machine.resource("web", "mail").stop_s = stop_s
        machine.smf.stop([unit])
        await machine.cluster.until(lambda: machine.smf.now[unit] == UnitStatus(STOPPED))

    async def scene(cluster, n1, n2):
        await disable(n1)
        n1.smf.start([n1.smf.find_unit("web", "mail")])
        await sleep(6)
        assert (list_active(n1), list_records(cluster)) == (ALL, [])

        await disable(n1)
        cluster.invariants.kept_off.add(("web", "mail"))
        await run(n2, "group move web")
        assert list_active(n2) == REST
        assert cluster.entry("n2").stop_records["mail"].by == "svcadm on n1"

        await sleep(2)
        cluster.invariants.kept_off.clear()
        n2.smf.start([n2.smf.find_unit("web", "mail")])
        await sleep(4)
        assert (list_active(n2), list_records(cluster)) == (ALL, [])

    play(tmp_path, scene)


@pytest.mark.parametrize("name", ["mail", "data"])
def test_dependent_that_svcadm_stops_first_has_not_failed(tmp_path, name):
    """SMF shows the disabled resource as online until its dependents have stopped."""

    async def scene(cluster, n1, n2):
        before = list_active(n1)
        n1.resource("web", "relay").stop_s = 20
        unit = n1.smf.find_unit("web", name)
        n1.smf.stop([unit])
        await cluster.until(lambda: n1.smf.now[unit] == UnitStatus(STOPPED), 30)
        await sleep(8)
        assert (list_active(n1), list_records(cluster)) == ((REST, ["mail"]) if name == "mail" else (before, []))
        await assert_untroubled(cluster)

    quick = "      spam: {type: exec, start: /opt/spam, needs: [mail], watch: {every: 1s}}\n"
    play(tmp_path, scene, SOURCE.replace("    monitors:", quick + "    monitors:"))


def test_stop_is_requested_while_a_stop_method_runs(tmp_path):
    async def scene(cluster, n1, n2):
        n1.resource("web", "relay").stop_s = 10
        n1.smf.restart("web", "relay")
        await sleep(3)
        await stop_mail(n2)
        assert list_active(n1) == REST

    play(tmp_path, scene)


def test_no_other_stop_counts_as_a_request(tmp_path):
    async def scene(cluster, n1, n2):
        n1.smf.end_processes("web", "relay")
        await sleep(4)
        n1.smf.restart("web", "mail")
        await sleep(4)
        n1.smf.stop([n1.smf.find_unit("web", "data")])
        await sleep(8)
        assert list_active(n1) == ALL
        assert list_records(cluster) == []

    play(tmp_path, scene)


def test_stops_of_a_shutdown_are_no_requests(tmp_path):
    """SMF may reach the resources before the coordinator has noticed the shutdown."""

    async def scene(cluster, n1, n2):
        await run(n1, "resource suspend shop --for 1h --reason test")
        n1.smf.disabled = [True]
        n1.smf.stop([n1.smf.find_unit("web", name) for name in ("relay", "shop")])
        await sleep(3)
        assert list_records(cluster) == []
        n1.shut_down(is_reboot=True)
        await cluster.until(lambda: cluster.is_online("web", "n2"), 60)
        assert (list_active(n2), list_records(cluster)) == (ALL, [])

    play(tmp_path, scene)


def test_unit_that_is_enabled_at_boot_is_no_request_to_start(tmp_path):
    async def scene(cluster, n1, n2):
        await stop_mail(n1)
        n2.resource("web", "data").during_start = lambda: n2.smf.start([n2.smf.find_unit("web", "mail")])
        await run(n1, "group move web")
        await sleep(3)
        assert (list_active(n2), list_records(cluster)) == (REST, ["mail"])

    play(tmp_path, scene)


def test_stop_ends_the_recovery_of_a_broken_resource(tmp_path):
    async def scene(cluster, n1, n2):
        n2.smf.problems["web"] = "not ready"
        await sleep(12)
        n1.resource("web", "mail").start_error = "no such directory"
        n1.check_results["web.mail"] = ProbeResult(BAD, "it is down")
        await cluster.until(lambda: cluster.entry("n2").is_unhealthy, 90)
        await stop_mail(n2)
        await cluster.until(lambda: not cluster.entry("n2").awaits_recovery, 15)
        restarts = n1.codes().count("RESTARTING")
        await sleep(45)
        assert (await n2.status())["groups"]["web"]["serving"]
        assert n1.codes().count("RESTARTING") == restarts

        cluster.invariants.kept_off.clear()
        assert "no such directory" in (await run(n2, "resource start mail", 1)).err
        n1.resource("web", "mail").start_error = ""
        n1.check_results.clear()
        await cluster.until(lambda: list_active(n1) == ALL, 60)

    play(tmp_path, scene)


@pytest.mark.parametrize("is_moved", [False, True], ids=["stays", "moved"])
def test_failed_stop_is_reported_and_repeated(tmp_path, is_moved):
    async def scene(cluster, n1, n2):
        n1.resource("web", "relay").stop_error = "busy"
        assert "busy" in (await run(n2, "resource stop mail --yes", 1)).err
        await sleep(3)
        assert (await n2.status())["groups"]["web"]["service"]["state"] == "failed"
        if is_moved:
            await run(n2, "group move web", 1)
        else:
            n1.smf.stop([n1.smf.find_unit("web", name) for name in ("mail", "relay")])  # ends the maintenance state
            await sleep(3)
        assert list_active(n2) == []
        n1.resource("web", "relay").stop_error = ""
        await cluster.until(lambda: list_active(n1) == REST, 90)
        await sleep(5)
        assert (await n2.status())["groups"]["web"]["serving"]

    play(tmp_path, scene)


def test_copy_that_was_started_by_hand_never_gets_a_second(tmp_path):
    async def scene(cluster, n1, n2):
        await stop_mail(n1)
        n1.resource("web", "mail").is_active = True
        await run(n1, "group move web")
        assert list_active(n1) == []
        n1.resource("web", "mail").is_active = True
        assert "n1" in (await run(n2, "resource start mail", 1)).err
        assert list_records(cluster) == ["mail"]

    play(tmp_path, scene)


@pytest.mark.parametrize("departure", ["move", "forced move", "power cut"])
def test_suspended_zone_that_was_halted_boots_only_when_its_suspension_ends(tmp_path, departure):
    async def scene(cluster, n1, n2):
        for name in "mail", "shop":
            await run(n1, f"resource suspend {name} --for 1h --reason restore")
        n1.resource("web", "shop").is_active = False
        await cluster.until(lambda: list_records(cluster) == ["shop"])
        n1.resource("web", "shop").is_active = True
        await cluster.until(lambda: not list_records(cluster))

        n1.resource("web", "mail").is_active = False
        cluster.invariants.kept_off.add(("web", "mail"))
        if departure == "power cut":
            await sleep(2)
            n1.power_off()
        else:
            await run(n1, "group move web" + " --force" * (departure == "forced move"))
        await cluster.until(lambda: cluster.is_online("web", "n2"), 60)
        assert list_active(n2) == REST
        cluster.invariants.kept_off.clear()
        await run(n2, "resource resume mail")
        await cluster.until(lambda: list_active(n2) == ALL, 10)

    play(tmp_path, scene)


def test_start_with_svcadm_does_not_outlast_a_reboot(tmp_path):
    async def scene(cluster, n1, n2):
        await stop_mail(n1)
        await sleep(3)
        cluster.invariants.kept_off.clear()
        n1.smf.enable_permanently(n1.smf.find_unit("web", "mail"))
        await cluster.until(lambda: list_active(n1) == ALL)
        assert not n1.smf.enabled_at_boot

        # Nothing shows this command, because the resource runs. It is undone after the next boot.
        n1.smf.enable_permanently(n1.smf.find_unit("web", "data"))
        n1.reset()
        await cluster.until(lambda: not n1.smf.enabled_at_boot and n1.is_member, 200)
        await cluster.until(lambda: cluster.is_online("web"), 60)

    play(tmp_path, scene)


def test_end_of_a_suspended_server_is_recorded_before_its_next_probe(tmp_path):
    async def scene(cluster, n1, n2):
        await run(n1, "resource suspend web.relay --for 1h --reason restore")
        await sleep(3)
        n1.smf.end_processes("web", "relay")
        await sleep(3)
        n1.power_off()
        await cluster.until(lambda: cluster.is_online("web", "n2"), 60)
        assert list_active(n2) == ["data", "mail", "shop"]

    play(tmp_path, scene, SOURCE.replace("needs: [mail]", "probe: /opt/relay probe, watch: {every: 1m}, needs: [mail]"))
