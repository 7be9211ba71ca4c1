"""The commands that judge a standby name the real obstacle, and give a remedy that applies."""

import asyncio
from types import SimpleNamespace

import pytest

from sundog.daemon.config_changes import preflight
from virtual.forecast import faults
from virtual.forecast.sequence import ForecastSequence

pytestmark = pytest.mark.slow


def play(folder, shape, planted, scene):
    """Plant the faults for db on n2, and then run `scene(cluster)`."""
    sequence = ForecastSequence(0, shape, [(fault, "n2", "db") for fault in planted], "scene", "")
    sequence.scene = lambda: scene(sequence.cluster)
    sequence.run(folder)


async def run_refused(cluster, line):
    ran = await cluster["n1"].sundog(*line.split())
    assert ran.status == 1, ran
    return ran.out + ran.err


def test_mistyped_names_get_no_unrelated_advice(tmp_path):
    async def scene(cluster):
        for line in ("preflight wbe", "group move wbe --dry-run"):
            assert "there is no group wbe; did you mean 'web'?" in await run_refused(cluster, line)
        assert "in quotes" in await run_refused(cluster, "preflight notes.txt")
        assert "in quotes" not in await run_refused(cluster, "preflight x*")
        for line in ("preflight --node n22", "node drain n22 --dry-run", "node drain n22 --reason x"):
            assert "there is no node n22; see 'sundog " in await run_refused(cluster, line)
        assert (await run_refused(cluster, "group move web --node n22")).endswith("n1, n2; see 'sundog explain web'\n")

    play(tmp_path, "after", [], scene)


def test_warning_is_not_reported_as_a_failed_failover(tmp_path):
    async def scene(cluster):
        notes = [line for line in (await run_refused(cluster, "preflight")).splitlines() if line.startswith("note")]
        assert notes == ["note: n2 needs a repair, but that does not prevent the start of web"]

        rows = (await cluster["n2"].ask(op="preflight", here=True))["preflight"]
        logged = {}
        nightly = SimpleNamespace(name="n2", log=lambda code, _, text, group="": logged.update({group: text}))
        preflight.log_results(nightly, rows)
        assert "could not fail over" in logged["db"] and "could not fail over" not in logged["web"]

        cluster["n1"].power_off()
        await cluster.until(lambda: cluster.is_online("web", "n2"), 45)

    play(tmp_path, "failback", [faults.old_secret], scene)


def test_warning_does_not_hide_the_obstacle(tmp_path):
    async def scene(cluster):
        output = await run_refused(cluster, "preflight web")
        assert "secret password" in output and "quorum needs n1" in output and "note:" not in output

    play(tmp_path, "failback", [faults.old_secret, faults.unreachable_quorum_device], scene)


@pytest.mark.parametrize("shape", ["a disk and fencing", "three nodes and fencing"])
def test_dead_fence_device_is_named_once_with_its_remedy(tmp_path, shape):
    async def scene(cluster):
        output = await run_refused(cluster, "preflight db --node n2")
        assert output.count("does not answer") == 1 and "note:" not in output
        assert "then run 'sundog preflight'" in output
        cluster["n1"].fence_device_answers = True
        assert (await cluster["n1"].sundog("preflight")).status == 0
        await asyncio.sleep(3)
        assert (await cluster["n1"].sundog("health")).status == 0

    play(tmp_path, shape, [faults.dead_fence_device], scene)


def test_silent_standby_has_a_remedy(tmp_path):
    async def scene(cluster):
        cluster["n2"].disable()
        await cluster.until(lambda: not cluster["n2"].is_running)
        for wait_s in (0, 15):  # before and after n1 misses its heartbeats
            await asyncio.sleep(wait_s)
            assert "'svcs -x sundog' there" in await run_refused(cluster, "preflight db")

    play(tmp_path, "after", [], scene)
