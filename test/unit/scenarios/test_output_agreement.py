"""Every output of every node repeats the same state of a group's service."""

from asyncio import create_task, sleep

import pytest

from sundog.clusterpro.commands.states import ClusterStates
from sundog.console.metrics import ScrapeCollector
from sundog.incident.timestamps import parse_timestamp
from sundog.monitord.health_state import GOOD, ProbeResult
from sundog.unavailability import Unavailability
from virtual.retry_scenes import NO_ANSWER, NO_START, play

pytestmark = pytest.mark.slow

#: By label: the state, `serving`, the state in clpstat, and the beginning of `explain`.
OUTPUTS = {
    "online": ("serving", True, "Online", "web is online on"),
    "verifying": ("unverified", None, "Online", "web is being verified on"),
    "unverified": ("unverified", None, "Online", "web is unverified on"),
    "unhealthy": ("failed", False, "Error", "web is unhealthy on"),
    "unknown": ("unknown", None, "Unknown", "the state of web is unknown"),
}


async def wait_for(machine, label, code=""):
    for _ in range(240):
        service = (await machine.status())["groups"]["web"]["service"]
        if service["label"] == label and code in ("", service["code"]):
            return
        await sleep(0.5)
    raise AssertionError(service)


async def expect(machines, label, health, cause="", code=""):
    """Wait for the label, check all outputs of these nodes, and return the last status."""
    state, serving, clpstat, headline = OUTPUTS[label]
    await wait_for(machines[0], label, code)
    await sleep(1.5)
    for machine in machines:
        status = await machine.status()
        web = status["groups"]["web"]
        assert (web["service"]["state"], web["serving"], status["health"]) == (state, serving, health)
        for command in ["status", "--local"], ["group", "list"]:
            lines = (await machine.sundog(*command)).out.splitlines()
            row = next(line for line in lines if line.startswith("web "))
            is_diagnosed_above = command[0] == "status" and (state == "failed" or not status["leader"])
            diagnosis = lines[lines.index("PROBLEMS") + 1] if is_diagnosed_above else row
            assert row.split()[1] == label and cause in diagnosis
        first = (await machine.sundog("explain", "web")).out.splitlines()[0]
        assert first.startswith(headline) and cause in first
        summary = (await machine.sundog("health")).out
        assert f"groups_serving={int(bool(serving))};" in summary
        if state in ("failed", "unknown"):
            assert cause in summary and cause in (await machine.sundog("resource", "list")).out
        assert ClusterStates(status).service("web") == clpstat
        families = ScrapeCollector({"shop": {"status": status}}).collect()
        samples = {one.name: one for family in families for one in family.samples}
        assert samples["sundog_group_service_state"].labels["state"] == state
        assert samples["sundog_group_serving"].value == bool(serving)
    return status


def assert_last_served(status, node, lost_at):
    known = status["groups"]["web"]["service"]["last_known"]
    assert (known["label"], known["node"]) == ("online", node)
    assert parse_timestamp(known["time"]) == pytest.approx(lost_at, abs=12)


def test_a_warm_up_is_neither_an_alarm_nor_healthy(tmp_path):
    async def scene(shop):
        machines = shop.cluster.machines
        await expect(machines, "online", "ok")
        shop.warm_up_s = 15
        await machines[0].sundog("group", "move", "web")
        status = await expect(machines, "verifying", "degraded")
        assert all(problem["planned"] for problem in status["problems"])
        await expect(machines, "online", "ok")
        shop.cluster[shop.server()].monitord.kill()
        await expect(machines, "unverified", "degraded")

    play(tmp_path, 2, scene)


def test_a_change_is_being_verified_until_its_checks_pass(tmp_path):
    async def scene(shop):
        machines = shop.cluster.machines
        changed = tmp_path / "changed.yaml"
        changed.write_text(shop.cluster.source.replace("/opt/app", "/opt/app2"))
        shop.warm_up_s = 20
        command = create_task(machines[0].sundog("apply", str(changed), "--rollback", "--yes"))
        await sleep(8)
        await expect(machines, "verifying", "degraded", "a change of the configuration", "check-pending")
        await command
        await expect(machines, "online", "ok")

    play(tmp_path, 2, scene)


def test_clients_that_cannot_work_make_the_group_unhealthy(tmp_path):
    async def scene(shop):
        owner = shop.cluster["n1"]
        check = owner.run_check
        blocked = ProbeResult(GOOD, "no commit", unavailable=Unavailability("no-commit", "it completes no commit"))
        owner.run_check = lambda order: blocked if order.resource == "page" else check(order)
        await expect(shop.cluster.machines, "unhealthy", "critical", "it completes no commit")
        owner.run_check = check
        await expect(shop.cluster.machines, "online", "ok")

    play(tmp_path, 3, scene)


def test_a_repaired_failure_is_not_the_cause_of_a_later_state(tmp_path):
    async def scene(shop):
        n1, n2 = shop.cluster.machines
        shop.break_on(NO_ANSWER, "n1")
        await expect([n1, n2], "unhealthy", "critical", "no answer")
        await shop.expect_service("n2", 600)
        await expect([n1, n2], "online", "degraded")
        assert "recovered from a failure on n1" in (await n2.sundog("group", "list")).out

        n1.power_off()
        await sleep(60)
        shop.cluster.device("disk1").is_hung = True
        await wait_for(n2, "unknown")
        lost_at = n2.clock.wall()
        n2.reset()
        await sleep(60)
        votes = "no heartbeat from n1, and there is no answer from disk disk1"
        status = await expect([n2], "unknown", "critical", votes)
        assert sorted(status["missing_votes"]) == ["disk1", "n1"]
        assert not any("next failure" in problem["remedy"] for problem in status["problems"])
        known = status["groups"]["web"]["service"]["last_known"]
        assert known["node"] == "n2" and lost_at - 120 < parse_timestamp(known["time"]) <= lost_at
        assert "page" not in (await n2.sundog("group", "list")).out

    play(tmp_path, 2, scene)


def test_a_node_that_is_cut_off_shows_the_last_known_state(tmp_path):
    async def scene(shop):
        n3 = shop.cluster["n3"]
        await sleep(60)
        shop.cluster.isolate("n3")
        lost_at = n3.clock.wall()
        await sleep(60)
        assert_last_served(await expect([n3], "unknown", "critical", "no heartbeat from n1, n2"), "n1", lost_at)

    play(tmp_path, 3, scene)


def test_a_group_that_waits_for_fencing_is_unknown(tmp_path):
    async def scene(shop):
        n1, *others = shop.cluster.machines
        n1.power_off()
        lost_at = others[0].clock.wall()
        await sleep(60)
        assert_last_served(await expect(others, "unknown", "critical", "its owner n1 is down"), "n1", lost_at)

    manual = ", ".join(f"n{number}: [{{type: manual}}]" for number in (1, 2, 3))
    play(tmp_path, 3, scene, f"recovery: {{fencing: required}}\nfence: {{{manual}}}\n")


def test_retries_do_not_reset_the_age_of_an_outage(tmp_path):
    async def scene(shop):
        shop.break_on(NO_START)
        await sleep(3)
        onsets = set()
        codes = set()
        for step in range(2100):
            await sleep(0.05)
            # A retry is shorter than the usual interval between samples.
            if step % 14 and shop.cluster["n1"].run.node.ledger.groups["web"].state == "offline":
                continue
            worst = (await shop.cluster["n1"].status())["problems"][0]
            onsets.add(worst["since"])
            codes.add(worst["code"])
        assert len(codes) > 1 and len(onsets) == 1

    play(tmp_path, 2, scene)


@pytest.mark.parametrize("size", [1, 2])
def test_after_a_retry_only_the_failures_on_standbys_are_problems(tmp_path, size):
    async def scene(shop):
        shop.break_on(NO_START)
        await sleep(90)
        shop.faults.clear()
        await shop.expect_service(within_s=120)
        status = await expect(shop.cluster.machines, "online", "ok" if size == 1 else "degraded")
        failed_on = {problem["node"] for problem in status["problems"] if problem["code"] == "failure-recorded"}
        assert failed_on == status["nodes"].keys() - {shop.server()}

    play(tmp_path, size, scene)
