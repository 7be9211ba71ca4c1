"""The commands and messages of a patch run, as its operator meets them."""

import asyncio

import pytest

from sundog.core.lead.backoff import GroupBackoff
from unit.daemon.test_patching import PAIR, count_moves, finish, play, reach, read_run, settle, start
from unit.scenarios.test_outage_alerts import run_with_alerts

pytestmark = pytest.mark.slow


def test_cancel_succeeds_although_another_node_changes_the_run_at_that_moment(tmp_path):
    async def scene(cluster):
        await start(cluster)
        await reach(cluster, "n2", "update")
        both = await asyncio.gather(*(one.sundog("upgrade", "--os", "--cancel") for one in cluster.machines))
        assert [ran.status for ran in both] == [0, 0], both
        status = await finish(cluster, "failed")
        assert "patch-failed" not in [problem["code"] for problem in status["problems"]]

    play(tmp_path, PAIR, scene)


@pytest.mark.parametrize("words", [[], ["--cancel"]], ids=["repeat", "cancel"])
def test_failed_run_is_a_problem_until_it_is_repeated_or_cancelled(tmp_path, words):
    async def scene(cluster):
        cluster["n2"].smf.packages.update_error = "No space left"
        await start(cluster, "n2")
        await finish(cluster, "failed")
        ran = await cluster["n1"].sundog("health")
        assert ran.status == 1 and "No space left" in ran.out, ran
        shown = (await cluster["n1"].sundog("status")).out
        assert shown.count("No space left") == 1 and "beadm activate omnios" in shown
        cluster["n2"].smf.packages.update_error = ""
        assert (await cluster["n1"].sundog("upgrade", "--os", *(words or ["n2"]))).status == 0
        assert (await cluster["n1"].sundog("health", "--wait", "20s")).status == 0
        assert "patching" not in (await cluster["n1"].sundog("status")).out
        assert not (await cluster["n1"].sundog("upgrade", "--os", "--cancel", "--json")).json()["changed"]

    play(tmp_path, PAIR, scene)


def test_failed_run_is_mailed(tmp_path):
    async def scene(service, mailbox):
        cluster = service.cluster
        await settle(cluster)
        (standby,) = service.standbys
        standby.smf.packages.update_error = "No space left"
        await start(cluster, standby.name)
        await cluster.until(lambda: any(mail.message.problem for mail in mailbox), 60)
        (problem,) = [mail.message.problem for mail in mailbox if mail.message.problem]
        assert problem["code"] == "patch-failed" and "No space left" in problem["message"]

    run_with_alerts(tmp_path, "witness", scene)


def test_arguments_with_which_pkg_activates_no_update_drain_no_node(tmp_path):
    async def scene(cluster):
        for words in ("-n", "-f -nv", "--no-be-activate", "--deny-new-be"):
            ran = await cluster["n1"].sundog("upgrade", "--os", "--no-wait", f"--pkg-args={words}")
            assert ran.status == 1 and "--dry-run" in ran.err and read_run(cluster) is None, ran
        await start(cluster, "--dry-run", "--pkg-args=-fv --no-refresh nginx")

    play(tmp_path, PAIR, scene)


def test_stop_that_is_aborted_before_it_begins_only_delays_the_run(tmp_path, monkeypatch):
    monkeypatch.setattr(GroupBackoff.record_attempt, "__defaults__", (30.0,))  # instead of ten minutes

    async def scene(cluster):
        app = cluster["n1"].resource("web", "app")
        await start(cluster, "n1")
        await reach(cluster, "n1", "drain")
        app.holders.append("tar (pid 7)")
        await cluster.until(lambda: "tar (pid 7)" in read_run(cluster).problem, 60)
        app.holders.clear()
        await cluster.until(lambda: cluster.is_online("web", "n2"), 30)
        await finish(cluster)
        assert count_moves(cluster, "web") == 1

    play(tmp_path, PAIR, scene)


def test_aborted_stop_that_has_interrupted_the_group_ends_the_run(tmp_path):
    async def scene(cluster):
        cluster["n1"].resource("web", "app").stop_error = "busy"
        await start(cluster, "n1")
        await cluster.until(lambda: read_run(cluster).state == "failed", 120)

    play(tmp_path, PAIR, scene)


def test_at_a_terminal_the_run_begins_only_after_its_plan_is_confirmed(tmp_path, monkeypatch):
    async def scene(cluster):
        answers = [True, False]
        monkeypatch.setattr("sys.stdin.isatty", lambda: True, raising=False)
        monkeypatch.setattr("click.confirm", lambda question, err: answers.pop())
        refused = await cluster["n1"].sundog("upgrade", "--os", "--no-wait")
        assert (refused.status, read_run(cluster)) == (1, None) and "web moves from n1 to n2" in refused.err
        assert (await cluster["n1"].sundog("upgrade", "--os", "--dry-run")).status == 0
        for words in ([], ["--yes"]):
            assert (await cluster["n1"].sundog("upgrade", "--os", "--no-wait", *words)).status == 0
            assert (read_run(cluster).state, read_run(cluster).nodes, answers) == ("running", ("n2", "n1"), [])
            assert (await cluster["n1"].sundog("upgrade", "--os", "--cancel")).status == 0
            await asyncio.sleep(5)

    play(tmp_path, PAIR, scene)
