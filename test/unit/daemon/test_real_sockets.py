"""Three coordinators on loopback addresses use each mechanism that virtual time replaces."""

import asyncio
import json
import subprocess
import sys
from pathlib import Path
from types import SimpleNamespace

import pytest

from sundog.control.client import Control
from sundog.core.ledger.ledger import GroupEntry
from unit.daemon.real_machine import RealMachine
from unit.ports import free_port
from virtual.cluster import KEY
from virtual.process import until
from virtual.resources import Task
from virtual.three_nodes import SOURCE

pytestmark = [pytest.mark.slow, pytest.mark.full]
LAUNCHER = Path(__file__).parents[3] / "lib/sundog/launch.py"


async def run_program(machine, *arguments):
    environment = {"SUNDOG_CONTROL": machine.control, "PYTHONPATH": str(LAUNCHER.parents[1])}
    return await asyncio.to_thread(subprocess.check_output, [sys.executable, *arguments], env=environment, text=True)


def is_online(machines, group, owner):
    entries = [one.run.node.ledger.groups.get(group, GroupEntry()) for one in machines]
    return all((entry.state, entry.owner) == ("online", owner) for entry in entries)


def test_heartbeats_failfast_commands_peer_requests_child_processes_and_transfer_of_a_configuration(
    tmp_path, monkeypatch
):
    monkeypatch.setitem(sys.modules, "sundog.resource.task", SimpleNamespace(Params=Task))
    key = tmp_path / "key"
    key.write_text(KEY)
    key.chmod(0o600)
    source = SOURCE.replace("2s", "10s").format(key=key, net=20, more=21, port=free_port(), start="x")
    machines = [RealMachine(str(tmp_path / name), name, source) for name in ("n1", "n2", "n3")]
    one, two, three = machines

    async def sundog(*words):
        return await run_program(three, "-m", "sundog.cli.main", "--control", three.control, *words)

    async def scene():
        await until(lambda: is_online(machines, "web", "n1") and len(three.run.daemon.members()) == 3, 60)
        assert one.deadline.at is not None and two.deadline.at is None
        await sundog("group", "move", "web", "--node", "n2")
        await until(lambda: is_online(machines, "web", "n2"), 60)
        clpgrp = ("-IS", LAUNCHER, "-m", "sundog.clusterpro.commands.clpgrp")
        assert await run_program(one, *clpgrp, "-n", "web") == "n2\n"
        assert "n2" in str(json.loads(await sundog("timeline", "web", "--json")))
        new = source + "  db: {nodes: [n3], resources: {app: {type: task, start: x}}}\n"
        assert (await one.run.daemon.peers.ask("n2", {"op": "status"}, 60))["status"]["node"] == "n2"
        await asyncio.to_thread(Control(two.control).apply, new, {})
        await until(lambda: is_online(machines, "db", "n3"), 60)

    async def play():
        for machine in machines:
            machine.boot()
        try:
            await scene()
        finally:
            for machine in machines:
                await machine.kill()

    asyncio.run(play())
