"""Forecasts come true, and the judge in test/virtual/forecast notices a product whose forecasts do not."""

import asyncio
import json
from unittest.mock import AsyncMock, Mock

import pytest

from sundog.core.group.readiness import ERROR, SWITCHOVER, Finding, not_checked
from sundog.errors import SundogError
from sundog.monitord.health_state import BAD, ProbeResult
from virtual import shapes
from virtual.cluster import run_cluster
from virtual.forecast import faults
from virtual.forecast.sequence import ForecastSequence
from virtual.forecast.shapes import SHAPES
from virtual.replay import list_regressions, load_run, run_as_scripted
from virtual.two_sites import SOURCE, WITH_SHARED_POOL, run_on_sites

pytestmark = pytest.mark.full

MISSING = [(faults.missing_program, "n2", "db")]
CHECKS = "daemon.config_changes.target_checks."
#: For each claim: the arguments of a sequence, a defect as a name and its replacement, and the judge's finding.
CASES = {
    "a missing prerequisite ends the promise": (
        ("a disk and fencing", MISSING, "cut_power"),
        ("resource._callers.preflight.run_hook", Mock(return_value=[])),
        "broken promise",
    ),
    "a dead fence device ends the promise": (
        ("three nodes and fencing", [(faults.dead_fence_device, "n2", "db")], "cut_power"),
        ("core.placement.survivor_forecast.find_fence_obstacle", Mock(return_value="")),
        "broken promise|disagreement",
    ),
    "a sound cluster gets the promise": (
        ("after", [], "cut_power"),
        ("core.placement.survivor_forecast.voters", Mock(majority=len, configured_names=Mock(return_value=()))),
        "no promise|health is ok",
    ),
    "a group is stranded with its dependency": (
        ("after", MISSING, "cut_power"),
        ("core.placement.standby_forecast.StandbyForecast._place_without", Mock(return_value={})),
        "disagreement",
    ),
    "a hanging check ends the promise": (
        ("after", [(faults.hanging_check, "n2", "db")], "cut_power"),
        ("daemon._readiness.standby_readiness.summarize_findings", Mock(return_value={})),
        "disagreement",
    ),
    "an unchecked node is the last resort": (
        ("after", [(faults.slow_check, "n2", "db")], "cut_power"),
        ("core.placement.constraints.assume_last_resort", lambda group, nodes: nodes),
        "kept down",
    ),
    "a move meets a new fault before the stop": (
        ("reservations", [], "move", "fault"),
        (CHECKS + "check_before_request", AsyncMock()),
        "needless stop|broken promise",
    ),
    "a failback meets a new fault before the stop": (
        ("failback", [], "fail_back", "fault"),
        (CHECKS + "_UNATTENDED", ()),
        "needless stop",
    ),
    "a drain sees a repair at once": (
        ("after", MISSING, "drain", "repair"),
        (CHECKS + "check_before_drain", AsyncMock()),
        "false refusal|broken promise",
    ),
}


@pytest.mark.parametrize("seed", [4, 5, 6, 7, 9])
def test_random_sequence(tmp_path, seed):
    ForecastSequence(seed).run(tmp_path)


@pytest.mark.parametrize("path", list_regressions("forecast"), ids=lambda path: path.stem)
def test_stored_script(tmp_path, path):
    run_as_scripted(load_run(path), tmp_path)


@pytest.mark.parametrize("claim", CASES)
def test_claim_holds(tmp_path, claim):
    ForecastSequence(0, *CASES[claim][0]).run(tmp_path)


@pytest.mark.parametrize("claim", CASES)
def test_defective_product_fails_the_judge(tmp_path, monkeypatch, claim):
    arguments, (name, replacement), finding = CASES[claim]
    monkeypatch.setattr(f"sundog.{name}", replacement)
    with pytest.raises(AssertionError, match=finding):
        ForecastSequence(0, *arguments).run(tmp_path)


def test_failover_works_after_housekeeping_and_an_earlier_duplicate_address(tmp_path):
    plan = [(faults.housekeeping, "n1", "db"), (faults.earlier_duplicate, "n2", "web")]
    sequence = ForecastSequence(0, "after", plan, "cut_power")
    sequence.run(tmp_path)
    assert sequence.outcomes["promised failovers"] == sequence.exemptions["last resort"] == 1


@pytest.mark.parametrize("shape, doubt", [("together", faults.hanging_check), ("capacity", faults.old_secret)])
def test_last_resort_breaks_no_promise_to_another_group(tmp_path, shape, doubt):
    ForecastSequence(0, shape, [(doubt, "n2", "web"), (faults.missing_program, "n3", "db")], "cut_power").run(tmp_path)


def test_unchecked_node_excuses_no_false_alarm_about_another(tmp_path, monkeypatch):
    monkeypatch.setattr(ForecastSequence, "_compare_outputs", AsyncMock(return_value={}))
    with pytest.raises(AssertionError, match="false alarm"):
        ForecastSequence(0, "three nodes", [(faults.slow_check, "n3", "db")], "cut_power").run(tmp_path)


@pytest.mark.parametrize("shape", ["three nodes", "a disk and fencing"])
def test_busy_leader_that_cannot_install_a_configuration_lets_another_start_the_group(tmp_path, shape):
    async def scene(cluster):
        await cluster.until(lambda: cluster.is_online("web", "n1") and cluster.is_online("db", "n1"), 120)
        await cluster.operator.require(cluster["n1"], "group offline web")
        assert cluster["n1"].run.node.leader == "n1"
        cluster["n1"].run.daemon.rollout.bundles.install = Mock(side_effect=SundogError("read-only file system"))
        changed = tmp_path / "new.yaml"
        changed.write_text(cluster.source.replace("/opt/web 1", "/opt/web 2"))
        began_at = cluster.scheduler.now
        await cluster["n2"].sundog("apply", changed, "--yes")
        await cluster.operator.require(cluster["n2"], "group online web")
        assert cluster.scheduler.now - began_at < 3 * cluster.config.timing.timeout_s
        assert [cluster.owner("db"), cluster.owner("web")] == ["n1", "n2"]
        assert "LEASE-LOST" not in cluster["n1"].codes()

    run_cluster(tmp_path, SHAPES[shape], scene)


def run_on_pair(tmp_path, finding, scene):
    """Run a scene in which web runs on n1, and n2 has this finding."""

    async def play(cluster):
        cluster["n2"].smf.problems["web"] = [finding]
        await cluster.until(lambda: cluster.is_online("web", "n1"))
        await scene(cluster)

    run_cluster(tmp_path, shapes.SHAPES["two nodes and a witness"], play)


def test_finding_about_switchovers_prevents_no_failover(tmp_path):
    async def scene(cluster):
        for options in (["--dry-run"], []):
            ran = await cluster["n1"].sundog("group", "move", "web", *options)
            assert ran.status == 1 and "BADSIG" in ran.out + ran.err
        assert "GROUP-STOPPING" not in cluster["n1"].codes()
        cluster["n1"].power_off()
        await cluster.until(lambda: cluster.is_online("web", "n2"))

    run_on_pair(tmp_path, Finding("dns-update-refused", "ip", ERROR, "BADSIG", "", SWITCHOVER), scene)


def test_dead_service_moves_to_an_unchecked_node(tmp_path):
    async def scene(cluster):
        cluster["n1"].check_results.update(
            dict.fromkeys(("web.data", "web.app", "web.page"), ProbeResult(BAD, "it is gone"))
        )
        await cluster.until(lambda: cluster.is_online("web", "n2"), 200)

    run_on_pair(tmp_path, not_checked("timed out"), scene)


def test_diff_promises_no_start_on_an_unready_node(tmp_path):
    async def scene(cluster):
        cluster["n1"].power_off()
        await cluster.until(lambda: cluster.entry("n2").state == "offline")
        source = cluster.source.replace("[n1, n2]", "[n2]")
        reply = await cluster["n2"].ask(op="diff", source=source, files={})
        assert [(row["group"], row["to"]) for row in reply["diff"]["groups"]] == [("web", None)]

    run_on_pair(tmp_path, Finding("storage-missing", "data", ERROR, "no such pool"), scene)


def test_unchecked_site_can_take_over(tmp_path):
    async def scene(cluster):
        cluster["n3"].smf.problems.update(dict.fromkeys(("db", "web"), [not_checked("timed out")]))
        assert (await cluster["n3"].sundog("preflight")).status == 1
        cluster.lose_east()
        await cluster.site("takeover", "west", "--yes")
        assert cluster.owners() == ["n3", "n3"]

    run_on_sites(tmp_path, scene)


@pytest.mark.parametrize("source", [SOURCE, WITH_SHARED_POOL], ids=["local pools", "shared pool"])
def test_no_switchover_is_promised_to_a_copy_that_gets_no_rounds(tmp_path, source):
    async def scene(cluster):
        await cluster.site("switchover", "west", "--yes")
        cluster.unreached.update(("n1", "n2"))
        await asyncio.sleep(6)
        for command in ("group move db --node n1", "group move db --node n2", "site switchover east --yes"):
            for options in (["--dry-run"], []):
                ran = await cluster["n3"].sundog(*command.split(), *options)
                assert ran.status == 1 and "fails (unreachable)" in ran.out + ran.err, (command, ran)
        cluster.unreached.clear()
        await asyncio.sleep(2)
        await cluster.site("switchover", "east", "--yes")

    run_on_sites(tmp_path, scene, source)


def test_site_switchover_is_promised_to_a_copy_that_is_only_behind(tmp_path):
    async def scene(cluster):
        cluster.stalled.add("n3")
        await cluster.until(lambda: "n3" not in cluster.entry("n3", "db").replica.in_step, 60)
        await cluster.site("switchover", "west", "--dry-run")
        cluster.stalled.clear()
        await cluster.site("switchover", "west", "--yes")
        assert cluster.owners() == ["n3", "n3"]

    run_on_sites(tmp_path, scene)


@pytest.mark.parametrize("site, fails_over", [("west", False), ("east", True)])
def test_voteless_node_saves_a_failover_only_at_the_main_site(tmp_path, site, fails_over):
    async def scene(cluster):
        cluster.partition(["n2"], ["w1"])
        await asyncio.sleep(30)
        health = json.loads((await cluster["n2"].sundog("health", "--json")).out)
        assert ("failover-blocked" in {one["code"] for one in health.get("notices", ())}) != fails_over
        cluster["n1"].power_off()
        await asyncio.sleep(60)
        assert cluster.is_online("db", "n2") == fails_over

    run_on_sites(tmp_path, scene, SOURCE.replace("site: west", f"site: {site}"))


def test_no_failover_is_promised_if_only_a_distrusted_node_could_lead(tmp_path):
    disks = ", ".join(f"d{number}: {{type: disk, device: /dev/rdsk/c0t{number}d0s6}}" for number in (1, 2, 3))
    source = shapes.build_nodes(2, f"quorum: {{holders: {{{disks}}}}}\n")
    source += "groups: {web: {nodes: [n1, n2], resources: {app: {type: exec, start: /opt/web, stop: /opt/stop}}}}\n"

    async def settle_after(*actions):
        for action in actions:
            action()
            await asyncio.sleep(15)

    async def scene(cluster):
        n1, n2 = cluster.machines
        await cluster.until(lambda: cluster.is_online("web", "n1"))
        await settle_after(n2.disable)
        (vote_file,) = (tmp_path / "n2").rglob("ledger")
        backup = vote_file.read_bytes()
        await settle_after(n2.enable, n2.disable)
        vote_file.write_bytes(backup)
        await settle_after(n2.enable)
        ran = await n1.sundog("simulate", "--fail", "n1")
        assert ran.status == 1 and "n2 reaches enough votes, but does not stand for election" in ran.out
        quorum = json.loads((await n1.sundog("simulate", "--fail", "n1", "--json")).out)["quorum"]
        assert not quorum["holds"] and quorum["votes"] == quorum["needed"]
        n1.power_off()
        await asyncio.sleep(60)
        assert not n2.runs("web")

    run_cluster(tmp_path, source, scene)
