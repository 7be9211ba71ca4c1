"""A stop that lacks only an exit status keeps its group on the host, resets nothing, and waits for an operator."""

import asyncio
import json

import pytest

from sundog import resource
from sundog.core.cause import codes
from sundog.core.cause.codes import Cause
from sundog.core.lead._unproven_stops import repeat_proven_stop
from sundog.core.ledger.ledger import STOPPING, GroupEntry
from sundog.core.messages.frames import GroupReport
from sundog.core.placement.state_transitions import apply_report
from sundog.resource import service
from virtual.alerts import ALERTS
from virtual.cluster import run_cluster
from virtual.resources import FAILS, HANGS, SETUP, StepFault, ZoneWithoutFile
from virtual.shapes import DISK, build_nodes
from virtual.two_sites import WITH_SHARED_POOL, run_on_sites

pytestmark = pytest.mark.full

SERVICE = "svc:/site/setup:default"
APPLICATIONS = {
    "exec": "type: exec, start: /opt/app, stop: /opt/app stop, stop_timeout: 5s",
    "oneshot": "type: exec, start: /opt/app, stop: /opt/app stop, stop_timeout: 5s, oneshot: true",
    "ocf": "type: ocf, agent: 'ocf:site:app'",
    "service": f"type: service, fmri: '{SERVICE}'",
}
DATABASE = "      db: {type: postgresql, data: /tank/pg, needs: [data]}\n"
ZONE = "      zone: {type: zone, zone: shop, needs: [data]}\n"
SERVER_ON_SHARED_POOL = WITH_SHARED_POOL.replace(
    "max_loss: 30s}", f"max_loss: 30s}}, server: {{{APPLICATIONS['exec']}, needs: [app]}}"
)
CONFIRM = ("resource", "confirm-stop", "web.app", "--yes")
each_application = pytest.mark.parametrize("kind", APPLICATIONS)


def describe(kind="exec", keys="", more=""):
    return f"""{build_nodes(2, DISK)}{ALERTS}
groups:
  other:
    nodes: [n1, n2]
    resources:
      disk: {{type: zpool, pool: pond}}
  web:
    nodes: [n1, n2]
    resources:
      data: {{type: zpool, pool: tank}}
      app: {{{APPLICATIONS[kind]}, needs: [data]{keys}}}
{more}"""


@pytest.fixture
def play(tmp_path):
    def run(scene, source):
        async def begin(cluster):
            for machine in cluster.machines:
                machine.smf.transient_services.add(SERVICE)
            await cluster.until(lambda: cluster.is_online("web", "n1") and cluster.is_online("other", "n1"))
            await asyncio.sleep(3)
            await scene(cluster, cluster["n1"], cluster["n2"])

        run_cluster(tmp_path, source, begin, types={**resource.parameters(), "zone": ZoneWithoutFile})

    return run


def break_stop(owner, kind=FAILS):
    app = owner.resource("web", "app")
    app.step_faults.append(StepFault("stop", 1, kind))
    return app


def make_typo(owner, group="web", name="app"):
    app = owner.resource(group, name)
    app.stop_fails_if_down = True
    app.start_error = "syntax error in app.conf"
    owner.smf.end_processes(group, name)
    return app


async def block(cluster, owner):
    await owner.sundog("group", "move", "web", "--force", "--no-wait")
    await cluster.until(lambda: cluster.entry(owner.name).state == "stop-failed", 600)


async def read_state(machine):
    return (await machine.status())["groups"]["web"]["resources"]["app"]


async def list_problems(machine):
    return {problem["code"]: problem for problem in (await machine.status())["problems"]}


async def read_log(machine):
    lines = (await machine.sundog("log", "--group", "web", "-n", "500", "--json")).out.splitlines()
    return [json.loads(line) for line in lines]


def count_starts(machine, name):
    return [method for method, _ in machine.resource("web", name).runs].count("start")


@pytest.mark.parametrize(("kind", "fault"), [*((kind, FAILS) for kind in APPLICATIONS), ("exec", HANGS)])
def test_forced_move_waits_for_the_confirmation(play, kind, fault):
    async def scene(cluster, n1, n2):
        app = break_stop(n1, fault)
        await block(cluster, n1)
        await asyncio.sleep(20)
        assert cluster.entry("n2").state == "stop-failed" and not n1.resets and cluster.is_online("other", "n1")
        assert [await read_state(machine) for machine in (n1, n2)] == ["unproven"] * 2
        remedy = (await list_problems(n2))["stop-unproven"]["remedy"]
        assert "sundog resource confirm-stop web.app" in remedy and "only_processes" in remedy

        app.effects.clear()
        assert (await n2.sundog(*CONFIRM)).status == 0
        await cluster.until(lambda: cluster.is_online("web", "n2"), 120)
        assert not n1.resets and "stop-unproven" not in await list_problems(n2)

    play(scene, describe(kind))


@each_application
def test_repaired_stop_ends_the_wait(play, kind):
    async def scene(cluster, n1, n2):
        app = break_stop(n1)
        await block(cluster, n1)
        app.step_faults.clear()
        await n2.sundog("group", "clear", "web")
        await cluster.until(lambda: cluster.is_online("web", "n2"), 60)
        assert not n1.resets

    play(scene, describe(kind))


@pytest.mark.parametrize("step", ["group clear", "repair"])
def test_service_that_an_operator_takes_out_of_maintenance_has_not_stopped(play, step):
    async def scene(cluster, n1, n2):
        app = break_stop(n1)
        await block(cluster, n1)
        n1.smf.find_service(app).set_enabled(False)  # as `svcadm clear` or `svcadm disable` does
        if step == "repair":
            app.step_faults.clear()
        await n2.sundog("group", "clear", "web")
        if step == "repair":
            await cluster.until(lambda: cluster.is_online("web", "n2"), 30)
            assert not app.effects
        else:
            await asyncio.sleep(30)
            assert SETUP in app.effects and not n2.active_groups() and await read_state(n2) == "unproven"

    play(scene, describe("service"))


def test_blocked_group_starts_again_on_its_owner_on_request(play):
    async def scene(cluster, n1, n2):
        app = break_stop(n1)
        await block(cluster, n1)
        await cluster.until(lambda: cluster.entry("n2").state == "stop-failed")
        assert (await n2.sundog("group", "online", "web")).status == 0
        assert cluster.is_online("web", "n1") and app.is_whole
        await asyncio.sleep(5)
        assert await read_state(n2) == "online" and "stop-unproven" not in await list_problems(n2)

    play(scene, describe())


@pytest.mark.parametrize("end", ["repair", "confirmation"])
def test_service_that_stays_offline_at_its_restart_still_needs_the_proof(play, monkeypatch, end):
    monkeypatch.setattr(service, "TRANSITION_TIMEOUT_S", 2.0)

    async def scene(cluster, n1, n2):
        app = break_stop(n1)
        n1.smf.find_service(app).lacks_dependency = True
        await block(cluster, n1)
        await n2.sundog("group", "online", "web", "--no-wait")
        await asyncio.sleep(15)
        assert "GROUP-FAILED" in n1.codes() and SETUP in app.effects and not n2.active_groups()
        if end == "repair":
            n1.smf.find_service(app).lacks_dependency = False
            app.step_faults.clear()
            await cluster.until(lambda: cluster.is_online("web", "n2"), 60)
            assert not app.effects, "the stop method runs although the service is not online"
        else:
            await n2.sundog("resource", "suspend", "web.app", "--for", "1h", "--reason", "check")
            await asyncio.sleep(10)
            app.effects.clear()
            assert (await n2.sundog(*CONFIRM)).status == 0
            await cluster.until(lambda: cluster.owner() == "n2", 30)

    play(scene, describe("service"))


def test_service_whose_restart_fails_is_proven_stopped_by_its_repaired_method(play):
    async def scene(cluster, n1, n2):
        app = break_stop(n1)
        await block(cluster, n1)
        app.step_faults.clear()
        app.start_error = "status 1"
        await n2.sundog("group", "online", "web", "--no-wait")
        await cluster.until(lambda: cluster.is_online("web", "n2"), 20)

    play(scene, describe("service"))


def test_typo_resets_no_host_and_its_repair_needs_no_command(play):
    async def scene(cluster, n1, n2):
        app = make_typo(n1)
        await asyncio.sleep(150)
        assert not n1.resets and not n2.active_groups() and cluster.is_online("other", "n1")
        mails = [mail.message.text for mail in cluster.mailbox]
        assert any("sundog resource confirm-stop web.app" in text for text in mails)
        assert len(mails) <= 4, mails
        app.start_error = ""
        await cluster.until(lambda: cluster.is_online("web", "n1") and app.is_whole, 60)

    play(scene, describe())


def test_typo_interrupts_the_other_applications_only_once(play):
    async def scene(cluster, n1, n2):
        make_typo(n1)
        await asyncio.sleep(150)
        assert n1.resource("web", "db").is_whole and count_starts(n1, "db") == 2 and not n1.resets
        assert await read_state(n2) == "unproven"

    play(scene, describe(more=DATABASE))


def test_repaired_typo_does_not_hold_back_the_failover_of_another_application(play):
    async def scene(cluster, n1, n2):
        app = make_typo(n1)
        await cluster.until(lambda: cluster.entry("n2").unproven, 60)
        app.start_error = ""
        await cluster.until(lambda: cluster.is_online("web", "n1") and app.is_whole, 60)
        await asyncio.sleep(3)
        n1.resource("web", "db").start_error = "out of memory"
        n1.smf.end_processes("web", "db")
        await cluster.until(lambda: cluster.is_online("web", "n2"), 60)

    play(scene, describe(more=DATABASE))


@pytest.mark.parametrize("end", ["repair", "confirmation"])
def test_shared_pool_stays_online_below_an_unproven_stop(tmp_path, end):
    async def scene(cluster):
        server = make_typo(cluster["n1"], "db", "server")
        await cluster.until(lambda: cluster.entry("n2", "db").unproven, 60)
        await cluster.until(lambda: cluster.is_online("storage", "n1"), 5)
        if end == "repair":
            server.start_error = ""
            await cluster.until(lambda: cluster.is_online("db", "n1") and server.is_whole, 30)
        else:
            confirm = ("resource", "confirm-stop", "db.server", "--yes")
            assert (await cluster["n2"].sundog(*confirm)).status == 1, "the first call only pauses the retries"
            assert (await cluster["n2"].sundog(*confirm)).status == 0
            await cluster.until(lambda: cluster.is_online("db", "n2"), 30)

    run_on_sites(tmp_path, scene, SERVER_ON_SHARED_POOL)


def test_shutdown_does_not_wait_for_a_shared_pool_below_an_unproven_stop(tmp_path):
    async def scene(cluster):
        cluster["n1"].resource("db", "server").step_faults.append(StepFault("stop", 1, FAILS))
        cluster["n1"].shut_down()
        await cluster.until(lambda: cluster.owner("db") == "n2", 40)

    run_on_sites(tmp_path, scene, SERVER_ON_SHARED_POOL)


def test_disabled_coordinator_waits_with_a_shared_pool_below_an_unproven_stop(tmp_path):
    async def scene(cluster):
        n1 = cluster["n1"]
        server = n1.resource("db", "server")
        server.step_faults.append(StepFault("stop", 1, FAILS))
        await n1.sundog("group", "offline", "db", "--force")
        n1.disable()
        await cluster.until(lambda: "END-WAITS" in n1.codes(), 10)
        server.effects.clear()
        assert (await n1.sundog("resource", "confirm-stop", "db.server", "--yes")).status == 0
        await cluster.until(lambda: cluster.owner("storage") == "n2" and not n1.is_running, 40)
        assert not n1.resets

    run_on_sites(tmp_path, scene, SERVER_ON_SHARED_POOL)


def test_affinity_partner_keeps_serving(play):
    async def scene(cluster, n1, n2):
        make_typo(n1)
        await cluster.until(lambda: cluster.entry("n2").unproven, 90)
        await asyncio.sleep(20)
        for _ in range(100):
            assert n1.runs("other")
            await asyncio.sleep(1)

    play(scene, describe().replace("  web:\n", "  web:\n    together: [other]\n"))


@pytest.mark.parametrize("more", ["", DATABASE], ids=["alone", "beside a database"])
def test_confirmation_lets_the_failover_go_on(play, more):
    async def scene(cluster, n1, n2):
        make_typo(n1)
        await asyncio.sleep(90)
        assert (await n2.sundog(*CONFIRM)).status == 1, "a retry may have followed the operator's check"
        starts = count_starts(n1, "app")
        await asyncio.sleep(50)
        assert count_starts(n1, "app") == starts
        assert (await n2.sundog(*CONFIRM)).status == 0
        if more:
            assert (await n2.sundog("group", "move", "web")).status == 0
            assert (await n2.sundog("resource", "resume", "web.app")).status == 0
        await cluster.until(lambda: cluster.is_online("web", "n2") and n2.resource("web", "app").is_whole, 30)
        assert not n1.resets and not (await n2.status())["maintenance"]

    play(scene, describe(more=more))


def test_resource_stop_keeps_retries_from_outdating_the_check_before_a_confirmation(play):
    async def scene(cluster, n1, n2):
        make_typo(n1)
        app = break_stop(n1)
        await cluster.until(lambda: cluster.entry("n2").state == "stop-failed", 60)
        await n2.sundog("resource", "stop", "web.app", "--timeout", "5s")
        app.effects.clear()
        await asyncio.sleep(20)
        assert not app.effects and (await n2.sundog(*CONFIRM)).status == 0
        assert (await n2.sundog("group", "move", "web")).status == 0

    play(scene, describe())


def test_resource_of_only_processes_fails_over_by_itself(play):
    async def scene(cluster, n1, n2):
        make_typo(n1)
        await cluster.until(lambda: cluster.is_online("web", "n2"), 90)
        assert not n1.resets

    play(scene, describe(keys=", only_processes: true"))


def test_declaration_ends_the_wait(play, tmp_path):
    async def scene(cluster, n1, n2):
        app = break_stop(n1)
        await block(cluster, n1)
        app.effects.clear()
        (tmp_path / "new.yaml").write_text(cluster.source.replace("stop_timeout", "only_processes: true, stop_timeout"))
        assert (await n2.sundog("apply", tmp_path / "new.yaml", "--yes")).status == 0
        await cluster.until(lambda: cluster.is_online("web", "n2"), 60)

    play(scene, describe())


def test_operator_can_choose_the_reset(play):
    async def scene(cluster, n1, n2):
        make_typo(n1)
        await cluster.until(lambda: cluster.is_online("web", "n2"), 120)
        assert n1.resets

    play(scene, describe(keys=", on_unproven_stop: reset"))


def test_confirmation_that_overtakes_the_report_of_the_stop_resets_no_host():
    confirmed = GroupReport("web", 1, "stop-failed", stored_finding=Cause(codes.STOP_UNPROVEN), unproven=())
    entry = apply_report(GroupEntry(STOPPING, "n1", epoch=1), confirmed, current=True, resets=True)
    assert entry.cause.code == codes.STOP_UNPROVEN and repeat_proven_stop(entry).state == STOPPING


@pytest.mark.parametrize("is_confirmed", [False, True])
def test_pool_that_cannot_be_exported_still_ends_in_a_failover(play, is_confirmed):
    async def scene(cluster, n1, n2):
        n1.resource("web", "data").stop_error = "pool is busy"
        if is_confirmed:
            break_stop(n1)
            await block(cluster, n1)
            await n2.sundog(*CONFIRM)
        else:
            await n1.sundog("group", "move", "web", "--force", "--no-wait")
        await cluster.until(lambda: cluster.is_online("web", "n2"), 120)
        assert n1.resets

    play(scene, describe())


def test_lost_pool_below_an_unproven_resource_ends_in_a_failover(play):
    async def scene(cluster, n1, n2):
        app = break_stop(n1)
        app.during_stop = lambda: setattr(n1.smf, "lost", lambda group: "data: pool tank is suspended")
        n1.smf.share_lost = lambda: lambda group: ""
        await n1.sundog("group", "move", "web", "--force", "--no-wait")
        await cluster.until(lambda: cluster.is_online("web", "n2"), 120)

    play(scene, describe())


@pytest.mark.parametrize("at_stop", [1, 2, 3, None])
def test_restart_of_the_coordinator_resets_no_host(play, at_stop):
    async def scene(cluster, n1, n2):
        app = break_stop(n1)
        app.during_stop = lambda: len(app.runs) - 1 == at_stop and n1.kill()
        await block(cluster, n2)
        if at_stop is None:
            n1.kill()
        await asyncio.sleep(60)
        assert not n1.resets and await read_state(n2) == "unproven"
        app.effects.clear()
        assert (await n2.sundog(*CONFIRM)).status == 0
        await cluster.until(lambda: cluster.is_online("web", "n2"), 60)

    play(scene, describe())


@pytest.mark.parametrize("before", ["nothing", "blocked", "resource stop"])
def test_disabled_coordinator_waits_for_the_confirmation(play, before):
    async def scene(cluster, n1, n2):
        app = break_stop(n1)
        if before == "blocked":
            await block(cluster, n1)
        elif before == "resource stop":
            await n1.sundog("resource", "stop", "web.app")
        n1.disable()
        await asyncio.sleep(100)
        assert not n1.resets and n1.is_running and cluster.is_online("other", "n2")
        await n1.sundog("resource", "stop", "web.app", "--timeout", "30s")
        app.effects.clear()
        assert (await n1.sundog(*CONFIRM)).status == 0
        await cluster.until(lambda: cluster.is_online("web", "n2") and not n1.is_running, 120)
        assert not n1.resets

    play(scene, describe())


def test_disabled_coordinator_interrupts_nothing_for_a_stop_that_is_known_to_be_unproven(play):
    async def scene(cluster, n1, n2):
        break_stop(n1)
        await n1.sundog("resource", "stop", "web.app")
        n1.disable()
        await asyncio.sleep(20)
        assert [method for method, _ in n1.resource("web", "db").runs] == ["start"] and "END-WAITS" in n1.codes()

    play(scene, describe(more=DATABASE))


@pytest.mark.parametrize("is_blocked", [False, True])
def test_shutdown_of_the_host_is_the_proof(play, is_blocked):
    async def scene(cluster, n1, n2):
        break_stop(n1)
        if is_blocked:
            await block(cluster, n1)
        n1.shut_down()
        await cluster.until(lambda: cluster.is_online("web", "n2") and cluster.is_online("other", "n2"), 60)
        assert not cluster.entry("n2", "other").lost_hosts and cluster.entry("n2").host_loss is None

    play(scene, describe())


def test_confirmation_is_refused_for_a_resource_that_runs(play):
    async def scene(cluster, n1, n2):
        assert (await n2.sundog(*CONFIRM)).status == 1
        break_stop(n1)
        await block(cluster, n1)
        n1.resource("web", "app").is_active = True
        assert (await n2.sundog(*CONFIRM)).status == 1
        await asyncio.sleep(30)
        assert cluster.entry("n2").state == "stop-failed"

    play(scene, describe("service"))


@each_application
def test_resource_stop_without_proof_fails_until_it_is_confirmed(play, kind):
    async def scene(cluster, n1, n2):
        app = break_stop(n1)
        result = await n2.sundog("resource", "stop", "web.app")
        assert result.status == 1 and "sundog resource confirm-stop web.app" in result.err and SETUP in app.effects
        await asyncio.sleep(90)
        assert await read_state(n2) == "unproven" and "stop-unproven" in await list_problems(n2)
        app.effects.clear()
        assert (await n2.sundog(*CONFIRM)).status == 0
        await asyncio.sleep(15)
        assert await read_state(n2) == "disabled" and not await list_problems(n2)
        assert (await n2.sundog("group", "move", "web")).status == 0

    play(scene, describe(kind, more=DATABASE))


def test_disabled_unit_needs_the_proof_too(play):
    async def scene(cluster, n1, n2):
        n1.resource("web", "app").step_faults.append(StepFault("stop", 1, FAILS))
        n1.smf.stop([n1.resource("web", "app").config.unit("web")])
        await asyncio.sleep(30)
        assert await read_state(n2) == "unproven"

    play(scene, describe(more=DATABASE))


@pytest.mark.parametrize("kind", ["service", "exec"])
def test_second_resource_stop_ends_a_copy_that_was_started_by_hand(play, kind):
    async def scene(cluster, n1, n2):
        assert (await n2.sundog("resource", "stop", "web.app")).status == 0
        n1.resource("web", "app").is_active = True
        assert (await n2.sundog("resource", "stop", "web.app")).status == 0
        assert not n1.resource("web", "app").is_active

    play(scene, describe(kind, more=DATABASE))


@pytest.mark.parametrize("state", ["stopped", "suspended"])
def test_stop_that_hangs_on_a_copy_that_was_started_by_hand_is_unproven(play, state):
    async def scene(cluster, n1, n2):
        app = n1.resource("web", "app")
        if state == "suspended":
            await n1.sundog("resource", "suspend", "web.app", "--for", "1h", "--reason", "restore")
            n1.smf.stop([app.config.unit("web")])
            await asyncio.sleep(3)
        else:
            assert (await n1.sundog("resource", "stop", "web.app")).status == 0
        app.is_active = True
        app.step_faults.append(StepFault("stop", 0, HANGS))
        await block(cluster, n1)
        assert await read_state(n1) == "unproven"
        app.is_active = False
        assert (await n2.sundog(*CONFIRM)).status == 0
        await cluster.until(lambda: cluster.is_online("web", "n2"), 60)
        assert not n1.resets

    play(scene, describe(more=DATABASE))


def test_halt_of_its_zone_ends_an_unproven_stop(play):
    async def scene(cluster, n1, n2):
        break_stop(n1)
        assert (await n1.sundog("resource", "stop", "web.app")).status == 1
        assert (await n1.sundog("group", "move", "web")).status == 0
        assert not n1.run.daemon.group_runner.tracks["web"].unproven

    play(scene, describe("oneshot", ", zone: shop", ZONE))


@pytest.mark.parametrize("name", ["app", "db"])
@pytest.mark.parametrize("departure", ["drain", "power cut"])
def test_resource_that_is_down_during_its_suspension_stays_off(play, name, departure):
    async def scene(cluster, n1, n2):
        await n1.sundog("resource", "suspend", f"web.{name}", "--for", "1h", "--reason", "restore")
        n1.smf.end_processes("web", name)
        await asyncio.sleep(2)
        cluster.invariants.kept_off.add(("web", name))
        if departure == "drain":
            assert (await n1.sundog("node", "drain", "n1", "--reason", "patches")).status == 0
        else:
            n1.power_off()
        await cluster.until(lambda: cluster.is_online("web", "n2"), 60)
        await asyncio.sleep(30)
        cluster.invariants.kept_off.clear()
        await n2.sundog("resource", "resume", f"web.{name}")
        await cluster.until(lambda: n2.resource("web", name).is_whole, 10)

    play(scene, describe(more=DATABASE))


@pytest.mark.parametrize(("name", "cause"), [("db", "unproven"), ("zone", "unproven"), ("db", "new coordinator")])
def test_resource_that_is_down_during_its_suspension_stays_off_if_its_group_starts_in_place(play, name, cause):
    async def scene(cluster, n1, n2):
        app = n1.resource("web", "app")
        await n1.sundog("resource", "suspend", f"web.{name}", "--for", "1h", "--reason", "restore")
        if name == "zone":
            n1.resource("web", name).is_active = False
        else:
            n1.smf.end_processes("web", name)
        await asyncio.sleep(2)
        cluster.invariants.kept_off.add(("web", name))
        if cause == "unproven":
            make_typo(n1)
            await cluster.until(lambda: cluster.entry("n2").unproven, 60)
            app.start_error = ""
        else:
            app.start_s = 4
            await n1.sundog("resource", "restart", "web.app", "--no-wait")
            await asyncio.sleep(1)
            n1.kill()
        await cluster.until(lambda: n1.codes().count("GROUP-STARTING") > 2, 30)
        await cluster.until(lambda: cluster.entry("n2").state == "online" and app.is_whole, 60)
        await asyncio.sleep(15)
        cluster.invariants.kept_off.clear()
        await n2.sundog("resource", "resume", f"web.{name}")
        await cluster.until(lambda: n1.resource("web", name).is_whole, 30)

    play(scene, describe(more=ZONE if name == "zone" else DATABASE))


def test_planned_move_is_refused_while_suspended_storage_is_down(play):
    async def scene(cluster, n1, n2):
        await n1.sundog("resource", "suspend", "other.disk", "--for", "1h", "--reason", "restore")
        n1.resource("other", "disk").is_active = False
        assert (await n1.sundog("group", "move", "other")).status == 1 and not n2.active_groups()
        assert (await n1.sundog("group", "offline", "other")).status == 0

    play(scene, describe())


@pytest.mark.parametrize("terminal", ["n1", "n2"])
def test_resource_start_first_stops_a_script_that_was_started_by_hand(play, terminal):
    async def scene(cluster, n1, n2):
        app = n1.resource("web", "app")
        await n2.sundog("resource", "stop", "web.app")
        app.is_active = True
        app.runs.clear()
        assert (await cluster[terminal].sundog("resource", "start", "web.app")).status == 0
        assert [method for method, _ in app.runs] == ["stop", "start"]

    play(scene, describe(more=DATABASE))


def test_restarts_on_the_owner_count_each_second_of_downtime_once(play):
    async def scene(cluster, n1, n2):
        clock = asyncio.get_running_loop().time
        began_at = clock()
        app = make_typo(n1)
        await asyncio.sleep(25)
        app.start_error = ""
        await cluster.until(lambda: cluster.is_online("web", "n1") and app.is_whole, 60)
        lasted_s = clock() - began_at
        await asyncio.sleep(5)
        (outage,) = json.loads((await n2.sundog("timeline", "web", "--json")).out)["outages"]
        assert outage["min_s"] <= lasted_s + 1 and lasted_s - 1 <= outage["max_s"] and not outage["at_least"]
        assert outage["away_s"] == pytest.approx(lasted_s, abs=2)

    play(scene, describe())


def test_owner_carries_out_each_restart_that_the_leader_orders(play):
    async def scene(cluster, n1, n2):
        make_typo(n1)
        await asyncio.sleep(25)
        entries = await read_log(n2)
        starts = [entry["code"] for entry in entries if entry["code"] in ("ASSIGNED", "GROUP-STARTING")]
        assert starts.count("ASSIGNED") == starts.count("GROUP-STARTING") > 1

    play(scene, describe())


def test_stop_that_goes_on_no_longer_asks_for_the_confirmation(play):
    async def scene(cluster, n1, n2):
        app = break_stop(n1)
        await block(cluster, n1)
        problems = await list_problems(n2)
        assert problems["stop-unproven"]["message"].count("confirm-stop") == 0
        assert "group-stop-failed" not in problems
        known = len(await read_log(n2))
        app.effects.clear()
        await n2.sundog(*CONFIRM)
        await cluster.until(lambda: cluster.is_online("web", "n2"), 30)
        assert "confirm-stop" not in json.dumps((await read_log(n2))[known:])

    play(scene, describe())


def test_blocked_group_is_refused_for_another_node(play):
    async def scene(cluster, n1, n2):
        break_stop(n1)
        await block(cluster, n1)
        for verb in ("online", "move"):
            result = await n2.sundog("group", verb, "web", "--node", "n2", "--timeout", "10s")
            assert result.status == 1 and "confirm-stop web.app" in result.err and "group online web" in result.err
        assert cluster.entry("n2").state == "stop-failed"
        assert "confirm-stop web.app" in (await n2.sundog("node", "drain", "n1", "--dry-run")).out

    play(scene, describe())


def test_drain_goes_on_at_once_after_the_confirmation(play):
    async def scene(cluster, n1, n2):
        app = break_stop(n1)
        await n1.sundog("resource", "stop", "web.app")
        assert (await n1.sundog("node", "drain", "n1", "--reason", "patches")).status == 1
        app.effects.clear()
        assert (await n2.sundog(*CONFIRM)).status == 0
        await cluster.until(lambda: cluster.is_online("web", "n2"), 15)

    play(scene, describe(more=DATABASE))


def test_confirmation_for_a_pool_does_not_advise_a_stop_that_is_refused(play):
    async def scene(cluster, n1, n2):
        result = await n2.sundog("resource", "confirm-stop", "web.data", "--yes")
        assert result.status == 1 and "resource stop" not in result.err

    play(scene, describe())
