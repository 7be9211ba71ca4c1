"""The operator of a virtual cluster, through whom every judge gives its commands."""

import asyncio
from typing import NamedTuple

_COMMANDS_END_S = 1500.0


class Command(NamedTuple):
    words: list
    status: int | None  # None if its host went down
    began_at: float
    ended_at: float


class Operator:
    """Runs `sundog` commands, and notes each in the trace. `commands` has those that have ended."""

    def __init__(self, cluster):
        self.cluster = cluster
        self.commands = []
        self._tasks = []

    async def run(self, machine, line):
        began_at = self.cluster.scheduler.now
        machine.note(f"$ sundog {line}")
        ran = await machine.sundog(*line.split())
        machine.note(f"'{line}' exits with {ran.status} {ran.err.strip()[-300:] if ran.status else ''}")
        self.commands.append(Command(line.split(), ran.status, began_at, self.cluster.scheduler.now))
        return ran

    async def require(self, machine, line):
        """Run a command that must succeed."""
        ran = await self.run(machine, line)
        assert ran.status == 0, f"sundog {line}: {ran.out}{ran.err}"

    def write_config(self, name, source):
        """Return the path of a new file for `sundog apply`."""
        path = self.cluster.tmp_path / f"{name}.yaml"
        path.write_text(source)
        return path

    def begin(self, work):
        """Run a coroutine beside the caller, and return its task."""
        self._tasks.append(asyncio.ensure_future(work))
        return self._tasks[-1]

    async def finish(self):
        """Wait for all that `begin` has started, and raise its errors. Every command must end."""
        if running := [task for task in self._tasks if not task.done()]:
            _, running = await asyncio.wait(running, timeout=_COMMANDS_END_S, return_when=asyncio.FIRST_EXCEPTION)
        for task in self._tasks:
            if task.done():
                task.result()
        assert not running, "liveness: a command does not end"
