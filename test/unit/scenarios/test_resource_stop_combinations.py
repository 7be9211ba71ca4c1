"""Requested stops, when they meet a restart, a missing coordinator, an aborted move, a change or a patch run."""

from asyncio import sleep

import pytest

from sundog.errors import SundogError
from sundog.units import WAITING, UnitStatus
from unit.daemon import test_patching as patching
from unit.scenarios.test_resource_stops import (
    ALL,
    REST,
    SOURCE,
    assert_untroubled,
    list_active,
    list_records,
    play,
    run,
    start_mail,
    stop_mail,
)
from virtual import threads
from virtual.host_operations import InMemoryHost

pytestmark = pytest.mark.slow

COMMANDS = SOURCE.replace("type: zone, zone: ", "type: exec, start: /opt/")
TENANTS = SOURCE.replace("needs: [data]}", "needs: [data], critical: false}").replace(
    "needs: [mail]}", "needs: [mail], critical: false}"
)


def disable(machine, name):
    machine.smf.stop([machine.smf.find_unit("web", name)])


def count_starts(machine, name):
    return [method for method, _ in machine.resource("web", name).runs].count("start")


async def apply(machine, tmp_path, source, status=0):
    (tmp_path / "new.yaml").write_text(source)
    return await run(machine, f"apply {tmp_path / 'new.yaml'} --yes", status)


def test_stop_of_a_resource_that_is_already_stopping(tmp_path):
    async def scene(cluster, n1, n2):
        n1.resource("web", "shop").stop_s = 4
        n1.smf.restart("web", "shop")
        await sleep(1.5)
        await run(n1, "resource stop shop")
        assert "shop" not in list_active(n1)

    play(tmp_path, scene)


# ---- svcadm


@pytest.mark.parametrize("stop_s", [0.01, 3])
def test_disable_without_a_coordinator_is_a_request(tmp_path, stop_s):
    async def scene(cluster, n1, n2):
        n1.resource("web", "mail").stop_s = stop_s
        n1.kill()
        disable(n1, "mail")
        cluster.invariants.kept_off.add(("web", "mail"))
        await sleep(10)
        assert (list_active(n1), list_records(cluster)) == (REST, ["mail"])
        assert count_starts(n1, "shop") == 1
        assert (await n2.status())["groups"]["web"]["serving"]

    play(tmp_path, scene)


@pytest.mark.parametrize("order", ["restart", "start"])
def test_order_of_a_killed_coordinator_is_no_request(tmp_path, order):
    async def scene(cluster, n1, n2):
        if order == "restart":
            n1.resource("web", "relay").stop_s = 0.3
            await run(n2, "resource restart relay --no-wait")
            await cluster.until(lambda: n1.smf.now[n1.smf.find_unit("web", "relay")].in_transition)
            n1.kill()
        else:
            disable(n1, "relay")
            await cluster.until(lambda: list_records(cluster))
            await sleep(1)
            n1.kill()
            await n2.sundog("resource", "start", "relay", "--no-wait")
        await sleep(12)
        assert (list_active(n1), list_records(cluster)) == (ALL, [])

    play(tmp_path, scene)


@pytest.mark.parametrize("order", ["resource restart data", "group restart web"])
def test_disable_while_the_resource_waits_for_its_start_is_a_request(tmp_path, order):
    async def scene(cluster, n1, n2):
        n1.resource("web", "data").start_s = 3
        await run(n2, order + " --no-wait")
        await cluster.until(lambda: n1.smf.now[n1.smf.find_unit("web", "data")] == UnitStatus(WAITING, True))
        await sleep(1.5)
        disable(n1, "mail")
        cluster.invariants.kept_off.add(("web", "mail"))
        await sleep(15)
        assert (list_active(n1), list_records(cluster)) == (REST, ["mail"])
        await assert_untroubled(cluster)

    play(tmp_path, scene)


# ---- suspended zones


async def halt_suspended_mail(machine):
    await run(machine, "resource suspend mail --for 1h --reason restore")
    await sleep(1)
    machine.resource("web", "mail").is_active = False
    machine.cluster.invariants.kept_off.add(("web", "mail"))


def test_aborted_move_does_not_boot_a_halted_zone(tmp_path):
    async def scene(cluster, n1, n2):
        await halt_suspended_mail(n1)
        n1.resource("web", "data").stop_error = "busy"
        n1.resource("web", "data").during_start = lambda: setattr(n1.resource("web", "data"), "stop_error", "")
        await run(n1, "group move web", 1)
        await sleep(20)
        assert list_active(n1) == REST
        cluster.invariants.kept_off.clear()
        await run(n2, "resource resume mail")
        await cluster.until(lambda: list_active(n1) == ALL, 20)

    play(tmp_path, scene)


def test_planned_move_waits_until_the_state_of_a_suspended_zone_is_known(tmp_path, monkeypatch):
    async def scene(cluster, n1, n2):
        def fail_on_owner(host, *question):
            if host.machine is n1:
                raise SundogError("zoneadm does not answer")
            return observe(host, *question)

        observe = InMemoryHost.observe
        with monkeypatch.context() as patch:
            patch.setattr(InMemoryHost, "observe", fail_on_owner)
            await halt_suspended_mail(n1)
            assert "the suspended resource mail" in (await run(n1, "group move web", 1)).err
        await run(n1, "group move web")
        assert list_active(n2) == REST

    play(tmp_path, scene)


def test_check_that_hangs_for_one_suspended_resource_delays_no_record_of_another(tmp_path, monkeypatch):
    async def scene(cluster, n1, n2):
        def hang_for_shop(host, group, resource, evidence):
            if resource.name == "shop":
                threads.sleep(60)
            return observe(host, group, resource, evidence)

        observe = InMemoryHost.observe
        monkeypatch.setattr(InMemoryHost, "observe", hang_for_shop)
        await run(n1, "resource suspend shop --for 1h --reason debugging")
        await sleep(2)
        await halt_suspended_mail(n1)
        await sleep(2)
        n1.power_off()
        await cluster.until(lambda: list_active(n2) == REST, 30)
        await sleep(5)

    play(tmp_path, scene)


# ---- changes


def test_change_cannot_make_storage_wait_for_a_stopped_resource(tmp_path):
    async def scene(cluster, n1, n2):
        source = cluster.source.replace("    monitors:", "      keys: {type: exec, start: /opt/keys}\n    monitors:")
        await apply(n1, tmp_path, source)
        await run(n1, "resource stop keys")
        refused = await apply(n1, tmp_path, source.replace("pool: tank}", "pool: tank, needs: [keys]}"), 1)
        assert "sundog resource start web.keys" in refused.err
        assert list_active(n1) == ALL

    play(tmp_path, scene, COMMANDS)


@pytest.mark.parametrize("end", ["removal", "lost lease"])
def test_copy_that_was_started_by_hand_on_the_owner_ends_with_its_assignment(tmp_path, end):
    async def scene(cluster, n1, n2):
        await run(n1, "resource stop relay")
        n1.resource("web", "relay").is_active = True
        if end == "removal":
            relay = n1.resource("web", "relay")
            lines = [line for line in cluster.source.splitlines() if "relay:" not in line]
            await apply(n1, tmp_path, "\n".join(lines) + "\n")
            assert not relay.is_active
            return
        n1.kill()
        n1.smf.disabled = [True]  # it is not started again
        await cluster.until(lambda: cluster.is_online("web", "n2"), 60)
        assert list_active(n1) == []
        n1.punishments.clear()

    play(tmp_path, scene, COMMANDS)


def test_patch_run_leaves_a_stopped_zone_off(tmp_path):
    async def scene(cluster, n1, n2):
        await stop_mail(n1)
        await patching.settle(cluster)
        await patching.start(cluster)
        await patching.finish(cluster)
        assert patching.versions(cluster) == [2, 2]
        assert sorted(list_active(n1) + list_active(n2)) == REST

    play(tmp_path, scene, COMMANDS)


# ---- what the status says


@pytest.mark.parametrize("source, status", [(SOURCE, 1), (TENANTS, 0)], ids=["critical", "not critical"])
def test_serves_here_needs_each_critical_resource(tmp_path, source, status):
    async def scene(cluster, n1, n2):
        await stop_mail(n1)
        await sleep(3)
        ran = await run(n1, "group serves-here web", status)
        assert ("restore" in ran.out + ran.err) == bool(status)
        await start_mail(n1)
        await sleep(5)
        await run(n1, "group serves-here web")

    play(tmp_path, scene, source)


def test_group_whose_applications_are_all_stopped_does_not_serve(tmp_path):
    async def scene(cluster, n1, n2):
        await stop_mail(n1)
        await run(n1, "resource stop shop")
        await sleep(3)
        status = await n2.status()
        group = status["groups"]["web"]
        assert (group["state"], group["serving"], group["service"]["state"]) == ("online", False, "stopped")
        assert [problem["code"] for problem in status["problems"] if problem["group"] == "web"] == []
        await run(n1, "group serves-here web")
        await run(n1, "group move web")
        await apply(n1, tmp_path, cluster.source.replace("/opt/check", "/opt/check2"))
        await patching.settle(cluster)
        await patching.start(cluster, "--dry-run")

    play(tmp_path, scene, TENANTS.replace("type: zone, zone: ", "type: exec, start: /opt/"))


def test_failed_stop_of_a_tenants_zone_leaves_its_neighbours_alone(tmp_path):
    async def scene(cluster, n1, n2):
        n1.resource("web", "shop").stop_error = "it does not halt"
        await run(n1, "resource stop shop", 1)
        await sleep(90)
        assert cluster.is_online("web", "n1") and not n1.punishments
        assert (count_starts(n1, "mail"), count_starts(n1, "shop")) == (1, 1)
        await run(n1, "group serves-here web")
        n1.resource("web", "shop").stop_error = ""

    play(tmp_path, scene, TENANTS)
