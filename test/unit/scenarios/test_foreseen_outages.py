"""Planned work takes no serving application down for a cause that Sundog knows, unless the operator accepts that."""

import asyncio
import random
from itertools import product
from unittest.mock import patch

import pytest

from sundog.core.group.readiness import ERROR, FAILS_EVERYWHERE, SWITCHOVER, WARNING, Finding
from sundog.core.ledger._node_readiness import decode_readiness, encode_start_facts, limit_start_causes
from sundog.core.ledger._start_facts import StartFacts
from sundog.errors import SundogError
from virtual.defects.estate import EVERYWHERE, REPAIR, SHAPES, ZONES, play
from virtual.defects.sequence import DefectSequence
from virtual.shapes import Shape

pytestmark = pytest.mark.full
SHOP = ("hosting", "shop")


@pytest.mark.parametrize("seed", range(8))
def test_random_planned_work(tmp_path, seed):
    DefectSequence(seed).run(tmp_path)


def test_fault_inside_a_zone_costs_a_drain_only_that_zone(tmp_path):
    async def scene(estate):
        estate.plant(EVERYWHERE, *SHOP)
        serving = estate.list_serving()
        assert "shop" in (await estate.run("node drain n1 --dry-run")).out
        estate.plant("n2", *SHOP)
        assert (await estate.run("node drain n1 --reason x --json")).json()["code"] == "outage-foreseen"
        estate.repair()
        estate.plant(EVERYWHERE, *SHOP)
        ran = await estate.run("node drain n1 --reason x")
        assert ran.status == 0 and "shop would not start" in ran.out + ran.err
        await estate.cluster.until(lambda: serving - estate.list_serving() == {SHOP}, 20)
        assert estate.find_owner("hosting") == "n2"

    play(tmp_path, scene)


def test_fault_inside_a_zone_costs_a_patch_run_only_that_zone(tmp_path):
    async def scene(estate):
        estate.plant(EVERYWHERE, *SHOP)
        serving = estate.list_serving()
        ran = await estate.patch()
        assert ran.status == 0 and "shop would not start" in ran.out + ran.err
        assert estate.find_patch_run().state == "done" and serving - estate.list_serving() == {SHOP}

    play(tmp_path, scene)


@pytest.mark.parametrize("place", ["n1", EVERYWHERE])
def test_failback_that_a_fresh_finding_has_aborted_follows_the_repair(tmp_path, place):
    async def scene(estate):
        await asyncio.sleep(30)
        await estate.run("node drain n1 --reason work")
        estate.plant(place, *SHOP)
        await estate.run("node resume n1")
        await asyncio.sleep(60)
        assert sum("GROUP-KEPT" in line for line in estate.cluster.trace) == 1
        estate.repair()
        await estate.cluster.until(lambda: estate.find_owner("hosting") == "n1", 60)

    play(tmp_path, scene, "three nodes", "automatic")


@pytest.mark.parametrize(
    "line, place",
    [
        *product(["group move hosting", "group online hosting --node n2"], ["n2", EVERYWHERE]),
        ("node drain n1 --reason x", "n2"),
    ],
)
def test_refusal_names_the_zone_and_changes_nothing(tmp_path, line, place):
    async def scene(estate):
        estate.plant(place, *SHOP)
        refusal = (await estate.run(f"{line} --json")).json()
        assert refusal["code"] == "outage-foreseen" and "--accept-outage" in refusal["remedy"]
        assert "shop would not start" in refusal["error"] and REPAIR in refusal["error"]
        assert not estate.count_stops() and not estate.cluster["n1"].run.node.ledger.maintenance

    play(tmp_path, scene)


@pytest.mark.parametrize(
    "line, place",
    [
        ("group move hosting", "n2"),
        ("group move hosting", EVERYWHERE),
        ("group online hosting --node n2", "n2"),
        ("node drain n1 --reason x", "n2"),
        ("group restart hosting", "n1"),
        ("resource restart hosting.shop", EVERYWHERE),
    ],
)
def test_option_accepts_the_outage(tmp_path, line, place):
    async def scene(estate):
        estate.plant(place, *SHOP)
        serving = estate.list_serving()
        assert (await estate.run(line)).status == 1 and not estate.count_stops()
        await estate.run(f"{line} --accept-outage")
        await estate.cluster.until(lambda: serving - estate.list_serving() == {SHOP}, 20)

    play(tmp_path, scene)


def test_drain_that_accepts_an_outage_pauses_after_an_aborted_stop(tmp_path):
    async def scene(estate):
        estate.plant("n2", *SHOP)
        estate.cluster["n1"].resource("hosting", "data").stop_error = "it is busy"
        await estate.run("node drain n1 --reason x --accept-outage --no-wait")
        await asyncio.sleep(60)
        assert estate.cluster.is_online("hosting", "n1")
        assert [method for method, _ in estate.cluster["n1"].resource("hosting", "wiki").runs].count("stop") == 1

    play(tmp_path, scene)


def test_consent_ends_with_its_move(tmp_path):
    async def scene(estate):
        await estate.run("group move hosting --accept-outage")
        estate.plant("n1", *SHOP)
        assert (await estate.run("group move hosting")).status == 1
        assert estate.find_owner("hosting") == "n2"

    play(tmp_path, scene)


def test_previews_answer_for_each_application(tmp_path):
    async def scene(estate):
        estate.plant("n2", *SHOP)
        for line in ("group move hosting", "node drain n1"):
            refused = await estate.run(f"{line} --dry-run --json")
            (preview,) = [row for row in refused.json()["groups"] if row["group"] == "hosting"]
            assert refused.status == 1 and preview["needs_consent"] and REPAIR in preview["refusal"]
            accepted = await estate.run(f"{line} --dry-run --json --accept-outage")
            (preview,) = [row for row in accepted.json()["groups"] if row["group"] == "hosting"]
            answers = {row["name"]: row["answer"] for row in preview["applications"]}
            assert accepted.status == 0 and answers == {"mail": "yes", "shop": "no", "wiki": "yes"}

    play(tmp_path, scene)


@pytest.mark.parametrize("resource", ["", "shop"])
def test_preview_of_a_restart_names_the_outage_and_stops_nothing(tmp_path, resource):
    async def scene(estate):
        async def preview(name):
            return (await estate.cluster["n2"].ask(op="preview-restart", group="hosting", resource=name))["outage"]

        assert await preview(resource) is None
        estate.plant("n1", *SHOP)
        outage = await preview(resource)
        assert "shop would not start" in outage and REPAIR in outage
        assert await preview("wiki") is None and not estate.count_stops()

    play(tmp_path, scene)


@pytest.mark.parametrize("place, node", [("n2", "n2"), (EVERYWHERE, "n1")])
def test_refusal_says_on_which_node_the_repair_is_made(tmp_path, place, node):
    async def scene(estate):
        estate.plant(place, *SHOP)
        for ran in (await estate.run("group move hosting"), await estate.patch("--dry-run")):
            assert f"repair on {node}: {REPAIR}" in ran.out + ran.err

    play(tmp_path, scene)


def test_dry_runs_say_what_the_command_would_do(tmp_path):
    async def scene(estate):
        estate.plant("n2", *SHOP)
        drain = await estate.run("node drain n1 --dry-run")
        assert "n1 would not be drained" in drain.out and "would move" not in drain.out
        assert "was not" not in (await estate.run("group move hosting --dry-run")).out
        assert "the run would not begin" in (await estate.patch("--dry-run")).out
        forced = await estate.run("group move hosting --dry-run --force")
        assert forced.status == 0 and "would not start: shop" in forced.out

    play(tmp_path, scene)


def test_preview_of_a_move_names_the_node_of_each_warning(tmp_path):
    async def scene(estate):
        estate.plant("n1", *SHOP)
        (preview,) = (await estate.run("group move hosting --dry-run --json")).json()["groups"]
        assert [text.split(":")[0] for text in preview["warnings"]] == ["n1"]

    play(tmp_path, scene)


def test_preflight_says_what_a_finding_costs(tmp_path):
    async def scene(estate):
        estate.plant("n2", *SHOP)
        estate.plant("n1", "db", "server")
        assert [line for line in (await estate.run("preflight")).out.splitlines() if line.startswith("note")] == [
            "note: hosting would fail over to n2 without shop",
            "note: the next start of db on n1 is at risk",
        ]

    play(tmp_path, scene)


def test_balance_names_the_move_that_it_leaves_out(tmp_path):
    async def scene(estate):
        estate.plant("n2", "db", "server")
        estate.plant("n2", *SHOP)
        ran = await estate.run("balance --yes")
        assert f"shop would not start: shop has a defect; repair on n2: {REPAIR}" in ran.out
        assert "No move would even out" not in ran.out
        assert not estate.count_stops()

    play(tmp_path, scene)


def test_defect_that_appears_during_a_drain_keeps_its_group(tmp_path):
    async def scene(estate):
        estate.cluster["n1"].resource("db", "server").during_stop = lambda: estate.plant("n2", *SHOP)
        ran = await estate.run("node drain n1 --reason x")
        assert ran.status == 1 and REPAIR in ran.err and "safe to switch off" not in ran.out
        assert estate.find_owner("hosting") == "n1" and SHOP in estate.list_serving()

    play(tmp_path, scene)


def test_zone_that_is_off_on_request_blocks_nothing(tmp_path):
    async def scene(estate):
        estate.plant(EVERYWHERE, *SHOP)
        await estate.run("preflight")
        await estate.run("resource stop hosting.shop")
        assert (await estate.run("group move hosting")).status == 0

    play(tmp_path, scene)


def test_status_says_that_a_standby_could_run_the_group_only_in_part(tmp_path):
    async def scene(estate):
        estate.plant("n2", *SHOP)
        await asyncio.sleep(40)
        assert "standby n2: for hosting (only in part), db" in (await estate.run("status")).out

    play(tmp_path, scene)


def test_failover_prefers_the_node_that_runs_the_most_zones(tmp_path):
    async def scene(estate):
        for defect in (("n2", "hosting", "shop"), ("n2", "hosting", "wiki"), ("n3", "hosting", "mail")):
            estate.plant(*defect)
        await asyncio.sleep(35)
        estate.cluster["n1"].power_off()
        await estate.cluster.until(lambda: {SHOP, ("hosting", "wiki"), ("db", "server")} <= estate.list_serving(), 8)
        assert (estate.find_owner("hosting"), estate.find_owner("db")) == ("n3", "n2")

    play(tmp_path, scene, "three nodes")


def test_change_that_restarts_a_server_is_refused_unless_it_is_the_repair(tmp_path):
    async def scene(estate):
        machine = estate.cluster["n1"]
        file = tmp_path / "new.yaml"
        file.write_text(estate.cluster.source.replace("/opt/db 0", "/opt/db 1"))
        estate.plant(EVERYWHERE, "db", "server")
        preview = (await estate.run(f"diff {file} --json")).json()
        assert preview["needs_consent"] and "server would not start" in preview["refusal"]
        refusal = (await estate.run(f"apply {file} --yes --json")).json()
        assert refusal["code"] == "outage-foreseen" and not estate.count_stops()
        assert "nothing was applied" in refusal["error"] and "--no-check" not in refusal["remedy"]
        assert (refusal["error"] + refusal["remedy"]).count("--accept-outage") == 1

        check = machine.smf.check_readiness
        is_repaired = lambda checks: any("db 1" in str(item.group.resources) for item in checks)  # noqa: E731
        machine.smf.check_readiness = lambda cluster, node, checks, reads_disks=True: (
            {} if is_repaired(checks) else check(cluster, node, checks, reads_disks)
        )
        machine.resource("db", "server").start_error = ""
        assert (await estate.run(f"apply {file} --yes")).status == 0 and estate.count_stops()

    play(tmp_path, scene)


def test_refused_removal_of_a_node_names_the_drain_that_overrides_it(tmp_path, monkeypatch):
    async def scene(estate):
        estate.plant(EVERYWHERE, *SHOP)
        await estate.run("preflight")
        lines = estate.cluster.source.replace("[n1, n2", "[n2").splitlines(keepends=True)
        file = tmp_path / "new.yaml"
        file.write_text("".join(line for line in lines if not line.startswith("  n1:")))
        remove = ("apply", str(file), "--yes", "--json")
        refusal = (await estate.cluster["n2"].sundog(*remove)).json()
        assert "sundog node drain n1 --accept-outage" in refusal["remedy"] and not estate.count_stops()
        await estate.run("node drain n1 --accept-outage --reason x")
        assert (await estate.cluster["n2"].sundog(*remove)).status == 0

    monkeypatch.setitem(SHAPES, "four nodes", Shape(4))
    play(tmp_path, scene, "four nodes")


def test_long_cause_does_not_cost_the_owner_its_lease(tmp_path):
    """A cause quotes paths from an application's files, which its user writes."""

    async def scene(estate):
        await estate.run("group move hosting")
        path = random.Random(0).randbytes(80_000).hex()
        finding = Finding("file-missing", "shop", WARNING, f"it uses /{path}", REPAIR, resource_start=FAILS_EVERYWHERE)
        smf = estate.cluster["n2"].smf
        smf.check_readiness = lambda cluster, node, checks, reads_disks=True: {
            check.group.name: [finding] for check in checks if check.group.name == "hosting"
        }
        await asyncio.sleep(60)
        assert not estate.cluster["n2"].resets and len(estate.list_serving()) == 4
        refusal = (await estate.run("group move hosting --json")).json()
        assert refusal["code"] == "outage-foreseen" and REPAIR in refusal["error"]

    play(tmp_path, scene, "three nodes")


def test_heartbeat_names_every_fault_but_only_a_few_causes():
    entries = {"db": "it is not ready"}
    for number in range(500):
        entries.update(encode_start_facts(f"group{number}", StartFacts({"zone": f"cause {number}"})))
    sent = decode_readiness(limit_start_causes(entries))
    causes = [facts.fails_here["zone"] for facts in sent.starts.values()]
    assert (len(causes), len(list(filter(None, causes))), sent.objections) == (500, 10, {"db": "it is not ready"})


# ---- patch runs


def test_patch_plan_shows_the_obstacle_and_only_the_option_passes_it(tmp_path):
    async def scene(estate):
        estate.plant("n2", *SHOP)
        plan = await estate.patch("--dry-run")
        assert plan.status == 1 and "hosting moves from n1 to n2" in plan.out and "shop would not start" in plan.out
        refused = await estate.patch("--json")
        assert refused.json()["code"] == "outage-foreseen" and estate.find_patch_run() is None
        await estate.patch("--accept-outage")
        assert estate.find_patch_run().state == "done" and len(estate.list_serving()) == 3

    play(tmp_path, scene)


def test_patch_plan_warns_of_the_node_at_which_the_run_will_stop(tmp_path):
    async def scene(estate):
        estate.plant("n3", "db", "server")
        ran = await estate.patch("--timeout 1m")
        assert ran.status == 0 and f"n3 is not ready for db: server has a defect; {REPAIR}" in ran.out
        run = estate.find_patch_run()
        assert (run.state, run.node, run.step) == ("failed", "n3", "verify") and len(estate.list_serving()) == 4

    play(tmp_path, scene, "three nodes")


def test_patch_run_begins_although_a_standby_is_only_behind(tmp_path):
    async def scene(estate):
        standby = estate.cluster["n2"].smf
        standby.problems["hosting"] = [Finding("installation-differs", "shop", ERROR, "older", "", SWITCHOVER)]
        assert (await estate.run("group move hosting")).status == 1
        patching = asyncio.create_task(estate.patch())
        await estate.cluster.until(lambda: standby.packages.updates, 60)
        standby.problems.clear()
        assert (await patching).status == 0 and estate.find_patch_run().state == "done"

    play(tmp_path, scene)


@pytest.mark.parametrize("start_s, within_s", [(0.01, 30), (10, 160)])
def test_patch_run_moves_a_group_back_if_a_zone_does_not_come_up(tmp_path, start_s, within_s):
    async def scene(estate):
        cluster = estate.cluster
        cluster["n2"].resource(*SHOP).start_error = "a fault that no check finds"
        cluster["n2"].resource(*SHOP).start_s = start_s
        patching = asyncio.create_task(estate.patch())
        await cluster.until(lambda: SHOP not in estate.list_serving(), 300)
        await cluster.until(lambda: SHOP in estate.list_serving(), within_s)
        await patching
        run = estate.find_patch_run()
        assert run.state == "failed" and "hosting.shop" in run.problem and "moved back to n1: hosting" in run.problem
        assert (estate.find_owner("hosting"), estate.find_owner("db")) == ("n1", "n2")

    play(tmp_path, scene)


@pytest.mark.parametrize("resource_start", ["", "doubtful", "fails-here"])
def test_finding_that_does_not_doom_a_zone_is_no_consent_to_its_loss_in_a_patch_run(tmp_path, resource_start):
    async def scene(estate):
        def find_defects(node, check):
            if (node, check.group.name) == ("n1", "hosting") and "check_start" in check.hooks and len(check.hooks) > 1:
                yield Finding("file-missing", "shop", WARNING, "a warning")._replace(resource_start=resource_start)

        estate._find_defects = find_defects
        estate.cluster["n2"].resource(*SHOP).start_error = "a fault that no check finds"
        await asyncio.sleep(60)
        problems = (await estate.cluster["n1"].status())["problems"]
        assert "next-start-at-risk" in [problem["code"] for problem in problems]
        await estate.patch()
        await asyncio.sleep(30)
        assert estate.find_patch_run().state == "failed" and SHOP in estate.list_serving()

    play(tmp_path, scene)


def test_patch_run_moves_no_zone_back_that_its_attach_has_updated(tmp_path):
    """The older host learns of the update only when the zone runs."""
    update_s = 140

    async def scene(estate):
        cluster = estate.cluster
        cluster["n2"].resource(*SHOP).start_error = "a fault that no check finds"
        wiki = cluster["n2"].resource("hosting", "wiki")
        wiki.start_s = update_s
        patching = asyncio.create_task(estate.patch())
        await cluster.until(lambda: wiki.runs, 300)
        cluster["n1"].resource("hosting", "wiki").start_error = "it cannot be downgraded"
        await asyncio.sleep(update_s + 3)
        cluster["n1"].smf.problems["hosting"] = [Finding("installation-differs", "wiki", ERROR, "older")]
        await asyncio.sleep(30)
        await estate.run("upgrade --os --cancel")
        await patching
        assert estate.find_owner("hosting") == "n2" and ("hosting", "wiki") in estate.list_serving()

    play(tmp_path, scene)


def test_patch_run_waits_for_a_zone_that_boots_slowly_at_its_second_attempt(tmp_path):
    async def scene(estate):
        zone = estate.cluster["n2"].resource(*SHOP)
        zone.start_error = "a passing fault"
        patching = asyncio.create_task(estate.patch())
        await estate.cluster.until(lambda: zone.runs, 300)
        await asyncio.sleep(1)
        zone.start_error = ""
        zone.start_s = 40
        await patching
        assert estate.find_patch_run().state == "done"

    play(tmp_path, scene)


def test_patch_run_keeps_its_timeout(tmp_path):
    async def scene(estate):
        cluster = estate.cluster
        cluster["n2"].resource("db", "server").start_s = 200
        patching = asyncio.create_task(estate.patch("--timeout 1m"))
        await cluster.until(lambda: (run := estate.find_patch_run()) and (run.node, run.step) == ("n1", "drain"), 300)
        await cluster.until(lambda: estate.find_patch_run().state == "failed", 65)
        await patching

    play(tmp_path, scene)


@pytest.mark.parametrize(
    "fails, stays_down, tried",
    [(["mail"], False, ZONES), (["mail"], True, ZONES), (["mail", "shop"], True, ZONES[:2])],
    ids=["old packages", "one stays down", "two stay down"],
)
def test_failed_update_of_one_zone_does_not_end_the_run(tmp_path, fails, stays_down, tried):
    async def scene(estate):
        updates = []

        def prepare_update(host, params):
            updates.append(params.zone)
            if stays_down and params.zone in fails:
                estate.cluster["n2"].resource("hosting", params.zone).start_error = "it does not boot"
            return True

        def finish_update(host, params):
            if params.zone in fails:
                raise SundogError("the update has failed")

        with patch.multiple("sundog.resource.zone", prepare_update=prepare_update, finish_update=finish_update):
            await estate.patch()
        run = estate.find_patch_run()
        assert (run.state, tuple(updates), run.updated_resources) == ("failed", tried, len(tried) - len(fails))

    play(tmp_path, scene)
