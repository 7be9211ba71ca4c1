"""A group leaves a host only after a stop that really happened. The cluster's invariants watch every effect."""

import asyncio

import pytest

from sundog import resource
from sundog.monitord.health_state import BAD, ProbeResult
from sundog.platforms.service_manager import StartRecord
from sundog.service_managers.smf import SmfServiceManager
from sundog.units import RUNNING, WAITING, UnitStatus
from unit.scenarios.test_stop_ladder import ZoneWithoutFile, count_stops
from virtual.cluster import run_cluster
from virtual.resources import FAILS, HANGS, SETUP, StepFault
from virtual.shapes import DISK, build_nodes

pytestmark = pytest.mark.slow

SERVICE = "svc:/site/setup:default"
APP = (
    "      app: {type: exec, start: /opt/app, stop: /opt/app stop, stop_timeout: 5s, probe: /opt/ask, needs: [data]}\n"
)
SOURCE = f"""{build_nodes(2, DISK)}
groups:
  web:
    nodes: [n1, n2]
    resources:
      data: {{type: zpool, pool: tank}}
{APP}      setup: {{type: service, fmri: '{SERVICE}', needs: [data]}}
      db: {{type: postgresql, data: /tank/pg, needs: [data]}}
      zone: {{type: zone, zone: shop, needs: [data]}}
      store: {{type: exec, zone: shop, start: /opt/store, stop: /opt/store stop}}
"""


@pytest.fixture
def play(tmp_path):
    def run(scene, source=SOURCE):
        async def begin(cluster):
            for machine in cluster.machines:
                machine.smf.transient_services.add(SERVICE)
            await cluster.until(lambda: cluster.is_online("web", "n1"))
            await asyncio.sleep(3)
            await scene(cluster, cluster["n1"])

        run_cluster(tmp_path, source, begin, types={**resource.parameters(), "zone": ZoneWithoutFile})

    return run


def break_stop_halfway(owner, kind=FAILS, ends_with_kill=False):
    app = owner.resource("web", "app")
    app.step_faults.append(StepFault("stop", 1, kind, ends_with_kill))
    return app


async def start_slowly(cluster, owner, name, start_s):
    await owner.sundog("group", "offline", "web")
    owner.resource("web", name).start_s = start_s
    await owner.sundog("group", "online", "web", "--node", "n1", "--no-wait")
    await cluster.until(lambda: owner.resource("web", name).is_active)


def test_stop_command_is_repeated_after_the_kill(play):
    async def scene(cluster, owner):
        break_stop_halfway(owner, HANGS, ends_with_kill=True)
        assert (await owner.sundog("group", "move", "web")).status == 0
        assert not owner.active_groups() and not owner.resets

    play(scene)


@pytest.mark.parametrize("kind", [FAILS, HANGS])
def test_planned_move_without_proof_is_aborted_before_the_pool_stops(play, kind):
    async def scene(cluster, owner):
        break_stop_halfway(owner, kind)
        assert (await owner.sundog("group", "move", "web")).status == 1
        await cluster.until(lambda: cluster.is_online("web", "n1"))
        assert not owner.resets and not count_stops(owner, "data")
        assert count_stops(owner, "app") <= 3, "once, after the kill, and before its start"

    play(scene)


@pytest.mark.parametrize("kind", [FAILS, HANGS])
def test_restart_on_the_same_host_needs_no_proof(play, kind):
    async def scene(cluster, owner):
        app = break_stop_halfway(owner, kind)
        assert (await owner.sundog("resource", "restart", "web.app")).status == 0
        assert app.has_started and not owner.resets

    play(scene)


def test_resource_without_proof_does_not_leave_its_group(play, tmp_path):
    async def scene(cluster, owner):
        app = break_stop_halfway(owner)
        (tmp_path / "new.yaml").write_text(cluster.source.replace(APP, ""))
        assert (await owner.sundog("apply", tmp_path / "new.yaml", "--yes")).status == 1
        assert count_stops(owner, "app") and SETUP in app.effects
        assert owner.run.daemon.rollout.cluster.groups["web"].find_resource("app")

    play(scene, SOURCE.partition("      zone:")[0])


def test_restart_in_a_zone_that_keeps_running_repeats_the_stop_before_the_start(play):
    async def scene(cluster, owner):
        store = owner.resource("web", "store")
        store.step_faults.append(StepFault("stop", 0, FAILS, ends_with_kill=True))
        await owner.sundog("resource", "restart", "web.store")
        (forced,) = [entry["text"] for entry in owner.entries if entry["code"] == "STOP-FORCED"]
        assert count_stops(owner, "store") == 4 and store.has_started, forced

    play(scene)


def test_move_waits_for_the_start_of_a_transient_service(play):
    async def scene(cluster, owner):
        await start_slowly(cluster, owner, "setup", 45)
        assert (await owner.sundog("group", "move", "web")).status == 0
        assert not owner.active_groups() and "STOP-FORCED" not in owner.codes()

    play(scene)


def test_shutdown_kills_the_start_of_a_transient_service_and_undoes_it(play):
    async def scene(cluster, owner):
        await start_slowly(cluster, owner, "setup", 3000)
        owner.disable()
        await cluster.until(lambda: cluster.is_online("web", "n2"), 90)
        assert not owner.resets and not owner.active_groups()

    play(scene, SOURCE + "protection: {shutdown: 1m}\n")


def test_failed_start_of_a_transient_service_is_undone_without_a_reset(play):
    async def scene(cluster, owner):
        cluster["n2"].resource("web", "setup").start_error = "status 1"
        await owner.sundog("group", "move", "web")
        await cluster.until(lambda: cluster.is_online("web", "n1"), 120)
        assert count_stops(cluster["n2"], "setup") and not cluster["n2"].resets

    play(scene)


def test_refused_restart_of_a_transient_service_does_not_hide_its_failed_start(play):
    async def scene(cluster, owner):
        setup = owner.resource("web", "setup")
        service = owner.smf.find_service(setup)
        record = StartRecord(UnitStatus(RUNNING), run_id="1")
        read_starts = owner.smf.read_starts
        owner.smf.read_starts = lambda names: {**read_starts(set(names) - {SERVICE}), SERVICE: record}
        owner.smf.stop_host_service = SmfServiceManager(lambda argv, **_: service.answer(argv)).stop_host_service
        await asyncio.sleep(3)
        setup.is_active = False  # SMF restarts it for one of its dependencies
        setup.start_s = 3
        setup.start_error = "status 1"
        service.set_enabled(True)
        record = StartRecord(UnitStatus(WAITING, in_transition=True), run_id="2")
        await cluster.until(lambda: cluster.is_online("web", "n2"), 60)
        assert not setup.is_active and not owner.resets

    play(scene, SOURCE.replace(f"'{SERVICE}',", f"'{SERVICE}', recovery: {{restarts: 0}},"))


async def fail_over_during_recovery(cluster, owner):
    await start_slowly(cluster, owner, "db", 300)
    owner.check_results["web.app"] = ProbeResult(BAD, "no database")
    await cluster.until(lambda: cluster.entry("n1").state == "stopping", 200)


def test_failover_waits_for_the_recovery_of_a_database(play):
    async def scene(cluster, owner):
        await fail_over_during_recovery(cluster, owner)
        await cluster.until(lambda: cluster.is_online("web", "n2"), 320)
        assert "STOP-FORCED" not in owner.codes()

    play(scene)


@pytest.mark.parametrize("cause", ["offline", "shutdown"])
def test_request_or_shutdown_ends_that_wait(play, cause):
    async def scene(cluster, owner):
        await fail_over_during_recovery(cluster, owner)
        if cause == "shutdown":
            owner.shut_down()
        else:
            await owner.sundog("group", "offline", "web", "--no-wait")
        await cluster.until(lambda: not owner.active_groups(), 45)
        assert not owner.resets

    play(scene)


def test_requested_move_interrupts_the_recovery_of_a_database(play):
    async def scene(cluster, owner):
        await start_slowly(cluster, owner, "db", 300)
        await owner.sundog("group", "move", "web", "--no-wait")
        await cluster.until(lambda: cluster.is_online("web", "n2"), 45)

    play(scene)


@pytest.mark.parametrize("failing", ["data", "app"])
def test_stop_command_that_hangs_blocks_the_group_only_if_its_start_has_run(play, failing):
    async def scene(cluster, owner):
        target = cluster["n2"]
        target.resource("web", failing).start_error = "status 1"
        target.resource("web", "app").stop_hangs = True
        await owner.sundog("group", "move", "web", "--no-wait")
        await cluster.until(lambda: count_stops(target, "app"), 30)
        await cluster.until(lambda: cluster.is_online("web", "n1") or cluster.entry("n1").unproven, 90)
        assert cluster.is_online("web", "n1") == (failing == "data") and not target.resets

    play(scene)


def test_resource_without_proof_leaves_its_zone_only_when_that_halts(play):
    async def scene(cluster, owner):
        store = owner.resource("web", "store")
        store.step_faults.append(StepFault("stop", 1, FAILS))
        source = cluster.source.partition("      store:")[0]
        reply = await owner.ask(op="apply", source=source, files={}, stop=True)
        assert count_stops(owner, "store") and store.has_started, reply
        assert (await owner.sundog("group", "move", "web")).status == 0
        assert not store.is_active and not owner.resets

    play(scene)


def test_unproven_stop_in_a_zone_keeps_no_group_on_its_host(play):
    async def scene(cluster, owner):
        owner.resource("web", "store").stop_error = "the zone's administrator has broken it"
        assert "confirm-stop" in (await owner.sundog("resource", "stop", "web.store")).err
        await asyncio.sleep(3)
        assert "stop-unproven" not in [problem["code"] for problem in (await owner.status())["problems"]]
        owner.disable()
        await cluster.until(lambda: cluster.is_online("web", "n2"), 60)
        assert not owner.resets

    play(scene)


@pytest.mark.parametrize("command", ["move", "restart", "apply"])
def test_command_for_a_blocked_group_fails_at_once_and_names_the_way_out(play, tmp_path, command):
    async def scene(cluster, owner):
        app = break_stop_halfway(owner)
        await owner.sundog("group", "move", "web", "--force", "--no-wait")
        await cluster.until(lambda: owner.run.node.ledger.groups["web"].state == "stop-failed")
        (tmp_path / "new.yaml").write_text(cluster.source.replace("app stop", "app halt"))
        arguments = ("apply", tmp_path / "new.yaml", "--yes") if command == "apply" else ("group", command, "web")
        result = await asyncio.wait_for(owner.sundog(*arguments), 5)
        assert result.status == 1 and "sundog resource confirm-stop web.app" in result.err
        app.step_faults.clear()
        assert "its stop is repeated on n1" in (await owner.sundog("group", "clear", "web")).out
        await cluster.until(lambda: cluster.is_online("web", "n2"))

    play(scene, SOURCE.partition("      setup:")[0] + "recovery: {on_stop_failed: block}\n")


def test_change_that_restarts_a_resource_on_the_same_host_needs_no_proof(play, tmp_path):
    async def scene(cluster, owner):
        app = break_stop_halfway(owner, HANGS)
        (tmp_path / "new.yaml").write_text(cluster.source.replace("stop_timeout: 5s", "stop_timeout: 5s, user: web"))
        result = await owner.sundog("apply", tmp_path / "new.yaml", "--yes")
        assert result.status == 0 and count_stops(owner, "app") and app.has_started, result

    play(scene, SOURCE.partition("      zone:")[0])
