"""The journal, the downtime and the dependents of a group follow its owner's verdict."""

import asyncio
from pathlib import Path

import pytest

from sundog.core.cause import codes
from sundog.core.recovery._rounds import Rounds
from sundog.monitord.health_state import BAD, GOOD, UNKNOWN, ProbeResult
from sundog.unavailability import Unavailability
from virtual.cluster import run_cluster
from virtual.shapes import build_source

pytestmark = pytest.mark.slow

GROUPS = """groups:
  web:
    nodes: [n2, n3]
    resources:
      db: {type: exec, start: /opt/db, stop: /opt/stop, probe: /opt/probe, watch: {every: 1s, within: 1s}}
      app:
        {type: exec, start: /opt/app 0, stop: /opt/stop, probe: /opt/probe, needs: [db], watch: {every: 1s, within: 1s}}
"""
DEPENDENT = """  front:
    nodes: [n1, n3]
    after: [web]
    resources:
      app: {type: exec, start: /opt/front, stop: /opt/stop, probe: /opt/probe, watch: {every: 1s}}
"""
SOURCE = build_source(3).partition("groups:")[0] + GROUPS
NO_STANDBY = SOURCE.replace("[n2, n3]", "[n2]")
REFUSED = ProbeResult(BAD, "refused")
NO_RESULT = ProbeResult(UNKNOWN, "no answer in time")


def verdict(machine):
    found = machine.run.daemon.find_verdict("web")
    return found and (found.state, found.cause.code)


def count(cluster, code):
    return sum(machine.codes().count(code) for machine in cluster.machines)


async def start(cluster):
    await cluster.until(lambda: cluster.is_online("web", "n2") and verdict(cluster["n2"]) == ("serving", codes.NONE))
    await asyncio.sleep(3)
    return cluster["n2"]


async def make_unhealthy(cluster, resource="app"):
    owner = await start(cluster)
    owner.check_results[f"web.{resource}"] = REFUSED
    await cluster.until(lambda: cluster.entry("n2").is_unhealthy)
    return owner


async def list_outages(cluster):
    return (await cluster["n1"].ask(op="timeline", group="web"))["outages"]


async def restart_the_coordinator(cluster):
    (await make_unhealthy(cluster)).kill()


async def repair_a_dependency_that_hides_a_failure(cluster):
    owner = await make_unhealthy(cluster, "db")
    owner.check_results["web.app"] = REFUSED
    await asyncio.sleep(3)
    del owner.check_results["web.db"]


async def stay_inconclusive_after_a_restart(cluster):
    (await make_unhealthy(cluster)).check_results["web.app"] = NO_RESULT
    await cluster.until(lambda: not cluster.entry("n1").is_unhealthy, 60)


async def apply_a_change(owner, option, old="app 0", new="app 1"):
    file = Path(owner.paths.var, "new.yaml")
    file.write_text(Path(owner.paths.etc, "cluster.yaml").read_text().replace(old, new))
    return await owner.sundog("apply", "--yes", option, str(file))


async def apply_a_change_that_does_not_help(cluster):
    owner = await make_unhealthy(cluster)
    await apply_a_change(owner, "--no-rollback")
    assert owner.run.node.ledger.config_version == 2


async def suspend_the_failed_resource(cluster):
    owner = await make_unhealthy(cluster)
    assert (await owner.sundog("resource", "suspend", "web.app", "--for", "1h", "--reason", "repair")).status == 0


@pytest.mark.parametrize(
    "script",
    [
        restart_the_coordinator,
        repair_a_dependency_that_hides_a_failure,
        stay_inconclusive_after_a_restart,
        apply_a_change_that_does_not_help,
        pytest.param(suspend_the_failed_resource, marks=pytest.mark.full),
    ],
)
def test_group_is_well_only_when_its_checks_pass(tmp_path, script):
    async def scene(cluster):
        await script(cluster)
        await asyncio.sleep(6)
        assert count(cluster, "GROUP-WELL") == 0 and verdict(cluster["n2"])[0] != "serving"
        cluster["n2"].check_results.clear()
        await asyncio.sleep(4)
        assert count(cluster, "GROUP-WELL") == 1
        assert all(outage["ended"] for outage in await list_outages(cluster))

    run_cluster(tmp_path, NO_STANDBY, scene)


@pytest.mark.full
def test_dependent_fails_over_although_its_required_group_stays_without_a_result(tmp_path):
    async def scene(cluster):
        await stay_inconclusive_after_a_restart(cluster)
        cluster["n1"].check_results["front.app"] = REFUSED
        await cluster.until(lambda: cluster.is_online("front", "n3"))

    run_cluster(tmp_path, NO_STANDBY + DEPENDENT, scene)


def test_probe_that_only_times_out_leaves_the_group_unverified(tmp_path):
    async def scene(cluster):
        await start(cluster)
        cluster["n3"].check_results["web.app"] = NO_RESULT
        await cluster["n1"].sundog("group", "move", "web", "--no-wait")
        await cluster.until(lambda: cluster.is_online("web", "n3"))
        assert verdict(cluster["n3"]) == ("unverified", codes.CHECK_PENDING)
        await asyncio.sleep(8)
        assert verdict(cluster["n3"]) == ("unverified", codes.CHECK_INCONCLUSIVE)
        assert [outage["at_least"] for outage in await list_outages(cluster)] == [True]

    run_cluster(tmp_path, SOURCE, scene)


@pytest.mark.parametrize("has_monitord", [True, False])
def test_downtime_is_a_lower_bound_if_no_check_follows_the_start(tmp_path, has_monitord):
    async def scene(cluster):
        await start(cluster)
        if not has_monitord:
            cluster["n3"].monitord.kill()
        await cluster["n1"].sundog("group", "move", "web")
        await asyncio.sleep(5)
        assert verdict(cluster["n3"])[1] == (codes.NONE if has_monitord else codes.CHECKS_NOT_RUNNING)
        assert [outage["at_least"] for outage in await list_outages(cluster)] == [not has_monitord]

    run_cluster(tmp_path, SOURCE, scene)


def test_blocked_clients_are_downtime_without_recovery(tmp_path):
    async def scene(cluster):
        owner = await start(cluster)
        blocked = Unavailability("no-commit", "no standby answers")
        owner.check_results["web.db"] = ProbeResult(GOOD, unavailable=blocked)
        await asyncio.sleep(20)
        assert verdict(owner) == ("failed", codes.CLIENTS_BLOCKED)
        owner.check_results.clear()
        await asyncio.sleep(4)
        (outage,) = await list_outages(cluster)
        assert outage["ended"] and not outage["planned"] and outage["away_s"] == pytest.approx(21, abs=1)
        assert count(cluster, "RESTARTING") == 0 and cluster.entry("n1").epoch == 1

    run_cluster(tmp_path, SOURCE, scene)


@pytest.mark.full
def test_change_that_blocks_clients_is_rolled_back(tmp_path):
    async def scene(cluster):
        owner = await start(cluster)
        blocked = ProbeResult(GOOD, unavailable=Unavailability("read-only", "it refuses writes"))
        owner.check_results["web.app"] = lambda: (
            blocked if owner.run.node.ledger.config_version == 2 else ProbeResult(GOOD)
        )
        ran = await apply_a_change(owner, "--rollback")
        assert ran.status != 0 and owner.run.node.ledger.config_version == 3

    run_cluster(tmp_path, SOURCE, scene)


def test_removal_of_a_resource_is_no_downtime(tmp_path):
    helper = "      log: {type: exec, start: /opt/log, stop: /opt/stop}\n"

    async def scene(cluster):
        owner = await start(cluster)
        assert (await apply_a_change(owner, "--rollback", helper, "")).status == 0
        assert not owner.resource("web", "log").is_active and await list_outages(cluster) == []

    run_cluster(tmp_path, SOURCE + helper, scene)


async def block_clients(cluster):
    owner = await start(cluster)
    owner.check_results["web.db"] = ProbeResult(GOOD, unavailable=Unavailability("no-commit", "it waits"))
    await asyncio.sleep(5)


@pytest.mark.parametrize("script", [stay_inconclusive_after_a_restart, block_clients])
def test_retry_pauses_are_kept_until_the_group_serves(tmp_path, monkeypatch, script):
    async def scene(cluster):
        await script(cluster)
        leader = cluster[cluster["n2"].run.node.leader].run.node
        leader._state.leadership._retries.setdefault("web", Rounds())  # as after an earlier failure
        resets = []
        monkeypatch.setattr(Rounds, "record_online", lambda *arguments: resets.append(arguments))
        await asyncio.sleep(5)
        assert not resets
        cluster["n2"].check_results.clear()
        await cluster.until(lambda: resets)

    run_cluster(tmp_path, NO_STANDBY, scene)


def test_change_without_monitord_stays_and_is_reported_as_unverified(tmp_path):
    async def scene(cluster):
        owner = await start(cluster)
        owner.monitord.kill()
        ran = await apply_a_change(owner, "--rollback")
        assert ran.status == 0 and "not verified for group web" in str(ran)

    run_cluster(tmp_path, SOURCE, scene)


def test_change_is_rolled_back_if_it_is_left_without_monitord(tmp_path):
    async def scene(cluster):
        owner = await start(cluster)
        change = asyncio.ensure_future(apply_a_change(owner, "--rollback"))
        await cluster.until(lambda: cluster.entry("n2").probation)
        owner.monitord.kill()
        await cluster.until(lambda: owner.run.node.ledger.config_version == 3, 90)
        owner.start_monitord()
        assert (await change).status == 1

    run_cluster(tmp_path, SOURCE, scene)


@pytest.mark.parametrize("recovery", ["", "recovery: {restarts: 0}\n"])
def test_old_failure_is_shown_with_the_present_result(tmp_path, recovery):
    async def scene(cluster):
        (await make_unhealthy(cluster)).check_results["web.app"] = ProbeResult(UNKNOWN, "password expired")
        await asyncio.sleep(40)
        service = (await cluster["n1"].status())["groups"]["web"]["service"]
        assert service["state"] == "failed" and "password expired" in service["reason"]

    run_cluster(tmp_path, recovery + NO_STANDBY, scene)
