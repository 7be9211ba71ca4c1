"""A few seeds of test/virtual/run, and the proof that such a run is repeatable and can fail."""

import asyncio
import os
import subprocess
import sys
from pathlib import Path

import pytest

from sundog.daemon.protection.failfast_deadline import DeadlineKeeper
from virtual.cluster import run_cluster
from virtual.operators import Operator
from virtual.process import run_in_virtual_time
from virtual.replay import list_regressions, load_run, run_as_scripted
from virtual.shapes import SHAPES
from virtual.storm import Storm

pytestmark = pytest.mark.full
TOP = Path(__file__).parents[3]


@pytest.mark.parametrize("seed", [2, 6, 7, 19, 20])
def test_cluster_stays_safe_and_recovers(tmp_path, seed):
    Storm(seed).run(tmp_path)


def test_node_that_reboots_while_a_stopping_leader_fences_it_is_powered_on(tmp_path):
    Storm(3).run(tmp_path)


@pytest.mark.parametrize("path", list_regressions("faults"), ids=lambda path: path.stem)
def test_stored_script(tmp_path, path):
    run_as_scripted(load_run(path), tmp_path)


def test_locally_applied_timeout_needs_no_operator(tmp_path):
    class LocalTimeout(Storm):
        async def _inject_faults(self):
            machine = self.cluster["n2"]
            machine.disable()
            await self.cluster.until(lambda: not machine.is_running)
            self.cluster.isolate("n2")
            (tmp_path / "new.yaml").write_text(self.cluster.source.replace("timeout: 4", "timeout: 6"))
            assert (await machine.sundog("apply", tmp_path / "new.yaml")).status == 0
            self.cluster.heal()
            machine.enable()
            await self.cluster.until(lambda: "WRONG-CLUSTER" in machine.codes())

    storm = LocalTimeout(0)
    storm.run(tmp_path)
    assert not storm.exemptions


def test_only_an_injected_order_excuses_a_group_that_is_offline(tmp_path):
    class Offline(Storm):
        async def _inject_faults(self):
            await self.faults.run_command(self.cluster["n1"], "group offline web")
            await self.cluster["n1"].sundog("group", "offline", "db")

    storm = Offline(2)
    with pytest.raises(AssertionError, match="^liveness: db is offline"):
        storm.run(tmp_path)
    assert storm.exemptions == {"offline on request": 1}


def test_one_seed_gives_one_trace_in_any_process(tmp_path):
    storm = Storm(4)
    storm.run(tmp_path)
    hash_seed = "2" if os.environ.get("PYTHONHASHSEED") == "1" else "1"
    environment = {**os.environ, "PYTHONPATH": f"{TOP}/lib:{TOP}/test", "PYTHONHASHSEED": hash_seed}
    command = [sys.executable, "-m", "virtual.run", "--seed", "4", "--trace"]
    *trace, _, _ = subprocess.check_output(command, env=environment, text=True).splitlines()
    assert len(trace) > 100
    assert trace == storm.format_trace().splitlines()


def test_coordinator_that_extends_its_deadline_violates_an_invariant(tmp_path, monkeypatch):
    set_deadline = DeadlineKeeper.set
    monkeypatch.setattr(DeadlineKeeper, "set", lambda keeper, at: set_deadline(keeper, at and at + 1.0))
    with pytest.raises(AssertionError, match="^I2: .* beyond its lease"):
        Storm(0).run(tmp_path)


def test_copy_that_appears_during_a_start_is_on_two_hosts(tmp_path):
    """I1 looks only at the beginning of a start."""

    class LateCopy(Storm):
        async def _inject_faults(self):
            copy = self.cluster["n2"].resource("web", "app")
            self.cluster["n1"].resource("web", "app").during_start = lambda: copy.effects.add("setup")
            await self.faults.run_command(self.cluster["n1"], "resource restart web.app")

    with pytest.raises(AssertionError, match="^two hosts: web.app gets its server on n1, while n2"):
        LateCopy(2).run(tmp_path)


def test_command_that_is_left_running_must_end():
    async def scene():
        operator = Operator(None)
        operator.begin(asyncio.Event().wait())
        await operator.finish()

    with pytest.raises(AssertionError, match="^liveness: a command does not end"):
        run_in_virtual_time(scene())


def test_apply_without_a_coordinator_installs_on_the_virtual_host_and_not_on_the_real_one(tmp_path):
    async def scene(cluster):
        machine = cluster["n1"]
        await machine.status()
        cluster.restarts_coordinators = False
        machine.kill()
        installed = Path(machine.paths.etc, "cluster.yaml")
        (tmp_path / "new.yaml").write_text(installed.read_text() + "# changed\n")
        assert (await machine.sundog("apply", tmp_path / "new.yaml")).status == 0
        assert installed.read_text().endswith("# changed\n")
        with pytest.raises(AssertionError, match="the real /etc/sundog"):
            os.mkdir("/etc/sundog/no/such/directory")

    run_cluster(tmp_path, next(iter(SHAPES.values())), scene)
